//! Opens rooms and subscribes viewers.

use actors::ViewerRequest;
use actors::worker_queue::{ViewerCommand, WorkerCommand};
use schema::access::{RoomAccess, ViewerPolicy};
use schema::client::RoomCommand;
use schema::viewer::Subscribed;
use schema::{ErrorCode, RoomId, ServerEvent, UserId};

use super::{TestNode, connection_id, header};

pub const ANYONE: RoomAccess = RoomAccess { viewers: ViewerPolicy::Anyone, post: false, react: false };

pub fn anonymous(room: RoomId, connection: u32) -> ViewerRequest {
    ViewerRequest { connection: connection_id(connection), id: 1, room, user: None, lease: None, after: None, wants_snapshot: false }
}

impl TestNode {
    pub async fn set_access(&self, user: UserId, room: RoomId, access: RoomAccess) -> Result<u64, ErrorCode> {
        Ok(self.execute(user, header(room, 0), RoomCommand::SetAccess(access)).await?.seq)
    }

    /// Returns the `subscribed` frame. Each request must have its own connection.
    pub async fn subscribe(&self, request: ViewerRequest) -> Result<Subscribed, ErrorCode> {
        self.node.subscribe_viewer(request).await.map_err(|refusal| refusal.code)?;
        let frame = self.wait_for(|command| match command {
            WorkerCommand::Viewer(ViewerCommand::Start { connection, subscribed, .. }) if *connection == request.connection => {
                Some(subscribed.event().clone())
            }
            _ => None,
        });
        match frame.await {
            ServerEvent::Subscribed(subscribed) => Ok(*subscribed),
            other => panic!("expected `subscribed`, got {other:?}"),
        }
    }

    /// Waits until the worker is told to apply a policy. Returns it with the last seq that was broadcast before.
    pub async fn wait_for_restriction(&self, room: RoomId) -> (ViewerPolicy, u64) {
        let mut last = 0;
        self.wait_for(|command| match command {
            WorkerCommand::Batch { room: id, events, .. } if *id == room => {
                last = events.last()?.events().last()?.seq;
                None
            }
            WorkerCommand::Viewer(ViewerCommand::Restrict { room: id, policy }) if *id == room => Some((*policy, last)),
            _ => None,
        })
        .await
    }
}
