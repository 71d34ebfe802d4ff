//! The node's checked clock. Work that deletes or sends because a time has passed must use it instead of `now_ms`.

use anyhow::Context;

use super::Host;

impl Host {
    /// The time that has certainly been reached. Errors: the cluster has not confirmed this node's clock.
    pub(crate) fn checked_ms(&self) -> anyhow::Result<u64> {
        self.try_checked_ms().context("this node's clock is not confirmed by the cluster")
    }

    pub(crate) fn try_checked_ms(&self) -> Option<u64> {
        self.node.clock().checked_ms()
    }

    /// The time from which to schedule jobs. It leaves out a forward jump that has not been accepted.
    pub(crate) fn steady_ms(&self) -> u64 {
        self.node.clock().steady_ms()
    }

    /// Whether nothing may be deleted on the word of the wall clock.
    pub fn is_clock_held(&self) -> bool {
        self.node.clock().is_held()
    }
}
