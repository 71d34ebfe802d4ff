//! Pure. Tracks the membership lookups that a peer did not answer.

use std::collections::HashSet;

use cluster::NodeId;
use schema::UserId;

#[derive(Debug, Default)]
pub(crate) struct NotificationTracker {
    /// Peers that did not respond to a membership lookup.
    unreachable: HashSet<NodeId>,
    /// The users of those lookups.
    incomplete: HashSet<UserId>,
}

impl NotificationTracker {
    /// `nodes` did not respond to a lookup for a user whose session is local.
    pub fn record_incomplete(&mut self, user: UserId, nodes: Vec<NodeId>) {
        if !nodes.is_empty() {
            self.unreachable.extend(nodes);
            self.incomplete.insert(user);
        }
    }
    /// Returns the users whose lookups must be repeated, once a peer that failed one is no longer among `unreachable_owners`.
    pub fn take_incomplete(&mut self, unreachable_owners: &HashSet<NodeId>) -> HashSet<UserId> {
        if self.unreachable.is_subset(unreachable_owners) {
            return HashSet::new();
        }
        self.unreachable.clear();
        std::mem::take(&mut self.incomplete)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    #[test]
    fn incomplete_lookup_is_due_once_its_peer_returns_or_is_replaced() {
        let (mut tracker, user) = (NotificationTracker::default(), UserId::from_bytes([1; 16]));
        tracker.record_incomplete(user, vec![NODE]);
        assert!(tracker.take_incomplete(&HashSet::from([NODE])).is_empty());
        assert_eq!(tracker.take_incomplete(&HashSet::from([NodeId(2)])), HashSet::from([user]));
        assert!(tracker.take_incomplete(&HashSet::new()).is_empty());
    }
}
