//! Presence watches: local connections that receive a user's status for as long as they share a room with that user.

use std::collections::HashSet;

use schema::client::Status;
use schema::server::{Presence as PresenceEvent, UserStatus};
use schema::{ConnectionId, ServerEvent, UserId};

use super::{Inner, Presence};
use crate::delivery::subscribers::Subscribers;

/// Users who gained their first local watcher (`begun`) or lost their last one (`ended`).
pub struct WatchChanges {
    pub begun: Vec<UserId>,
    pub ended: Vec<UserId>,
}

pub(super) struct Watcher {
    pub(super) connection: ConnectionId,
    user: UserId,
    /// Whether the watcher may see the watched user's status.
    pub(super) can_see: bool,
    /// Whether the watcher has received a status. A watcher that may not see the user needs no further updates.
    pub(super) is_notified: bool,
}

impl Presence {
    /// Replaces the connection's watches with `users` and returns their current statuses. The status of a user who `may_connect` soon, or
    /// whose remote session owner has not responded, is sent when known. If `is_deferred`, all users appear offline until `reveal`.
    pub fn watch(
        &self,
        connection: ConnectionId,
        user: UserId,
        users: Vec<UserId>,
        is_deferred: bool,
        may_connect: impl Fn(UserId) -> bool,
    ) -> (Vec<UserStatus>, WatchChanges) {
        let mut inner = self.0.lock();
        let mut ended = inner.unwatch(connection);
        let mut begun = Vec::new();
        let users: Vec<UserId> = users.into_iter().collect::<HashSet<_>>().into_iter().collect();
        for watched in &users {
            let can_see = !is_deferred && inner.can_see(user, watched, false);
            let watchers = inner.watchers.entry(*watched).or_default();
            let is_first = watchers.is_empty() && !ended.contains(watched);
            ended.retain(|other| other != watched);
            watchers.push(Watcher { connection, user, can_see, is_notified: true });
            if is_first {
                begun.push(*watched);
                if inner.status(*watched) == Status::Offline && may_connect(*watched) {
                    inner.unreported.insert(*watched);
                }
            }
        }
        inner.clear_unreported(&ended);
        let (unreported, reported): (Vec<UserId>, Vec<UserId>) = users.iter().partition(|watched| inner.unreported.contains(*watched));
        for user in &unreported {
            inner.watchers.get_mut(user).and_then(|all| all.last_mut()).into_iter().for_each(|watcher| watcher.is_notified = false);
        }
        let statuses =
            reported.iter().map(|watched| inner.visible_status(*watched, !is_deferred && inner.can_see(user, watched, false))).collect();
        inner.watched.insert(connection, users);
        (statuses, WatchChanges { begun, ended })
    }
}

impl Inner {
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
        let (visible, hidden) = (self.visible_status(user, true), self.visible_status(user, false));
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
    /// Must be called for users who have lost their last local watcher.
    pub(super) fn clear_unreported(&mut self, unwatched: &[UserId]) {
        unwatched.iter().for_each(|user| _ = self.unreported.remove(user));
    }

    /// Rechecks visibility between this user and their watchers, in both directions, after their shared rooms may have changed.
    pub(super) fn recheck_visibility(&mut self, subscribers: &Subscribers, user: UserId) {
        let attachments = self.users.get(&user).map(|entry| entry.attachments.clone().take()).unwrap_or_default();
        let watched = attachments.iter().filter_map(|attachment| self.watched.get(&attachment.connection)).flatten();
        let watched: HashSet<UserId> = watched.copied().chain([user]).collect();
        for watched in watched {
            let Some(mut watchers) = self.watchers.remove(&watched) else { continue };
            for watcher in watchers.iter_mut().filter(|watcher| watcher.user == user || watched == user) {
                let can_see = self.can_see(watcher.user, &watched, watcher.can_see);
                if std::mem::replace(&mut watcher.can_see, can_see) != can_see && self.status(watched) != Status::Offline {
                    let users = vec![self.visible_status(watched, can_see)];
                    subscribers.send(watcher.connection, ServerEvent::Presence(PresenceEvent { users }));
                }
            }
            self.watchers.insert(watched, watchers);
        }
    }

    /// Removes the connection's watches. Returns the users who no longer have a local watcher.
    pub(super) fn unwatch(&mut self, connection: ConnectionId) -> Vec<UserId> {
        let mut ended = Vec::new();
        for user in self.watched.remove(&connection).unwrap_or_default() {
            if let Some(watchers) = self.watchers.get_mut(&user) {
                watchers.retain(|watcher| watcher.connection != connection);
                if watchers.is_empty() {
                    self.watchers.remove(&user);
                    ended.push(user);
                }
            }
        }
        ended
    }
}
