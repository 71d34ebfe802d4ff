//! Slots and their commits.

use std::sync::Weak;

use schema::level::Capability;
use schema::{RoomId, SlotId};
use tokio::sync::futures::Notified;

use super::{BatchListener, CommitListener, Host};

impl Host {
    /// Whether the slot table assigns the room to this node.
    pub fn owns(&self, room: RoomId) -> bool {
        self.node.reader().owner(room).is_none()
    }

    /// Whether every node has the capability, so that its data may be stored.
    pub fn supports(&self, capability: Capability) -> bool {
        self.node.feature_level() >= capability.level()
    }

    pub(crate) fn slots(&self) -> u16 {
        self.node.env().ring.slots()
    }

    pub(crate) fn slot_of(&self, room: RoomId) -> SlotId {
        self.node.reader().slot(room)
    }

    pub(crate) fn serves(&self, slot: SlotId) -> bool {
        self.node.reader().is_serving(slot)
    }

    /// The heads of the slot's rooms that have events not yet in history. `None` if this node does not serve the slot.
    pub(crate) fn unprojected_heads(&self, slot: SlotId) -> Option<Vec<(RoomId, u64)>> {
        self.node.reader().unprojected_heads(slot)
    }

    pub(crate) fn listen(&self, listener: Weak<dyn CommitListener>) {
        self.node.tails().commits.subscribe(listener);
    }

    pub(crate) fn listen_batched(&self, listener: Weak<dyn BatchListener>) {
        self.node.tails().commits.subscribe_batched(listener);
    }

    /// Returns once every batch listener has received all earlier commits of this node.
    pub(crate) fn drain_commits(&self) {
        self.node.tails().commits.drain();
    }

    /// The block up to which the slot's journal is projected. It is current only while this node serves the slot.
    pub(crate) fn watermark(&self, slot: SlotId) -> u64 {
        self.node.tails().slot(slot).watermark()
    }

    /// The slot's newest block that the listeners will have received after [`Self::drain_commits`]. Only one caller gets it.
    pub(crate) fn take_reported_block(&self, slot: SlotId) -> Option<u64> {
        self.node.tails().slot(slot).take_reported()
    }

    pub(crate) fn slot_grants(&self) -> Vec<u64> {
        self.node.slot_grants()
    }

    /// Completes when the slot table changes after this call.
    pub(crate) fn slots_moved(&self) -> Notified<'_> {
        self.node.table_changed()
    }
}
