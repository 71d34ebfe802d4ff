//! Reads and writes stored cursors. A consumer's position in a room is the highest of its own row and of the shared rows that name it.

use std::collections::HashMap;

use schema::record::{FeedCursor, RoomHead, SharedCursor};
use schema::{RoomId, SlotId};
use store::records::decode;
use store::{Error, Range, Write};

use crate::Host;
use crate::platform::rows;

/// Above a page of heads, so that one read usually covers it.
const PAGE_ROWS: usize = 2_000;

/// The row which says that all of these consumers have reached `seq`.
pub(super) fn write(slot: SlotId, room: RoomId, seq: u64, mut consumers: Vec<String>) -> Write {
    if consumers.len() == 1 {
        return Write::put(&FeedCursor { consumer: consumers.remove(0), slot, room, seq }, seq);
    }
    consumers.sort_unstable();
    Write::put(&SharedCursor { consumers, slot, room, seq }, seq)
}

/// The seq up to which the consumer has durably processed the room.
pub(crate) async fn stored_cursor(host: &Host, cursor_name: &str, room: RoomId) -> Result<Option<u64>, Error> {
    let slot = host.slot_of(room);
    let ranges = vec![Range::one(FeedCursor::key_of(cursor_name, slot, room)), shared_range(slot, room, room)];
    let found = host.records().scan_all(ranges).await?;
    let mut cursor = found[0].first().map(decode::<FeedCursor>).transpose()?.map(|own| own.seq);
    for row in &found[1] {
        let shared: SharedCursor = decode(row)?;
        if names(&shared, cursor_name) {
            cursor = cursor.max(Some(shared.seq));
        }
    }
    Ok(cursor)
}

/// The shared cursors of the rooms from `first` to `last`.
pub(super) async fn shared(host: &Host, slot: SlotId, first: RoomId, last: RoomId) -> Result<Vec<SharedCursor>, Error> {
    rows::list_all(host, shared_range(slot, first, last)).await
}

/// Keeps the heads that the consumer has not reached. They must be sorted. Its own rows are read only if `shared` leaves any.
pub(super) async fn retain_behind(host: &Host, cursor_name: &str, shared: &[SharedCursor], heads: &mut Vec<RoomHead>) -> Result<(), Error> {
    retain_above(heads, shared.iter().filter(|row| names(row, cursor_name)).map(|row| (row.room, row.seq)));
    let (Some(first), Some(last)) = (heads.first(), heads.last()) else { return Ok(()) };
    let partition = FeedCursor::key_of(cursor_name, first.slot, first.room);
    let own: Vec<FeedCursor> = rows::list_all(host, between(Range::all(partition, PAGE_ROWS), first.room, last.room)).await?;
    retain_above(heads, own.iter().map(|row| (row.room, row.seq)));
    Ok(())
}

fn retain_above(heads: &mut Vec<RoomHead>, cursors: impl Iterator<Item = (RoomId, u64)>) {
    let mut highest: HashMap<RoomId, u64> = HashMap::new();
    for (room, seq) in cursors {
        let known = highest.entry(room).or_default();
        *known = seq.max(*known);
    }
    heads.retain(|row| highest.get(&row.room) < Some(&row.head));
}

fn names(shared: &SharedCursor, cursor_name: &str) -> bool {
    shared.consumers.iter().any(|name| name == cursor_name)
}

fn shared_range(slot: SlotId, first: RoomId, last: RoomId) -> Range {
    between(Range::all(SharedCursor::partition(slot), PAGE_ROWS), first, last)
}

fn between(range: Range, first: RoomId, last: RoomId) -> Range {
    range.from(first.as_bytes().to_vec()).to(SharedCursor::end_of(last))
}
