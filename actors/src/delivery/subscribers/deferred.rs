//! Pure. The rooms that were unavailable when a connection was established, and to which it is not subscribed yet.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use schema::peer::SessionRoom;
use schema::{ConnectionId, RoomId, UserId};

use super::ReplayBudget;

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

/// Limited by the rooms of the open connections. One task retries them all, and runs while there are any.
#[derive(Default)]
pub(crate) struct DeferredJoins {
    connections: HashMap<ConnectionId, WaitingConnection>,
    /// The rooms that initial syncs in progress have found unavailable.
    reserved: HashMap<ConnectionId, HashSet<RoomId>>,
    has_task: bool,
}

impl DeferredJoins {
    /// Keeps other joins from subscribing the connection without a replay. Must be followed by `add` or `cancel`.
    pub fn reserve(&mut self, connection: ConnectionId, room: RoomId) {
        self.reserved.entry(connection).or_default().insert(room);
    }

    pub fn cancel(&mut self, connection: ConnectionId) {
        self.reserved.remove(&connection);
    }

    /// Returns whether the caller must start the task.
    pub fn add(&mut self, connection: ConnectionId, waiting: WaitingConnection) -> bool {
        self.reserved.remove(&connection);
        self.connections.insert(connection, waiting);
        !std::mem::replace(&mut self.has_task, true)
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

    /// Forgets the connections that have closed or lack no room. If this returns false, the task must end.
    pub fn prune(&mut self, is_open: impl Fn(UserId, ConnectionId) -> bool) -> bool {
        self.connections.retain(|connection, waiting| !waiting.rooms.is_empty() && is_open(waiting.user, *connection));
        self.has_task = !self.connections.is_empty();
        if !self.has_task {
            self.connections.shrink_to_fit();
        }
        self.has_task
    }

    /// Yields a room once for each connection that waits for it.
    pub fn rooms(&self) -> impl Iterator<Item = RoomId> {
        self.connections.values().flat_map(|waiting| waiting.rooms.keys().copied())
    }

    /// Copies the matching rooms of each connection that has any.
    pub fn matching(&self, filter: impl Fn(RoomId) -> bool) -> Vec<(ConnectionId, WaitingConnection)> {
        let mut found = Vec::new();
        for (connection, waiting) in &self.connections {
            let rooms = waiting.rooms.iter().filter(|(room, _)| filter(**room));
            let rooms: HashMap<RoomId, DeferredRoom> = rooms.map(|(room, deferred)| (*room, deferred.clone())).collect();
            if !rooms.is_empty() {
                found.push((*connection, WaitingConnection { user: waiting.user, rooms, budget: waiting.budget.clone() }));
            }
        }
        found
    }
}
