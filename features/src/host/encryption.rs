//! The reads that end-to-end encryption needs.

use schema::{RoomId, UserId};

use super::Host;

impl Host {
    /// `false` for a room that does not exist. Once `true`, it stays so.
    pub async fn is_encrypted(&self, room: RoomId) -> Result<bool, store::Error> {
        Ok(self.room(room).await?.is_some_and(|view| view.encrypted_since.is_some()))
    }

    /// Unlike `joined_rooms`, it fails during a takeover instead of leaving out a room.
    pub(crate) async fn all_rooms_of(&self, user: UserId) -> Result<Vec<RoomId>, store::Error> {
        self.node.reader().all_rooms_of(user).await
    }
}
