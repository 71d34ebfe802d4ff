//! Slows learners down while the cluster is healthy, so that an idle learner's cost does not depend on the cluster's size.
//!
//! The leader permits it in each append. It then repeats an empty append less often, and waits longer for that node's heartbeats. The
//! learner runs its timers at the quiet heartbeat interval, and its idle links rest. Anything unusual restores the full pace at once.

use std::collections::BTreeSet;
use std::time::Duration;

use parking_lot::Mutex;

use super::Membership;
use super::frame::QUIET_ALLOWANCE_MS;
use super::heartbeat::LEADER_TIMEOUT_MS;
use crate::detector::CHECK_INTERVAL_MS;
use crate::link::Lane;
use crate::ring::NodeId;
use crate::state::{State, Status};

/// In a smaller cluster a node is a learner only while there are too few nodes for three voters.
const NODES_MIN: usize = 4;
/// How long a learner keeps the full pace after a change of leader or a closed connection.
const SUSPENSION_MS: u64 = 1_000;
/// One peer is probed this often. With 100 nodes, each link then carries a packet before common firewalls forget it.
const PROBE_INTERVAL_MS: u64 = 3_000;

/// The Raft network shares it, to pace its appends.
#[derive(Default)]
pub(super) struct Quiet {
    /// The nodes that may be quiet, according to this node.
    pub learners: Mutex<BTreeSet<NodeId>>,
    permit: Mutex<Permit>,
}

/// The leader's permission for this node to be quiet.
#[derive(Debug, Default)]
struct Permit {
    leader: Option<NodeId>,
    from_ms: u64,
    until_ms: u64,
}

impl Permit {
    fn on_append(&mut self, leader: NodeId, is_quiet: bool, now_ms: u64) {
        if self.leader.replace(leader) != Some(leader) {
            self.suspend(now_ms);
        }
        self.until_ms = if is_quiet { now_ms + LEADER_TIMEOUT_MS + QUIET_ALLOWANCE_MS } else { 0 };
    }

    fn suspend(&mut self, now_ms: u64) {
        self.from_ms = now_ms + SUSPENSION_MS;
    }

    fn is_valid(&self, now_ms: u64) -> bool {
        (self.from_ms..self.until_ms).contains(&now_ms)
    }
}

fn up_nodes(state: &State) -> impl Iterator<Item = NodeId> {
    state.nodes.iter().filter(|(_, node)| matches!(node.status, Status::Active | Status::Draining)).map(|(id, _)| *id)
}

fn quiet_learners(state: &State, voters: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    if state.nodes.len() < NODES_MIN {
        return BTreeSet::new();
    }
    up_nodes(state).filter(|node| !voters.contains(node)).collect()
}

/// A link may rest if both of its ends are up and one is a quiet learner.
fn resting_peers(state: &State, learners: &BTreeSet<NodeId>, local: NodeId) -> BTreeSet<NodeId> {
    if learners.contains(&local) {
        up_nodes(state).filter(|node| *node != local).collect()
    } else if up_nodes(state).any(|node| node == local) {
        learners.clone()
    } else {
        BTreeSet::new()
    }
}

impl Membership {
    /// Must be called whenever the state, the voters or the quorum have changed.
    pub(super) fn update_quiet_nodes(&self) {
        let state = self.state();
        let voters: BTreeSet<NodeId> = self.inner.raft.metrics().borrow().membership_config.voter_ids().map(NodeId).collect();
        let learners = quiet_learners(&state, &voters);
        // Links also rest without a quorum. Nodes disagree about its loss, which would reset their links, and its usual cause in a large
        // cluster is overload, to which pings between all pairs would add.
        self.inner.mesh.quiet_links().set_resting(&resting_peers(&state, &learners, self.node()));
        *self.inner.quiet.learners.lock() = if self.no_quorum_since().is_none() { learners } else { BTreeSet::new() };
        self.update_pace();
    }

    pub(super) fn on_quiet_permit(&self, leader: NodeId, is_quiet: bool) {
        self.inner.quiet.permit.lock().on_append(leader, is_quiet, self.now_ms());
        self.update_pace();
    }

    fn update_pace(&self) {
        let is_permitted = self.inner.quiet.permit.lock().is_valid(self.now_ms());
        let is_quiet = is_permitted && self.inner.quiet.learners.lock().contains(&self.node());
        self.inner.is_quiet.send_if_modified(|current| std::mem::replace(current, is_quiet) != is_quiet);
    }

    pub(super) async fn regulate_pace(self) {
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        let mut last_round = 0;
        let mut was_possibly_alone = false;
        loop {
            tokio::select! {
                () = ticks.tick() => {}
                // After a closed connection the leader expects a heartbeat within the ordinary timeout.
                () = self.inner.mesh.quiet_links().cluster_lane_lost() => self.inner.quiet.permit.lock().suspend(self.now_ms()),
            }
            self.update_pace();
            let round = self.now_ms() / PROBE_INTERVAL_MS;
            let is_new_round = std::mem::replace(&mut last_round, round) != round;
            if is_new_round {
                self.probe_in_turn(round);
            }
            // Only its links can tell a node without quorum and store that it is alone.
            let may_be_alone = self.no_quorum_since().is_some() && !self.inner.fitness.reaches_store();
            if may_be_alone && (is_new_round || !was_possibly_alone) {
                up_nodes(&self.state()).for_each(|node| self.inner.mesh.quiet_links().probe(node, Lane::Cluster));
            }
            was_possibly_alone = may_be_alone;
        }
    }

    /// The other nodes that are up. Each node starts after its own ID, which spreads the probes evenly.
    pub(super) fn peers_in_turn(&self, state: &State) -> impl Iterator<Item = NodeId> {
        let local = self.node();
        up_nodes(state).filter(move |node| *node > local).chain(up_nodes(state).filter(move |node| *node < local))
    }

    /// Finds a broken link that carries no traffic.
    fn probe_in_turn(&self, round: u64) {
        let peers: Vec<_> = self.peers_in_turn(&self.state()).collect();
        if let Some(index) = round.checked_rem(peers.len() as u64) {
            for lane in [Lane::Cluster, Lane::Chat] {
                self.inner.mesh.quiet_links().probe(peers[index as usize], lane);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permit_needs_a_settled_leader_that_keeps_renewing_it() {
        let (mut permit, first, second) = (Permit::default(), NodeId(1), NodeId(2));
        permit.on_append(first, true, 0);
        assert!(!permit.is_valid(1), "the leader is new");
        permit.on_append(first, true, 900);
        assert_eq!([999, 1_000, 1_599, 1_600].map(|now_ms| permit.is_valid(now_ms)), [false, true, true, false]);
        permit.on_append(first, false, 1_100);
        assert!(!permit.is_valid(1_100), "the permit was withdrawn");
        permit.on_append(second, true, 1_200);
        assert!(!permit.is_valid(1_200));
    }
}
