//! Pure. The rooms that were unavailable when a connection was established, and to which it is not subscribed yet.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use schema::peer::SessionRoom;
use schema::{ConnectionId, RoomId, UserId};

use super::ReplayBudget;
use crate::routing::directory::shrink_if_sparse;

#[derive(Clone, Debug)]
pub(crate) struct DeferredRoom {
    /// As of the initial sync.
    pub session_room: SessionRoom,
    /// The client must receive every event after this seq.
    pub after: u64,
}

pub(crate) struct WaitingConnection {
    pub user: UserId,
    pub rooms: HashMap<RoomId, DeferredRoom>,
    pub budget: Arc<ReplayBudget>,
}

/// Limited by the rooms of the open connections.
#[derive(Default)]
pub(crate) struct DeferredJoins {
    connections: HashMap<ConnectionId, WaitingConnection>,
    /// The rooms that initial syncs in progress have found unavailable.
    reserved: HashMap<ConnectionId, HashSet<RoomId>>,
    /// Rooms that fail although their slot is served, and when to try them again. They must not hold up the slot's other rooms.
    suspended: HashMap<RoomId, u64>,
}

impl DeferredJoins {
    /// Keeps other joins from subscribing the connection without a replay. Must be followed by `add` or `cancel`.
    pub fn reserve(&mut self, connection: ConnectionId, room: RoomId) {
        self.reserved.entry(connection).or_default().insert(room);
    }

    pub fn cancel(&mut self, connection: ConnectionId) {
        self.reserved.remove(&connection);
    }

    pub fn add(&mut self, connection: ConnectionId, waiting: WaitingConnection) {
        self.reserved.remove(&connection);
        self.connections.insert(connection, waiting);
    }

    pub fn contains(&self, connection: ConnectionId, room: RoomId) -> bool {
        self.connections.get(&connection).is_some_and(|waiting| waiting.rooms.contains_key(&room))
            || self.reserved.get(&connection).is_some_and(|rooms| rooms.contains(&room))
    }

    pub fn remove(&mut self, connection: ConnectionId, room: RoomId) {
        if let Some(waiting) = self.connections.get_mut(&connection) {
            waiting.rooms.remove(&room);
        }
    }

    pub fn suspend(&mut self, room: RoomId, until_ms: u64) {
        self.suspended.insert(room, until_ms);
    }

    /// Ends the suspensions that are due. Returns their rooms, once for each connection that waits.
    pub fn resume(&mut self, now_ms: u64) -> Vec<(ConnectionId, RoomId)> {
        let mut resumed = Vec::new();
        for (room, _) in self.suspended.extract_if(|_, until_ms| *until_ms <= now_ms) {
            let waiting = self.connections.iter().filter(|(_, waiting)| waiting.rooms.contains_key(&room));
            resumed.extend(waiting.map(|(connection, _)| (*connection, room)));
        }
        resumed
    }

    /// Forgets the connections that have closed or lack no room, and returns them.
    pub fn prune(&mut self, is_open: impl Fn(UserId, ConnectionId) -> bool) -> Vec<ConnectionId> {
        let ended = self.connections.extract_if(|connection, waiting| waiting.rooms.is_empty() || !is_open(waiting.user, *connection));
        let ended = ended.map(|(connection, _)| connection).collect();
        shrink_if_sparse(&mut self.connections);
        ended
    }

    /// Copies the connection's matching rooms that are not suspended, if it has any.
    pub fn matching(&self, connection: ConnectionId, filter: impl Fn(RoomId) -> bool) -> Option<WaitingConnection> {
        let waiting = self.connections.get(&connection)?;
        let rooms = waiting.rooms.iter().filter(|(room, _)| filter(**room) && !self.suspended.contains_key(room));
        let rooms: HashMap<RoomId, DeferredRoom> = rooms.map(|(room, deferred)| (*room, deferred.clone())).collect();
        (!rooms.is_empty()).then(|| WaitingConnection { user: waiting.user, rooms, budget: waiting.budget.clone() })
    }
}
