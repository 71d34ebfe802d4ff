//! Removes members without losing the quorum.
//!
//! A removed node exits and its certificate is rejected, so it can no longer help to commit the change of voters that drops it. The
//! leader therefore takes a member's vote first, and defers the member's `Remove` until then.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{Error, Membership};
use crate::ring::NodeId;
use crate::state::{Command, Refusal, State, Status};

/// How long [`Membership::remove`] waits for a node's slots to be reassigned, which usually takes a second or two.
const REASSIGN_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_millis(100);

impl Membership {
    /// Removes a down or drained node once its slots are reassigned. A removed node can only return by joining as a new one.
    pub async fn remove(&self, node: NodeId) -> Result<(), Error> {
        let mut state = self.watch();
        let loses_slots = |state: &Arc<State>| !state.has_status(node, Status::Active) && state.slot_count_of(node) > 0;
        let _ = timeout(REASSIGN_TIMEOUT, state.wait_for(|state| !loses_slots(state))).await;
        self.commit(Command::Remove { node }).await
    }

    /// Removes this node, which must have stopped serving. Slots that it still owns fail over. The call waits, and the node keeps
    /// voting, for as long as there is no quorum or no active node.
    pub async fn retire(&self) -> Result<(), Error> {
        self.inner.is_retiring.store(true, Ordering::Relaxed);
        let node = self.node();
        loop {
            let state = self.state();
            if state.check_removable(node).is_err() && !state.has_status(node, Status::Down) {
                // If this fails, so does the removal.
                _ = self.commit(Command::Down { node, incarnation: self.incarnation() }).await;
            }
            match self.remove(node).await {
                Ok(()) | Err(Error::Refused(Refusal::NoNode(_))) => return Ok(()),
                Err(Error::Unavailable | Error::Refused(_)) => sleep(RETRY_DELAY).await,
                Err(error) => return Err(error),
            }
        }
    }

    /// On the leader, returns whether the node still votes, so that its `Remove` must be proposed again. It then loses the vote.
    pub(super) fn defer_removal(&self, node: NodeId) -> bool {
        let status = self.status();
        if !status.voters.contains(&node) || status.state.check_removable(node).is_err() {
            return false;
        }
        self.inner.leaving.lock().insert(node, status.state.nodes[&node].incarnation);
        true
    }

    /// The state as it will be after the deferred removals. A node that has activated since then stays.
    pub(super) fn state_after_removals(&self) -> Arc<State> {
        let mut state = self.state();
        let mut leaving = self.inner.leaving.lock();
        leaving.retain(|id, incarnation| state.nodes.get(id).is_some_and(|node| node.incarnation == *incarnation));
        for id in leaving.keys() {
            Arc::make_mut(&mut state).nodes.remove(id);
        }
        state
    }
}
