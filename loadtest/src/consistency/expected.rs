//! Pure. What the server has acknowledged about one user, and what it may have stored without acknowledging it.

use std::collections::{BTreeMap, BTreeSet};

use schema::RoomId;
use schema::client::Status;

/// The position of a message, which is also the value of a read marker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub seq: u64,
    pub ordinal: u64,
}

/// A change of a user's own state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    Marker(RoomId, Position),
    Draft(RoomId, String),
    Status(Status),
}

/// A value for which the last write wins.
#[derive(Clone, Debug, Default)]
pub struct Register<T> {
    pub acknowledged: T,
    /// Attempts with an unknown outcome. One that waits in a paused node can overwrite a later write, so they outlast that write.
    uncertain: Vec<T>,
    /// Whether the uncertain attempts are too old to be still on their way.
    is_settled: bool,
}

impl<T: PartialEq> Register<T> {
    pub fn allows(&self, is_match: impl Fn(&T) -> bool) -> bool {
        is_match(&self.acknowledged) || self.uncertain.iter().any(is_match)
    }

    fn acknowledge(&mut self, value: T) {
        self.acknowledged = value;
        if self.is_settled {
            self.uncertain.clear();
        }
    }

    fn add_uncertain(&mut self, value: T) {
        self.is_settled = false;
        if !self.uncertain.contains(&value) {
            self.uncertain.push(value);
        }
    }
}

/// A user's state in one room. The marker and the draft outlast a removal.
#[derive(Clone, Debug, Default)]
pub struct ExpectedRoom {
    /// Whether the user is a member from each seq on. The user is no member before the first entry.
    membership: BTreeMap<u64, bool>,
    markers: BTreeSet<Position>,
    uncertain_markers: BTreeSet<Position>,
    pub draft: Register<String>,
}

impl ExpectedRoom {
    pub(crate) fn set_member(&mut self, seq: u64, is_member: bool) {
        self.membership.insert(seq, is_member);
    }

    pub fn is_member(&self) -> bool {
        self.membership.last_key_value().is_some_and(|(_, is_member)| *is_member)
    }

    /// The seq of the latest addition or removal, or 0.
    pub fn changed_at(&self) -> u64 {
        self.membership.last_key_value().map_or(0, |(seq, _)| *seq)
    }

    /// Whether the event at `seq` is for this user. That includes the user's own addition and removal.
    pub(crate) fn may_receive(&self, seq: u64) -> bool {
        self.membership.range(..=seq).next_back().is_some_and(|(since, is_member)| *is_member || *since == seq)
    }

    /// The highest acknowledged marker.
    pub fn marker(&self) -> Position {
        self.markers.last().copied().unwrap_or_default()
    }

    pub(crate) fn allows_marker(&self, marker: Position) -> bool {
        marker == self.marker() || (marker > self.marker() && self.uncertain_markers.contains(&marker))
    }
}

#[derive(Clone, Debug, Default)]
pub struct Expected {
    pub rooms: BTreeMap<RoomId, ExpectedRoom>,
    pub status: Register<Status>,
}

impl Expected {
    pub fn room(&mut self, room: RoomId) -> &mut ExpectedRoom {
        self.rooms.entry(room).or_default()
    }

    pub fn acknowledge(&mut self, change: Change) {
        match change {
            Change::Marker(room, marker) => _ = self.room(room).markers.insert(marker),
            Change::Draft(room, text) => self.room(room).draft.acknowledge(text),
            Change::Status(status) => self.status.acknowledge(status),
        }
    }

    /// Records an attempt that was not answered, or was refused temporarily.
    pub(crate) fn add_uncertain(&mut self, change: Change) {
        match change {
            Change::Marker(room, marker) => _ = self.room(room).uncertain_markers.insert(marker),
            Change::Draft(room, text) => self.room(room).draft.add_uncertain(text),
            Change::Status(status) => self.status.add_uncertain(status),
        }
    }

    /// Makes an acknowledged marker uncertain, because its node crashed and the client could not send it again.
    pub(crate) fn withdraw_marker(&mut self, room: RoomId, marker: Position) {
        let room = self.room(room);
        room.markers.remove(&marker);
        room.uncertain_markers.insert(marker);
    }

    /// Records that the cluster has been healthy and idle for so long that no earlier attempt can still take effect.
    pub fn settle(&mut self) {
        self.status.is_settled = true;
        self.rooms.values_mut().for_each(|room| room.draft.is_settled = true);
    }
}
