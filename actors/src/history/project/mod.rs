//! Projects a slot's events into rows. No row depends on earlier state and each row's stamp comes from its event, so late or repeated
//! writes are harmless.

mod authors;
pub(super) mod erasure;
mod history;
mod member;
mod projector;
mod repair;
mod resume;
mod round;
mod trim;

use std::collections::HashMap;

pub use projector::Projector;
pub(crate) use repair::{Repair, StoredRoom, readable_events};
use schema::block::Block;
use schema::record::{Key, MentionRow, RequestKey, RoomHead, RoomHeadExtra, StoredRoomHead, Table};
use schema::{Event, SlotId};
use store::{Error, Journal, Write};
pub use {authors::author_spans, repair::RepairReport, resume::ResumeOptions, resume::ResumeWork, resume::Resumed, resume::Resumption};

use crate::history::summary;
use crate::journal::core::READ_BLOCKS;

/// Returns the rows for `events`, which must belong to one slot and be in journal order.
pub fn project<'a>(slot: SlotId, events: impl IntoIterator<Item = &'a Event>) -> Vec<Write> {
    let mut writes = Vec::new();
    for event in events {
        rows(event, &mut writes);
        writes.extend(summary::deletion(slot, event));
        writes.push(head_row(slot, event));
    }
    newest_only(writes)
}

/// Adds all rows of the event except its room's head.
fn rows(event: &Event, writes: &mut Vec<Write>) {
    history::rows(event, writes);
    member::rows(event, writes);
    if event.cmid.0.get_version_num() == 8 {
        let Event { room, user, cmid, seq, at, .. } = *event;
        writes.push(Write::put(&RequestKey { room, user, cmid, seq, at }, seq));
    }
}

/// The annotations, mentions and request keys of one room's `events`, except for messages below the floor.
fn message_rows(events: &[Event], floor: u64) -> Vec<Write> {
    let mut writes = Vec::new();
    for event in events.iter().filter(|event| event.body.target().unwrap_or(event.seq) > floor) {
        rows(event, &mut writes);
    }
    writes.retain(|write| matches!(write.key.table, Table::Annotations | Table::Mentions | Table::RequestKeys));
    writes.retain(|write| !MentionRow::is_legacy_key(&write.key));
    newest_only(writes)
}

/// Returns the events of the next blocks and advances `from`, or returns `None` at the journal's end. It skips missing blocks, and
/// fails with `Corrupt` if the next block is unreadable.
async fn journal_events(journal: &dyn Journal, slot: SlotId, from: &mut u64) -> Result<Option<Vec<Event>>, Error> {
    let mut limit = READ_BLOCKS;
    let blocks = loop {
        match journal.read(slot, *from, limit).await {
            // Any block of the page may be the damaged one.
            Err(Error::MissingBlock { .. } | Error::Corrupt(_)) if limit > 1 => limit = 1,
            Err(Error::MissingBlock { block, .. }) => *from = block.max(*from) + 1,
            blocks => break blocks?,
        }
    };
    let mut events = Vec::new();
    for (index, stored) in blocks.iter().enumerate() {
        *from = stored.number;
        match Block::decode(&stored.block) {
            Ok(block) => events.extend(block.events),
            Err(_) if index > 0 => break,
            Err(error) => return Err(Error::Corrupt(format!("failed to decode journal block {}: {error}", stored.number))),
        }
        *from += 1;
    }
    Ok((!blocks.is_empty()).then_some(events))
}

fn head_row(slot: SlotId, event: &Event) -> Write {
    let record = RoomHead { slot, room: event.room, head: event.seq, ordinal: event.ordinal, at: event.at };
    match event.origin() {
        Some(origin) => Write::put(&StoredRoomHead { record, extra: RoomHeadExtra { sent_at: Some(origin.at) } }, event.seq),
        None => Write::put(&record, event.seq),
    }
}

/// Keeps only the winning write for each key.
fn newest_only(writes: Vec<Write>) -> Vec<Write> {
    let mut newest: HashMap<&Key, usize> = HashMap::with_capacity(writes.len());
    for (index, write) in writes.iter().enumerate() {
        let winner = newest.entry(&write.key).or_insert(index);
        let old = &writes[*winner];
        let new = write;
        if (new.stamp, new.value.is_none()) >= (old.stamp, old.value.is_none()) {
            *winner = index;
        }
    }
    let mut indexes: Vec<usize> = newest.into_values().collect();
    indexes.sort_unstable();
    let mut writes: Vec<Option<Write>> = writes.into_iter().map(Some).collect();
    indexes.into_iter().filter_map(|index| writes[index].take()).collect()
}
