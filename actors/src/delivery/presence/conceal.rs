//! Decides who sees a user's presence: those to whom it is open, and those who share a room with the user, unless the user conceals it
//! from them.

use schema::server::UserStatus;
use schema::{ConnectionId, UserId};

use super::watch::WatchingUser;
use super::{Presence, Shard};
use crate::delivery::room_sets::intersects;
use crate::delivery::subscribers::Subscribers;
use crate::restrictions::{Concealed, SharedSource};

impl Presence {
    pub(crate) fn set_source(&self, source: SharedSource) {
        self.shards.each().for_each(|mut shard| shard.source = source.clone());
    }

    pub(crate) fn refresh(&self, subscribers: &Subscribers, user: UserId) {
        self.change_visibility(subscribers, user, |shard| shard.recheck_visibility(subscribers, user));
    }

    /// Completes a deferred watch, and returns the known statuses of the users whom the connection watches.
    pub(crate) fn reveal(&self, connection: ConnectionId, viewer: UserId) -> Vec<UserStatus> {
        let watched = self.shard(viewer).watched_by(viewer, connection);
        let mut statuses = Vec::new();
        for user in watched {
            let mut shard = self.shard(user);
            let Some(mut watchers) = shard.watchers.remove(&user) else { continue };
            if let Some(watcher) = watchers.iter_mut().find(|watcher| watcher.connection == connection) {
                watcher.can_see = shard.can_see(&watcher.user, user, false);
                if watcher.is_notified {
                    statuses.push(shard.visible_status(user, watcher.can_see));
                }
            }
            shard.watchers.insert(user, watchers);
        }
        statuses
    }
}

impl Shard {
    /// Returns `previous` while the user's concealment is not in memory.
    pub(super) fn can_see(&self, viewer: &WatchingUser, user: UserId, previous: bool) -> bool {
        if viewer.id == user {
            return true;
        }
        let source = self.source.get();
        match source.as_ref().map_or(Some(false), |source| source.is_presence_open(user, viewer.id)) {
            None => return previous,
            Some(true) => return true,
            Some(false) => {}
        }
        let viewer_rooms = viewer.rooms.lock();
        let user_rooms = self.rooms(&user);
        if !intersects(&viewer_rooms, user_rooms) {
            return false;
        }
        let Some(source) = source else { return true };
        match source.concealed(user, viewer.id) {
            None => previous,
            Some(Concealed::Everything) => false,
            Some(Concealed::Rooms(rooms)) => {
                let hidden = self.interner.lookup(rooms);
                hidden.is_empty()
                    || user_rooms.iter().any(|room| hidden.binary_search(room).is_err() && viewer_rooms.binary_search(room).is_ok())
            }
        }
    }
}
