//! Reads of individual messages.

use schema::{Event, RoomId};

use super::Host;

impl Host {
    /// The undeleted messages among `seqs`, and their latest edits, reactions and pins. Other seqs are skipped.
    pub async fn messages_at(&self, room: RoomId, seqs: &[u64]) -> Result<(Vec<Event>, Vec<Event>), store::Error> {
        self.node.reader().messages_at(room, seqs).await
    }
}
