//! Stores the events that fill a room's gaps.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::record::{DroppedEvents, DroppedRequests, ERASURE_STAMP, HistoryRow};
use schema::{Event, EventBody};
use store::{Error, RecordsExt, Write};

use super::{Repair, StoredRoom};
use crate::clock::now_ms;
use crate::history::erased;
use crate::projector::{erasure, write_all};
use crate::recovery::message_rows;

/// Returns the seqs of the events that could be stored only without their content.
pub async fn events(repair: Repair<'_>, events: &[Event], floor: u64) -> Result<Vec<u64>, Error> {
    let room = repair.room;
    // History comes after these, because the next attempt finds its work by the gaps.
    write_all(room.records, message_rows(events, floor)).await?;
    erase_orphaned_edits(repair, events).await?;
    // The stamp beats an unreadable original, and loses to any erasure.
    let rows: Vec<Write> = events.iter().map(|event| Write::put(&HistoryRow(event.clone()), event.seq + 1)).collect();
    write_all(room.records, rows).await?;
    let emptied = overwrite_hidden(repair, events).await?;

    // A deletion that was projected meanwhile did not find these rows.
    let message_of = |event: &Event| event.body.is_message().then_some(event.seq).or(event.body.target());
    let messages: BTreeSet<u64> = events.iter().filter_map(message_of).collect();
    let buckets: BTreeSet<u64> = messages.iter().copied().map(HistoryRow::bucket).collect();
    for bucket in buckets {
        let mut annotations = room.annotations(bucket).await?;
        annotations.retain(|(event, row)| row.stamp < ERASURE_STAMP || matches!(event.body, EventBody::Delete { .. }));
        annotations.retain(|(event, _)| event.body.target().is_some_and(|target| messages.contains(&target)));
        let annotations: Vec<Event> = annotations.into_iter().map(|(event, _)| event).collect();
        erasure::apply(room.records, &annotations, repair.keeps_edit_history).await?;
    }
    Ok(emptied)
}

/// Nobody can delete a message that was replaced, so the text of its edits would outlast every erasure.
async fn erase_orphaned_edits(repair: Repair<'_>, events: &[Event]) -> Result<(), Error> {
    let room = repair.room;
    let replaced: BTreeMap<u64, &Event> = events.iter().filter(|event| !event.body.is_message()).map(|event| (event.seq, event)).collect();
    let buckets: BTreeSet<u64> = replaced.keys().copied().map(HistoryRow::bucket).collect();
    for bucket in buckets {
        let mut edited: Vec<Event> = Vec::new();
        for (annotation, row) in room.annotations(bucket).await? {
            let message = annotation.body.edited().filter(|_| row.stamp < ERASURE_STAMP).and_then(|target| replaced.get(&target));
            edited.extend(message.map(|message| Event::clone(message)));
        }
        edited.dedup();
        erasure::erase_messages(room.records, &edited, repair.end.seq).await?;
    }
    Ok(())
}

/// A row that was erased, or changed with a database shell, has a higher stamp. Only the database's clock beats that. No erasure could
/// replace such a write, so it holds no message.
async fn overwrite_hidden(repair: Repair<'_>, events: &[Event]) -> Result<Vec<u64>, Error> {
    let room = repair.room;
    let hidden = unreadable(room, events).await?;
    let erased_events: Vec<Event> = hidden.iter().map(erased).collect();
    erase_orphaned_edits(repair, &erased_events).await?;
    let mut emptied = Vec::new();
    let mut writes = Vec::new();
    for event in &hidden {
        let stored = if event.body.outlives_floor() { event.clone() } else { erased(event) };
        emptied.extend((stored != *event).then_some(event.seq));
        writes.push(Write::put(&HistoryRow(stored), (now_ms() + 1) * 1_000));
    }
    write_all(room.records, writes).await?;
    match unreadable(room, &hidden).await?.first() {
        Some(Event { seq, room, .. }) => {
            Err(Error::Corrupt(format!("event {seq} of room {room} is still unreadable after it was written; check the disks and clocks")))
        }
        None => Ok(emptied),
    }
}

async fn unreadable(room: StoredRoom<'_>, events: &[Event]) -> Result<Vec<Event>, Error> {
    let runs: Vec<&[Event]> = events.chunk_by(|one, next| one.seq + 1 == next.seq).collect();
    let mut unreadable = Vec::new();
    for run in runs {
        let stored = room.events(run[0].seq, run[run.len() - 1].seq).await?;
        unreadable.extend(run.iter().filter(|event| stored.binary_search_by_key(&event.seq, |(row, _)| row.seq).is_err()).cloned());
    }
    Ok(unreadable)
}

/// Completes the descriptions of dropped events. The events that they lack must have history rows by now.
pub async fn chunks(room: StoredRoom<'_>, chunks: &[DroppedEvents], floor: u64) -> Result<(), Error> {
    for chunk in chunks {
        let mut chunk = chunk.clone();
        let first = chunk.chunk * DroppedEvents::EVENTS + 1 + chunk.codes.len() as u64;
        let last = floor.min((chunk.chunk + 1) * DroppedEvents::EVENTS);
        let events: Vec<Arc<Event>> = room.events(first, last).await?.into_iter().map(|(event, _)| Arc::new(event)).collect();
        if events.len() as u64 != last + 1 - first {
            return Err(Error::Unknown("retention purged events during the repair".into()));
        }
        if let Some(previous) = chunk.chunk.checked_sub(1)
            && let Some((previous, _)) = room.records.fetch::<DroppedEvents>(DroppedEvents::key_of(room.id, previous)).await?
        {
            chunk.ordinal = previous.ordinal + previous.messages().count() as u64;
        }
        let stored = room.records.fetch::<DroppedRequests>(DroppedRequests::key_of(room.id, chunk.chunk)).await?;
        let mut requests = stored.map_or(DroppedRequests { room: room.id, chunk: chunk.chunk, ..Default::default() }, |(row, _)| row);
        let mut writes = Vec::new();
        if requests.fingerprints.len() == chunk.codes.len() {
            requests.append(&events);
            writes.push(Write::put(&requests, last));
        }
        chunk.append(&events);
        writes.push(Write::put(&chunk, last));
        write_all(room.records, writes).await?;
    }
    Ok(())
}
