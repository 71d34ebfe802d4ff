//! Pure. A user's state in each of their rooms: role, read marker, draft, unread flag and mentions. Methods report what changed, and the
//! session core decides whom to notify.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use schema::client::Status;
use schema::peer::{DraftState, ReadMarker, RoomUpdates, SessionRoom, SessionSnapshot, UserState};
use schema::{Role, RoomId};

use super::markers::Markers;

#[derive(Debug, PartialEq, Eq)]
pub struct ReadChange {
    pub has_advanced: bool,
    /// The new draft state, if the room had been marked unread.
    pub draft_state: Option<DraftState>,
    /// The mentions that are now read.
    pub mentions: Vec<u64>,
}

/// Maximum mentions per room in `ready`.
const LISTED_MAX: usize = 100;
/// Maximum mentions retained per room. The oldest are dropped.
const MENTIONS_MAX: usize = 1_000;

#[derive(Debug)]
pub struct Rooms {
    /// The user's role in each room, and the seq that set it.
    roles: BTreeMap<RoomId, (Role, u64)>,
    /// The seq of the removal from each room that the user has left since the activation.
    removals: HashMap<RoomId, u64>,
    /// A marker outlasts the membership, as its row does.
    markers: Markers,
    drafts: HashMap<RoomId, DraftState>,
    mentions: HashMap<RoomId, BTreeSet<u64>>,
}

impl Rooms {
    pub fn new(
        roles: BTreeMap<RoomId, (Role, u64)>,
        read_markers: Vec<(RoomId, ReadMarker)>,
        drafts: HashMap<RoomId, DraftState>,
        mentions: HashMap<RoomId, BTreeSet<u64>>,
    ) -> Self {
        let mut markers = Markers::default();
        read_markers.into_iter().for_each(|(room, marker)| markers.load(room, marker));
        Self { roles, removals: HashMap::new(), markers, drafts, mentions }
    }

    pub fn snapshot(&self, chosen_status: Status) -> SessionSnapshot {
        let user_state =
            UserState { chosen_status, read_markers: self.markers.all().collect(), drafts: self.drafts.clone().into_iter().collect() };
        let mentions = self.mentions.iter().map(|(room, seqs)| (*room, seqs.iter().copied().collect())).collect();
        SessionSnapshot { user_state, room_updates: Some(RoomUpdates { roles: self.roles().collect(), mentions }) }
    }
    pub fn has(&self, room: RoomId) -> bool {
        self.roles.contains_key(&room)
    }
    pub fn membership(&self, room: RoomId) -> Option<(Role, u64)> {
        self.roles.get(&room).copied()
    }
    /// Each room with the role and the seq that set it.
    pub fn roles(&self) -> impl Iterator<Item = (RoomId, Role, u64)> {
        self.roles.iter().map(|(room, (role, seq))| (*room, *role, *seq))
    }
    pub fn all(&self) -> impl Iterator<Item = SessionRoom> {
        self.roles.keys().filter_map(|room| self.session_room(*room))
    }
    pub fn session_room(&self, room: RoomId) -> Option<SessionRoom> {
        let (role, since) = *self.roles.get(&room)?;
        let marker = self.markers.get(room);
        let DraftState { text: draft, unread_from } = self.drafts.get(&room).cloned().unwrap_or_default();
        let mentions = self.mentions.get(&room).into_iter().flatten().copied().filter(|seq| *seq > marker.seq).take(LISTED_MAX).collect();
        Some(SessionRoom { room, role, since, marker, unread_from, mentions, draft })
    }
    pub fn marker(&self, room: RoomId) -> ReadMarker {
        self.markers.get(room)
    }
    /// What must only rise: the marker's seq, its delivered seq, and the seq of the last membership change.
    pub fn versions(&self, room: RoomId) -> [u64; 3] {
        let marker = self.markers.get(room);
        [marker.seq, marker.delivered, self.membership_seq(room).unwrap_or(0)]
    }
    fn membership_seq(&self, room: RoomId) -> Option<u64> {
        self.roles.get(&room).map(|(_, seq)| seq).or(self.removals.get(&room)).copied()
    }
    pub fn unread_from(&self, room: RoomId) -> Option<u64> {
        self.drafts.get(&room).and_then(|draft_state| draft_state.unread_from)
    }

    /// Returns false if a later change came first.
    pub fn join(&mut self, room: RoomId, role: Role, seq: u64) -> bool {
        if self.membership_seq(room).is_some_and(|current_seq| current_seq > seq) {
            return false;
        }
        self.roles.insert(room, (role, seq));
        self.removals.remove(&room);
        true
    }

    /// Returns false if this or a later change came first.
    pub fn leave(&mut self, room: RoomId, seq: u64) -> bool {
        if self.membership_seq(room).is_some_and(|current_seq| current_seq >= seq) {
            return false;
        }
        self.roles.remove(&room);
        self.removals.insert(room, seq);
        self.mentions.remove(&room);
        true
    }

