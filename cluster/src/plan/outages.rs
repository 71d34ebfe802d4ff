//! Pure. Times how long each member has been down, because only time tells a restart from a machine that is gone.

use std::collections::{BTreeMap, BTreeSet};

use crate::ring::NodeId;
use crate::state::{State, Status};

/// A member that has been down this long is absent. It is long enough to reboot a machine, or to stop a cluster node by node.
pub const ABSENCE_MS: u64 = 120_000;

/// One node's observations. Every node keeps them, so that a change of leader restarts no timer.
#[derive(Debug, Default)]
pub struct Outages {
    /// By node and incarnation, so that a return ends an outage even if this node never saw it active.
    since_ms: BTreeMap<(NodeId, u64), u64>,
}

impl Outages {
    /// Must be called whenever the state or the quorum has changed. Without a quorum the state is frozen: nodes that it lists as down may
    /// be the only ones that run. All timers therefore start again afterwards.
    pub fn observe(&mut self, state: &State, has_quorum: bool, now_ms: u64) {
        let down = state.nodes.iter().filter(|(_, node)| has_quorum && node.status == Status::Down);
        let processes = down.map(|(id, node)| (*id, node.incarnation));
        self.since_ms = processes.map(|process| (process, self.since_ms.get(&process).copied().unwrap_or(now_ms))).collect();
    }

    pub fn absent(&self, now_ms: u64) -> BTreeSet<NodeId> {
        self.since_ms.iter().filter(|(_, since_ms)| now_ms >= **since_ms + ABSENCE_MS).map(|((node, _), _)| *node).collect()
    }
}
