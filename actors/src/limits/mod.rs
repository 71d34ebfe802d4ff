//! Admission control and load shedding.

pub mod admission;
pub(crate) mod commit_queue;
pub(crate) mod full_disk;
pub(crate) mod overload;
pub mod shed;
mod throughput;

use schema::ErrorCode;
use schema::client::RoomCommand;
use schema::error::RequestError;

pub(crate) fn overloaded_error() -> RequestError {
    RequestError::new(ErrorCode::Busy, "node is overloaded; retry after the delay")
}

/// The retry delay suggested to a client after a temporary rejection.
pub const RETRY_MS: u32 = 250;
/// The suggested retry delay when the whole node is overloaded.
pub(crate) const RETRY_NODE_MS: u32 = 1_000;

/// Returns the bytes that a pending request counts for, which are at least those of the resulting event.
pub(crate) fn weight(command: &RoomCommand) -> usize {
    command.size_bound()
}

/// Whether overload may refuse the command. Membership changes and moderation must work during a flood.
pub(crate) fn is_sheddable(command: &RoomCommand) -> bool {
    use RoomCommand::{Edit, EditCustom, EditEncrypted, Post, PostMessage, React};
    matches!(command, Post { .. } | PostMessage(_) | Edit { .. } | EditEncrypted { .. } | EditCustom { .. } | React { on: true, .. })
}
