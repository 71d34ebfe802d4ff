//! Changes of a user's own state, and what the user may expect of those that were acknowledged.

use std::collections::BTreeMap;
use std::ops::Range;

use cluster::NodeId;
use schema::client::{Draft, Presence, Read, Status, Unread};
use schema::{ClientEvent, RoomId};
use tokio::time::Instant;

use super::client_state::ClientState;

/// It is retried until it is acknowledged or its room is gone.
#[derive(Clone, Debug, PartialEq)]
pub enum Update {
    Read { room: RoomId, seq: u64, ordinal: u64 },
    Unread { room: RoomId, from: u64 },
    Draft { room: RoomId, text: String },
    Status(Status),
}

impl Update {
    pub fn room(&self) -> Option<RoomId> {
        match self {
            Self::Read { room, .. } | Self::Unread { room, .. } | Self::Draft { room, .. } => Some(*room),
            Self::Status(_) => None,
        }
    }

    pub fn event(&self, id: u32) -> ClientEvent {
        match self.clone() {
            Self::Read { room, seq, ordinal } => ClientEvent::Read(Read { id, room, seq, ordinal }),
            Self::Unread { room, from } => ClientEvent::Unread(Unread { id, room, from: Some(from) }),
            Self::Draft { room, text } => ClientEvent::Draft(Draft { id, room, text }),
            Self::Status(status) => ClientEvent::Presence(Presence { id, status }),
        }
    }

    /// A device refers to no event that it has not received.
    pub fn can_be_sent_by(&self, client: &ClientState) -> bool {
        let has_reached = |room, seq| client.rooms.get(room).is_some_and(|state| state.head >= seq);
        match self {
            Self::Read { room, seq, .. } | Self::Unread { room, from: seq } => has_reached(room, *seq),
            Self::Draft { room, .. } => has_reached(room, 0),
            Self::Status(_) => true,
        }
    }

    /// The server does not repeat a change to the device that made it.
    pub fn show_on(&self, client: &mut ClientState) {
        let Some(state) = self.room().and_then(|room| client.rooms.get_mut(&room)) else { return };
        match self {
            Self::Read { seq, .. } => (state.read, state.unread_from) = (state.read.max(*seq), None),
            Self::Draft { text, .. } => state.draft.clone_from(text),
            Self::Unread { .. } | Self::Status(_) => {}
        }
    }
}

#[derive(Default)]
pub struct Expected {
    /// The highest marker that was sent.
    pub sent_markers: BTreeMap<RoomId, u64>,
    /// Each with its time and the node of its socket, or `None` if it must have been stored.
    acknowledged_markers: Vec<(RoomId, u64, Instant, Option<NodeId>)>,
    /// The unread flags that are certain.
    pub flags: BTreeMap<RoomId, Option<u64>>,
    /// By room, the unacknowledged markers and flags. Each may still change the flag.
    open_flag_changes: BTreeMap<RoomId, usize>,
    /// `None`: the last draft was given up, with an unknown outcome.
    pub drafts: BTreeMap<RoomId, Option<String>>,
    pub chosen: Status,
}

impl Expected {
    pub fn on_started(&mut self, update: &Update) {
        if let Update::Read { room, .. } | Update::Unread { room, .. } = update {
            self.flags.remove(room);
            *self.open_flag_changes.entry(*room).or_default() += 1;
        }
    }

    pub fn on_acknowledged(&mut self, update: Update, socket: Option<NodeId>) {
        match update {
            Update::Read { room, seq, .. } => {
                self.acknowledged_markers.push((room, seq, Instant::now(), socket));
                self.end_flag_change(room, None);
            }
            Update::Draft { room, text } => _ = self.drafts.insert(room, Some(text)),
            Update::Status(status) => self.chosen = status,
            Update::Unread { room, from } => self.end_flag_change(room, Some(from)),
        }
    }

    fn end_flag_change(&mut self, room: RoomId, flag: Option<u64>) {
        let open = self.open_flag_changes.get_mut(&room).expect("the update has started");
        *open -= 1;
        if *open == 0 {
            self.flags.insert(room, flag);
        }
    }

    pub fn on_given_up(&mut self, update: &Update) {
        if let Update::Draft { room, .. } = update {
            self.drafts.insert(*room, None);
        }
    }

    /// The one exception to the promise: a marker is acknowledged before it is stored, and only its socket's node would resend it.
    /// `stored` is the time of the acknowledgements that no longer have this excuse.
    pub fn on_crash(&mut self, node: NodeId, stored: Range<Instant>) {
        self.acknowledged_markers.iter_mut().filter(|(.., at, _)| stored.contains(at)).for_each(|(.., socket)| *socket = None);
        self.acknowledged_markers.retain(|(.., socket)| *socket != Some(node));
    }

    pub fn lowest_marker(&self, room: RoomId) -> u64 {
        self.acknowledged_markers.iter().filter(|(other, ..)| *other == room).map(|(_, seq, ..)| *seq).max().unwrap_or(0)
    }
}
