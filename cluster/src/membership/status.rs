//! This node's view of the cluster, for operators.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::SystemTime;

use serde::Serialize;

use super::Membership;
use crate::ring::NodeId;
use crate::state::State;

#[derive(Clone, Debug, Serialize)]
pub struct ClusterStatus {
    pub node: NodeId,
    /// Also `None` without a quorum, because the last known leader cannot be confirmed.
    pub leader: Option<NodeId>,
    pub no_quorum_since: Option<SystemTime>,
    /// Rises with every election.
    pub term: u64,
    pub voters: BTreeSet<NodeId>,
    /// Nodes that replicate the log but do not vote.
    pub learners: BTreeSet<NodeId>,
    /// The indexes of the last entry that this node has stored and of the last that it has applied.
    pub log: u64,
    pub applied: u64,
    pub state: Arc<State>,
}

impl Membership {
    /// Waits for a leader other than `previous` and returns it.
    pub async fn wait_for_new_leader(&self, previous: Option<NodeId>) -> NodeId {
        let mut leaders = self.inner.leader.subscribe();
        let is_new = |leader: &Option<NodeId>| leader.is_some_and(|leader| Some(leader) != previous);
        let new_leader = leaders.wait_for(is_new).await.ok().and_then(|leader| *leader);
        new_leader.expect("`self` holds the sender, and the predicate requires a leader")
    }

    pub fn status(&self) -> ClusterStatus {
        let metrics = self.inner.raft.metrics();
        let metrics = metrics.borrow();
        let membership = metrics.membership_config.membership();
        let no_quorum_since = self.no_quorum_since();
        ClusterStatus {
            node: self.node(),
            leader: metrics.current_leader.filter(|_| no_quorum_since.is_none()).map(NodeId),
            no_quorum_since,
            term: metrics.current_term,
            voters: membership.voter_ids().map(NodeId).collect(),
            learners: membership.learner_ids().map(NodeId).collect(),
            log: metrics.last_log_index.unwrap_or(0),
            applied: metrics.last_applied.map_or(0, |id| id.index),
            state: self.state(),
        }
    }
}
