//! Reads of individual messages.

use schema::record::RequestKey;
use schema::{Cmid, Event, RoomId, UserId};

use super::Host;

impl Host {
    /// The undeleted messages among `seqs`, and their latest edits, reactions and pins. Other seqs are skipped.
    pub async fn messages_at(&self, room: RoomId, seqs: &[u64]) -> Result<(Vec<Event>, Vec<Event>), store::Error> {
        self.node.reader().messages_at(room, seqs).await
    }

    /// Whether the command with this UUIDv8 has taken effect. The tail is read first, because projection moves events from it to the store.
    pub(crate) async fn has_committed(&self, user: UserId, room: RoomId, cmid: Cmid) -> Result<bool, store::Error> {
        let tail = self.node.reader().tail(room).await?;
        let is_recent = tail.iter().any(|event| event.cmid == cmid && event.user == user);
        Ok(is_recent || self.records().get(RequestKey::key_of(room, user, cmid)).await?.is_some())
    }
}
