//! Reads a room's floor, and frees the history below it.

use std::sync::Arc;

use schema::record::RoomFloor;
use schema::{Event, RoomId};
use store::{Error, Write};

use super::Host;

impl Host {
    /// Its numbers are 0 if retention has dropped nothing.
    pub async fn floor(&self, room: RoomId) -> Result<RoomFloor, Error> {
        self.node.reader().floor(room).await
    }

    /// The seqs of the messages that a `history_dropped` event removes without a `delete` event of their own. Empty for other kinds.
    pub async fn dropped_messages(&self, event: &Event) -> Result<Vec<u64>, Error> {
        self.node.reader().dropped_messages(event).await
    }

    /// Frees the rows that the `history_dropped` event at `seq` announced. Returns false if that event is not projected yet.
    pub(crate) async fn purge_dropped(&self, room: RoomId, seq: u64, after: u64, through: u64) -> Result<bool, Error> {
        self.node.reader().purge_dropped(room, seq, after, through).await
    }

    pub(crate) async fn purge_mentions(&self, deleted_messages: &[Arc<Event>]) -> Result<(), Error> {
        self.node.reader().purge_mentions(deleted_messages).await
    }

    /// Returns once the writes survive a power cut.
    pub(crate) async fn write_durably(&self, writes: Vec<Write>) -> Result<(), Error> {
        self.node.reader().write_durably(writes).await
    }
}
