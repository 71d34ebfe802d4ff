//! Pure. The rule for late work: a node is marked down if its work with most of its peers is much later than theirs with each other, or
//! if it is the worse end of a pair that cannot communicate. A complaint counts against both ends, because the observer may be at fault.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::UNANSWERED_MS_MAX;
use crate::ring::NodeId;

/// Late rounds, of 16, that count against a serving node, and that keep a node down.
const LATE_ROUNDS_TO_MARK_DOWN: u32 = 6;
const LATE_ROUNDS_TO_KEEP_DOWN: u32 = 4;
pub(super) const MUCH_WORSE_FACTOR: u64 = 3;
/// An idle node has work with only this many peers.
const SAMPLE_SIZE: usize = 4;
/// Load does not explain so long a wait for one probe.
const STUCK_MS: u64 = 10_000;

/// What one node, or both ends together, know about the work between two nodes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Evidence {
    pub late_rounds: u32,
    pub unanswered_ms: u64,
    /// The cluster lane fails too, so load is not the cause.
    pub is_disconnected: bool,
}

impl Evidence {
    fn merge(&mut self, other: Self) {
        self.late_rounds = self.late_rounds.max(other.late_rounds);
        self.unanswered_ms = self.unanswered_ms.max(other.unanswered_ms);
        self.is_disconnected |= other.is_disconnected;
    }

    fn is_unresponsive(&self) -> bool {
        self.unanswered_ms >= UNANSWERED_MS_MAX
    }

    fn is_late(&self, rounds_min: u32) -> bool {
        self.is_unresponsive() || self.late_rounds >= rounds_min
    }

    fn weight(&self) -> u64 {
        (u64::from(self.late_rounds) * UNANSWERED_MS_MAX / 16).max(self.unanswered_ms.min(UNANSWERED_MS_MAX))
    }
}

#[derive(Debug, Default)]
pub(super) struct Comparison {
    /// The nodes that are up and have no other fault.
    pub serving: BTreeSet<NodeId>,
    /// Every node finds these late, which says nothing about it.
    pub stopped: BTreeSet<NodeId>,
    /// The nodes whose own runtime is delayed.
    pub loaded: BTreeSet<NodeId>,
    /// Those of them whose delay alone makes their work with any peer late.
    pub overloaded: BTreeSet<NodeId>,
    pairs: BTreeMap<NodeId, BTreeMap<NodeId, Evidence>>,
    /// Observers and the peers that they find late.
    late_reports: BTreeSet<(NodeId, NodeId)>,
}

impl Comparison {
    pub fn add(&mut self, from: NodeId, to: NodeId, evidence: Evidence) {
        self.pairs.entry(from).or_default().entry(to).or_default().merge(evidence);
        self.pairs.entry(to).or_default().entry(from).or_default().merge(evidence);
        if evidence.is_late(LATE_ROUNDS_TO_KEEP_DOWN) {
            self.late_reports.insert((from, to));
        }
    }

    /// The serving nodes that have any late work, the most suspect first. `rank` breaks ties, and the highest comes first.
    pub fn suspects<R: Ord>(&self, rank: impl Fn(NodeId) -> R) -> Vec<NodeId> {
        let mut suspects: Vec<_> = self.pairs.keys().copied().filter(|node| self.serving.contains(node)).collect();
        suspects.sort_by_cached_key(|node| {
            // Pairs with nodes that are down count too, so that a node which loses its links one by one does not displace its peers.
            let pairs = &self.pairs[node];
            let total: u64 = pairs.iter().filter(|(peer, _)| !self.stopped.contains(*peer)).map(|(_, pair)| pair.weight()).sum();
            let complaints = pairs.keys().filter(|peer| self.late_reports.contains(&(**peer, *node))).count();
            Reverse((total, complaints, rank(*node)))
        });
        suspects
    }

    /// Pairs with the `worse` suspects, which stay, are not held against the node.
    pub(crate) fn should_mark_down(&self, node: NodeId, worse: &[NodeId]) -> bool {
        let late = self.pairs_of(node).filter(|(peer, pair)| !worse.contains(peer) && pair.is_late(LATE_ROUNDS_TO_MARK_DOWN));
        let late: Vec<_> = late.map(|(_, pair)| pair).collect();
        let Some(weight) = late.iter().map(|pair| pair.weight()).max() else { return false };
        let peers = self.serving.len() - 1;
        let is_late = late.iter().any(|pair| pair.is_unresponsive()) || late.len() >= 2 && is_most(late.len(), peers);
        let is_degraded = |peer: &&NodeId| **peer != node && (self.loaded.contains(*peer) || self.is_comparable(**peer, node, weight));
        late.iter().any(|pair| pair.is_disconnected) || is_late && 2 * self.serving.iter().filter(is_degraded).count() < peers
    }

    /// The peers that keep a node down: their work with it is still late, although they work well with the others. An overloaded
    /// peer does not count, because it may stay overloaded until the node returns.
    pub(crate) fn blocking_peers(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let is_blocking = move |(peer, pair): &(NodeId, Evidence)| {
            let is_explained = || self.overloaded.contains(peer) || self.is_comparable(*peer, node, pair.weight());
            pair.is_disconnected || pair.is_late(LATE_ROUNDS_TO_KEEP_DOWN) && !is_explained()
        };
        self.pairs_of(node).filter(is_blocking).map(|(peer, _)| peer)
    }

    /// A network fault also delays the node's own requests. Load does so only if it delays the node's runtime.
    pub(crate) fn may_be_load(&self, node: NodeId) -> bool {
        let is_explained = |peer| self.loaded.contains(&node) || !self.late_reports.contains(&(node, peer));
        self.pairs_of(node).all(|(peer, pair)| !pair.is_disconnected && pair.unanswered_ms < STUCK_MS && is_explained(peer))
    }

    /// Whether most of the peer's work with nodes other than `suspect` is not much better than `weight`.
    fn is_comparable(&self, peer: NodeId, suspect: NodeId, weight: u64) -> bool {
        let similar = self.pairs_of(peer).filter(|(other, pair)| *other != suspect && pair.weight() * MUCH_WORSE_FACTOR > weight);
        is_most(similar.count(), self.serving.len() - 1 - usize::from(self.serving.contains(&suspect)))
    }

    fn pairs_of(&self, node: NodeId) -> impl Iterator<Item = (NodeId, Evidence)> {
        let pairs = self.pairs.get(&node).into_iter().flatten();
        pairs.filter(|(peer, _)| self.serving.contains(*peer)).map(|(peer, pair)| (*peer, *pair))
    }
}

fn is_most(count: usize, peers: usize) -> bool {
    2 * count > peers.min(SAMPLE_SIZE)
}
