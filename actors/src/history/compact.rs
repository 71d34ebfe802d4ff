//! Finds messages among any number of edits, reactions and joins: compact pages, and the first message at a given time.
//!
//! Ordinals count messages and rise with seqs, so a binary search skips a long run of other events.

use std::ops::RangeInclusive;

use schema::error::RequestError;
use schema::future::boxed;
use schema::record::ExpiredRange;
use schema::{Event, EventBody, RoomId, UserId, limits, rest};
use store::Error;

use super::page::{PAGE_BYTES_MAX, marks_fit};
use super::{LatestEdits, PageQuery, ReadPermit, Reader, View};
use crate::journal::weight;

/// Maximum events per read. If a full read contains no wanted event, the scan jumps to the nearest message.
const CHUNK_MAX: u64 = 500;
/// Reads per scan. After that the page is returned short and the client continues from its end.
const CHUNKS_MAX: usize = 32;
/// The same for the deleted messages that a page's scan passes, because each has a mark.
const DELETED_MAX: usize = 1_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    Older,
    Newer,
}

/// How a scan treats an event.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Relevance {
    /// It counts towards the limit.
    Counted,
    /// It is included until the scan has as many of these as its limit, and omitted after that.
    Optional,
    Omitted,
    /// It is omitted. If it was a message, the page has its deletion.
    Erased,
}

impl Reader {
    /// Up to `limit` timeline events with their latest annotations, and up to as many membership changes. `from..=to` is the range covered,
    /// and contains no other messages.
    pub(crate) async fn compact_page(&self, view: &View, user: UserId, query: PageQuery) -> Result<(rest::Page, ReadPermit), RequestError> {
        let span = self.span_for(view, user, query).await?;
        let limit = query.limit.map_or(limits::PAGE_DEFAULT, usize::from);
        let (pivot, newer) = match (query.after, query.around.or(query.at)) {
            (Some(after), _) => (after.min(view.head), limit),
            (None, Some(_)) => (span.focus, limit / 2),
            (None, None) => (span.to, 0),
        };
        let room = query.room;
        let reader = self.with_reaction_marks(self.reads_reactions && !query.totals);
        let read = |reader: Self| async move { reader.read_compact(room, view, pivot, limit - newer, newer).await };
        let (mut page, permit) = reader.with_permit(room, read).await?;
        if query.totals {
            page.reactions = self.reaction_totals(room, view, &page.events, Some(user)).await?;
        }
        if span.is_current_only {
            LatestEdits::among(&page.marks).apply(&mut page.events);
        }
        Ok((page, permit))
    }

    /// `older` events up to and including `pivot`, and `newer` events after it. There are fewer if their marks are too large.
    pub(crate) async fn read_compact(
        &self,
        room: RoomId,
        view: &View,
        pivot: u64,
        mut older: usize,
        mut newer: usize,
    ) -> Result<rest::Page, Error> {
        loop {
            let mut page = self.scan_compact(room, view, pivot, older, newer).await?;
            if older.max(newer) <= 1 || marks_fit(&page.marks) {
                return Ok(page);
            }
            self.discard_annotations(&mut page.marks);
            older = older.min(page.events.len()).div_ceil(2).max(older.min(1));
            newer = newer.min(page.events.len()).div_ceil(2).max(newer.min(1));
        }
    }

    async fn scan_compact(&self, room: RoomId, view: &View, pivot: u64, older: usize, newer: usize) -> Result<rest::Page, Error> {
        let tail = self.tail_outline(room).await?;
        let expired = self.expired_ranges(room).await?;
        let (mut events, below) = self.scan(room, &expired, 1..=pivot, Direction::Older, older, in_timeline).await?;
        let (later, above) = self.scan(room, &expired, pivot + 1..=view.head, Direction::Newer, newer, in_timeline).await?;
        events.reverse();
        events.extend(later);
        let from = below.end() + 1;
        let to = above.start() - 1;
        let mut marks = Vec::new();
        let mut next = from;
        for range in &expired {
            marks.extend(self.all_annotations(room, next, to.min(range.after), &tail).await?);
            next = next.max(range.seq + 1);
        }
        marks.extend(self.all_annotations(room, next, to, &tail).await?);
        marks.sort_by_key(|annotation| annotation.seq);
        Ok(rest::Page { room, from, to, head: view.head, ordinal: view.ordinal, events, marks, reactions: Vec::new() })
    }

    /// Up to `limit` of the latest messages up to `head`, oldest first, without their annotations.
    pub(crate) async fn latest_messages(&self, room: RoomId, head: u64, limit: usize) -> Result<Vec<Event>, Error> {
        let expired = self.expired_ranges(room).await?;
        let (mut messages, _) = self.scan(room, &expired, 1..=head, Direction::Older, limit, only_messages).await?;
        messages.reverse();
        Ok(messages)
    }

