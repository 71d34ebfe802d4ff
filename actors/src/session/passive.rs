//! Applies a read marker to a passive session's snapshot, on the caller's task. Activating an actor would cost many times as much.
//!
//! Invariant: a snapshot changes here only under the user's lock, while no actor or connect holds a copy that it could cache later.

use std::sync::Arc;

use parking_lot::MutexGuard;
use schema::peer::SessionSnapshot;
use schema::{ServerEvent, UserId};
use store::locks::Sharded;
use tokio::time::Instant;

use super::cache::Readers;
use super::core::{Core, Effect, Input, Loaded};
use super::{Sessions, load};
use crate::routing::directory::shrink_if_sparse;

/// Each marker rewrites the snapshot, so an actor is cheaper for a user with more rooms or longer drafts than this.
const ROOMS_MAX: usize = 256;
const DRAFT_BYTES_MAX: usize = 32 << 10;

/// While this exists, the user's markers activate the session.
pub(crate) struct ReadGuard<'a> {
    readers: &'a Sharded<Readers>,
    user: UserId,
}

impl Drop for ReadGuard<'_> {
    fn drop(&mut self) {
        let mut readers = self.readers.lock(self.user.as_bytes());
        match readers.remove(&self.user) {
            Some(count @ 2..) => _ = readers.insert(self.user, count - 1),
            _ => shrink_if_sparse(&mut readers),
        }
    }
}

impl Sessions {
    /// Must be held from before a passive session is loaded until its snapshot has been cached.
    pub(crate) fn start_reading(&self, user: UserId) -> ReadGuard<'_> {
        *self.snapshots.readers.lock(user.as_bytes()).entry(user).or_default() += 1;
        ReadGuard { readers: &self.snapshots.readers, user }
    }

    /// Returns the user's lock and the session's grant, if the session is local and nothing else uses its snapshot.
    fn lock_passive(self: &Arc<Self>, user: UserId) -> Option<(MutexGuard<'_, Readers>, u64)> {
        let grant = self.env.router.session_grant(user);
        // Discards the snapshots of earlier grants.
        self.init_ownership();
        let readers = self.snapshots.readers.lock(user.as_bytes());
        let is_free = !readers.contains_key(&user) && self.directory.is_passive(user) && self.env.router.owns_session(user, grant);
        is_free.then_some((readers, grant))
    }

    /// Returns false, without any effect, if the input needs the session's actor.
    pub(super) fn handle_passively(self: &Arc<Self>, user: UserId, input: &Input) -> bool {
        let Input::Read { connection, id, room, seq, ordinal } = *input else { return false };
        let Some((_lock, grant)) = self.lock_passive(user) else { return false };
        let Some(SessionSnapshot { user_state, room_updates: Some(updates) }) = self.cached_snapshot(user) else { return false };
        let draft_bytes: usize = user_state.drafts.iter().map(|(_, draft)| draft.text.len()).sum();
        // Another node's snapshot may have rooms that this node hides. The presence table has none.
        let may_be_hidden = self.reader.has_customers() && !self.presence.lists_room(user, room);
        if updates.roles.len() > ROOMS_MAX || draft_bytes > DRAFT_BYTES_MAX || may_be_hidden {
            return false;
        }
        let connections = Loaded { attachments: self.presence.attachments(user), ..Loaded::default() };
        let mut core = Core::new(user, 0, load::with_snapshot(connections, user_state, updates));
        let mut effects = Vec::new();
        core.handle(Input::Read { connection, id, room, seq, ordinal }, 0, &mut effects);
        // Clearing an unread flag must be stored before it is acknowledged.
        if !effects.iter().all(|effect| matches!(effect, Effect::Send { .. } | Effect::Receipt { .. } | Effect::ForgetMentions { .. })) {
            return false;
        }
        for effect in &effects {
            if let Effect::Receipt { room, marker } = *effect {
                let snapshot = core.snapshot();
                self.presence.update_snapshot(user, &snapshot);
                self.snapshots.update(user, grant, &snapshot, Instant::now());
                self.publish_marker(user, grant, room, marker);
            }
        }
        for effect in effects {
            match effect {
                Effect::Send { connection, event: event @ ServerEvent::Ok(_) } => self.subscribers.respond_soon(connection, event),
                Effect::Send { connection, event } => self.subscribers.send(connection, event),
                _ => {}
            }
        }
        true
    }
}
