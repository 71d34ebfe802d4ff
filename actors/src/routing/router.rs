//! Maps users to slots and session owners, and slots to their actors.

use std::sync::Arc;
use std::time::Duration;

use cluster::{Kind, NodeId, Ring};
use parking_lot::RwLock;
use ractor::ActorRef;
use schema::{SlotId, UserId};
use tokio::time::timeout;

use crate::journal::SlotMessage;
use crate::routing::{Peers, STALL_SECONDS};

/// Locates slot actors and sessions. A room's slot and owner come from `Reader::slot` and `Reader::owner` instead.
pub struct Router {
    pub ring: Arc<Ring>,
    pub peers: Arc<Peers>,
    /// By slot number. The supervisor replaces an actor that fails.
    pub slots: RwLock<Vec<ActorRef<SlotMessage>>>,
}

impl Router {
    /// Monotonic milliseconds since this node started. Timeouts use this because the wall clock may jump.
    pub fn elapsed_ms(&self) -> u64 {
        self.peers.uptime.elapsed_ms()
    }
    pub fn slot(&self, slot: SlotId) -> ActorRef<SlotMessage> {
        self.slots.read()[usize::from(slot.0)].clone()
    }
    /// Waits while the slot's owner is unreachable and a failover is still likely. Returns false if the slot is known to be unavailable.
    pub(crate) async fn wait_for_owner(&self, slot: SlotId) -> bool {
        loop {
            let new_route = self.peers.routes_changed.notified();
            match self.peers.unreachable_seconds(self.ring.placement(slot).owner) {
                0 => return !self.peers.jobs.lock().is_unserved(slot),
                seconds @ 1..STALL_SECONDS => _ = timeout(Duration::from_secs((STALL_SECONDS - seconds).into()), new_route).await,
                _ => return false,
            }
        }
    }
    pub fn session_slot(&self, user: UserId) -> SlotId {
        self.ring.slot(Kind::User, user.as_bytes())
    }
    /// The node that owns the user's session. `None`: this node.
    pub fn session_owner(&self, user: UserId) -> Option<NodeId> {
        let owner = self.ring.placement(self.session_slot(user)).owner;
        (owner != self.ring.node()).then_some(owner)
    }
    /// The current grant of the user's session slot.
    pub(crate) fn session_grant(&self, user: UserId) -> u64 {
        self.ring.placement(self.session_slot(user)).grant
    }
    /// Whether this node has owned the user's session continuously since `grant`.
    pub(crate) fn owns_session(&self, user: UserId, grant: u64) -> bool {
        let placement = self.ring.placement(self.session_slot(user));
        placement.owner == self.ring.node() && placement.grant == grant
    }
}
