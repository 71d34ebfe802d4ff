//! The state of one client, built only from the events that it received.

use std::collections::BTreeMap;

use schema::client::Status;
use schema::server::{ReadMark, RoomState};
use schema::{Event, RoomId, ServerEvent, UserId};

pub struct ClientState {
    pub user: UserId,
    pub rooms: BTreeMap<RoomId, Room>,
    pub statuses: BTreeMap<UserId, Status>,
}

#[derive(Clone, Debug, Default)]
pub struct Room {
    /// The client has all events up to this seq.
    pub head: u64,
    /// The user's read marker, from any device.
    pub read: u64,
    pub online: u32,
    /// Other users' receipts.
    pub receipts: BTreeMap<UserId, u64>,
}

impl ClientState {
    /// `heads` are the seqs that the client resumes from.
    pub fn new(user: UserId, heads: &BTreeMap<RoomId, u64>) -> Self {
        let rooms = heads.iter().map(|(room, head)| (*room, Room { head: *head, ..Room::default() })).collect();
        Self { user, rooms, statuses: BTreeMap::new() }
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
            ServerEvent::Read(read) => {
                let own_user = self.user;
                let room = self.room(read.room)?;
                read.marks.iter().for_each(|mark| room.apply_marker(own_user, mark));
            }
            _ => {}
        }
        Ok(())
    }

    fn apply_room_state(&mut self, state: &RoomState) {
        let room = self.rooms.entry(state.room).or_insert_with(|| Room { head: state.head, ..Room::default() });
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
            room.head = event.seq;
        }
        Ok(())
    }
}

impl Room {
    fn apply_marker(&mut self, own_user: UserId, mark: &ReadMark) {
        if mark.user == own_user && (mark.ordinal > 0 || mark.unread_from.is_some()) {
            self.read = mark.seq;
        } else if mark.user != own_user {
            let receipt = self.receipts.entry(mark.user).or_default();
            *receipt = mark.seq.max(*receipt);
        }
    }
}
