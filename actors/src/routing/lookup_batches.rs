//! Pure. Batches membership lookups by node. One RPC per node is in flight, and later lookups join the next one, so many simultaneous
//! connects cost few RPCs whatever the cluster's size.

use std::collections::HashMap;

use cluster::NodeId;
use schema::UserId;

/// Maximum users in one RPC.
const BATCH_MAX: usize = 256;

/// The waiting users and their responders, for each node with an RPC in flight.
pub(crate) struct LookupBatches<T>(HashMap<NodeId, Vec<(UserId, T)>>);

impl<T> Default for LookupBatches<T> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<T> LookupBatches<T> {
    /// Returns true if no RPC to `node` is in flight. The caller must then send batches until `next_batch` returns `None`.
    pub fn add(&mut self, node: NodeId, user: UserId, responder: T) -> bool {
        let is_first = !self.0.contains_key(&node);
        self.0.entry(node).or_default().push((user, responder));
        is_first
    }

    pub fn next_batch(&mut self, node: NodeId) -> Option<Vec<(UserId, T)>> {
        let waiting = self.0.get_mut(&node)?;
        if waiting.is_empty() {
            self.0.remove(&node);
            return None;
        }
        let count = waiting.len().min(BATCH_MAX);
        Some(waiting.drain(..count).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    #[test]
    fn batches_users_while_a_request_is_in_flight() {
        let mut batches = LookupBatches::default();
        let user = |n: usize| UserId::from_bytes((n as u128).to_be_bytes());
        assert!(batches.add(NODE, user(0), 0) && batches.add(NodeId(2), user(0), 0));
        assert_eq!(batches.next_batch(NODE), Some(vec![(user(0), 0)]));
        assert!((1..=BATCH_MAX + 1).all(|n| !batches.add(NODE, user(n), n)));
        assert_eq!(batches.next_batch(NODE).unwrap().len(), BATCH_MAX);
        assert_eq!(batches.next_batch(NODE), Some(vec![(user(BATCH_MAX + 1), BATCH_MAX + 1)]));
        assert_eq!(batches.next_batch(NODE), None);
        assert!(batches.add(NODE, user(0), 0), "no RPC is in flight");
    }
}
