//! Guarantees a response to each session request, because its I/O worker holds a permit until the response arrives.

use std::sync::Arc;

use cluster::NodeId;
use schema::ConnectionId;

use crate::delivery::subscribers::Subscribers;
use crate::delivery::unavailable;
use crate::routing::Peers;

/// Responds `unavailable` if dropped before completion, as when the session moves. The request is safe to retry.
pub struct PendingResponse {
    requester: Option<(ConnectionId, u32, Arc<Subscribers>)>,
    /// Set while a local connection's request is listed in `Peers::session_requests`.
    listing: Option<(ConnectionId, u32, Arc<Peers>)>,
}

impl PendingResponse {
    pub fn new(connection: ConnectionId, id: u32, subscribers: Arc<Subscribers>) -> Self {
        Self { requester: Some((connection, id, subscribers)), listing: None }
    }
    /// Lists a local connection's request like a forwarded one, so that a room's state which overtakes it is known to be outdated.
    pub(super) fn listed(mut self, peers: &Arc<Peers>, local_node: NodeId) -> Self {
        if let Some((connection, id, _)) = self.requester
            && peers.remote_connection(connection).is_none()
        {
            peers.session_requests.lock().add(connection, id, local_node, u64::MAX);
            self.listing = Some((connection, id, peers.clone()));
        }
        self
    }
    /// Records that the session has responded.
    pub fn complete(mut self) {
        self.requester = None;
    }
}

impl Drop for PendingResponse {
    fn drop(&mut self) {
        if let Some((connection, id, peers)) = self.listing.take() {
            peers.session_requests.lock().complete(connection, id);
        }
        if let Some((connection, id, subscribers)) = self.requester.take() {
            subscribers.send(connection, unavailable(id));
        }
    }
}
