//! Checks and broadcasts members' signals and typing notices on the room's owner, in the order in which each user sent them.

use std::sync::Arc;

use schema::authz::Action;
use schema::error::RequestError;
use schema::server::Signal;
use schema::{ConnectionId, ErrorCode, RoomId, ServerEvent, UserId};

use super::service::{Delivery, run_or_spawn};
use super::signal_queues::{Ephemeral, Turn};

/// One error for every cause, so that it does not reveal whether the room exists.
fn forbidden() -> RequestError {
    RequestError::new(ErrorCode::Forbidden, "signal dropped: you are not a member of this room, or may not post in it")
}

fn queue_full() -> RequestError {
    RequestError::new(ErrorCode::Busy, "signal dropped: too many of your signals wait for a permission check")
}

impl Delivery {
    pub(crate) fn typing(self: &Arc<Self>, room: RoomId, user: UserId, on: bool) {
        self.handle_in_order(room, user, Ephemeral::Typing { on });
    }

    pub(crate) fn signal(self: &Arc<Self>, signal: Signal, from: ConnectionId) {
        self.handle_in_order(signal.room, signal.user, Ephemeral::Signal { signal, from });
    }

    /// A signal has no request ID, so the error has the ID 0.
    pub(crate) fn refuse_signal(&self, from: ConnectionId, reason: RequestError) {
        self.subscribers.send(from, ServerEvent::Error(reason.into_event(0)));
    }

    fn handle_in_order(self: &Arc<Self>, room: RoomId, user: UserId, ephemeral: Ephemeral) {
        let mut next = match self.relay.signals.push(room, user, ephemeral) {
            Turn::Now(first) => Some(first),
            Turn::QueueFull(Ephemeral::Signal { from, .. }) => return self.refuse_signal(from, queue_full()),
            Turn::QueueFull(Ephemeral::Typing { .. }) | Turn::Queued => return,
        };
        let ctx = self.clone();
        run_or_spawn(async move {
            while let Some(ephemeral) = next {
                ctx.handle_ephemeral(room, user, ephemeral).await;
                next = ctx.relay.signals.next(room, user);
            }
        });
    }

    async fn handle_ephemeral(&self, room: RoomId, user: UserId, ephemeral: Ephemeral) {
        // Only a room with subscribers has a view.
        let view = self.subscribers.view(room);
        let is_allowed = match &view {
            Some(view) => self.reader.may_signal(user, room, view, self.presence.lists_room(user, room)).await,
            None => false,
        };
        match ephemeral {
            Ephemeral::Typing { on } if is_allowed => self.relay.typing(room, user, on, self.env.router.elapsed_ms()),
            Ephemeral::Typing { .. } => {}
            Ephemeral::Signal { signal, from } => {
                if !is_allowed && view.is_some_and(|view| self.reader.is_known_outsider(user, room, &view)) {
                    return self.refuse_signal(from, forbidden());
                }
                // The full check tells a denial from a failed read, and from a room in which nobody listens.
                if !is_allowed && let Err(error) = Box::pin(self.reader.permit(user, room, Action::Signal)).await {
                    return self.refuse_signal(from, if error.code.is_temporary() { error.code.into() } else { forbidden() });
                }
                // After a move, the new owner may have broadcast the sender's later signals.
                if self.reader.owner(room).is_none() {
                    self.subscribers.broadcast_ephemeral(room, ServerEvent::Signal(signal), Some(from));
                }
            }
        }
    }
}
