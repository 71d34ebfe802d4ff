//! The writes that a deletion or a redaction needs beyond its own rows. They depend on what is stored.

use std::collections::HashMap;
use std::sync::Arc;

use schema::limits::HISTORY_BUCKET;
use schema::record::{Annotation, ERASURE_STAMP, HistoryRow};
use schema::{Event, EventBody};
use store::records::decode;
use store::{Error, Range, Records, Row, Write};

use super::history::edit_sort;
use super::{newest_only, write_all};
use crate::history::damage::{readable_events, scan_each};
use crate::history::{empty_if_damaged, erased, removes_text};

/// Edits of a message that are read per store call. The first call is shared with other messages.
const FIRST_EDITS_PAGE: usize = 16;
const EDITS_PAGE: usize = 1_000;
pub(crate) const REMOVALS_PER_READ: usize = 64;

/// What is known about the removals before the given ones.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Earlier {
    /// Each is applied, or is applied again after a failure. A redaction can stop at the previous one.
    Applied,
    /// A recovery may have restored edits that an earlier redaction had erased.
    Unknown,
}

/// Writes the rows for the removals among `events`.
pub async fn apply(records: &dyn Records, events: &[Event], keeps_edit_history: bool) -> Result<(), Error> {
    apply_through(records, events, keeps_edit_history, 0).await
}

async fn apply_through(records: &dyn Records, events: &[Event], keeps_edit_history: bool, last_seq: u64) -> Result<(), Error> {
    let removals: Vec<Arc<Event>> = events.iter().filter(|event| removes_text(event, keeps_edit_history)).cloned().map(Arc::new).collect();
    for part in removals.chunks(REMOVALS_PER_READ) {
        write_all(records, rows_through(records, part, last_seq, Earlier::Unknown).await?).await?;
    }
    Ok(())
}

/// Erases messages and their edits as a deletion does, but without an event. History ends at `last_seq`.
pub(crate) async fn erase_messages(records: &dyn Records, messages: &[Event], last_seq: u64) -> Result<(), Error> {
    let mut deletions = Vec::new();
    let mut last_edits = Vec::new();
    for message in messages {
        deletions.push(Event { body: EventBody::Delete { target: message.seq, reason: None }, ..*message });
        last_edits.push(Write::delete(Annotation::key_of(message.room, message.seq, b"e"), ERASURE_STAMP + message.seq));
    }
    write_all(records, last_edits).await?;
    apply_through(records, &deletions, true, last_seq).await
}

/// Drops each redaction that a later one of the same message covers. A room's `removals` must be in order.
pub(super) fn drop_covered(removals: &mut Vec<Arc<Event>>) {
    let redacted = |event: &Event| if let EventBody::Edit { target, .. } = event.body { Some((event.room, target)) } else { None };
    let last: HashMap<_, u64> = removals.iter().filter_map(|event| Some((redacted(event)?, event.seq))).collect();
    removals.retain(|event| redacted(event).is_none_or(|message| last[&message] == event.seq));
}

/// A deleted message and its edits lose their bodies and keep their cmids. An edit among `removals` removes only the earlier text.
/// The rows of earlier events must be written already.
pub async fn rows(records: &dyn Records, removals: &[Arc<Event>]) -> Result<Vec<Write>, Error> {
    rows_through(records, removals, 0, Earlier::Applied).await
}

/// Edits may lie before their removal, or anywhere up to `last_seq`.
async fn rows_through(records: &dyn Records, removals: &[Arc<Event>], last_seq: u64, earlier: Earlier) -> Result<Vec<Write>, Error> {
    let mut targets = Vec::new();
    let mut ranges = Vec::new();
    let mut writes = Vec::new();
    for removal in removals {
        let Some(target) = removal.body.target() else { continue };
        targets.push((&**removal, target));
        ranges.extend([annotations(removal, target, FIRST_EDITS_PAGE), Range::one(HistoryRow::key_of(removal.room, target))]);
    }
    let mut results = scan_each(records, ranges).await?.into_iter();
    for (removal, target) in targets {
        let stamp = ERASURE_STAMP + removal.seq;
        let is_deletion = matches!(removal.body, EventBody::Delete { .. });
        if !erase_annotations(records, removal, target, results.next().flatten(), earlier, &mut writes).await? {
            tracing::warn!(room = %removal.room, seq = target, "a message has an unreadable annotation; finding its edits in history");
            erase_from_history(records, removal, target, removal.seq.max(last_seq + 1), &mut writes).await?;
        }
        for row in results.next().flatten().unwrap_or_default() {
            // An unreadable message must not stop the projection of its whole slot. The room's repair replaces it.
            let Ok(HistoryRow(message)) = decode(&row) else { continue };
            let replacement = if is_deletion { Some(erased(&message)) } else { message.superseded_by(removal) };
            writes.extend(replacement.map(|event| Write::put(&HistoryRow(event), stamp)));
        }
    }
    Ok(newest_only(writes))
}

/// The message's edits (`h`) before the removal and, for a deletion, its last pin or unpin (`p`). Newest first.
fn annotations(removal: &Event, target: u64, limit: usize) -> Range {
    let end = if matches!(removal.body, EventBody::Delete { .. }) { b"q".to_vec() } else { edit_sort(removal.seq) };
    let key = |suffix: &[u8]| Annotation::key_of(removal.room, target, suffix).sort;
    Range::all(Annotation::partition(removal.room, target), limit).from(key(&edit_sort(0))).to(key(&end)).newest_first()
}