    /// Takes a stored marker unless the one in memory is higher.
    pub fn load_marker(&mut self, room: RoomId, marker: ReadMarker) {
        self.markers.load(room, marker);
    }

    pub(crate) fn load_drafts(&mut self, drafts: Vec<(RoomId, DraftState)>) {
        self.drafts = drafts.into_iter().collect();
    }

    /// Returns whether to notify the user: they are a member and have not read the message. This holds even if the mention is already
    /// listed, because a slowly activating session may have loaded it.
    pub fn mention(&mut self, room: RoomId, seq: u64) -> bool {
        if !self.has(room) || seq <= self.markers.get(room).seq {
            return false;
        }
        let seqs = self.mentions.entry(room).or_default();
        if seqs.insert(seq) && seqs.len() > MENTIONS_MAX {
            seqs.pop_first();
        }
        true
    }

    /// Raises the marker and clears the unread flag, also in a room that the user is not in.
    pub fn read(&mut self, room: RoomId, seq: u64, ordinal: u64) -> ReadChange {
        let change = self.raise(room, seq, ordinal);
        let draft_state = self.unread_from(room).map(|_| self.change_draft_state(room, |draft_state| draft_state.unread_from = None));
        ReadChange { draft_state, ..change }
    }
    /// Like `read`, but leaves the unread flag set.
    pub fn raise(&mut self, room: RoomId, seq: u64, ordinal: u64) -> ReadChange {
        let has_advanced = self.markers.read(room, seq, ordinal);
        let room_mentions = self.mentions.get_mut(&room).filter(|_| has_advanced);
        let mentions = room_mentions.map(|seqs| seqs.extract_if(..=seq, |_| true).collect()).unwrap_or_default();
        ReadChange { has_advanced, draft_state: None, mentions }
    }

    /// Returns whether the delivered seq rose.
    pub fn deliver(&mut self, room: RoomId, seq: u64) -> bool {
        self.has(room) && self.markers.delivered(room, seq)
    }

    /// Returns the new draft state. `None`: the user is not a member.
    pub(crate) fn update_draft_state(&mut self, room: RoomId, change: impl FnOnce(&mut DraftState)) -> Option<DraftState> {
        self.has(room).then(|| self.change_draft_state(room, change))
    }

    fn change_draft_state(&mut self, room: RoomId, change: impl FnOnce(&mut DraftState)) -> DraftState {
        let mut draft_state = self.drafts.remove(&room).unwrap_or_default();
        change(&mut draft_state);
        if draft_state != DraftState::default() {
            self.drafts.insert(room, draft_state.clone());
        }
        draft_state
    }

    pub(crate) fn take_dirty(&mut self) -> Vec<(RoomId, ReadMarker)> {
        self.markers.take_dirty()
    }
    pub fn is_dirty(&self) -> bool {
        self.markers.is_dirty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOM: RoomId = RoomId::from_bytes([1; 16]);

    fn rooms() -> Rooms {
        Rooms::new([(ROOM, (Role::Member, 5))].into(), Vec::new(), HashMap::new(), HashMap::new())
    }

    #[test]
    fn membership_change_applies_unless_a_later_one_came_first() {
        let mut rooms = rooms();
        assert!(!rooms.leave(ROOM, 5) && !rooms.join(ROOM, Role::Owner, 4));
        assert!(rooms.join(ROOM, Role::Member, 5) && rooms.join(ROOM, Role::Owner, 6));
        assert_eq!(rooms.session_room(ROOM).unwrap().role, Role::Owner);
        assert!(rooms.leave(ROOM, 7) && !rooms.leave(ROOM, 7));
        assert!(!rooms.join(ROOM, Role::Owner, 6) && !rooms.has(ROOM), "a late join does not undo the removal");
        assert!(rooms.join(ROOM, Role::Member, 8));
    }

    #[test]
    fn member_who_returns_has_the_same_marker() {
        let mut rooms = rooms();
        rooms.read(ROOM, 9, 4);
        assert!(rooms.leave(ROOM, 10) && rooms.join(ROOM, Role::Member, 11));
        assert_eq!((rooms.marker(ROOM).seq, rooms.take_dirty().len()), (9, 1));
    }

    #[test]
    fn oldest_mention_is_evicted_and_reading_clears_the_rest() {
        let mut rooms = rooms();
        let past = MENTIONS_MAX as u64 + 1;
        assert!((1..=past).chain([past]).all(|seq| rooms.mention(ROOM, seq)));
        assert_eq!(rooms.session_room(ROOM).unwrap().mentions[0], 2);
        assert_eq!(rooms.read(ROOM, past, past).mentions.len(), MENTIONS_MAX);
        assert!(!rooms.mention(ROOM, past), "a read message causes no mention");
    }

    #[test]
    fn updates_to_a_room_without_membership_are_ignored() {
        let (mut rooms, other) = (rooms(), RoomId::from_bytes([2; 16]));
        assert!(!rooms.mention(other, 1) && !rooms.deliver(other, 1));
        assert_eq!(rooms.update_draft_state(other, |draft_state| draft_state.text = "x".into()), None);
    }
}
