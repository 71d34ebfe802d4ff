//! Who looks at whom: connections here that hear how somebody is, as long as they share a room with them.

use std::collections::HashSet;

use schema::client::Status;
use schema::server::{Presence as Told, UserStatus};
use schema::{ConnectionId, ServerEvent, UserId};

use super::{Inner, Presence};
use crate::delivery::subscribers::Subscribers;

/// Whom somebody here watches, and nobody did; and the reverse.
pub struct Changed {
    pub begun: Vec<UserId>,
    pub ended: Vec<UserId>,
}

pub(super) struct Watcher {
    pub(super) connection: ConnectionId,
    user: UserId,
    /// They share a room with whom they watch.
    pub(super) sees: bool,
    /// How that one is; who is not to know it has nothing more to hear.
    pub(super) told: bool,
}

impl Presence {
    /// From here on the user's connection hears of these, and of no others; the answer is how they are now. Of who `may_come` yet, or has another
    /// home that was not asked, it hears when that is known. If `is_deferred`, it sees nobody until `reveal` is called.
    pub fn watch(
        &self,
        connection: ConnectionId,
        user: UserId,
        users: Vec<UserId>,
        is_deferred: bool,
        may_come: impl Fn(UserId) -> bool,
    ) -> (Vec<UserStatus>, Changed) {
        let mut inner = self.0.lock();
        let mut ended = inner.unwatch(connection);
        let mut begun = Vec::new();
        let users: Vec<UserId> = users.into_iter().collect::<HashSet<_>>().into_iter().collect();
        for watched in &users {
            let sees = !is_deferred && inner.sees(user, watched, false);
            let watchers = inner.watchers.entry(*watched).or_default();
            let is_first = watchers.is_empty() && !ended.contains(watched);
            ended.retain(|gone| gone != watched);
            watchers.push(Watcher { connection, user, sees, told: true });
            if is_first {
                begun.push(*watched);
                if inner.status(*watched) == Status::Offline && may_come(*watched) {
                    inner.untold.insert(*watched);
                }
            }
        }
        inner.forget_untold(&ended);
        let (untold, told): (Vec<UserId>, Vec<UserId>) = users.iter().partition(|watched| inner.untold.contains(*watched));
        for user in &untold {
            inner.watchers.get_mut(user).and_then(|watchers| watchers.last_mut()).into_iter().for_each(|watcher| watcher.told = false);
        }
        let now = told.iter().map(|watched| inner.seen(*watched, !is_deferred && inner.sees(user, watched, false))).collect();
        inner.watched.insert(connection, users);
        (now, Changed { begun, ended })
    }
}

impl Inner {
    pub(super) fn tell_watchers(&self, subscribers: &Subscribers, seen: UserStatus) {
        for watcher in self.watchers.get(&seen.user).into_iter().flatten().filter(|watcher| watcher.sees) {
            subscribers.send(watcher.connection, ServerEvent::Presence(Told { users: vec![seen.clone()] }));
        }
    }

    /// Of somebody who was not known: also to those who may not know, and were told nothing.
    pub(super) fn tell_all_watchers(&mut self, subscribers: &Subscribers, user: UserId) {
        for (connection, status) in self.first_word(user) {
            subscribers.send(connection, ServerEvent::Presence(Told { users: vec![status] }));
        }
    }
    pub(super) fn first_word(&mut self, user: UserId) -> Vec<(ConnectionId, UserStatus)> {
        let (seen, unseen) = (self.seen(user, true), self.seen(user, false));
        let mut words = Vec::new();
        for watcher in self.watchers.get_mut(&user).into_iter().flatten() {
            if !std::mem::replace(&mut watcher.told, true) || watcher.sees {
                words.push((watcher.connection, if watcher.sees { seen.clone() } else { unseen.clone() }));
            }
        }
        words
    }
    /// Those who may know how somebody is have to be told anew.
    pub(super) fn forget_told(&mut self, user: UserId) {
        let watchers = self.watchers.get_mut(&user).into_iter().flatten();
        watchers.filter(|watcher| watcher.sees).for_each(|watcher| watcher.told = false);
    }
    /// Nobody here watches them any more.
    pub(super) fn forget_untold(&mut self, unwatched: &[UserId]) {
        unwatched.iter().for_each(|user| _ = self.untold.remove(user));
    }

    /// Who watches this user, and whom this user watches: they may share a room now, or none any more.
    pub(super) fn look_again(&mut self, subscribers: &Subscribers, user: UserId) {
        let attachments = self.users.get(&user).map(|seen| seen.attachments.clone().take()).unwrap_or_default();
        let watched = attachments.iter().filter_map(|attachment| self.watched.get(&attachment.connection)).flatten();
        let watched: HashSet<UserId> = watched.copied().chain([user]).collect();
        for watched in watched {
            let Some(mut watchers) = self.watchers.remove(&watched) else { continue };
            for watcher in watchers.iter_mut().filter(|watcher| watcher.user == user || watched == user) {
                let sees = self.sees(watcher.user, &watched, watcher.sees);
                if std::mem::replace(&mut watcher.sees, sees) != sees && self.status(watched) != Status::Offline {
                    let users = vec![self.seen(watched, sees)];
                    subscribers.send(watcher.connection, ServerEvent::Presence(Told { users }));
                }
            }
            self.watchers.insert(watched, watchers);
        }
    }

    /// The answer are those whom nobody here watches any more.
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
