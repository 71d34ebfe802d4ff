//! Stores and retrieves the snapshots of passive sessions. Every snapshot goes to the session cache for a while. The presence registry also
//! holds that of a connected user without drafts or unread flags, for as long as the user is connected.

use std::collections::HashSet;

use schema::peer::SessionSnapshot;
use schema::{SlotId, UserId};
use tokio::time::Instant;

use super::CacheGeneration;
use crate::session::Sessions;

impl Sessions {
    /// Must be called before the session passivates, so that any later message activates it from this snapshot.
    pub(crate) fn cache_snapshot(&self, user: UserId, grant: u64, generation: Option<CacheGeneration>, snapshot: &SessionSnapshot) {
        self.snapshots.put(user, grant, generation, snapshot, Instant::now());
        self.cache_while_connected(user, grant, generation, snapshot);
    }
    /// Caches a passive session's snapshot in the presence registry. A `generation` of `None` means that the snapshot lacks a notification.
    pub(crate) fn cache_while_connected(&self, user: UserId, grant: u64, generation: Option<CacheGeneration>, snapshot: &SessionSnapshot) {
        let is_cached = generation.is_some_and(|generation| self.presence.cache_snapshot(user, generation, snapshot));
        // Checked after caching, because a concurrent move or notification either is seen here or sees the cached snapshot.
        if !is_cached || self.env.router.session_grant(user) != grant || self.snapshots.generation_for(user).is_none() {
            self.presence.take_snapshot(user);
        }
    }
    /// Records a notification that the user's session may not handle.
    pub(crate) fn invalidate_cached_updates(&self, user: UserId, is_mention: bool) {
        self.snapshots.record_notification(user, is_mention, Instant::now());
        self.presence.take_snapshot(user);
    }

    /// Removes and returns the snapshot, for an activating session.
    pub(crate) fn take_snapshot(&self, user: UserId, grant: u64) -> Option<SessionSnapshot> {
        // Waits for a marker that found the session still passive.
        let _lock = self.snapshots.readers.lock(user.as_bytes());
        let recent = self.snapshots.take(user, grant);
        let held = self.presence.take_snapshot(user).map(|(generation, snapshot)| self.snapshots.drop_stale_updates(snapshot, generation));
        held.or(recent)
    }
    /// Returns the snapshot, for a connect that leaves the session passive.
    pub(crate) fn cached_snapshot(&self, user: UserId) -> Option<SessionSnapshot> {
        let held = self.presence.snapshot(user).map(|(generation, snapshot)| self.snapshots.drop_stale_updates(snapshot, generation));
        held.or_else(|| self.snapshots.get(user, self.env.router.session_grant(user)))
    }

    /// Moves the snapshots of these slots' connected users into the session cache, where the new owner requests them by grant.
    pub(crate) fn stage_for_handover(&self, slots: &HashSet<SlotId>, grant: impl Fn(SlotId) -> u64) {
        for (user, generation, snapshot) in self.presence.take_snapshots(|user| slots.contains(&self.env.router.session_slot(user))) {
            self.snapshots.put(user, grant(self.env.router.session_slot(user)), Some(generation), &snapshot, Instant::now());
        }
    }
}
