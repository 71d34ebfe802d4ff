//! Presence watches: local connections that receive a user's status for as long as they may see it.
//!
//! A watch has two halves. The watched user's shard holds the `Watcher`, and the watching user's shard lists whom that user watches.

use std::sync::Arc;

use parking_lot::Mutex;
use schema::client::Status;
use schema::server::{Presence as PresenceEvent, UserStatus};
use schema::{ConnectionId, ServerEvent, UserId};

use super::{Presence, Shard};
use crate::delivery::subscribers::Subscribers;

/// Users who gained their first local watcher (`started`) or lost their last one (`ended`).
pub struct WatchChanges {
    pub started: Vec<UserId>,
    pub ended: Vec<UserId>,
}

pub(super) struct Watcher {
    pub(super) connection: ConnectionId,
    pub(super) user: Arc<WatchingUser>,
    /// Whether the watcher may see the watched user's status.
    pub(super) can_see: bool,
    /// Whether the watcher has received a status. A watcher that may not see the user needs no further updates.
    pub(super) is_notified: bool,
}

/// Lets another shard decide what this user may see without locking the user's shard.
pub(super) struct WatchingUser {
    pub(super) id: UserId,
    /// A copy of the user's room numbers. It is replaced before they are released, so they are valid while this lock is held.
    pub(super) rooms: Mutex<Box<[u32]>>,
}

/// The watches of one user's local connections.
pub(super) struct Watches {
    user: Arc<WatchingUser>,
    /// Each list is sorted.
    connections: Vec<(ConnectionId, Vec<UserId>)>,
    /// Whether the watched users' shards must recheck what this user may see.
    is_stale: bool,
}

impl Presence {
    /// Replaces the connection's watches with `users` and returns their current statuses. The status of a user who `may_connect` soon, or
    /// whose remote session owner has not responded, is sent when known. If `is_deferred`, all users appear offline until `reveal`.
    ///
    /// Must not run concurrently with another `watch` or the `detach` of the same connection.
    pub fn watch(
        &self,
        connection: ConnectionId,
        user: UserId,
        mut users: Vec<UserId>,
        is_deferred: bool,
        may_connect: impl Fn(UserId) -> bool,
    ) -> (Vec<UserStatus>, WatchChanges) {
        users.sort_unstable();
        users.dedup();
        // Listed first, so that a concurrent change of the user's rooms rechecks the watchers that are added below.
        let (watching, previous) = self.shard(user).replace_watches(user, connection, users.clone());
        let ended = self.remove_watchers(connection, previous.iter().copied().filter(|other| users.binary_search(other).is_err()));
        let mut statuses = Vec::new();
        let mut started = Vec::new();
        for watched in users {
            let mut shard = self.shard(watched);
            if !shard.watchers.contains_key(&watched) {
                started.push(watched);
                if shard.status(watched) == Status::Offline && may_connect(watched) {
                    shard.unreported.insert(watched);
                }
            }
            let can_see = !is_deferred && shard.can_see(&watching, watched, false);
            let is_notified = !shard.unreported.contains(&watched);
            if is_notified {
                statuses.push(shard.visible_status(watched, can_see));
            }
            let watchers = shard.watchers.entry(watched).or_default();
            if previous.binary_search(&watched).is_ok() {
                watchers.retain(|watcher| watcher.connection != connection);
            }
            watchers.push(Watcher { connection, user: watching.clone(), can_see, is_notified });
        }
        (statuses, WatchChanges { started, ended })
    }

    /// Ends the connection's watches of `users`. Returns those who no longer have a local watcher.
    pub(super) fn remove_watchers(&self, connection: ConnectionId, users: impl IntoIterator<Item = UserId>) -> Vec<UserId> {
        let mut ended = Vec::new();
        for user in users {
            let mut shard = self.shard(user);
            let Some(watchers) = shard.watchers.get_mut(&user) else { continue };
            watchers.retain(|watcher| watcher.connection != connection);
            if watchers.is_empty() {
                shard.watchers.remove(&user);
                shard.unreported.remove(&user);
                ended.push(user);
            }
        }
        ended
    }
}

/// The watched user's half.
impl Shard {
    pub(super) fn notify_watchers(&self, subscribers: &Subscribers, status: UserStatus) {
        for watcher in self.watchers.get(&status.user).into_iter().flatten().filter(|watcher| watcher.can_see) {
            subscribers.send(watcher.connection, ServerEvent::Presence(PresenceEvent { users: vec![status.clone()] }));
        }
    }

