//! Pure. Packs a passive session's snapshot into one or two bytes for most rooms, because it would otherwise dominate idle users' memory.

use schema::client::Status;
use schema::hash::FastMap;
use schema::peer::{ReadMarker, RoomUpdates, SessionSnapshot, UserState};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{Role, RoomId};

const ROLES: [Role; 4] = [Role::Guest, Role::Member, Role::Moderator, Role::Owner];
const STATUSES: [Status; 5] = [Status::Online, Status::Idle, Status::Busy, Status::Away, Status::Invisible];
/// A smaller join seq is packed into the same number as the role.
const SINCE_MAX: u64 = 15;
const IS_READ: u64 = 1 << 2;

/// Packs the snapshot in the order of `rooms`, which must be all the user's rooms. `None` if it has draft state or mentions.
pub fn pack(snapshot: &SessionSnapshot, rooms: impl Iterator<Item = RoomId>) -> Option<Vec<u8>> {
    let SessionSnapshot { user_state, room_updates: Some(updates) } = snapshot else { return None };
    if !user_state.drafts.is_empty() || updates.mentions.iter().any(|(_, seqs)| !seqs.is_empty()) {
        return None;
    }
    let roles: FastMap<RoomId, (Role, u64)> = updates.roles.iter().map(|(room, role, seq)| (*room, (*role, *seq))).collect();
    let markers: FastMap<RoomId, ReadMarker> = user_state.read_markers.iter().copied().collect();
    let mut numbers = vec![STATUSES.iter().position(|status| *status == user_state.chosen_status)? as u64];
    let mut count = 0;
    for room in rooms {
        count += 1;
        let (role, since) = roles.get(&room)?;
        let marker = markers.get(&room).copied().unwrap_or_default();
        let is_read = if marker == ReadMarker::default() { 0 } else { IS_READ };
        numbers.push(ROLES.iter().position(|other| other == role)? as u64 | is_read | (*since).min(SINCE_MAX) << 3);
        numbers.extend(since.checked_sub(SINCE_MAX));
        if is_read != 0 {
            numbers.extend([marker.seq, marker.seq.checked_sub(marker.ordinal)?, marker.delivered.checked_sub(marker.seq)?]);
        }
    }
    (count == roles.len()).then(|| to_msgpack(&numbers).to_vec())
}

/// Returns `None` if the snapshot was packed for a different number of rooms.
pub fn unpack(packed: &[u8], rooms: impl Iterator<Item = RoomId>) -> Option<SessionSnapshot> {
    let mut numbers = from_msgpack::<Vec<u64>>(packed).ok()?.into_iter();
    let chosen_status = *STATUSES.get(numbers.next()? as usize)?;
    let mut read_markers = Vec::new();
    let mut roles = Vec::new();
    for room in rooms {
        let first = numbers.next()?;
        let since = first >> 3;
        let since = if since == SINCE_MAX { since + numbers.next()? } else { since };
        roles.push((room, ROLES[(first & 3) as usize], since));
        if first & IS_READ != 0 {
            let seq = numbers.next()?;
            let ordinal = seq - numbers.next()?;
            let delivered = seq + numbers.next()?;
            read_markers.push((room, ReadMarker { seq, ordinal, delivered }));
        }
    }
    let user_state = UserState { chosen_status, read_markers, ..UserState::default() };
    numbers.next().is_none().then_some(SessionSnapshot { user_state, room_updates: Some(RoomUpdates { roles, ..RoomUpdates::default() }) })
}

#[cfg(test)]
mod tests {
    use schema::peer::DraftState;

    use super::*;

    fn room(n: u8) -> RoomId {
        RoomId::from_bytes([n; 16])
    }
    fn sample() -> SessionSnapshot {
        let marker = |seq, ordinal, delivered| ReadMarker { seq, ordinal, delivered };
        let read_markers = vec![(room(2), marker(9, 4, 9)), (room(3), marker(70_000, 3, 70_001)), (room(4), marker(0, 0, 5))];
        let roles =
            vec![(room(1), Role::Guest, 1), (room(2), Role::Owner, 14), (room(3), Role::Member, 15), (room(4), Role::Moderator, 900)];
        SessionSnapshot {
            user_state: UserState { chosen_status: Status::Invisible, read_markers, ..UserState::default() },
            room_updates: Some(RoomUpdates { roles, mentions: Vec::new() }),
        }
    }

    #[test]
    fn snapshot_round_trips() {
        let packed = pack(&sample(), (1..=4).map(room)).unwrap();
        assert_eq!(unpack(&packed, (1..=4).map(room)), Some(sample()));
        assert_eq!((unpack(&packed, (1..=3).map(room)), unpack(&packed, (1..=5).map(room))), (None, None));
    }

    #[test]
    fn twenty_rooms_that_were_never_read_take_a_byte_each() {
        let roles = (1..=20).map(|n| (room(n), Role::Member, 1)).collect();
        let snapshot =
            SessionSnapshot { room_updates: Some(RoomUpdates { roles, ..RoomUpdates::default() }), ..SessionSnapshot::default() };
        assert_eq!(pack(&snapshot, (1..=20).map(room)).unwrap().len(), 24);
    }

    #[test]
    fn drafts_mentions_and_mismatched_rooms_cannot_be_packed() {
        let mut with_draft = sample();
        with_draft.user_state.drafts.push((room(1), DraftState { text: "unsent".into(), unread_from: None }));
        let mut with_mention = sample();
        with_mention.room_updates.as_mut().unwrap().mentions.push((room(1), vec![3]));
        for snapshot in [with_draft, with_mention, SessionSnapshot { room_updates: None, ..sample() }] {
            assert_eq!(pack(&snapshot, (1..=4).map(room)), None);
        }
        assert_eq!((pack(&sample(), (1..=5).map(room)), pack(&sample(), (1..=3).map(room))), (None, None));
    }
}
