//! Keeps the `denied` of an open room's options current.
//!
//! It depends on the room's type, its posting limits and its tenant, none of which appends an event. Each node therefore compares it with
//! the caches that enforce those rules.

use std::time::Duration;

use schema::RoomId;
use tokio::task::JoinSet;

use super::Subscribers;
use super::audience::Audience;

const CHECK_INTERVAL: Duration = Duration::from_secs(2);

impl Audience {
    /// The checks end when the audience is reset or dropped.
    pub(crate) fn start_denial_checks(&mut self, room: RoomId) {
        let subscribers = self.subscribers.clone();
        self.denial_checks.insert(JoinSet::new()).spawn(async move {
            loop {
                tokio::time::sleep(CHECK_INTERVAL).await;
                let Some(subscribers) = subscribers.upgrade() else { return };
                subscribers.check_denials(room);
            }
        });
    }

    fn check_denials(&mut self, room: RoomId) {
        let Some(options) = self.options.as_ref().filter(|_| self.local_viewers > 0) else { return };
        let is_current = self.reader.cached_viewer_denials(room, self.workspace).is_ok_and(|denied| denied == options.denied);
        if !is_current {
            self.wants_options = true;
            self.start_load(room);
        }
    }
}

impl Subscribers {
    fn check_denials(&self, room: RoomId) {
        if let Some(audience) = self.shard(room).lock().get_mut(&room).and_then(|entry| entry.audience.as_deref_mut()) {
            audience.check_denials(room);
        }
    }
}
