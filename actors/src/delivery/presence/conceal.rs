//! Decides who sees a user's presence: those who share a room with the user, unless the user conceals it from them.

use schema::server::UserStatus;
use schema::{ConnectionId, UserId};

use super::{Inner, Presence};
use crate::delivery::room_sets::intersects;
use crate::delivery::subscribers::Subscribers;
use crate::restrictions::{Concealed, SharedSource};

impl Presence {
    pub(crate) fn set_source(&self, source: SharedSource) {
        self.0.lock().source = source;
    }

    pub(crate) fn refresh(&self, subscribers: &Subscribers, user: UserId) {
        self.0.lock().recheck_visibility(subscribers, user);
    }

    /// Completes a deferred watch, and returns the known statuses of the users whom the connection watches.
    pub(crate) fn reveal(&self, connection: ConnectionId, viewer: UserId) -> Vec<UserStatus> {
        let mut inner = self.0.lock();
        let mut statuses = Vec::new();
        for user in &inner.watched.get(&connection).cloned().unwrap_or_default() {
            let can_see = inner.can_see(viewer, user, false);
            let Some(watcher) = inner.watchers.get_mut(user).into_iter().flatten().find(|each| each.connection == connection) else {
                continue;
            };
            watcher.can_see = can_see;
            if watcher.is_notified {
                statuses.push(inner.visible_status(*user, can_see));
            }
        }
        statuses
    }
}

impl Inner {
    /// Returns `previous` while the user's concealment is not in memory.
    pub(super) fn can_see(&self, viewer: UserId, user: &UserId, previous: bool) -> bool {
        let (viewer_rooms, user_rooms) = (self.rooms(&viewer), self.rooms(user));
        if viewer == *user || !intersects(viewer_rooms, user_rooms) {
            return viewer == *user;
        }
        let Some(source) = self.source.get() else { return true };
        match source.concealed(*user, viewer) {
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
