//! Which peers are late, and which of them must hear that this node is. Neither answer grows with the cluster by itself.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::RwLock;

use crate::NodeId;

/// Late peers slow this node down once they are one in this many. In a large cluster some peer is nearly always late.
const LATE_ONE_IN: usize = 4;

#[derive(Default)]
pub(crate) struct LatePeers {
    /// When each report expires.
    until_ms: HashMap<NodeId, u64>,
    /// All peers, late or not.
    pub total: usize,
}

impl LatePeers {
    pub fn record(&mut self, node: NodeId, until_ms: u64) {
        self.until_ms.insert(node, until_ms);
    }

    pub fn expire(&mut self, now_ms: u64) {
        self.until_ms.retain(|_, until_ms| now_ms < *until_ms);
    }

    pub fn contains(&self, node: NodeId) -> bool {
        self.until_ms.contains_key(&node)
    }

    /// Whether much of this node's work is likely to depend on a late peer.
    pub fn are_many(&self) -> bool {
        self.until_ms.len() * LATE_ONE_IN >= self.total.max(1)
    }
}

/// Until when each peer may be waiting for work that it has sent. Every received frame updates it, so a known peer takes no write lock.
#[derive(Default)]
pub(crate) struct WaitingPeers(RwLock<BTreeMap<NodeId, AtomicU64>>);

impl WaitingPeers {
    pub fn record(&self, node: NodeId, until_ms: u64) {
        if let Some(recorded) = self.0.read().get(&node) {
            recorded.fetch_max(until_ms, Relaxed);
            return;
        }
        self.0.write().entry(node).or_default().fetch_max(until_ms, Relaxed);
    }

    /// Returns the peers that are still waiting at `now_ms`, and forgets the others.
    pub fn at(&self, now_ms: u64) -> Vec<NodeId> {
        let mut peers = self.0.write();
        peers.retain(|_, until_ms| now_ms < *until_ms.get_mut());
        peers.keys().copied().collect()
    }
}
