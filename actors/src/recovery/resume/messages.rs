//! Rebuilds what is derived from a room's messages, and removes the text that an older table still holds.

use std::collections::BTreeSet;

use schema::limits::HISTORY_BUCKET;
use schema::record::{Annotation, ERASURE_STAMP, HistoryRow, RetentionRow, SettingsRow};
use schema::{Event, EventBody};
use store::{Error, RecordsExt, Write};

use crate::history::erased;
use crate::projector::{erasure, write_all};
use crate::recovery::message_rows;
use crate::recovery::repair::StoredRoom;

const PAGE_EVENTS: u64 = 512;

/// Projects history up to `end` again. Returns `end`, or a higher seq that an erasure's stamp names.
pub(crate) async fn reproject(room: StoredRoom<'_>, end: u64) -> Result<u64, Error> {
    let floor = room.floor().await?;
    let retention = room.records.fetch::<RetentionRow>(RetentionRow::key_of(room.id)).await?.map(|(row, _)| row).unwrap_or_default();
    let mut highest = end;
    let mut erased_seqs = BTreeSet::new();
    for page in 0..end.div_ceil(PAGE_EVENTS) {
        let mut writes = Vec::new();
        let mut events = Vec::new();
        for (event, stamp) in room.events(page * PAGE_EVENTS + 1, (page + 1) * PAGE_EVENTS).await? {
            if (ERASURE_STAMP..2 * ERASURE_STAMP).contains(&stamp) {
                highest = highest.max(stamp - ERASURE_STAMP);
                erased_seqs.extend((event.body == EventBody::Erased).then_some(event.seq));
                writes.extend(redacted_copy(&event, stamp));
            }
            if event.body.edited().is_some_and(|target| target <= floor) {
                writes.push(erase(&event));
            }
            events.push(event);
        }
        writes.extend(message_rows(&events, floor));
        write_all(room.records, writes).await?;
        // Edits from before `privacy.edit_history` was turned off keep their earlier text.
        erasure::apply(room.records, &events, true).await?;
        events.retain(|event| event.body.is_message() && event.seq > floor && is_swept(&retention, event.seq));
        erasure::erase_messages(room.records, &events, end).await?;
    }
    for bucket in 0..erased_seqs.last().map_or(0, |seq| seq.div_ceil(HISTORY_BUCKET)) {
        let mut copies = room.annotations(bucket).await?;
        copies.retain(|(event, row)| row.stamp < ERASURE_STAMP && erased_seqs.contains(&event.seq));
        let deletions: Vec<Write> = copies.into_iter().map(|(_, row)| Write::delete(row.key, row.stamp)).collect();
        write_all(room.records, deletions).await?;
    }
    Ok(highest)
}

/// Whether retention has recorded the message as expired. A range may stay `pending` after its deletion, so no sweep need return to it.
pub(crate) fn is_swept(retention: &RetentionRow, seq: u64) -> bool {
    retention.expired.iter().any(|range| range.after < seq && seq <= range.seq)
}

/// The other row that `Reader::redact` wrote with this event.
pub(crate) fn redacted_copy(event: &Event, stamp: u64) -> Option<Write> {
    match &event.body {
        EventBody::Delete { .. } => Some(Write::put(&Annotation(event.clone()), stamp)),
        EventBody::Created { settings, .. } | EventBody::Settings(settings) => {
            Some(Write::put(&SettingsRow { room: event.room, settings: settings.clone() }, stamp))
        }
        _ => None,
    }
}

fn erase(event: &Event) -> Write {
    Write::put(&HistoryRow(erased(event)), ERASURE_STAMP + event.seq)
}

/// Purges the text below the room's floor, because the job that did so may be recorded as finished.
pub async fn purge_dropped(room: StoredRoom<'_>) -> Result<(), Error> {
    let floor = room.floor().await?;
    for bucket in 0..floor.div_ceil(HISTORY_BUCKET) {
        let mut writes = Vec::new();
        for (event, row) in room.annotations(bucket).await? {
            let Some(target) = event.body.target().filter(|target| *target <= floor) else { continue };
            if event.body.edited().is_some() && event.seq > floor {
                writes.push(erase(&event));
            } else if matches!(event.body, EventBody::Pin { .. }) {
                writes.push(Write::purge(Annotation::pin_key_of(room.id, target)));
            }
            writes.push(Write::purge(row.key));
        }
        for (event, _) in room.events(bucket * HISTORY_BUCKET + 1, floor.min((bucket + 1) * HISTORY_BUCKET)).await? {
            // An erased row may stand for a lost event that outlives the floor.
            if !event.body.outlives_floor() && event.body != EventBody::Erased {
                writes.push(Write::purge(HistoryRow::key_of(room.id, event.seq)));
            }
        }
        write_all(room.records, writes).await?;
    }
    Ok(())
}
