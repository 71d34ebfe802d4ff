//! Loads a room on activation: from the previous owner's snapshot if there is one, otherwise from the tail and then from history. A gap
//! fails the load so that it is retried; a room with a gap is never served.

use std::sync::Arc;
use std::time::Duration;

use schema::record::{MemberRow, RoomAccessRow, RoomEncryption, RoomFloor, RoomHead, RoomRow, RoomTombstone, SettingsRow};
use schema::{Event, RoomId, UserId};
use store::records::decode;
use store::{Range, Records, RecordsExt, Row};
use tokio::time::{Instant, timeout_at};

use super::recent::{EVICTED_AGE_MS, EVICTED_MAX};
use super::state::State;
use crate::history::Reader;
use crate::telemetry::metrics::metrics;

/// The number of newest events that an activated room holds in memory, in addition to its whole tail.
const RECENT_EVENTS: u64 = 64;
/// Where viewers take part. After a failover thousands resend at once, and each would otherwise search the events since its head.
const OPEN_ROOM_EVENTS: u64 = 2_048;
/// No further page of older events is read beyond this size. A whole index of reactions takes 7 MB.
const INDEX_BYTES_MAX: usize = 16 << 20;
/// The room serves nobody while it loads.
const INDEX_TIMEOUT: Duration = Duration::from_secs(2);
const MEMBERS_PAGE: usize = 1_000;

/// The room's state up to its applied head. A room that does not exist yet has head 0. `None`: this node does not serve it.
pub async fn load_room(reader: &Reader, records: &dyn Records, room: RoomId) -> Result<Option<State>, store::Error> {
    let mut state = State::default();
    let Some(tail) = reader.local_tail(room) else { return Ok(None) };
    if let Some(state) = reader.take_handover(room).and_then(|(snapshot, head)| State::from_snapshot(snapshot, &tail, head)) {
        metrics().rooms_handed_over.increment(1);
        return Ok(Some(state));
    }
    metrics().rooms_activated.increment(1);
    // These rows can be read in any order, because the events replayed below repeat every change since the tail was read.
    let rows = [SettingsRow::key_of(room), RoomHead::key_of(reader.slot(room), room)].map(Range::one);
    // The room's row is followed by its tombstone, encryption marker, floor and viewer policy, where it has them.
    let rows = [Range::all(RoomRow::key_of(room), 5)].into_iter().chain(rows).chain([members_range(room)]).collect();
    let found = records.scan_all(rows).await?;
    let [row, settings, head, page] = &found[..] else {
        return Err(store::Error::Unknown("store returned an unexpected number of results".into()));
    };
    state.room_deleted = row.iter().any(|row| row.key == RoomTombstone::key_of(room));
    let marker = row.iter().find(|row| row.key == RoomEncryption::key_of(room));
    state.encrypted_since = marker.map(decode::<RoomEncryption>).transpose()?.map(|marker| marker.since);
    let access = row.iter().find(|row| row.key == RoomAccessRow::key_of(room));
    state.access = access.map(decode::<RoomAccessRow>).transpose()?.map(|row| row.access).unwrap_or_default();
    state.access_seq = access.map_or(0, |row| row.stamp);
    let floor = row.iter().find(|row| row.key == RoomFloor::key_of(room));
    state.floor = floor.map(decode::<RoomFloor>).transpose()?.map_or(0, |floor| floor.through);
    state.kind = row.iter().find(|row| row.key.sort.is_empty()).map(decode::<RoomRow>).transpose()?.map(|row| row.kind);
    state.settings = settings.first().map(decode::<SettingsRow>).transpose()?.map(|row| row.settings).unwrap_or_default();
    load_members(records, room, page, &mut state).await?;
    let stored = head.first().map(decode::<RoomHead>).transpose()?.map_or(0, |row| row.head);
    let head = tail.last().map_or(stored, |event| event.seq.max(stored));
    // Serving the room would use its seqs again.
    if head == 0 && state.kind.is_some() {
        return Err(store::Error::Corrupt(format!("the head of room {room} is missing")));
    }
    if head == 0 {
        return Ok(Some(state));
    }
    let recent = if state.has_active_viewers() { OPEN_ROOM_EVENTS } else { RECENT_EVENTS };
    // Deduplication trusts the recent events, so they must not include placeholders.
    let from = tail.first().map_or(head, |event| event.seq).min(head.saturating_sub(recent - 1).max(state.floor + 1));
    let mut events = reader.original_events(room, from, head).await?;
    if state.has_active_viewers() {
        events = with_indexed_events(reader, room, state.floor, events).await;
    }
    state.recipients_changed = head - events.len() as u64;
    for event in events {
        state.push_event(event, head);
    }
    Ok(Some(state))
}

