//! Projects a slot's events into rows. No row depends on earlier state and each row's stamp comes from its event, so late or repeated
//! writes are harmless.

mod authors;
pub(crate) mod erasure;
mod history;
pub(crate) mod member;
mod round;
mod schedule;
mod trim;

use std::collections::HashMap;

use schema::record::{Key, RequestKey, RoomHead};
use schema::{Event, SlotId};
use store::{Error, Records, Write};

use crate::history::summary;

pub use authors::author_spans;
pub use schedule::Projector;

/// Rows per store call. The store interleaves calls of this size with appends.
const ROWS_MAX: usize = 128;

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
pub(crate) fn rows(event: &Event, writes: &mut Vec<Write>) {
    history::rows(event, writes);
    member::rows(event, writes);
    if event.cmid.0.get_version_num() == 8 {
        let Event { room, user, cmid, seq, at, .. } = *event;
        writes.push(Write::put(&RequestKey { room, user, cmid, seq, at }, seq));
    }
}

pub(crate) async fn write_all(records: &dyn Records, writes: Vec<Write>) -> Result<(), Error> {
    for part in writes.chunks(ROWS_MAX) {
        records.put_many(part.to_vec()).await?;
    }
    Ok(())
}

fn head_row(slot: SlotId, event: &Event) -> Write {
    let sent_at = event.origin().map(|origin| origin.at);
    Write::put(&RoomHead { slot, room: event.room, head: event.seq, ordinal: event.ordinal, at: event.at, sent_at }, event.seq)
}

/// Keeps only the winning write for each key.
pub(crate) fn newest_only(writes: Vec<Write>) -> Vec<Write> {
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
