//! Pure. Tracks which users with local sessions have membership changes in each peer's tails. A lookup for any other user skips that peer;
//! otherwise every connect would cost one RPC per node.
//!
//! A peer's list is valid only under the table that both nodes had, and only until a newer table is reported: a room may then have moved to
//! a node that would be skipped. A user whose session moves under the newer table is reattached there.

use std::collections::{HashMap, HashSet};

use cluster::NodeId;
use schema::UserId;

use crate::journal::LISTED_USERS_MAX;

#[derive(Debug, Default)]
pub(crate) struct TailUsers {
    nodes: HashMap<NodeId, PeerUsers>,
    /// The newest table version seen on a notification.
    newest_table: u64,
}

#[derive(Debug, Default)]
struct PeerUsers {
    /// The users notified since the last request. `None`: more than `LISTED_USERS_MAX`, or notifications may have been lost.
    since_request: Option<HashSet<UserId>>,
    /// The complete list, with the table version of the response.
    listed: Option<(u64, HashSet<UserId>)>,
}

impl TailUsers {
    /// Must be called before a request, because the response may omit users who are notified from now on.
    pub fn on_request(&mut self, node: NodeId) {
        self.nodes.entry(node).or_default().since_request = Some(HashSet::new());
    }
    /// Records that under `table` the peer's tails have changes for exactly these users.
    pub fn on_response(&mut self, node: NodeId, table: u64, users: impl IntoIterator<Item = UserId>) {
        if let Some(peer) = self.nodes.get_mut(&node) {
            peer.listed = peer.since_request.take().map(|since| (table, users.into_iter().chain(since).collect()));
        }
    }

    /// `table` is the sender's table version.
    pub fn on_notification(&mut self, node: NodeId, table: u64, user: UserId) {
        self.newest_table = self.newest_table.max(table);
        let Some(peer) = self.nodes.get_mut(&node) else { return };
        peer.since_request = peer.since_request.take().and_then(|since| insert_limited(since, user));
        peer.listed = peer.listed.take().and_then(|(table, listed)| Some((table, insert_limited(listed, user)?)));
    }
    pub fn newest_table(&self) -> u64 {
        self.newest_table
    }
    /// Called when notifications from `node` may have been lost.
    pub fn forget_node(&mut self, node: NodeId) {
        self.nodes.remove(&node);
    }

    /// Whether a lookup must ask `node` about a user whose session is local under `table`.
    pub fn may_have_changes(&self, node: NodeId, user: UserId, table: u64) -> bool {
        let listed = self.nodes.get(&node).and_then(|peer| peer.listed.as_ref());
        self.newest_table > table || listed.is_none_or(|(listed_table, listed)| *listed_table != table || listed.contains(&user))
    }
}

fn insert_limited(mut users: HashSet<UserId>, user: UserId) -> Option<HashSet<UserId>> {
    users.insert(user);
    (users.len() <= LISTED_USERS_MAX).then_some(users)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(2);
    const ANN: UserId = UserId::from_bytes([1; 16]);
    const BOB: UserId = UserId::from_bytes([2; 16]);
    const EVE: UserId = UserId::from_bytes([3; 16]);

    fn with_response() -> TailUsers {
        let mut peers = TailUsers::default();
        peers.on_request(NODE);
        peers.on_response(NODE, 7, [ANN]);
        peers
    }

    #[test]
    fn peer_is_asked_only_about_listed_or_notified_users() {
        let mut peers = with_response();
        assert!(peers.may_have_changes(NODE, ANN, 7) && !peers.may_have_changes(NODE, BOB, 7) && peers.may_have_changes(NodeId(3), BOB, 7));
        peers.on_notification(NODE, 7, BOB);
        assert!(peers.may_have_changes(NODE, BOB, 7) && !peers.may_have_changes(NODE, EVE, 7));
        peers.on_request(NODE);
        peers.on_response(NODE, 7, []);
        assert!(!peers.may_have_changes(NODE, ANN, 7) && !peers.may_have_changes(NODE, BOB, 7), "the changes are projected");
        assert!(peers.may_have_changes(NODE, ANN, 8), "under another table the rooms or sessions have moved");
        peers.on_notification(NodeId(3), 8, EVE);
        assert!(peers.may_have_changes(NODE, BOB, 7), "a room may have moved to a node that is not asked yet");
    }

    #[test]
    fn user_notified_during_a_request_stays_listed() {
        let mut peers = TailUsers::default();
        peers.on_request(NODE);
        peers.on_notification(NODE, 7, BOB);
        peers.on_response(NODE, 7, [ANN]);
        assert!(peers.may_have_changes(NODE, ANN, 7) && peers.may_have_changes(NODE, BOB, 7) && !peers.may_have_changes(NODE, EVE, 7));
    }

    #[test]
    fn peer_is_always_asked_after_overflow_or_link_loss() {
        let mut peers = with_response();
        (0..=LISTED_USERS_MAX).for_each(|n| peers.on_notification(NODE, 7, UserId::from_bytes((n as u128 + 9).to_be_bytes())));
        assert!(peers.may_have_changes(NODE, BOB, 7));
        let mut peers = with_response();
        peers.forget_node(NODE);
        assert!(peers.may_have_changes(NODE, BOB, 7));
        peers.on_request(NODE);
        peers.forget_node(NODE);
        peers.on_response(NODE, 7, []);
        assert!(peers.may_have_changes(NODE, BOB, 7), "the request predates the link loss");
    }
}
