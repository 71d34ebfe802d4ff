//! Pure. Tracks how long the links with each peer have been down.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use cluster::NodeId;

/// Together with the time to detect an outage, shorter than a session's default idle timeout.
const LONG_OUTAGE: Duration = Duration::from_secs(6);

/// A room whose owner has been out of reach for this long counts as stalled. An ordinary failover is shorter.
pub const STALL_SECONDS: u32 = 5;

/// For how many consecutive seconds the outbound link to each slot owner has been down. A pause of this process counts as one.
#[derive(Debug, Default)]
pub struct UnreachableOwners(HashMap<NodeId, u32>);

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

/// Outages of inbound links, during which a session owner's events for remote connections are lost. After a short outage the session
/// replays them (`session/replay.rs`); after a long one the connections get a full refresh.
#[derive(Debug, Default)]
pub struct PeerOutages(HashMap<NodeId, Instant>);

impl PeerOutages {
    pub fn start(&mut self, node: NodeId, now: Instant) {
        self.0.entry(node).or_insert(now);
    }
    /// Ends the node's outage and returns whether it was long.
    pub fn end(&mut self, node: NodeId, now: Instant) -> bool {
        self.0.remove(&node).is_some_and(|since| now - since >= LONG_OUTAGE)
    }
    pub fn long_outages(&self, now: Instant) -> HashSet<NodeId> {
        self.0.iter().filter(|(_, since)| now - **since >= LONG_OUTAGE).map(|(node, _)| *node).collect()
    }
    /// Forgets nodes without slots, from which no events are expected.
    pub fn retain(&mut self, has_slots: impl Fn(NodeId) -> bool) {
        self.0.retain(|node, _| has_slots(*node));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outage_is_measured_from_the_first_link_loss() {
        let (mut outages, now) = (PeerOutages::default(), Instant::now());
        assert!(!outages.end(NodeId(1), now));
        outages.start(NodeId(1), now);
        outages.start(NodeId(1), now + LONG_OUTAGE / 2);
        assert!(outages.long_outages(now + LONG_OUTAGE / 2).is_empty() && outages.long_outages(now + LONG_OUTAGE).contains(&NodeId(1)));
        assert!(outages.end(NodeId(1), now + LONG_OUTAGE) && !outages.end(NodeId(1), now + LONG_OUTAGE * 2));
    }
}
