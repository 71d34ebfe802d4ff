//! Reads a room's history once, for its audit.

use std::collections::BTreeMap;

use schema::limits::HISTORY_BUCKET;
use schema::record::{DroppedEvents, HistoryRow, RetentionRow, Table};
use schema::{Event, UserId};
use store::{Error, Range, RecordsExt, Write};

use super::audit::Audit;
use super::survey::Extent;
use crate::history::empty_if_damaged;
use crate::projector::write_all;
use crate::recovery::message_rows;
use crate::recovery::repair::{Repair, StoredRoom};

const PAGE_CHUNKS: u64 = 2;
const PAGE_EVENTS: u64 = PAGE_CHUNKS * DroppedEvents::EVENTS;

/// Whether the room's tables agree with its history. If they do, this also adds any rows that its indexes lack.
pub async fn is_intact(repair: Repair<'_>, extent: Extent) -> Result<bool, Error> {
    let room = repair.room;
    let Some(mut audit) = empty_if_damaged(read(repair, extent).await)? else { return Ok(false) };
    let Some(mut indexes) = audit.finish() else { return Ok(false) };
    if indexes.contains(&Table::AuthorSpans) {
        write_all(room.records, audit.author_spans.iter().map(|span| Write::put(span, 1)).collect()).await?;
        indexes.retain(|table| *table != Table::AuthorSpans);
    }
    if !indexes.is_empty() {
        complete_indexes(room, extent, &indexes).await?;
    }
    Ok(true)
}

/// Returns `None` as soon as the room is known to need a rebuild.
async fn read(repair: Repair<'_>, extent: Extent) -> Result<Option<Audit>, Error> {
    let room = repair.room;
    let end = extent.end().seq;
    let retention = if extent.has_retention { room.records.fetch::<RetentionRow>(RetentionRow::key_of(room.id)).await? } else { None };
    let mut audit = Audit::new(room.slot, room.id, extent, retention.map(|(row, _)| row).unwrap_or_default());
    for first in (1..=end).step_by(PAGE_EVENTS as usize) {
        // History may be newer than all other tables. The survey has looked only at the buckets after this one.
        let last = if first + PAGE_EVENTS > end { (HistoryRow::bucket(first) + 1) * HISTORY_BUCKET } else { first + PAGE_EVENTS - 1 };
        let Some(mut events) = dropped_events(room, first, extent.floor).await? else { return Ok(None) };
        for (event, stamp) in room.events(first, last).await? {
            if is_placeholder(repair, &event) {
                return Ok(None);
            }
            events.insert(event.seq, (event, stamp));
        }
        if !audit.add(events.into_values().collect()) {
            return Ok(None);
        }
    }
    Ok(Some(audit))
}

/// Whether an interrupted run replaced this event. The rebuild reports that again.
pub fn is_placeholder(repair: Repair<'_>, event: &Event) -> bool {
    event.user == UserId::SYSTEM && event.cmid == repair.placeholder_cmid(event.seq)
}

/// The placeholders of a page's events up to the floor, by seq. `None` if some are not described.
async fn dropped_events(room: StoredRoom<'_>, first: u64, floor: u64) -> Result<Option<BTreeMap<u64, (Event, u64)>>, Error> {
    if first > floor {
        return Ok(Some(BTreeMap::new()));
    }
    let last = floor.min(first + PAGE_EVENTS - 1);
    let key = DroppedEvents::key_of(room.id, DroppedEvents::chunk_of(first));
    let chunks = room.records.list::<DroppedEvents>(Range::all(key.clone(), PAGE_CHUNKS as usize).from(key.sort)).await?;
    let described: Vec<_> = chunks.iter().flat_map(|(chunk, _)| chunk.placeholders()).filter(|(seq, _)| *seq <= last).collect();
    let is_complete = described.len() as u64 == last + 1 - first;
    Ok(is_complete.then(|| described.into_iter().filter_map(|(seq, event)| Some((seq, (event?, 0)))).collect()))
}

/// A checksum cannot tell a missing row from a harmless extra one, so all rows are written.
async fn complete_indexes(room: StoredRoom<'_>, extent: Extent, indexes: &[Table]) -> Result<(), Error> {
    for first in (extent.floor + 1..=extent.end().seq).step_by(PAGE_EVENTS as usize) {
        let events: Vec<Event> = room.events(first, first + PAGE_EVENTS - 1).await?.into_iter().map(|(event, _)| event).collect();
        let mut writes = message_rows(&events, extent.floor);
        writes.retain(|write| indexes.contains(&write.key.table));
        write_all(room.records, writes).await?;
    }
    Ok(())
}
