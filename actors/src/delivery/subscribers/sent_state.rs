//! Pure. What local connections were told of their user's own state, so that a repair sends only what differs from the session's.
//!
//! A session sends changes in order, but a whole state is fetched by another path, and a change can overtake it. Each fetch therefore
//! notes whether a change passed meanwhile, and is then followed by another repair.

use std::hash::{DefaultHasher, Hash, Hasher};

use schema::hash::FastMap;
use schema::peer::{ReadMarker, SessionRoom};
use schema::server::{Draft, Read, ReadMark};
use schema::{ConnectionId, RoomId, ServerEvent, SlotId, UserId};

use crate::routing::directory::shrink_if_sparse;

/// No digest has this value.
const UNKNOWN: u32 = 0;
/// A connection with more rooms has a digest for every `ROOMS_PER_DIGEST` of them, so that one changed marker does not resend them all.
const SINGLE_DIGEST_ROOMS_MAX: usize = 32;
const ROOMS_PER_DIGEST: usize = 8;

#[derive(Debug, Default)]
pub(super) struct SentState {
    /// Every open connection, with its session's slot and a digest of its markers and unread flags. A digest is `UNKNOWN` from their next
    /// change until the next repair.
    connections: FastMap<ConnectionId, (SlotId, u32)>,
    /// Replaces the single digest of a connection with many rooms.
    digests: FastMap<ConnectionId, Box<[u32]>>,
    /// The hashes of the drafts that are not empty.
    drafts: FastMap<ConnectionId, Vec<(RoomId, u64)>>,
    /// The user, and the markers that were moved past expired messages. The session has the stored ones, which are lower.
    skipped: FastMap<ConnectionId, (UserId, FastMap<RoomId, ReadMarker>)>,
    fetches: FastMap<ConnectionId, Fetches>,
}

/// A connection's fetches that are in progress.
#[derive(Debug, Default)]
struct Fetches {
    count: u32,
    /// How many of them are for the whole room list.
    room_lists: u32,
    changes: Changes,
}

/// Counts the changes that have passed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Changes {
    pub own_state: u32,
    pub memberships: u32,
}

impl SentState {
    pub fn open(&mut self, connection: ConnectionId, session_slot: SlotId) {
        self.connections.insert(connection, (session_slot, UNKNOWN));
    }

    pub fn session_slot(&self, connection: ConnectionId) -> Option<SlotId> {
        self.connections.get(&connection).map(|(slot, _)| *slot)
    }

    pub fn close(&mut self, connection: ConnectionId) {
        self.connections.remove(&connection);
        self.digests.remove(&connection);
        self.drafts.remove(&connection);
        self.skipped.remove(&connection);
        shrink_if_sparse(&mut self.skipped);
        shrink_if_sparse(&mut self.connections);
        shrink_if_sparse(&mut self.digests);
        shrink_if_sparse(&mut self.drafts);
    }

    /// Must be followed by `end_fetch`.
    pub(crate) fn start_fetch(&mut self, connection: ConnectionId, is_room_list: bool) -> Changes {
        let fetches = self.fetches.entry(connection).or_default();
        fetches.count += 1;
        fetches.room_lists += u32::from(is_room_list);
        fetches.changes
    }

    pub fn changes(&self, connection: ConnectionId) -> Changes {
        self.fetches.get(&connection).map(|fetches| fetches.changes).unwrap_or_default()
    }

    pub(crate) fn end_fetch(&mut self, connection: ConnectionId, is_room_list: bool) -> Changes {
        let fetches = self.fetches.get_mut(&connection).expect("the fetch was started");
        fetches.count -= 1;
        fetches.room_lists -= u32::from(is_room_list);
        let changes = fetches.changes;
        if fetches.count == 0 {
            self.fetches.remove(&connection);
            shrink_if_sparse(&mut self.fetches);
        }
        changes
    }

    /// Returns false if the connection's room list is not being fetched.
    pub(crate) fn outdate_room_list(&mut self, connection: ConnectionId) -> bool {
        let fetches = self.fetches.get_mut(&connection).filter(|fetches| fetches.room_lists > 0);
        fetches.map(|fetches| fetches.changes.memberships += 1).is_some()
    }

    /// The connection has sent a marker or an unread flag, or has been sent one.
    pub(crate) fn on_marker(&mut self, connection: ConnectionId, room: RoomId) {
        self.forget_digest(connection, room);
        self.on_own_state_change(connection);
    }

    /// The connection has sent a draft, or has been sent one.
    pub(crate) fn on_draft(&mut self, connection: ConnectionId, room: RoomId, text: &str) {
        self.set_draft(connection, room, text);
        self.on_own_state_change(connection);
    }

    pub(crate) fn on_room_state(&mut self, connection: ConnectionId, room: RoomId, draft: &str) {
        self.forget_digest(connection, room);
        self.set_draft(connection, room, draft);
    }

