//! Sends heartbeats to the leader, or to all voters if none is in contact.

use std::time::Duration;

use bytes::Bytes;

use super::Membership;
use super::frame::Heartbeat;
use crate::detector::HEARTBEAT_MS;
use crate::raft::encode;
use crate::ring::NodeId;

/// Covers two of the leader's Raft heartbeats, which openraft sends on its 90 ms tick.
pub(crate) const LEADER_TIMEOUT_MS: u64 = 200;

/// Pure. Chooses the recipients of heartbeats. It does not use openraft's view of the leader, which changes only after a disk write.
#[derive(Debug, Default)]
pub(crate) struct HeartbeatTarget {
    leader: Option<(NodeId, u64)>,
    previous_target: Option<NodeId>,
}

impl HeartbeatTarget {
    /// Records an append request from `leader`. The timeout starts at `from_ms`, which may be in the future.
    pub fn on_leader_contact(&mut self, leader: NodeId, from_ms: u64) {
        self.leader = Some((leader, from_ms));
    }

    /// Returns the recipient of the next heartbeat, or `None` for all voters. The first heartbeat after a leader change also goes to all
    /// voters, so that they learn if the previous leader is alive and was replaced needlessly.
    pub fn next(&mut self, now_ms: u64) -> Option<NodeId> {
        let leader = self.leader.filter(|(_, at_ms)| now_ms.saturating_sub(*at_ms) <= LEADER_TIMEOUT_MS).map(|(leader, _)| leader);
        let before = std::mem::replace(&mut self.previous_target, leader);
        leader.filter(|leader| before == Some(*leader))
    }
}

impl Membership {
    pub(super) async fn send_heartbeats(self) {
        let mut ticks = self.ticks(Duration::from_millis(HEARTBEAT_MS));
        loop {
            ticks.tick().await;
            let report = Some(self.check_fitness());
            let heartbeat = Heartbeat { cluster: self.inner.identity.cluster, node: self.node(), incarnation: self.incarnation(), report };
            let message = Bytes::from(encode(&heartbeat));
            let leader = self.inner.heartbeat_target.lock().next(self.now_ms());
            for node in leader.map_or_else(|| self.other_voters(), |leader| vec![leader]) {
                // A lost heartbeat is made up for by the next one.
                let _ = self.inner.mesh.send(node, message.clone());
            }
        }
    }

    pub(super) fn other_voters(&self) -> Vec<NodeId> {
        let metrics = self.inner.raft.metrics();
        let metrics = metrics.borrow();
        metrics.membership_config.voter_ids().map(NodeId).filter(|id| *id != self.node()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeats_go_to_all_voters_unless_the_leader_is_stable() {
        let (mut target, first, second) = (HeartbeatTarget::default(), NodeId(1), NodeId(2));
        assert_eq!(target.next(0), None);
        target.on_leader_contact(first, 10);
        assert_eq!([50, 100, 200].map(|now_ms| target.next(now_ms)), [None, Some(first), Some(first)]);
        assert_eq!(target.next(250), None, "the leader has timed out");
        target.on_leader_contact(second, 260);
        assert_eq!([300, 350].map(|now_ms| target.next(now_ms)), [None, Some(second)]);
    }
}
