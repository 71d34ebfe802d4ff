//! Guarantees a response to each session request, because its I/O worker holds a permit until the response arrives.

use std::sync::Arc;

use schema::ConnectionId;

pub use crate::compat::aliases::session_pending_response::*;
use crate::delivery::subscribers::Subscribers;
pub use crate::delivery::unavailable;

/// Responds `unavailable` if dropped before completion, as when the session moves. The request is safe to retry.
pub struct PendingResponse(Option<(ConnectionId, u32, Arc<Subscribers>)>);

impl PendingResponse {
    pub fn new(connection: ConnectionId, id: u32, subscribers: Arc<Subscribers>) -> Self {
        Self(Some((connection, id, subscribers)))
    }
    /// Records that the session has responded.
    pub fn complete(mut self) {
        self.0 = None;
    }
}

impl Drop for PendingResponse {
    fn drop(&mut self) {
        if let Some((connection, id, subscribers)) = self.0.take() {
            subscribers.send(connection, unavailable(id));
        }
    }
}
