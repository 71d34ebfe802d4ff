//! Pure. Tracks whether room owners' notifications have reached session owners. Room lists are rescanned only if some may have been lost,
//! because a rescan of all connected users loads the store too much to run on every restart.

use std::collections::HashSet;

use cluster::NodeId;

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

    pub fn record_unreachable(&mut self, nodes: impl IntoIterator<Item = NodeId>) {
        self.unreachable.extend(nodes);
    }
    /// Returns whether a peer that failed a lookup is now among `up`, which calls for a rescan.
    pub fn take_reachable(&mut self, up: &[NodeId]) -> bool {
        let before = self.unreachable.len();
        self.unreachable.retain(|node| !up.contains(node));
        self.unreachable.len() < before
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
    fn rescan_is_due_once_an_unreachable_peer_returns() {
        let mut tracker = NotificationTracker::default();
        tracker.record_unreachable([NODE]);
        assert!(!tracker.take_reachable(&[NodeId(2)]));
        assert!(tracker.take_reachable(&[NODE, NodeId(2)]) && !tracker.take_reachable(&[NODE]));
    }

    #[test]
    fn missed_notification_is_reported_only_once() {
        let mut tracker = NotificationTracker::default();
        assert!(!tracker.take_missed(NODE));
        tracker.record_missed(NODE);
        assert!(tracker.take_missed(NODE) && !tracker.take_missed(NODE));
    }
}
