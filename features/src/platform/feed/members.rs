//! The consumers that run on a node, as they see each other when they share a cursor, a scan or a handover.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use schema::{InstallationId, RoomId, SlotId};
use store::locks::NodeMutex;
use tokio::sync::OnceCell;

use super::Consumer;
use super::backlog::Backlog;
use super::worker::Feed;

/// A [`Feed`] as a trait object.
pub(super) trait Member: Send + Sync {
    fn cursor_name(&self) -> &str;
    fn shares_cursors(&self) -> bool;
    fn starts_at(&self, room: RoomId) -> u64;
    fn backlog(&self) -> &NodeMutex<Backlog>;
    fn has_room_for_scan(&self) -> bool;
    /// Queues a room that may be behind `head`.
    fn enqueue(&self, slot: SlotId, room: RoomId, head: u64);
}

impl<C: Consumer> Member for Feed<C> {
    fn cursor_name(&self) -> &str {
        self.consumer.cursor_name()
    }

    fn shares_cursors(&self) -> bool {
        self.consumer.shares_cursors()
    }

    fn starts_at(&self, room: RoomId) -> u64 {
        self.consumer.starts_at(room)
    }

    fn backlog(&self) -> &NodeMutex<Backlog> {
        &self.backlog
    }

    fn has_room_for_scan(&self) -> bool {
        self.backlog.lock().scan_may_continue(self.now())
    }

    fn enqueue(&self, slot: SlotId, room: RoomId, head: u64) {
        if self.covers(room) {
            self.update(|backlog| backlog.found(slot, room, head, self.now()));
        }
    }
}

/// The running consumers that cover all rooms.
#[derive(Default)]
pub(crate) struct Members {
    members: Mutex<Vec<Weak<dyn Member>>>,
    /// Held while shared cursors are stored, because consumers that skipped the same events are due at the same time.
    pub(super) saving: tokio::sync::Mutex<()>,
    /// Held while a scan begins, because a takeover wakes all consumers at the same time.
    pub(super) gathering: Mutex<()>,
    pub(super) installation: OnceCell<Option<InstallationId>>,
}

impl Members {
    pub(super) fn add(&self, member: Weak<dyn Member>) {
        let mut members = self.members.lock();
        members.retain(|member| member.strong_count() > 0);
        members.push(member);
    }

    pub(super) fn all(&self) -> Vec<Arc<dyn Member>> {
        self.members.lock().iter().filter_map(Weak::upgrade).collect()
    }

    pub(super) fn except(&self, cursor_name: &str) -> Vec<Arc<dyn Member>> {
        let mut members = self.all();
        members.retain(|member| member.cursor_name() != cursor_name);
        members
    }
}
