//! The room policy hook, and history with later edits.

use std::sync::Weak;

pub(crate) use actors::room::policy::{Candidate, Denial, Policy, Review};
use schema::RoomId;
use schema::rest::Page;

use super::Host;

impl Host {
    pub(crate) fn set_policy(&self, policy: Weak<dyn Policy>) {
        self.node.set_policy(policy);
    }

    /// The events `from..=to` with their latest edits. A page of large messages ends early.
    pub(crate) async fn page_between(&self, room: RoomId, from: u64, to: u64) -> Result<Option<Page>, store::Error> {
        self.node.reader().page_after(room, from - 1, to + 1 - from).await
    }
}
