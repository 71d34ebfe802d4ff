//! Admission control and load shedding.

pub mod admission;
pub(crate) mod full_disk;
pub mod shed;

use schema::client::RoomCommand;

/// The retry delay suggested to a client after a temporary rejection.
pub const RETRY_MS: u32 = 250;
/// The suggested retry delay when the whole node is overloaded.
pub const RETRY_NODE_MS: u32 = 1_000;

/// Returns the bytes that a pending request counts for, which are at least those of the resulting event.
pub(crate) fn weight(command: &RoomCommand) -> usize {
    command.size_bound()
}