    /// The connection has been sent a marker that was moved past expired messages.
    pub(crate) fn on_skipped(&mut self, connection: ConnectionId, user: UserId, room: RoomId, marker: ReadMarker) {
        if self.connections.contains_key(&connection) {
            let (_, markers) = self.skipped.entry(connection).or_insert_with(|| (user, FastMap::default()));
            let highest = markers.entry(room).or_default();
            if marker.seq > highest.seq {
                *highest = marker;
            }
        }
    }

    /// Raises the user's own marker in the frame to the one of `on_skipped`, because such a frame replaces the client's read state.
    pub(crate) fn skip_expired(&self, connection: ConnectionId, frame: &mut ServerEvent) {
        let Some((user, markers)) = self.skipped.get(&connection) else { return };
        let above = |room: RoomId, seq: u64| markers.get(&room).copied().filter(|marker| marker.seq > seq);
        match frame {
            ServerEvent::Room(state) => {
                if let Some(marker) = above(state.room, state.read_seq) {
                    (state.read_seq, state.read_ordinal) = (marker.seq, marker.ordinal);
                }
            }
            ServerEvent::Read(Read { room, marks }) => {
                for mark in marks.iter_mut().filter(|mark| mark.user == *user && (mark.ordinal > 0 || mark.unread_from.is_some())) {
                    if let Some(marker) = above(*room, mark.seq) {
                        (mark.seq, mark.ordinal, mark.delivered) = (marker.seq, marker.ordinal, mark.delivered.max(marker.seq));
                    }
                }
            }
            _ => {}
        }
    }

    /// Records the rooms of `ready`. It precedes the changes that have passed since the connection opened, so those stay in force.
    pub(crate) fn on_initial_sync(&mut self, connection: ConnectionId, rooms: &[SessionRoom]) {
        if rooms.len() > SINGLE_DIGEST_ROOMS_MAX && self.connections.contains_key(&connection) {
            self.digests.insert(connection, vec![UNKNOWN; rooms.len() / ROOMS_PER_DIGEST].into());
        }
        if self.changes(connection).own_state == 0 {
            self.update_digests(connection, rooms);
        }
        for entry in rooms.iter().filter(|entry| !entry.draft.is_empty()) {
            if self.draft(connection, entry.room).is_none() {
                self.set_draft(connection, entry.room, &entry.draft);
            }
        }
    }

    /// Returns the frames that bring the connection up to `rooms`, and records them as sent.
    pub fn repair(&mut self, connection: ConnectionId, user: UserId, rooms: &[SessionRoom]) -> Vec<ServerEvent> {
        let Some(has_changed) = self.update_digests(connection, rooms) else { return Vec::new() };
        let mut frames = Vec::new();
        for entry in rooms {
            let SessionRoom { room, marker, unread_from, .. } = *entry;
            if has_marker(entry) && has_changed[digest_index(room, has_changed.len())] {
                let marker = ReadMark { user, seq: marker.seq, delivered: marker.delivered, ordinal: marker.ordinal, unread_from };
                let mut frame = ServerEvent::Read(Read { room, marks: vec![marker] });
                self.skip_expired(connection, &mut frame);
                frames.push(frame);
            }
            // An unchanged draft is not sent, because it would overwrite what the user has typed since.
            if self.draft(connection, room) != hash_of_draft(&entry.draft) {
                self.set_draft(connection, room, &entry.draft);
                frames.push(ServerEvent::Draft(Draft { room, text: entry.draft.clone() }));
            }
        }
        // The connection's other fetches may be older than this one.
        self.on_own_state_change(connection);
        frames
    }

    fn on_own_state_change(&mut self, connection: ConnectionId) {
        self.fetches.entry(connection).and_modify(|fetches| fetches.changes.own_state += 1);
    }

    /// `None` if the connection has closed.
    fn digests_of(&mut self, connection: ConnectionId) -> Option<&mut [u32]> {
        let (_, single) = self.connections.get_mut(&connection)?;
        Some(self.digests.get_mut(&connection).map_or(std::slice::from_mut(single), |digests| digests))
    }

    fn forget_digest(&mut self, connection: ConnectionId, room: RoomId) {
        if let Some(digests) = self.digests_of(connection) {
            digests[digest_index(room, digests.len())] = UNKNOWN;
        }
    }

    /// Returns for each digest whether it has changed. A digest does not depend on the order of the rooms.
    fn update_digests(&mut self, connection: ConnectionId, rooms: &[SessionRoom]) -> Option<Vec<bool>> {
        let digests = self.digests_of(connection)?;
        let mut sums = vec![0_u32; digests.len()];
        for entry in rooms.iter().filter(|entry| has_marker(entry)) {
            let sum = &mut sums[digest_index(entry.room, digests.len())];
            *sum = sum.wrapping_add(hash_of((entry.room, entry.marker.seq, entry.unread_from)) as u32);
        }
        let sums = sums.into_iter().map(|sum| sum.max(UNKNOWN + 1));
        Some(digests.iter_mut().zip(sums).map(|(digest, sum)| std::mem::replace(digest, sum) != sum).collect())
    }