    /// Sends the first known status of a user, including to watchers that may not see it and have received nothing yet.
    pub(super) fn notify_first_status(&mut self, subscribers: &Subscribers, user: UserId) {
        for (connection, status) in self.first_status_updates(user) {
            subscribers.send(connection, ServerEvent::Presence(PresenceEvent { users: vec![status] }));
        }
    }
    pub(super) fn first_status_updates(&mut self, user: UserId) -> Vec<(ConnectionId, UserStatus)> {
        let visible = self.visible_status(user, true);
        let hidden = self.visible_status(user, false);
        let mut updates = Vec::new();
        for watcher in self.watchers.get_mut(&user).into_iter().flatten() {
            if !std::mem::replace(&mut watcher.is_notified, true) || watcher.can_see {
                updates.push((watcher.connection, if watcher.can_see { visible.clone() } else { hidden.clone() }));
            }
        }
        updates
    }
    /// Marks the watchers that may see the user as needing a new status.
    pub(super) fn reset_notified(&mut self, user: UserId) {
        let watchers = self.watchers.get_mut(&user).into_iter().flatten();
        watchers.filter(|watcher| watcher.can_see).for_each(|watcher| watcher.is_notified = false);
    }

    /// Rechecks who may see this user. Must be called within `Presence::change_visibility`, which then rechecks whom this user may see.
    pub(super) fn recheck_visibility(&mut self, subscribers: &Subscribers, user: UserId) {
        self.recheck_watchers(subscribers, user, |_| true);
        if let Some(watches) = self.watches.get_mut(&user) {
            watches.is_stale = true;
        }
    }
    /// Rechecks whether the matching users may see `watched`.
    pub(super) fn recheck_watchers(&mut self, subscribers: &Subscribers, watched: UserId, filter: impl Fn(UserId) -> bool) {
        let Some(mut watchers) = self.watchers.remove(&watched) else { return };
        for watcher in watchers.iter_mut().filter(|watcher| filter(watcher.user.id)) {
            let can_see = self.can_see(&watcher.user, watched, watcher.can_see);
            if std::mem::replace(&mut watcher.can_see, can_see) != can_see && self.status(watched) != Status::Offline {
                let users = vec![self.visible_status(watched, can_see)];
                subscribers.send(watcher.connection, ServerEvent::Presence(PresenceEvent { users }));
            }
        }
        self.watchers.insert(watched, watchers);
    }
}

/// The watching user's half.
impl Shard {
    /// Also returns the users whom the connection watched before.
    fn replace_watches(&mut self, id: UserId, connection: ConnectionId, users: Vec<UserId>) -> (Arc<WatchingUser>, Vec<UserId>) {
        let mut watches = self.watches.remove(&id).unwrap_or_else(|| {
            let user = Arc::new(WatchingUser { id, rooms: Mutex::new(self.rooms(&id).into()) });
            Watches { user, connections: Vec::with_capacity(1), is_stale: false }
        });
        let previous = watches.take(connection);
        watches.connections.push((connection, users));
        let user = watches.user.clone();
        self.watches.insert(id, watches);
        (user, previous)
    }
    /// Returns the users whom the connection watched.
    pub(super) fn remove_watches(&mut self, user: UserId, connection: ConnectionId) -> Vec<UserId> {
        let Some(watches) = self.watches.get_mut(&user) else { return Vec::new() };
        let watched = watches.take(connection);
        if watches.connections.is_empty() {
            // The last watchers outlive this entry briefly, and their copy would no longer be replaced.
            *watches.user.rooms.lock() = Box::default();
            self.watches.remove(&user);
        }
        watched
    }
    pub(super) fn watched_by(&self, user: UserId, connection: ConnectionId) -> Vec<UserId> {
        let mut connections = self.watches.get(&user).into_iter().flat_map(|watches| &watches.connections);
        connections.find(|(other, _)| *other == connection).map(|(_, users)| users.clone()).unwrap_or_default()
    }

    /// Must be called after the user's rooms have changed, before the previous ones are released.
    pub(super) fn copy_rooms_to_watchers(&self, user: UserId) {
        if let Some(watches) = self.watches.get(&user) {
            *watches.user.rooms.lock() = self.rooms(&user).into();
        }
    }
    /// Returns the users whose shards must recheck what `user` may see.
    pub(super) fn take_stale_watches(&mut self, user: UserId) -> Vec<UserId> {
        let Some(watches) = self.watches.get_mut(&user).filter(|watches| watches.is_stale) else { return Vec::new() };
        watches.is_stale = false;
        watches.connections.iter().flat_map(|(_, users)| users).copied().collect()
    }
}

impl Watches {
    fn take(&mut self, connection: ConnectionId) -> Vec<UserId> {
        let index = self.connections.iter().position(|(other, _)| *other == connection);
        index.map(|index| self.connections.swap_remove(index).1).unwrap_or_default()
    }
}
