//! Finds the removals that only one membership table has, and records them in history.
//!
//! A store does not show a deleted row or its stamp. It only ignores writes with lower stamps, which would include a later invitation.
//! The stamp is therefore found by writing probes, which are rows with seq 0. The removal then deletes them.

use schema::record::{HistoryRow, Key, MemberRow, RoomListEntry, RoomSize};
use schema::{Cmid, Event, EventBody, UserId};
use store::records::decode;
use store::recovery::Position;
use store::{Error, Records, RecordsExt, Row, Write};
use uuid::Uuid;

use crate::projector::{project, write_all};
use crate::recovery::repair::{Repair, State, read_each};

/// How far beyond all other tables a removal may lie.
const LEAD_MAX: u64 = 1 << 20;

/// The rows of `state` must have been written. Returns the room's new end if there are such removals; the room then needs another repair.
pub(crate) async fn record_hidden_removals(repair: Repair<'_>, state: &State) -> Result<Option<Position>, Error> {
    let room = repair.room;
    let members = state.members();
    let keys: Vec<Key> = members.iter().flat_map(keys_of).collect();
    let rows = read_each(room.records, &keys).await?;
    let is_removed = |rows: &[Option<Row>]| !rows.iter().all(|row| row.as_ref().is_some_and(|row| !is_probe(row)));
    let removed: Vec<&MemberRow> = members.iter().zip(rows.chunks(2)).filter_map(|(row, rows)| is_removed(rows).then_some(row)).collect();
    if removed.is_empty() {
        return Ok(None);
    }
    let mut end = room.end().await?;
    let mut remaining = members.len() as u32;
    for member in removed {
        let seq = probe(room.records, member, end.seq).await?;
        end = Position { seq, ordinal: end.ordinal, at: end.at + (seq - end.seq) };
        remaining -= 1;
        let body = EventBody::Member { user: member.user, role: None, members: remaining, previous: None };
        let cmid = repair.placeholder_cmid(seq);
        let removal = Event { room: room.id, seq, ordinal: end.ordinal, at: end.at, user: UserId::SYSTEM, cmid, body };
        write_all(room.records, vec![Write::put(&HistoryRow(removal.clone()), seq)]).await?;
        write_all(room.records, project(room.slot, [&removal])).await?;
    }
    Ok(Some(end))
}

fn keys_of(member: &MemberRow) -> [Key; 2] {
    [MemberRow::key_of(member.room, member.user), RoomListEntry::key_of(member.user, member.room)]
}

/// Both kinds of rows have the same fields.
fn is_probe(row: &Row) -> bool {
    decode::<MemberRow>(row).is_ok_and(|member| member.seq == 0)
}

/// Returns a seq above `end` and above the stamps of the member's deleted rows and earlier probes.
async fn probe(records: &dyn Records, member: &MemberRow, end: u64) -> Result<u64, Error> {
    let MemberRow { room, user, role, .. } = *member;
    for power in 0..=LEAD_MAX.ilog2() {
        let stamp = end + (1 << power);
        let entry = RoomListEntry { user, room, role, seq: 0 };
        records.put_many(vec![Write::put(&MemberRow { room, user, role, seq: 0 }, stamp), Write::put(&entry, stamp)]).await?;
        if let [Some(row), Some(entry)] = &read_each(records, &keys_of(member)).await?[..] {
            return Ok(row.stamp.max(entry.stamp) + 1);
        }
    }
    // The row was deleted with a database shell. No event can beat that stamp, so only the probes have to go.
    let deletions = keys_of(member).map(|key| Write::delete(key, end + LEAD_MAX));
    records.put_many(deletions.to_vec()).await?;
    Ok(end + 1)
}

/// The stored count may come from a lost event. Replacing it takes a higher stamp, and so an event.
pub(crate) async fn correct_size(repair: Repair<'_>, state: &State) -> Result<(), Error> {
    let room = repair.room;
    let members = state.members().len() as u32;
    let Some(end) = room.head().await? else { return Ok(()) };
    if room.records.fetch::<RoomSize>(RoomSize::key_of(room.id)).await?.is_some_and(|(size, _)| size.members == members) {
        return Ok(());
    }
    let seq = end.seq + 1;
    let cmid = Cmid(Uuid::now_v7());
    let event = Event { room: room.id, seq, ordinal: end.ordinal, at: end.at + 1, user: UserId::SYSTEM, cmid, body: EventBody::Erased };
    let mut writes = project(room.slot, [&event]);
    writes.push(Write::put(&RoomSize { room: room.id, members }, seq));
    write_all(room.records, writes).await?;
    room.delete_summary(end.seq).await
}
