//! Pure. Tracks how long slot owners have been unreachable.

use std::collections::{HashMap, HashSet};

use cluster::NodeId;

/// A room whose owner has been out of reach for this long counts as stalled. An ordinary failover is shorter.
pub(crate) const STALL_SECONDS: u32 = 5;

/// For how many consecutive seconds the outbound link to each slot owner has been down. A pause of this process counts as one.
#[derive(Debug, Default)]
pub(crate) struct UnreachableOwners(HashMap<NodeId, u32>);

impl UnreachableOwners {
    /// Must be called once a second.
    pub fn tick(&mut self, unreachable: HashSet<NodeId>) {
        self.0 = unreachable.into_iter().map(|node| (node, self.seconds(node) + 1)).collect();
    }
    pub fn forget(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
    pub fn seconds(&self, node: NodeId) -> u32 {
        self.0.get(&node).copied().unwrap_or(0)
    }
}