/// Erases the message's annotations, of which `page` has the first. Returns false if any is unreadable.
async fn erase_annotations(
    records: &dyn Records,
    removal: &Event,
    target: u64,
    mut page: Option<Vec<Row>>,
    earlier: Earlier,
    writes: &mut Vec<Write>,
) -> Result<bool, Error> {
    let mut limit = FIRST_EDITS_PAGE;
    let mut are_all_readable = true;
    let may_stop = earlier == Earlier::Applied && !matches!(removal.body, EventBody::Delete { .. });
    let is_erased_earlier = |row: &Row| (ERASURE_STAMP..ERASURE_STAMP + removal.seq).contains(&row.stamp);
    while let Some(rows) = page {
        for row in &rows {
            if may_stop && is_erased_earlier(row) {
                return Ok(are_all_readable);
            }
            match decode::<Annotation>(row) {
                Ok(Annotation(event)) => erase_annotation(event, row.stamp, removal, writes),
                Err(_) => are_all_readable = false,
            }
        }
        let Some(last) = rows.get(limit - 1) else { return Ok(are_all_readable) };
        // The previous redaction is usually near, so the pages grow gradually.
        limit = EDITS_PAGE.min(limit * 4);
        let rest = annotations(removal, target, limit).to(last.key.sort.clone());
        page = empty_if_damaged(records.scan(rest).await.map(Some))?;
    }
    Ok(false)
}

/// Annotations repeat events, so all that they would show lies in history between the message and `end`.
async fn erase_from_history(records: &dyn Records, removal: &Event, target: u64, end: u64, writes: &mut Vec<Write>) -> Result<(), Error> {
    for from in (target + 1..end).step_by(HISTORY_BUCKET as usize) {
        let to = end.min(from + HISTORY_BUCKET) - 1;
        for (event, stamp) in readable_events(records, removal.room, from, to).await? {
            if event.body.target() == Some(target) {
                erase_annotation(event, stamp, removal, writes);
            }
        }
    }
    Ok(())
}

fn erase_annotation(event: Event, stored_stamp: u64, removal: &Event, writes: &mut Vec<Write>) {
    let Some(target) = removal.body.target() else { return };
    let room = removal.room;
    let stamp = ERASURE_STAMP + removal.seq;
    // A redaction skips what an earlier one has erased, so that a message's thousandth edit does not write a thousand rows.
    let has_text_to_redact = !(ERASURE_STAMP..stamp).contains(&stored_stamp) && matches!(event.body, EventBody::Edit { .. });
    if !has_text_to_redact && !matches!(removal.body, EventBody::Delete { .. }) {
        return;
    }
    let key = Annotation::key_of(room, target, &edit_sort(event.seq));
    if matches!(event.body, EventBody::Pin { .. }) {
        writes.push(Write::delete(Annotation::pin_key_of(room, target), stamp));
    } else if matches!(event.body, EventBody::Edit { .. } | EventBody::EncryptedEdit { .. }) {
        writes.push(Write::put(&HistoryRow(erased(&event)), stamp));
        // The row stays without its text, so that a retry after a partial write finds the edit again.
        let blank = Annotation(Event { body: EventBody::Edit { target, text: String::new(), silent: false }, ..event });
        writes.push(Write { key, ..Write::put(&blank, stamp) });
    } else if matches!(event.body, EventBody::EditCustom { .. }) {
        writes.push(Write::put(&HistoryRow(erased(&event)), stamp));
        writes.push(Write::delete(Annotation::key_of(room, target, b"c"), stamp));
        let blank = Annotation(Event { body: EventBody::EditCustom { target, custom: Default::default() }, ..event });
        writes.push(Write { key, ..Write::put(&blank, stamp) });
    }
}

#[cfg(test)]
mod tests {
    use schema::{Cmid, RoomId, UserId};
    use store::SimStore;

    use super::*;

    const TARGET: u64 = 2;

    fn edit(seq: u64) -> Event {
        let body = EventBody::Edit { target: TARGET, text: "status".into(), silent: false };
        Event { room: RoomId::default(), seq, ordinal: 1, at: 1, user: UserId::default(), cmid: Cmid::default(), body }
    }

    #[test]
    fn a_round_applies_only_the_last_redaction_of_each_message_and_every_deletion() {
        let other = Event { body: EventBody::Edit { target: 1, text: "other".into(), silent: false }, ..edit(4) };
        let deletion = Event { body: EventBody::Delete { target: TARGET, reason: None }, ..edit(7) };
        let mut removals = [edit(3), other, edit(5), edit(6), deletion].map(Arc::new).to_vec();
        drop_covered(&mut removals);
        assert_eq!(removals.iter().map(|event| event.seq).collect::<Vec<_>>(), [4, 6, 7]);
    }

    /// The edits below seq 40 keep their text here, so that reading one shows as a write.
    #[tokio::test]
    async fn a_redaction_reads_only_the_edits_since_the_previous_one() {
        let store = SimStore::default();
        let stored = |seq| {
            let stamp = if seq == 40 { ERASURE_STAMP + 41 } else { seq };
            Write { key: Annotation::key_of(RoomId::default(), TARGET, &edit_sort(seq)), ..Write::put(&Annotation(edit(seq)), stamp) }
        };
        store.put_many((3..70).map(stored).collect()).await.unwrap();
        for (earlier, edits) in [(Earlier::Applied, 29), (Earlier::Unknown, 66)] {
            let writes = rows_through(&store, &[Arc::new(edit(70))], 0, earlier).await.unwrap();
            assert_eq!(writes.len(), 2 * edits);
        }
    }
}
