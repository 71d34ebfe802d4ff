//! Dispatches the requests of the viewers of open rooms.

use std::sync::Arc;

use actors::ViewerRequest;
use schema::client::{Messages, Subscribe};
use schema::server::Refusal;
use schema::{ClientEvent, ConnectionId, ErrorCode, ServerEvent, UserId};

use super::Dispatcher;
use crate::edge::ViewerEvent;

impl Dispatcher {
    pub(super) fn dispatch_viewer_event(self: &Arc<Self>, event: ViewerEvent) {
        match event {
            ViewerEvent::Subscribe { connection, user, is_first, request } => {
                let this = self.clone();
                self.spawn_for(connection, async move {
                    match this.subscribe(connection, user, request).await {
                        Ok(()) => {}
                        Err(refusal) if is_first => this.reject_hello(connection, refusal),
                        Err(refusal) => this.send(connection, ServerEvent::Error(refusal)),
                    }
                });
            }
            // The subscription authorises these reads, so they run as the system user.
            ViewerEvent::Read { connection, format, event } => match event {
                ClientEvent::History(request) => self.handle_history(connection, UserId::SYSTEM, format, request),
                ClientEvent::Messages(request) => self.handle_messages(connection, UserId::SYSTEM, request),
                _ => unreachable!("an I/O worker sends only page requests as viewers' reads"),
            },
            ViewerEvent::Count { room, change, .. } => self.node.add_viewers(room, change),
        }
    }

    async fn subscribe(&self, connection: ConnectionId, user: Option<UserId>, request: Subscribe) -> Result<(), Refusal> {
        let Subscribe { id, room, name, token, after } = request;
        let refusal = |code, message: &str| Refusal { message: message.to_owned(), ..Refusal::new(id, code) };
        let failed = |error: features::Error| Refusal::new(id, error.code);
        let room = match (room, name) {
            (Some(room), None) => room,
            (None, Some(name)) => self.tenants.room_named(user, &name).await.map_err(failed)?,
            _ => return Err(refusal(ErrorCode::BadRequest, "fields `room`, `name`: specify exactly one")),
        };
        if let Some(user) = user.filter(|_| token.is_none())
            && self.tenants.hides(user, room).await.map_err(failed)?
        {
            return Err(Refusal::new(id, ErrorCode::NotFound));
        }
        if user.is_some() {
            // Loads the room's tenant, so that a ban in that tenant finds this subscription.
            self.tenants.peek_room(room);
        }
        match token.as_deref().map(|token| self.auth.check_viewer_token(token)) {
            Some(Ok(granted)) if granted != room => Err(refusal(ErrorCode::Unauthenticated, "field `token`: it is for another room")),
            Some(Err(code)) => Err(refusal(code, "field `token`: the viewer token is invalid or has expired; request a new one")),
            _ => self.node.subscribe_viewer(ViewerRequest { connection, id, room, user, has_token: token.is_some(), after }).await,
        }
    }

    pub(super) fn handle_messages(self: &Arc<Self>, connection: ConnectionId, user: UserId, request: Messages) {
        let this = self.clone();
        self.spawn_for(connection, async move {
            let id = request.id;
            let page = this.limited_read(request.room, this.node.message_page(user, request)).await;
            this.respond(connection, id, page.map(ServerEvent::Messages));
        });
    }
}
