//! How a feature takes part in data export and account erasure.

pub use futures_util::future::BoxFuture;
use schema::UserId;

/// Implemented by every feature that stores data about a user.
pub trait PersonalData: Send + Sync + 'static {
    /// Names the data in an export and in an erasure receipt.
    fn name(&self) -> &'static str;

    /// The user's data, without secrets. `Null` if there is nothing to export.
    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<serde_json::Value>>;

    /// Removes the user's data. It must be idempotent, because erasure is repeated after a crash or a restore.
    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>>;
}
