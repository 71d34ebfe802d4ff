//! How a feature takes part in data export, account erasure and room deletion. `schema::fate` declares what each must achieve.

pub use futures_util::future::BoxFuture;
use schema::{RoomId, UserId};

/// Implemented by every feature that stores data about a user.
pub trait PersonalData: Send + Sync + 'static {
    /// Names the data in an export and in an erasure receipt.
    fn name(&self) -> &'static str;

    /// The user's data, without secrets. `Null` if there is nothing to export.
    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<serde_json::Value>>;

    /// Removes the user's data. It must be idempotent, because erasure is repeated after a crash or a restore.
    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>>;
}

/// Implemented by every feature that stores data about a room. Both methods must be idempotent.
pub trait RoomData: Send + Sync + 'static {
    /// Removes the data of a deleted room.
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>>;

    /// Removes what an erased user contributed to the room. It runs for every room that the user has ever been in.
    fn erase_author(&self, _room: RoomId, _user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async { Ok(()) })
    }
}