    fn draft(&self, connection: ConnectionId, room: RoomId) -> Option<u64> {
        self.drafts.get(&connection)?.iter().find(|(other, _)| *other == room).map(|(_, hash)| *hash)
    }

    fn set_draft(&mut self, connection: ConnectionId, room: RoomId, text: &str) {
        let mut drafts = self.drafts.remove(&connection).unwrap_or_default();
        drafts.retain(|(other, _)| *other != room);
        drafts.extend(hash_of_draft(text).map(|hash| (room, hash)));
        if !drafts.is_empty() && self.connections.contains_key(&connection) {
            drafts.shrink_to_fit();
            self.drafts.insert(connection, drafts);
        }
    }
}

fn has_marker(entry: &SessionRoom) -> bool {
    entry.marker.seq > 0 || entry.unread_from.is_some()
}

fn digest_index(room: RoomId, digests: usize) -> usize {
    if digests == 1 { 0 } else { hash_of(room) as usize % digests }
}

fn hash_of_draft(text: &str) -> Option<u64> {
    (!text.is_empty()).then(|| hash_of(text))
}

fn hash_of(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use schema::Role;
    use schema::peer::ReadMarker;

    use super::*;

    const CONNECTION: ConnectionId = ConnectionId { worker: 0, generation: 0, index: 1 };

    fn room(n: u8, seq: u64, draft: &str) -> SessionRoom {
        let (room, marker) = (RoomId::from_bytes([n; 16]), ReadMarker { seq, ordinal: seq, delivered: seq });
        SessionRoom { room, role: Role::Member, since: 1, marker, unread_from: None, mentions: Vec::new(), draft: draft.into() }
    }

    fn synced(rooms: &[SessionRoom]) -> SentState {
        let mut state = SentState::default();
        state.open(CONNECTION, SlotId(0));
        state.on_initial_sync(CONNECTION, rooms);
        state
    }

    fn repair(state: &mut SentState, rooms: &[SessionRoom]) -> Vec<String> {
        let describe = |frame| match frame {
            ServerEvent::Read(read) => format!("read {} {}", read.room.as_bytes()[0], read.marks[0].seq),
            ServerEvent::Draft(draft) => format!("draft {} {:?}", draft.room.as_bytes()[0], draft.text),
            other => panic!("unexpected {other:?}"),
        };
        state.repair(CONNECTION, UserId::default(), rooms).into_iter().map(describe).collect()
    }

    #[test]
    fn unchanged_state_costs_no_frame() {
        let mut state = synced(&[room(1, 5, "a"), room(2, 7, "")]);
        assert!(repair(&mut state, &[room(2, 7, ""), room(1, 5, "a")]).is_empty());
    }

    #[test]
    fn missed_changes_are_sent_once() {
        let mut state = synced(&[room(1, 5, "a"), room(2, 0, "b"), room(3, 0, "")]);
        let current = [room(1, 6, ""), room(2, 0, "b"), room(3, 0, "c")];
        assert_eq!(repair(&mut state, &current), ["read 1 6", "draft 1 \"\"", "draft 3 \"c\""]);
        assert!(repair(&mut state, &current).is_empty());
    }

    #[test]
    fn change_whose_reversal_was_lost_is_reversed() {
        let rooms = [room(1, 5, "")];
        let mut state = synced(&rooms);
        state.on_marker(CONNECTION, rooms[0].room);
        state.on_draft(CONNECTION, rooms[0].room, "a");
        assert_eq!(repair(&mut state, &rooms), ["read 1 5", "draft 1 \"\""]);
    }

    #[test]
    fn one_marker_among_many_rooms_resends_few_others() {
        let mut rooms: Vec<_> = (0..=u8::MAX).map(|n| room(n, 5, "")).collect();
        let mut state = synced(&rooms);
        rooms[7] = room(7, 6, "");
        let frames = repair(&mut state, &rooms);
        assert!(frames.contains(&"read 7 6".to_owned()) && frames.len() <= 3 * ROOMS_PER_DIGEST, "{frames:?}");
    }

    #[test]
    fn overlapping_fetches_see_the_changes_since_their_start() {
        let mut state = synced(&[]);
        let first = state.start_fetch(CONNECTION, true);
        assert!(state.outdate_room_list(CONNECTION));
        let second = state.start_fetch(CONNECTION, false);
        assert_ne!(state.end_fetch(CONNECTION, true), first);
        assert!(!state.outdate_room_list(CONNECTION));
        assert_eq!(state.end_fetch(CONNECTION, false), second);
    }

    #[test]
    fn closed_connection_leaves_nothing_behind() {
        let mut state = synced(&[room(1, 5, "a")]);
        state.start_fetch(CONNECTION, true);
        state.close(CONNECTION);
        state.on_draft(CONNECTION, RoomId::default(), "late");
        assert!(repair(&mut state, &[room(1, 6, "b")]).is_empty());
        state.end_fetch(CONNECTION, true);
        assert!(state.connections.is_empty() && state.drafts.is_empty() && state.fetches.is_empty());
    }
}
