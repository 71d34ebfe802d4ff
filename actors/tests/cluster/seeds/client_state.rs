//! The state of one client, built only from the events that it received.

use std::collections::BTreeMap;

use schema::client::Status;
use schema::server::{ReadMark, RoomState};
use schema::{Event, EventBody, RoomId, ServerEvent, UserId};

pub struct ClientState {
    pub user: UserId,
    pub rooms: BTreeMap<RoomId, Room>,
    pub statuses: BTreeMap<UserId, Status>,
    /// The room of the last `show`. `None`: the client has sent none, like a released one.
    pub shown: Option<RoomId>,
}

#[derive(Clone, Debug, Default)]
pub struct Room {
    /// The client has all events up to this seq.
    pub head: u64,
    pub ordinal: u64,
    /// The user's read marker, from any device.
    pub read: u64,
    /// The marker in the last frame that stated one, and the highest in any.
    pub last_stated: u64,
    pub highest_stated: u64,
    pub unread_from: Option<u64>,
    pub draft: String,
    pub online: u32,
    /// The head in the room's last state. The user was a member then, so a replayed removal below it has been undone.
    state_head: u64,
    /// Other users' receipts.
    pub receipts: BTreeMap<UserId, u64>,
    pub deliveries: BTreeMap<UserId, u64>,
}

impl ClientState {
    /// `heads` are the seqs that the client resumes from.
    pub fn new(user: UserId, heads: &BTreeMap<RoomId, u64>) -> Self {
        let rooms = heads.iter().map(|(room, head)| (*room, Room { head: *head, ..Room::default() })).collect();
        Self { user, rooms, statuses: BTreeMap::new(), shown: None }
    }

    pub fn displays(&self, room: RoomId) -> bool {
        self.shown.is_none_or(|shown| shown == room)
    }

    pub fn apply_all<'a>(&mut self, mut events: impl Iterator<Item = &'a ServerEvent>) -> Result<(), String> {
        events.try_for_each(|event| self.apply(event))
    }

    /// Errors: the event would show the user something incorrect.
    fn apply(&mut self, event: &ServerEvent) -> Result<(), String> {
        match event {
            ServerEvent::Ready(ready) => {
                self.rooms.retain(|room, _| ready.rooms.iter().any(|state| state.room == *room));
                ready.rooms.iter().for_each(|state| self.apply_room_state(state));
            }
            ServerEvent::Room(state) => self.apply_room_state(state),
            ServerEvent::Event(event) => return self.apply_events(std::slice::from_ref(event)),
            ServerEvent::Events(many) => return self.apply_events(&many.events),
            ServerEvent::Gap(gap) => self.room(gap.room)?.head = gap.to,
            // The room is unavailable. These clients read no history, so the node must deliver the missed events by itself.
            ServerEvent::Behind(behind) => _ = self.room(behind.room)?,
            ServerEvent::Online(online) => self.room(online.room)?.online = online.count,
            ServerEvent::Presence(presence) => self.statuses.extend(presence.users.iter().map(|user| (user.user, user.status))),
            // The session's frames may overtake the room's state, or follow a removal.
            ServerEvent::Read(read) => {
                if let Some(room) = self.rooms.get_mut(&read.room) {
                    read.marks.iter().for_each(|mark| room.apply_marker(self.user, mark));
                }
            }
            ServerEvent::Draft(draft) => _ = self.rooms.get_mut(&draft.room).map(|room| room.draft.clone_from(&draft.text)),
            _ => {}
        }
        Ok(())
    }

    fn apply_room_state(&mut self, state: &RoomState) {
        let room = self.rooms.entry(state.room).or_insert_with(|| Room { head: state.head, ordinal: state.ordinal, ..Room::default() });
        (room.draft, room.unread_from, room.state_head) = (state.draft.clone(), state.unread_from, state.head);
        room.record_stated(state.read_seq);
        // The marker only rises, because this state may predate a later read.
        (room.read, room.online) = (state.read_seq.max(room.read), state.online);
    }
    fn room(&mut self, room: RoomId) -> Result<&mut Room, String> {
        self.rooms.get_mut(&room).ok_or_else(|| format!("event for {room}, which the client does not have"))
    }
    fn apply_events(&mut self, events: &[Event]) -> Result<(), String> {
        for event in events {
            let room = self.room(event.room)?;
            if event.seq != room.head + 1 {
                return Err(format!("{} of {} after {}", event.seq, event.room, room.head));
            }
            (room.head, room.ordinal) = (event.seq, event.ordinal);
            let is_current = event.seq > room.state_head;
            if is_current && matches!(event.body, EventBody::Member { user, role: None, .. } if user == self.user) {
                self.rooms.remove(&event.room);
            }
        }
        Ok(())
    }
}

impl Room {
    fn record_stated(&mut self, seq: u64) {
        (self.last_stated, self.highest_stated) = (seq, self.highest_stated.max(seq));
    }

    fn apply_marker(&mut self, own_user: UserId, mark: &ReadMark) {
        if mark.user == own_user && (mark.ordinal > 0 || mark.unread_from.is_some()) {
            self.record_stated(mark.seq);
            (self.read, self.unread_from) = (mark.seq.max(self.read), mark.unread_from);
        } else if mark.user != own_user {
            let receipt = self.receipts.entry(mark.user).or_default();
            *receipt = mark.seq.max(*receipt);
            let delivery = self.deliveries.entry(mark.user).or_default();
            *delivery = mark.delivered.max(*delivery);
        }
    }
}
