//! Subscribes viewers to open rooms, and keeps the counts that connections see.

use std::time::Duration;

use schema::error::RequestError;
use schema::limits::RECEIPT_MEMBERS_MAX;
use schema::peer::PeerMessage;
use schema::server::Online;
use schema::viewer::Viewers;
use schema::{ConnectionId, ErrorCode, RoomId, ServerEvent, UserId};

use super::Delivery;
use super::subscribers::NodeInfo;
pub use super::subscribers::ViewerRequest;
use crate::config::Config;
use crate::limits::RETRY_NODE_MS;
use crate::telemetry::metrics::metrics;

/// Includes the wait for other subscriptions to the same room.
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(8);

impl Delivery {
    /// On success the response is queued. Otherwise the caller must send the refusal.
    pub async fn subscribe_viewer(&self, config: &Config, request: ViewerRequest) -> Result<(), RequestError> {
        let node = NodeInfo { installation: config.installation, heartbeat_ms: config.heartbeat.as_millis() as u32 };
        let subscribed = tokio::time::timeout(SUBSCRIBE_TIMEOUT, self.subscribers.subscribe_viewer(&self.reader, request, node)).await;
        let result = subscribed.unwrap_or_else(|_| Err(ErrorCode::Unavailable.into()));
        metrics().viewer_subscriptions(result.as_ref().ok().copied()).increment(1);
        result.map(drop).map_err(|error| {
            let retry_after_ms = error.retry_after_ms.or(error.code.is_temporary().then_some(RETRY_NODE_MS));
            RequestError { retry_after_ms, ..error }
        })
    }

    pub fn add_viewers(&self, room: RoomId, change: i32) {
        self.subscribers.add_viewers(room, change);
        self.relay.add_viewers(room, change);
    }

    /// Ends the user's subscriptions to the room `scope` or to that workspace's channels, on all nodes. It is best effort.
    pub fn end_viewing(&self, user: UserId, scope: RoomId) {
        self.subscribers.end_viewing(user, scope);
        self.env
            .peers
            .reachable_nodes()
            .into_iter()
            .for_each(|node| _ = self.env.peers.send(node, &PeerMessage::EndViewing { user, scope }));
    }

    /// Sends the current counts of a room to a member's connection that has begun to show it.
    pub(crate) fn send_counts(&self, user: UserId, connection: ConnectionId, room: RoomId) {
        self.subscribers.unmute_counts(room);
        let Some(view) = self.subscribers.view(room) else { return };
        if view.online > 0 {
            self.subscribers.send(connection, ServerEvent::Online(Online { room, count: view.online }));
        }
        if view.members > RECEIPT_MEMBERS_MAX {
            match self.reader.owner(room) {
                None => self.subscribers.send_read_counts(room, user, connection),
                Some(owner) => _ = self.env.peers.send(owner, &PeerMessage::ReadCounts { room, user, connection }),
            }
        }
        if let count @ 1.. = self.subscribers.viewer_count(room) {
            self.subscribers.send(connection, ServerEvent::Viewers(Viewers { room, count }));
        }
    }
}