/// Reads the events that the room's owner needs to load it. It works on any node.
pub(crate) async fn check_recent_events(reader: &Reader, room: RoomId) -> Result<(), store::Error> {
    let Some(view) = reader.view(room).await? else { return Ok(()) };
    let recent = if reader.access(room).await?.is_open() { OPEN_ROOM_EVENTS } else { RECENT_EVENTS };
    reader.events(room, view.head.saturating_sub(recent) + 1, view.head).await.map(drop)
}

/// Prepends the older events that the previous owner still indexed, so that a viewer who lags behind a burst can send its requests here too.
/// The room is correct without them, so a failed or slow read only shortens the index.
async fn with_indexed_events(reader: &Reader, room: RoomId, floor: u64, mut events: Vec<Arc<Event>>) -> Vec<Arc<Event>> {
    let deadline = Instant::now() + INDEX_TIMEOUT;
    while let (Some(first), Some(last)) = (events.first(), events.last())
        && first.seq > floor + 1
        && first.at.abs_diff(last.at) <= EVICTED_AGE_MS
        && events.len() < EVICTED_MAX
        && events.iter().map(|event| event.size_bound()).sum::<usize>() < INDEX_BYTES_MAX
    {
        let from = first.seq.saturating_sub(OPEN_ROOM_EVENTS).max(floor + 1);
        let read = timeout_at(deadline, reader.original_events(room, from, first.seq - 1)).await;
        let Ok(Ok(mut older)) = read else {
            tracing::warn!(%room, loaded = events.len(), "could not load an open room's older requests; lagging viewers get expired_id");
            break;
        };
        older.append(&mut events);
        events = older;
    }
    events
}

fn members_range(room: RoomId) -> Range {
    Range::all(MemberRow::key_of(room, UserId::default()), MEMBERS_PAGE)
}

/// `page` is the first page of member rows.
async fn load_members(records: &dyn Records, room: RoomId, page: &[Row], state: &mut State) -> Result<(), store::Error> {
    let mut page = page.iter().map(decode).collect::<Result<Vec<MemberRow>, _>>()?;
    loop {
        for row in &page {
            state.members.set(row.user, Some(row.role), row.seq);
        }
        let Some(last) = page.last().filter(|_| page.len() == MEMBERS_PAGE) else { return Ok(()) };
        let from = [last.user.as_bytes().as_slice(), &[0]].concat();
        page = records.list::<MemberRow>(members_range(room).from(from)).await?.into_iter().map(|(row, _)| row).collect();
    }
}

#[cfg(test)]
mod tests {
    use schema::event::Message;
    use schema::record::HistoryRow;
    use schema::{Cmid, EventBody};
    use store::{SimStore, Write};

    use super::*;
    use crate::{Config, Node};

    #[tokio::test(start_paused = true)]
    async fn the_index_ends_at_its_size_limit_or_at_a_failed_read() {
        const HEAD: u64 = 3 * OPEN_ROOM_EVENTS + 1;
        let store = Arc::new(SimStore::default());
        let node = Node::start(Config { slots: 4, ..Config::default() }, store.clone(), store, Vec::new()).await.unwrap();
        for (n, text_bytes, first_stored, pages) in [(1, 1, 1, 3), (2, 5_000, 1, 2), (3, 1, 3_000, 1)] {
            let room = RoomId::from_bytes([n; 16]);
            let event = |seq: u64| {
                let body = EventBody::Message(Message { text: "x".repeat(text_bytes), ..Message::default() });
                Event { room, seq, ordinal: seq, at: seq, user: UserId::default(), cmid: Cmid::default(), body }
            };
            let rows = (first_stored..=HEAD).map(|seq| Write::put(&HistoryRow(event(seq)), seq)).collect();
            node.reader().write_durably(rows).await.unwrap();
            let events = with_indexed_events(node.reader(), room, 0, vec![Arc::new(event(HEAD))]).await;
            assert_eq!(events.len() as u64, pages * OPEN_ROOM_EVENTS + 1, "room {n}");
        }
    }
}
