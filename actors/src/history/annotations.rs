//! The latest edit, deletion, pin and reactions of a range of messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::record::{Annotation, HistoryRow};
use schema::{Event, EventBody, RoomId, limits};
use store::Range;
use store::records::decode;

use super::Reader;
use crate::journal::weight;

/// Annotation rows per store call.
const ROWS_PAGE: usize = 1_000;
/// The fewest rows per store call once reactions are skipped.
const SKIPPING_ROWS_PAGE: usize = 16;
/// A scan that expects few rows starts with this many for each seq of its range, so that it reads little of a popular message.
const ROWS_PER_SEQ: usize = 4;

impl Reader {
    /// A reader whose annotations lack reactions, so that a page costs about the same however popular its messages are.
    pub fn without_reactions(&self) -> Self {
        self.with_reaction_marks(false)
    }

    pub(crate) fn with_reaction_marks(&self, reads_reactions: bool) -> Self {
        Self { reads_reactions, ..self.clone() }
    }

    /// Calls `apply` with the reactions to the `targets`, their deletions, and other events. The last call for a reaction is its state.
    pub(crate) async fn replay_reactions(
        &self,
        room: RoomId,
        targets: &BTreeSet<u64>,
        mut apply: impl FnMut(&Event) + Send,
    ) -> Result<(), store::Error> {
        let start_after = |seq: u64| targets.range(seq + 1..).next().map(|target| (*target, target.to_be_bytes().to_vec()));
        let mut next = start_after(0);
        if next.is_none() {
            return Ok(());
        }
        let tail = self.tail_outline(room).await?;
        // A deletion sorts before the reactions that it removes. A reaction with text can have two rows, among those of its user.
        let mut deletions = Vec::new();
        let mut with_text: Vec<Event> = Vec::new();
        while let Some((first, from)) = next {
            let bucket_end = (HistoryRow::bucket(first) + 1) * limits::HISTORY_BUCKET;
            let last = targets.range(first..=bucket_end).next_back().map_or(first, |last| *last);
            let range = Range::all(Annotation::partition(room, first), ROWS_PAGE).from(from).to((last + 1).to_be_bytes().to_vec());
            let rows = self.env.records.scan(range).await?;
            let mut reached = first;
            for row in &rows {
                let Annotation(event) = decode(row)?;
                reached = event.body.target().unwrap_or(reached);
                if with_text.last().is_some_and(|last| last.user != event.user) {
                    with_text.sort_by_key(|event| event.seq);
                    with_text.drain(..).for_each(|event| apply(&event));
                }
                match &event.body {
                    EventBody::React { emoji, .. } if !schema::emoji::is_text(emoji) => apply(&event),
                    EventBody::React { .. } => with_text.push(event),
                    EventBody::Delete { .. } => deletions.push(event),
                    _ => {}
                }
            }
            next = match rows.get(ROWS_PAGE - 1) {
                Some(row) if targets.contains(&reached) => Some((reached, next_sort_key(&row.key.sort, false))),
                Some(_) => start_after(reached),
                None => start_after(last),
            };
        }
        with_text.sort_by_key(|event| event.seq);
        for event in with_text.iter().chain(&deletions).chain(tail.iter().map(Arc::as_ref)) {
            apply(event);
        }
        Ok(())
    }

    /// Returns the latest annotations of the messages in `from..=to` whose own seq is above `to`.
    pub(super) async fn annotations(&self, room: RoomId, from: u64, to: u64, tail: &[Arc<Event>]) -> Result<Vec<Event>, store::Error> {
        let mut annotations = self.all_annotations(room, from, to, tail).await?;
        annotations.retain(|annotation| annotation.seq > to);
        Ok(annotations)
    }

    /// Like `annotations`, including those that lie within the range.
    pub(super) async fn all_annotations(&self, room: RoomId, from: u64, to: u64, tail: &[Arc<Event>]) -> Result<Vec<Event>, store::Error> {
        let annotations_max = if self.reads_reactions { ANNOTATIONS_MAX } else { 0 };
        let is_full = |kept: usize| kept >= annotations_max || self.allowance.as_ref().is_some_and(|allowance| allowance.is_spent());
        let mut last = BTreeMap::new();
        let mut next = from;
        while next <= to {
            let end = to.min((HistoryRow::bucket(next) + 1) * limits::HISTORY_BUCKET);
            let expected = SKIPPING_ROWS_PAGE + (end - next) as usize * ROWS_PER_SEQ;
            let first_page = if is_full(last.len()) { expected.min(ROWS_PAGE) } else { ROWS_PAGE };
            let mut range = Range::all(Annotation::partition(room, next), first_page)
                .from(next.to_be_bytes().to_vec())
                .to((end + 1).to_be_bytes().to_vec());
            loop {
                let rows = self.env.records.scan(range.clone()).await?;
                for row in &rows {
                    if !(is_reaction(&row.key.sort) && is_full(last.len())) {
                        self.keep_last(&mut last, decode::<Annotation>(row)?.0)?;
                    }
                }
                let Some(row) = rows.get(range.limit - 1) else { break };
                let skips_reactions = is_reaction(&row.key.sort) && is_full(last.len());
                range = range.from(next_sort_key(&row.key.sort, skips_reactions));
                range.limit = if skips_reactions { first_page.min(SKIPPING_ROWS_PAGE * ROWS_PER_SEQ) } else { ROWS_PAGE };
            }
            next = end + 1;
        }
        for event in tail.iter().filter(|e| e.body.target().is_some_and(|target| (from..=to).contains(&target))) {
            if self.reads_reactions || !matches!(event.body, EventBody::React { .. }) {
                self.keep_last(&mut last, (**event).clone())?;
            }
        }
        let deleted: BTreeSet<u64> =
            last.values().filter(|e| matches!(e.body, EventBody::Delete { .. })).filter_map(|e| e.body.target()).collect();
        let mut annotations: Vec<Event> = last
            .into_values()
            .filter(|e| matches!(e.body, EventBody::Delete { .. }) || e.body.target().is_none_or(|t| !deleted.contains(&t)))
            .collect();
        annotations.sort_by_key(|e| e.seq);
        Ok(annotations)
    }

    fn keep_last(&self, last: &mut BTreeMap<(u64, Vec<u8>), Event>, event: Event) -> Result<(), store::Error> {
        let Some(key) = event.annotation_key() else { return Ok(()) };
        let existing = last.get(&key).map(|existing| existing.seq);
        if let (None, Some(allowance)) = (existing, &self.allowance) {
            allowance.charge(weight(&event))?;
        }
        if existing.is_none_or(|seq| seq <= event.seq) {
            last.insert(key, event);
        }
        Ok(())
    }
}

/// Beyond this many annotations, a page's `marks` lack reactions. It still has every edit, without which it would show earlier text.
const ANNOTATIONS_MAX: usize = 20_000;

fn is_reaction(sort: &[u8]) -> bool {
    sort.get(size_of::<u64>()) == Some(&b'r')
}

/// Where a scan continues after `sort`. Skips the rest of a message's edit history (`h` rows): its last edit has a row of its own.
fn next_sort_key(sort: &[u8], skips_reactions: bool) -> Vec<u8> {
    match sort.split_at_checked(size_of::<u64>()) {
        Some((target, [b'h', ..])) => [target, b"i"].concat(),
        Some((target, [b'r', ..])) if skips_reactions => [target, b"s"].concat(),
        _ => [sort, &[0]].concat(),
    }
}
