//! Pure. Tracks the links over which room owners' notifications may have been lost, and the membership lookups that a peer did not answer.
//!
//! A lost link calls for a rescan of all connected users only in a cluster with nodes of 0.3.0 or earlier, which confirm no notifications.

use std::collections::HashSet;

use cluster::NodeId;
use schema::UserId;

#[derive(Debug, Default)]
pub struct NotificationTracker {
    /// Peers that may have missed a notification from this node.
    missed: HashSet<NodeId>,
    /// Peers whose notifications this node is receiving.
    receiving: HashSet<NodeId>,
    /// Peers that sent all their notifications before they gave up their rooms.
    shut_down: HashSet<NodeId>,
    /// Peers that did not respond to a membership lookup.
    unreachable: HashSet<NodeId>,
    /// The users of those lookups.
    incomplete: HashSet<UserId>,
}

impl NotificationTracker {
    /// A notification could not be sent to `node`, or the link session to it ended.
    pub fn record_missed(&mut self, node: NodeId) {
        self.missed.insert(node);
    }
    /// Returns and clears the `missed` flag for the `Begin` message to `node`.
    pub fn take_missed(&mut self, node: NodeId) -> bool {
        self.missed.remove(&node)
    }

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

    /// `node` announced that it owns no more rooms.
    pub fn on_shutdown(&mut self, node: NodeId) {
        self.shut_down.insert(node);
    }
    /// A notification cancels an earlier shutdown announcement.
    pub fn on_notification(&mut self, node: NodeId) {
        self.shut_down.remove(&node);
    }
    /// Returns whether notifications from `node` may have been lost.
    pub fn on_link_session_ended(&mut self, node: NodeId) -> bool {
        self.receiving.remove(&node);
        !self.shut_down.contains(&node)
    }
    pub fn is_receiving_from(&self, node: NodeId) -> bool {
        self.receiving.contains(&node)
    }
    /// Returns whether a rescan is needed. `missed` is the flag from the peer's `Begin` message.
    pub fn on_link_session_started(&mut self, node: NodeId, missed: bool) -> bool {
        self.receiving.insert(node);
        !self.shut_down.remove(&node) || missed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    #[test]
    fn rescan_is_skipped_only_after_a_clean_shutdown() {
        let mut tracker = NotificationTracker::default();
        assert!(tracker.on_link_session_started(NODE, false), "earlier notifications are unknown");
        tracker.on_shutdown(NODE);
        assert!(!tracker.on_link_session_started(NODE, false));
        assert!(tracker.on_link_session_started(NODE, false), "a second `Begin` means that the link broke");
        tracker.on_shutdown(NODE);
        assert!(tracker.on_link_session_started(NODE, true), "the new process could not reach this node at first");
        tracker.on_shutdown(NODE);
        tracker.on_notification(NODE);
        assert!(tracker.on_link_session_started(NODE, false), "it regained rooms before it stopped");
    }

    #[test]
    fn peer_counts_as_received_for_its_whole_link_session() {
        let mut tracker = NotificationTracker::default();
        assert!(!tracker.is_receiving_from(NODE));
        tracker.on_link_session_started(NODE, false);
        assert!(tracker.is_receiving_from(NODE) && !tracker.is_receiving_from(NodeId(2)));
        assert!(tracker.on_link_session_ended(NODE) && !tracker.is_receiving_from(NODE));
        tracker.on_link_session_started(NODE, false);
        tracker.on_shutdown(NODE);
        assert!(!tracker.on_link_session_ended(NODE), "it had shut down cleanly");
    }

    #[test]
    fn incomplete_lookup_is_due_once_its_peer_returns_or_is_replaced() {
        let (mut tracker, user) = (NotificationTracker::default(), UserId::from_bytes([1; 16]));
        tracker.record_incomplete(user, vec![NODE]);
        assert!(tracker.take_incomplete(&HashSet::from([NODE])).is_empty());
        assert_eq!(tracker.take_incomplete(&HashSet::from([NodeId(2)])), HashSet::from([user]));
        assert!(tracker.take_incomplete(&HashSet::new()).is_empty());
    }

    #[test]
    fn missed_notification_is_reported_only_once() {
        let mut tracker = NotificationTracker::default();
        assert!(!tracker.take_missed(NODE));
        tracker.record_missed(NODE);
        assert!(tracker.take_missed(NODE) && !tracker.take_missed(NODE));
    }
}
