//! Pure. What one connection or one REST response says about a user. Frames are applied by the rules of the TypeScript SDK.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::RangeInclusive;

use schema::client::Status;
use schema::server::RoomState;
use schema::{Event, EventBody, RoomId, ServerEvent, UserId};

use super::expected::{Change, Position};

#[derive(Clone, Debug, Default)]
pub struct RoomView {
    /// The newest position that a room state or an event has named.
    pub head: Position,
    pub marker: Position,
    pub draft: String,
    /// Only REST responses have it.
    pub unread: Option<u64>,
    /// The head at which the room was served again after `behind`. The events up to it are history, which any member may read.
    catch_up_head: u64,
}

#[derive(Clone, Debug, Default)]
pub struct View {
    user: UserId,
    pub rooms: BTreeMap<RoomId, RoomView>,
    /// The watched users' statuses.
    pub statuses: HashMap<UserId, Status>,
    /// The rooms for which `behind` has arrived, and nothing since.
    pub behind: BTreeSet<RoomId>,
    gaps: Vec<(RoomId, RangeInclusive<u64>)>,
    /// The room of each event received and the seq at which the user had to be a member, until a check takes them.
    pub received: Vec<(RoomId, u64)>,
    /// The events that a later one has passed without any notice, until a check takes them.
    pub skipped: Vec<(RoomId, RangeInclusive<u64>)>,
}

impl View {
    pub fn new(user: UserId, rooms: Vec<RoomState>) -> Self {
        let mut view = Self { user, ..Self::default() };
        rooms.into_iter().for_each(|state| view.apply_state(state));
        view
    }

    /// Replaces the view after a reconnect, and keeps what no check has taken yet.
    pub fn restart(&mut self, user: UserId, rooms: Vec<RoomState>) {
        let Self { received, skipped, .. } = std::mem::take(self);
        *self = Self { received, skipped, ..Self::new(user, rooms) };
    }

    /// Whether the server has told the client to fetch this event.
    pub(crate) fn is_in_gap(&self, room: RoomId, seq: u64) -> bool {
        self.gaps.iter().any(|(gap_room, seqs)| *gap_room == room && seqs.contains(&seq))
    }

    pub fn apply(&mut self, frame: ServerEvent) {
        match frame {
            ServerEvent::Room(state) => self.apply_state(state),
            ServerEvent::Event(event) => self.apply_event(&event),
            ServerEvent::Events(batch) => batch.events.iter().for_each(|event| self.apply_event(event)),
            ServerEvent::Behind(behind) => _ = self.behind.insert(behind.room),
            ServerEvent::Gap(gap) => {
                self.behind.remove(&gap.room);
                self.gaps.push((gap.room, gap.from..=gap.to));
            }
            ServerEvent::Read(read) => {
                // A mark without an ordinal is a receipt.
                let user = self.user;
                for mark in read.marks.iter().filter(|mark| mark.user == user && mark.ordinal > 0) {
                    self.apply_change(Change::Marker(read.room, Position { seq: mark.seq, ordinal: mark.ordinal }));
                }
            }
            ServerEvent::Draft(draft) => self.apply_change(Change::Draft(draft.room, draft.text)),
            ServerEvent::Presence(presence) => self.statuses.extend(presence.users.iter().map(|entry| (entry.user, entry.status))),
            _ => {}
        }
    }

    /// Also applies the connection's own acknowledged changes, which the server does not echo.
    pub(crate) fn apply_change(&mut self, change: Change) {
        match change {
            Change::Marker(room, marker) => _ = self.rooms.entry(room).and_modify(|room| room.marker = room.marker.max(marker)),
            Change::Draft(room, text) => _ = self.rooms.entry(room).and_modify(|room| room.draft = text),
            // A status is observed through `watch`.
            Change::Status(_) => {}
        }
    }

    fn apply_state(&mut self, state: RoomState) {
        let room = self.rooms.entry(state.room).or_default();
        if self.behind.remove(&state.room) {
            room.catch_up_head = state.head;
        }
        room.head = room.head.max(Position { seq: state.head, ordinal: state.ordinal });
        room.marker = room.marker.max(Position { seq: state.read_seq, ordinal: state.read_ordinal });
        room.draft = state.draft;
        room.unread = state.unread;
    }

    fn apply_event(&mut self, event: &Event) {
        let catch_up_head = self.rooms.get(&event.room).map_or(0, |room| room.catch_up_head);
        self.received.push((event.room, event.seq.max(catch_up_head)));
        let was_behind = self.behind.remove(&event.room);
        if let Some(room) = self.rooms.get(&event.room).filter(|_| !was_behind)
            && let Some(first) = (room.head.seq + 1..event.seq).find(|seq| !self.is_in_gap(event.room, *seq))
        {
            self.skipped.push((event.room, first..=event.seq - 1));
        }
        let Some(room) = self.rooms.get_mut(&event.room) else { return };
        let is_removal = matches!(event.body, EventBody::Member { user, role: None, .. } if user == self.user);
        // A removal below the head that the server reported to this member has been undone since.
        if is_removal && event.seq >= room.head.seq {
            self.rooms.remove(&event.room);
        } else {
            room.head = room.head.max(Position { seq: event.seq, ordinal: event.ordinal });
        }
    }
}
