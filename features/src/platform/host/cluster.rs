//! Slots and their feed cursors.

use std::sync::Weak;

use schema::record::FeedCursor;
use schema::{RoomId, SlotId};
use store::{Error, RecordsExt};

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

    pub(crate) async fn stored_cursor(&self, consumer: &str, room: RoomId) -> Result<u64, Error> {
        let key = FeedCursor::key_of(consumer, self.node.reader().slot(room), room);
        Ok(self.records().fetch::<FeedCursor>(key).await?.map_or(0, |(cursor, _)| cursor.seq))
    }
}
