//! Whether a room is end-to-end encrypted.

use schema::RoomId;

use super::Host;

impl Host {
    /// `false` for a room that does not exist. Once `true`, it stays so.
    pub async fn is_encrypted(&self, room: RoomId) -> Result<bool, store::Error> {
        Ok(self.room(room).await?.is_some_and(|view| view.encrypted_since.is_some()))
    }
}
