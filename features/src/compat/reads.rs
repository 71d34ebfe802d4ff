//! The released names of the unchecked reads.

use std::sync::Arc;

use schema::{Event, Role, RoomId, UserId};
use store::Error;

use crate::Host;

impl Host {
    /// The committed events `from..=to`. Deleted messages are erased. It checks no permission.
    pub async fn events(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, Error> {
        self.events_unchecked(room, from, to).await
    }

    /// The undeleted messages among `seqs`, and their latest edits, reactions and pins. It checks no permission.
    pub async fn messages_at(&self, room: RoomId, seqs: &[u64]) -> Result<(Vec<Event>, Vec<Event>), Error> {
        self.messages_at_unchecked(room, seqs).await
    }

    /// A page of members, ordered by id. It checks no permission.
    pub async fn members(&self, room: RoomId, after: Option<UserId>, limit: usize) -> Result<Vec<(UserId, Role)>, Error> {
        self.members_unchecked(room, after, limit).await
    }
}
