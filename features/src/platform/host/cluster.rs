//! Slots, their feed cursors, and the feature level.

use std::sync::Weak;
use std::time::Duration;

use schema::level::FeatureLevel;
use schema::record::FeedCursor;
use schema::{ErrorCode, RoomId, SlotId};
use store::{Error, RecordsExt};

use super::{BatchListener, CommitListener, Host};

const LEVEL_POLL: Duration = Duration::from_millis(100);

impl Host {
    /// Whether every node of the cluster supports features at all. One that was added at a later level must also ask [`Self::has_level`].
    pub fn is_upgraded(&self) -> bool {
        self.has_level(FeatureLevel::WORKSPACES)
    }

    /// Whether every node of the cluster supports the level.
    pub fn has_level(&self, level: FeatureLevel) -> bool {
        self.node.feature_level() >= level
    }

    /// Whether any member of the cluster runs 0.3.0 or an earlier release, which would not enforce a newer restriction.
    #[doc(hidden)]
    pub fn has_older_nodes(&self) -> bool {
        self.node.reader().has_older_nodes()
    }

    /// Errors: `Unavailable` below the level. `what` starts the message, as in "buttons are available".
    pub(crate) fn require_level(&self, level: FeatureLevel, what: &str) -> Result<(), crate::Error> {
        if self.has_level(level) { Ok(()) } else { Err(not_upgraded(what)) }
    }

    /// Like [`Self::require_level`], while [`Self::has_older_nodes`].
    pub(crate) fn require_no_older_nodes(&self, what: &str) -> Result<(), crate::Error> {
        if self.has_older_nodes() { Err(not_upgraded(what)) } else { Ok(()) }
    }

    /// Waits until every node of the cluster supports the level.
    pub async fn until_level(&self, level: FeatureLevel) {
        while !self.has_level(level) {
            tokio::time::sleep(LEVEL_POLL).await;
        }
    }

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

fn not_upgraded(what: &str) -> crate::Error {
    crate::Error::new(ErrorCode::Unavailable, format!("{what} once every node of the cluster is upgraded"))
}