    /// Up to `limit` messages from one end of `range`, in scan order. Also returns the part of the range that is left to scan.
    pub(super) async fn scan_messages(
        &self,
        room: RoomId,
        range: RangeInclusive<u64>,
        is_newest_first: bool,
        limit: usize,
    ) -> Result<(Vec<Event>, RangeInclusive<u64>), Error> {
        let direction = if is_newest_first { Direction::Older } else { Direction::Newer };
        let expired = self.expired_ranges(room).await?;
        self.scan(room, &expired, range, direction, limit, only_messages).await
    }

    /// The seq of the first message at or after `at`, or `head`. Only messages are compared: other events carry the time of the import.
    pub(super) async fn first_at(&self, room: RoomId, head: u64, at: u64) -> Result<u64, Error> {
        let expired = self.expired_ranges(room).await?;
        let mut low = 1;
        let mut high = head;
        let mut first = head;
        while low <= high {
            let middle = low.midpoint(high);
            match self.scan(room, &expired, middle..=high, Direction::Newer, 1, only_messages).await?.0.first() {
                Some(message) if sent_at(message) < at => low = message.seq + 1,
                Some(message) => (first, high) = (message.seq, middle - 1),
                None => high = middle - 1,
            }
        }
        Ok(first)
    }

    /// Collects wanted events from one end of `range`, in scan order. Also returns the part of the range that was not covered.
    async fn scan(
        &self,
        room: RoomId,
        expired: &[ExpiredRange],
        range: RangeInclusive<u64>,
        direction: Direction,
        limit: usize,
        relevance: fn(&EventBody) -> Relevance,
    ) -> Result<(Vec<Event>, RangeInclusive<u64>), Error> {
        boxed(async move {
            let (mut low, mut high) = range.into_inner();
            let mut found = Vec::new();
            let mut bytes = 0;
            let mut size = limit as u64;
            let mut counted = 0;
            let mut optional = 0;
            let mut deleted = 0;
            let mut last_erased_ordinal = None;
            for _ in 0..CHUNKS_MAX {
                if low > high || limit == 0 {
                    break;
                }
                let position = if direction == Direction::Older { high } else { low };
                if let Some(skipped) = expired.iter().find(|range| range.after < position && position <= range.seq) {
                    match direction {
                        Direction::Older => high = skipped.after.max(low - 1),
                        Direction::Newer => low = skipped.seq.min(high) + 1,
                    }
                    continue;
                }
                let chunk = match direction {
                    Direction::Older => self.events(room, low.max(high.saturating_sub(size - 1)), high).await?.into_iter().rev().collect(),
                    Direction::Newer => self.events(room, low, high.min(low + size - 1)).await?,
                };
                let counted_before = counted;
                for event in &chunk {
                    match direction {
                        Direction::Older => high -= 1,
                        Direction::Newer => low += 1,
                    }
                    match relevance(&event.body) {
                        Relevance::Counted => counted += 1,
                        Relevance::Optional if optional < limit => optional += 1,
                        Relevance::Optional | Relevance::Omitted => continue,
                        Relevance::Erased => {
                            // Erased edits repeat the ordinal of the message before them.
                            deleted += usize::from(last_erased_ordinal.replace(event.ordinal) != Some(event.ordinal));
                            if deleted == DELETED_MAX {
                                return Ok((found, low..=high));
                            }
                            continue;
                        }
                    }
                    bytes += weight(event);
                    found.push(Event::clone(event));
                    // A page has up to two scans.
                    if counted == limit || bytes > PAGE_BYTES_MAX / 2 {
                        return Ok((found, low..=high));
                    }
                }
                if let Some(last) = chunk.last().filter(|_| size == CHUNK_MAX && counted == counted_before && low < high) {
                    match direction {
                        Direction::Older => high = self.seq_of_ordinal(room, low, high, last.ordinal).await?,
                        Direction::Newer => low = self.seq_of_ordinal(room, low, high, last.ordinal + 1).await?,
                    }
                }
                size = (size * 4).min(CHUNK_MAX);
            }
            Ok((found, low..=high))
        })
        .await
    }

    /// The first seq in `low..=high` with at least this ordinal, or `high`.
    async fn seq_of_ordinal(&self, room: RoomId, mut low: u64, mut high: u64, ordinal: u64) -> Result<u64, Error> {
        while low < high {
            let middle = low.midpoint(high);
            match self.events(room, middle, middle).await?.first() {
                Some(event) if event.ordinal < ordinal => low = middle + 1,
                _ => high = middle,
            }
        }
        Ok(low)
    }
}

fn in_timeline(body: &EventBody) -> Relevance {
    match body {
        EventBody::Member { .. } | EventBody::DevicesChanged { .. } => Relevance::Optional,
        EventBody::HistoryDropped { .. } => Relevance::Omitted,
        EventBody::Erased => Relevance::Erased,
        _ if body.target().is_some() => Relevance::Omitted,
        _ => Relevance::Counted,
    }
}

fn only_messages(body: &EventBody) -> Relevance {
    if body.is_message() { Relevance::Counted } else { Relevance::Omitted }
}

/// Returns the event's time, or the original time of an imported message.
fn sent_at(event: &Event) -> u64 {
    match &event.body {
        EventBody::Message(message) => message.origin.as_ref().map_or(event.at, |origin| origin.at),
        _ => event.at,
    }
}
