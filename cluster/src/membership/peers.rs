//! Keeps the cluster lane connected to every member at its current address, and publishes the leader and the membership metrics.

use std::collections::BTreeMap;

use super::Membership;
use crate::ring::NodeId;

impl Membership {
    pub(super) async fn track_cluster(self) {
        let mut metrics = self.inner.raft.metrics();
        let mut state = self.watch();
        let mut quorum = self.watch_quorum();
        let mut seen = None;
        let mut had_leader = None;
        let mut quiet_inputs = None;
        loop {
            let (configured, has_leader, has_quorum) = {
                let raft = metrics.borrow_and_update();
                let no_quorum = quorum.borrow_and_update();
                if raft.running_state.is_err() {
                    return;
                }
                let leader = raft.current_leader.map(NodeId);
                let applied = raft.last_applied.map_or(0, |entry| entry.index);
                self.inner.leader.send_if_modified(|current| std::mem::replace(current, leader) != leader);
                super::metrics::metrics().record_raft(leader == Some(self.node()), raft.current_term, applied);
                (*raft.membership_config.log_id(), leader.is_some() && no_quorum.is_none(), no_quorum.is_none())
            };
            let version = state.borrow_and_update().version;
            if had_leader != Some(has_leader) || seen != Some((version, configured)) {
                had_leader = Some(has_leader);
                super::metrics::metrics().record_state(self.node(), &self.state(), has_leader);
            }
            if seen != Some((version, configured)) {
                seen = Some((version, configured));
                self.inner.mesh.set_peers(&self.addresses());
                self.inner.mesh.set_table_version(version);
                self.inner.fitness.on_state(&self.state());
            }
            let inputs = (version, configured, has_quorum);
            if quiet_inputs.replace(inputs) != Some(inputs) {
                self.update_quiet_nodes();
                self.inner.outages.lock().observe(&self.state(), has_quorum, self.now_ms());
            }
            tokio::select! {
                changed = metrics.changed() => if changed.is_err() { return },
                changed = state.changed() => if changed.is_err() { return },
                changed = quorum.changed() => if changed.is_err() { return },
            }
        }
    }

    /// The addresses of all members, including those that are down, since they may return. Those in the state take precedence. Raft's own
    /// member list fills in until the state is rebuilt after a start.
    pub fn addresses(&self) -> BTreeMap<NodeId, String> {
        let metrics = self.inner.raft.metrics();
        let configured = metrics.borrow().membership_config.clone();
        let mut addresses: BTreeMap<_, _> = configured.nodes().map(|(id, node)| (NodeId(*id), node.addr.clone())).collect();
        addresses.extend(self.state().nodes.iter().map(|(id, node)| (*id, node.spec.address.clone())));
        addresses
    }

    /// Records that a member has responded at `address`. The recorded address is still dialled too, because it may be a DNS name that
    /// outlasts this IP address.
    pub(crate) fn on_node_discovered(&self, node: NodeId, address: &str) {
        if self.inner.mesh.set_alternative_address(node, address) {
            tracing::info!(node = node.0, address, "node found at another address");
        }
    }
}
