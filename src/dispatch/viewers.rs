//! Dispatches the requests of the viewers of open rooms.

use std::sync::Arc;

use actors::ViewerRequest;
use actors::worker_queue::{Lease, WorkerCommand};
use features::viewers::Viewer;
use hubbub_edge::ViewerEvent;
use schema::client::{Messages, Subscribe};
use schema::error::RequestError;
use schema::snapshot::SNAPSHOT_LEVEL;
use schema::{ClientEvent, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId};

use super::Dispatcher;

impl Dispatcher {
    pub(super) fn dispatch_viewer_event(self: &Arc<Self>, event: ViewerEvent) {
        match event {
            ViewerEvent::Subscribe { connection, user, level, is_first, request } => {
                let this = self.clone();
                self.spawn_for(connection, async move {
                    let id = request.id;
                    match this.subscribe(connection, user, level, request).await {
                        Ok(()) => {}
                        Err(error) if is_first => this.reject_hello(connection, error.into_event(id)),
                        Err(error) => this.send(connection, ServerEvent::Error(error.into_event(id))),
                    }
                });
            }
            // The subscription authorises these reads, so they run as the system user.
            ViewerEvent::Read { connection, user, level, format, event } => match event {
                ClientEvent::History(request) => self.handle_history(connection, UserId::SYSTEM, format, request),
                ClientEvent::Messages(request) if level >= SNAPSHOT_LEVEL => self.handle_viewer_messages(connection, user, request),
                ClientEvent::Messages(request) => self.handle_messages(connection, UserId::SYSTEM, request),
                _ => unreachable!("an I/O worker sends only page requests as viewers' reads"),
            },
            ViewerEvent::Count { room, change, .. } => self.node.add_viewers(room, change),
        }
    }

    async fn subscribe(&self, connection: ConnectionId, user: Option<UserId>, level: u16, request: Subscribe) -> Result<(), RequestError> {
        let (room, lease) = self.requested_room(user, &request).await?;
        let viewer = Viewer { user, has_token: lease.is_some() };
        self.viewers.refusals.wait(viewer, room).await;
        let Subscribe { id, after, .. } = request;
        let wants_snapshot = level >= SNAPSHOT_LEVEL;
        let started = self.start_viewing(ViewerRequest { connection, id, room, user, lease, after, wants_snapshot }).await;
        if started.as_ref().is_err_and(|error| error.code == ErrorCode::NotFound) {
            self.viewers.refusals.record(viewer, room);
        }
        started
    }

    /// Also returns the lease of the request's viewer token, if it has one.
    async fn requested_room(&self, user: Option<UserId>, request: &Subscribe) -> Result<(RoomId, Option<Lease>), RequestError> {
        let failed = |error: RequestError| error.code;
        let token = request.token.as_deref().map(|token| self.auth.tokens.read_viewer_token(token));
        let room = match (request.room, &request.name, token) {
            (Some(room), None, _) => room,
            (None, Some(name), Some(Ok((granted, _)))) if self.tenants.is_named(granted, name).await.map_err(failed)? => granted,
            (None, Some(name), _) => self.tenants.room_named(user, name).await.map_err(failed)?,
            _ => return Err(RequestError::new(ErrorCode::BadRequest, "fields `room`, `name`: specify exactly one")),
        };
        let Some(token) = token else { return Ok((room, None)) };
        let lease = self.viewer_lease(room, token).await?;
        Ok((room, Some(lease)))
    }

    /// Checks that a viewer token, as `Tokens` has read it, is valid for the room.
    pub(super) async fn viewer_lease(&self, room: RoomId, token: Result<(RoomId, Lease), ErrorCode>) -> Result<Lease, RequestError> {
        match token {
            Ok((granted, lease)) if granted == room => {
                self.viewers.check_issuer(lease.key).await?;
                Ok(lease)
            }
            Ok(_) => Err(RequestError::new(ErrorCode::Unauthenticated, "field `token`: it is for another room")),
            Err(code) => Err(RequestError::new(code, "field `token`: the viewer token is invalid or has expired; request a new one")),
        }
    }

    async fn start_viewing(&self, request: ViewerRequest) -> Result<(), RequestError> {
        let ViewerRequest { room, user, lease, .. } = request;
        if let Some(user) = user {
            if lease.is_none() && self.tenants.hides(user, room).await.map_err(|error| error.code)? {
                return Err(ErrorCode::NotFound.into());
            }
            // Loads the room's tenant, so that a ban in that tenant finds this subscription.
            self.tenants.peek_room(room);
        }
        self.node.subscribe_viewer(request).await
    }

    fn handle_viewer_messages(self: &Arc<Self>, connection: ConnectionId, user: Option<UserId>, request: Messages) {
        let this = self.clone();
        self.spawn_for(connection, async move {
            let id = request.id;
            match this.limited_read(user.unwrap_or(UserId::SYSTEM), request.room, this.node.viewer_page(user, request)).await {
                Ok(event) => this.queue_for(connection).push(WorkerCommand::Send { connection, event }),
                Err(error) => this.respond(connection, id, Err(error)),
            }
        });
    }

    pub(super) fn handle_messages(self: &Arc<Self>, connection: ConnectionId, user: UserId, request: Messages) {
        let this = self.clone();
        self.spawn_for(connection, async move {
            let id = request.id;
            let page = this.limited_read(user, request.room, this.node.message_page(user, request)).await;
            this.respond(connection, id, page.map(ServerEvent::Messages));
        });
    }
}
