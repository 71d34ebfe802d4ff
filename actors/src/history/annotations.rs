//! The latest edit, deletion, pin and reactions of a range of messages.

use std::collections::BTreeMap;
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
    /// Returns the latest annotations of the messages in `from..=to` whose own seq is above `to`.
    pub(super) async fn annotations(&self, room: RoomId, from: u64, to: u64, tail: &[Arc<Event>]) -> Result<Vec<Event>, store::Error> {
        let mut annotations = self.all_annotations(room, from, to, tail).await?;
        annotations.retain(|annotation| annotation.seq > to);
        Ok(annotations)
    }

    /// Like `annotations`, including those that lie within the range.
    pub(super) async fn all_annotations(&self, room: RoomId, from: u64, to: u64, tail: &[Arc<Event>]) -> Result<Vec<Event>, store::Error> {
        let mut last = BTreeMap::new();
        let mut next = from;
        while next <= to {
            let end = to.min((HistoryRow::bucket(next) + 1) * limits::HISTORY_BUCKET);
            let mut range = Range::all(Annotation::partition(room, next), ROWS_PAGE)
                .from(next.to_be_bytes().to_vec())
                .to((end + 1).to_be_bytes().to_vec());
            loop {
                let rows = self.records.scan(range.clone()).await?;
                for row in &rows {
                    let Annotation(event) = decode(row)?;
                    if last.len() < ANNOTATIONS_MAX || !matches!(event.body, EventBody::React { .. }) {
                        keep_last(&mut last, event);
                    }
                }
                let Some(row) = rows.get(range.limit - 1) else { break };
                let skips_reactions = last.len() >= ANNOTATIONS_MAX;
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
