//! Pure. Tracks local connections' requests to their sessions until they get a response. They are never resent, because a resend
//! could overwrite a later update. The client gets `unavailable` and retries if the request still matters.

use std::collections::BTreeMap;

use cluster::NodeId;
use schema::ConnectionId;

/// Limited by the number of requests that each connection may have in flight.
#[derive(Debug, Default)]
pub(crate) struct PendingSessionRequests(BTreeMap<(ConnectionId, u32), (NodeId, u64)>);

impl PendingSessionRequests {
    pub fn add(&mut self, connection: ConnectionId, id: u32, owner: NodeId, deadline_ms: u64) {
        self.0.insert((connection, id), (owner, deadline_ms));
    }
    pub(crate) fn has_any(&self, connection: ConnectionId) -> bool {
        self.0.range((connection, 0)..=(connection, u32::MAX)).next().is_some()
    }
    /// Returns false if the request already has a response.
    pub fn complete(&mut self, connection: ConnectionId, id: u32) -> bool {
        self.0.remove(&(connection, id)).is_some()
    }
    /// Removes the requests to a node that may never respond.
    pub fn take_sent_to(&mut self, owner: NodeId) -> Vec<(ConnectionId, u32)> {
        self.take_where(|(to, _)| to == owner)
    }
    pub fn expired(&mut self, now_ms: u64) -> Vec<(ConnectionId, u32)> {
        self.take_where(|(_, deadline_ms)| deadline_ms < now_ms)
    }
    fn take_where(&mut self, filter: impl Fn((NodeId, u64)) -> bool) -> Vec<(ConnectionId, u32)> {
        self.0.extract_if(.., |_, pending| filter(*pending)).map(|(key, _)| key).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_request_completes_or_fails_exactly_once() {
        let connection = |index| ConnectionId { worker: 0, generation: 0, index };
        let mut requests = PendingSessionRequests::default();
        for (index, owner) in [(1, 1), (2, 2), (3, 2), (4, 1)] {
            requests.add(connection(index), 7, NodeId(owner), 10 * u64::from(index));
        }
        assert!(requests.complete(connection(2), 7) && !requests.complete(connection(2), 7));
        assert_eq!(requests.take_sent_to(NodeId(2)), [(connection(3), 7)]);
        assert!(!requests.complete(connection(3), 7), "a late response is ignored");
        assert_eq!((requests.expired(10), requests.expired(39)), (vec![], vec![(connection(1), 7)]));
        assert_eq!(requests.expired(100), [(connection(4), 7)]);
    }
}
