//! Reads a room's floor and the history at or below it.
//!
//! Invariant: the floor decides what is dropped, not the absence of rows. A row that a late projection writes again is never served.

use std::sync::Arc;

use schema::record::{DroppedEvents, DroppedRequests, EXPIRED_REASON, HistoryRow, RoomFloor};
use schema::{Cmid, Event, EventBody, RoomId, UserId};
use store::records::decode;
use store::{Error, Range, RecordsExt};

use super::Reader;

impl Reader {
    /// The room's floor as of all applied events. Its numbers are 0 if nothing was dropped.
    pub async fn floor(&self, room: RoomId) -> Result<RoomFloor, Error> {
        self.floor_with_tail(room, &self.tail_outline(room).await?).await
    }

    pub(super) async fn floor_with_tail(&self, room: RoomId, tail: &[Arc<Event>]) -> Result<RoomFloor, Error> {
        if let Some(floor) = tail.iter().rev().find_map(|event| RoomFloor::of(event)) {
            return Ok(floor);
        }
        let stored = self.env.records.fetch::<RoomFloor>(RoomFloor::key_of(room)).await?;
        Ok(stored.map_or(RoomFloor { room, ..RoomFloor::default() }, |(floor, _)| floor))
    }

    /// The floor's seq, as far as it affects the events from `from` on. A floor that is older than the tail does not affect the tail.
    pub(super) async fn floor_for(&self, room: RoomId, from: u64, tail: &[Arc<Event>]) -> Result<u64, Error> {
        if tail.first().is_some_and(|first| first.seq <= from) {
            return Ok(tail.iter().rev().find_map(|event| RoomFloor::of(event)).map_or(0, |floor| floor.through));
        }
        Ok(self.floor_with_tail(room, tail).await?.through)
    }

    /// The kept events and placeholders for `from..=to`, which must not exceed the floor.
    pub(super) async fn dropped_events(&self, room: RoomId, from: u64, to: u64, tail: &[Arc<Event>]) -> Result<Vec<Arc<Event>>, Error> {
        let mut events = Vec::new();
        let mut kept = Vec::new();
        for chunk in self.dropped_chunks(room, from, to).await? {
            for (seq, placeholder) in chunk.placeholders().filter(|(seq, _)| (from..=to).contains(seq)) {
                match placeholder.map(Arc::new).or_else(|| tail.iter().find(|event| event.seq == seq).cloned()) {
                    Some(event) => events.push(event),
                    None => kept.push(Range::one(HistoryRow::key_of(room, seq))),
                }
            }
        }
        if !kept.is_empty() {
            for row in self.env.records.scan_all(kept).await?.iter().flatten() {
                events.push(Arc::new(decode::<HistoryRow>(row)?.0));
            }
            events.sort_unstable_by_key(|event| event.seq);
        }
        if events.len() as u64 != (to + 1).saturating_sub(from) {
            return Err(Error::Corrupt(format!("history of room {room} is missing events in {from}..={to}, below its floor")));
        }
        Ok(events)
    }

    async fn dropped_chunks(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<DroppedEvents>, Error> {
        let chunks = DroppedEvents::chunk_of(from)..=DroppedEvents::chunk_of(to);
        let ranges: Vec<Range> = chunks.map(|chunk| Range::one(DroppedEvents::key_of(room, chunk))).collect();
        self.env.records.scan_all(ranges).await?.iter().flatten().map(decode).collect()
    }

    /// The seqs of the messages that a `history_dropped` event removes without a `delete` event of their own. Empty for other kinds.
    pub async fn dropped_messages(&self, event: &Event) -> Result<Vec<u64>, Error> {
        let EventBody::HistoryDropped { after, through, .. } = event.body else { return Ok(Vec::new()) };
        let chunks = self.dropped_chunks(event.room, after + 1, through).await?;
        let messages = chunks.iter().flat_map(DroppedEvents::messages);
        Ok(messages.filter(|(seq, is_dropped)| *is_dropped && after < *seq && *seq <= through).map(|(seq, _)| seq).collect())
    }

    /// A deletion for each message in `from..=to` that lies below the floor, so that a client that does not know floors drops its copy.
    pub(super) async fn floor_deletions(&self, floor: RoomFloor, from: u64, to: u64) -> Result<Vec<Event>, Error> {
        let RoomFloor { room, seq, at, ordinal, .. } = floor;
        let to = to.min(floor.through);
        if from > to {
            return Ok(Vec::new());
        }
        let chunks = self.dropped_chunks(room, from, to).await?;
        let targets =
            chunks.iter().flat_map(DroppedEvents::messages).map(|(target, _)| target).filter(|target| (from..=to).contains(target));
        let deletion = |target| EventBody::Delete { target, reason: Some(EXPIRED_REASON.to_owned()) };
        Ok(targets
            .map(|target| Event { room, seq, ordinal, at, user: UserId::SYSTEM, cmid: Cmid::default(), body: deletion(target) })
            .collect())
    }

    /// The fingerprints of the cmids in the chunks that cover `from..=to`, which must not exceed the floor. `None` if some are purged.
    pub(crate) async fn dropped_fingerprints(&self, room: RoomId, from: u64, to: u64) -> Result<Option<Vec<u64>>, Error> {
        let chunks = DroppedEvents::chunk_of(from)..=DroppedEvents::chunk_of(to);
        let ranges: Vec<Range> = chunks.map(|chunk| Range::one(DroppedRequests::key_of(room, chunk))).collect();
        let mut fingerprints = Vec::new();
        for rows in self.env.records.scan_all(ranges).await? {
            let Some(row) = rows.first() else { return Ok(None) };
            fingerprints.extend(decode::<DroppedRequests>(row)?.fingerprints);
        }
        // The last chunk may also describe events above `to`.
        fingerprints.truncate((to - DroppedEvents::chunk_of(from) * DroppedEvents::EVENTS) as usize);
        Ok(Some(fingerprints))
    }
}
