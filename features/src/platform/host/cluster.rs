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

    pub(crate) fn slots(&self) -> u16 {
        self.node.reader().slots()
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
        self.node.reader().commits().subscribe(listener);
    }

    pub(crate) fn listen_batched(&self, listener: Weak<dyn BatchListener>) {
        self.node.reader().commits().subscribe_batched(listener);
    }

    /// Returns once every batch listener has received all earlier commits of this node.
    pub(crate) fn drain_commits(&self) {
        self.node.reader().commits().drain();
    }

    /// The block up to which the slot's journal is projected. It is current only while this node serves the slot.
    pub(crate) fn watermark(&self, slot: SlotId) -> u64 {
        self.node.reader().slot_tail(slot).watermark()
    }

    /// The slot's newest block that the listeners will have received after [`Self::drain_commits`]. Only one caller gets it.
    pub(crate) fn take_reported_block(&self, slot: SlotId) -> Option<u64> {
        self.node.reader().slot_tail(slot).take_reported()
    }

    /// Completes when the slot table changes after this call.
    pub(crate) fn slots_moved(&self) -> Notified<'_> {
        self.node.table_changed()
    }

    /// False while a node may run that stores and erases push subscriptions without their claims.
    pub(crate) fn may_store_push_claims(&self) -> bool {
        self.node.feature_level() >= Capability::ReleaseCheck.level()
    }

    /// False while a node may run that would ignore a push subscription's options, and drop them.
    pub(crate) fn may_store_push_options(&self) -> bool {
        self.node.feature_level() >= Capability::ReleaseCheck.level()
    }

    /// False while a node may run that would delete a document without releasing its bytes.
    pub(crate) fn may_charge_documents(&self) -> bool {
        self.node.feature_level() >= Capability::ReleaseCheck.level()
    }

    /// False while a node may run that would send a batching webhook's events singly, or drop the setting.
    pub(crate) fn may_batch_webhooks(&self) -> bool {
        self.node.feature_level() >= Capability::ReleaseCheck.level()
    }

    /// False while a node may run that reads only each consumer's own cursors.
    pub(crate) fn may_share_feed_rows(&self) -> bool {
        self.node.feature_level() >= Capability::ReleaseCheck.level()
    }

    /// False while a node may run that would count the system user as a third member of the direct room that it creates.
    pub(crate) fn may_open_direct_rooms(&self) -> bool {
        self.node.feature_level() >= Capability::ReleaseCheck.level()
    }
}
