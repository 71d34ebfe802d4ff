//! The latest edit, deletion, pin and reactions of a range of messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::record::{Annotation, HistoryRow};
use schema::{Event, EventBody, RoomId, limits};
use store::Range;
use store::records::decode;

use super::Reader;

/// Annotation rows per store call.
const ROWS_PAGE: usize = 1_000;
/// Rows per store call once reactions are skipped.
const SKIPPING_ROWS_PAGE: usize = 16;

impl Reader {
    /// A reader whose annotations lack the stored reactions, so that a page costs about the same however popular its messages are.
    pub(crate) fn without_reactions(&self) -> Self {
        Self { reads_reactions: false, ..self.clone() }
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
        // A deletion sorts before the reactions that it removes, and a reaction with text can have two rows.
        let mut unordered = Vec::new();
        while let Some((first, from)) = next {
            let bucket_end = (HistoryRow::bucket(first) + 1) * limits::HISTORY_BUCKET;
            let last = targets.range(first..=bucket_end).next_back().map_or(first, |last| *last);
            let range = Range::all(Annotation::partition(room, first), ROWS_PAGE).from(from).to((last + 1).to_be_bytes().to_vec());
            let rows = self.env.records.scan(range).await?;
            let mut reached = first;
            for row in &rows {
                let Annotation(event) = decode(row)?;
                reached = event.body.target().unwrap_or(reached);
                match &event.body {
                    EventBody::React { emoji, .. } if !schema::emoji::is_text(emoji) => apply(&event),
                    EventBody::React { .. } | EventBody::Delete { .. } => unordered.push(event),
                    _ => {}
                }
            }
            next = match rows.get(ROWS_PAGE - 1) {
                Some(row) if targets.contains(&reached) => Some((reached, next_sort_key(&row.key.sort, false))),
                Some(_) => start_after(reached),
                None => start_after(last),
            };
        }
        unordered.sort_by_key(|event| event.seq);
        for event in unordered.iter().chain(tail.iter().map(Arc::as_ref)) {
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
        let mut last = BTreeMap::new();
        let mut next = from;
        while next <= to {
            let end = to.min((HistoryRow::bucket(next) + 1) * limits::HISTORY_BUCKET);
            let mut range = Range::all(Annotation::partition(room, next), ROWS_PAGE)
                .from(next.to_be_bytes().to_vec())
                .to((end + 1).to_be_bytes().to_vec());
            loop {
                let rows = self.env.records.scan(range.clone()).await?;
                for row in &rows {
                    let Annotation(event) = decode(row)?;
                    if last.len() < annotations_max || !matches!(event.body, EventBody::React { .. }) {
                        keep_last(&mut last, event);
                    }
                }
                let Some(row) = rows.get(range.limit - 1) else { break };
                let skips_reactions = last.len() >= annotations_max;
                range = range.from(next_sort_key(&row.key.sort, skips_reactions));
                range.limit = if skips_reactions { SKIPPING_ROWS_PAGE } else { ROWS_PAGE };
            }
            next = end + 1;
        }
        for event in tail.iter().filter(|e| e.body.target().is_some_and(|target| (from..=to).contains(&target))) {
            keep_last(&mut last, (**event).clone());
        }
        let deleted: Vec<u64> =
            last.values().filter(|e| matches!(e.body, EventBody::Delete { .. })).filter_map(|e| e.body.target()).collect();
        let mut annotations: Vec<Event> = last
            .into_values()
            .filter(|e| matches!(e.body, EventBody::Delete { .. }) || e.body.target().is_none_or(|t| !deleted.contains(&t)))
            .collect();
        annotations.sort_by_key(|e| e.seq);
        Ok(annotations)
    }
}

/// Beyond this many annotations, a page's reactions are incomplete. It still has every edit, without which it would show earlier text.
const ANNOTATIONS_MAX: usize = 20_000;

fn keep_last(last: &mut BTreeMap<(u64, Vec<u8>), Event>, event: Event) {
    let Some(key) = event.annotation_key() else { return };
    if last.get(&key).is_none_or(|existing| existing.seq <= event.seq) {
        last.insert(key, event);
    }
}

/// Where a scan continues after `sort`. Skips the rest of a message's edit history (`h` rows): its last edit has a row of its own.
fn next_sort_key(sort: &[u8], skips_reactions: bool) -> Vec<u8> {
    match sort.split_at_checked(size_of::<u64>()) {
        Some((target, [b'h', ..])) => [target, b"i"].concat(),
        Some((target, [b'r', ..])) if skips_reactions => [target, b"s"].concat(),
        _ => [sort, &[0]].concat(),
    }
}
