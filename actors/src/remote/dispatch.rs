//! Decodes what arrives over the link and dispatches it.

use std::sync::Arc;

use cluster::NodeId;
use schema::peer::{PeerMessage, PeerRequest, PeerResponse, UserChange};
use schema::wire::{DecodeError, to_msgpack};
use tokio::time::Instant;

use super::{messages, resync, rpc};
use crate::remote::Inbound;
use crate::routing::{LinkEvent, PeerReceiver};
use crate::telemetry::metrics::metrics;

impl PeerReceiver for Inbound {
    fn handle(self: Arc<Self>, event: LinkEvent) {
        dispatch(&self, event);
    }
    fn unreachable(&self, node: NodeId) {
        self.rooms.forwards.mark_for_resend(|to, _| to == node);
    }
    fn owns_slots(&self, node: NodeId) -> bool {
        self.ring.table().slots.iter().any(|slot| slot.owner == node)
    }
}

fn dispatch(ctx: &Arc<Inbound>, event: LinkEvent) {
    match event {
        LinkEvent::Message(received) => match PeerMessage::from_msgpack(&received.body) {
            Ok(message @ PeerMessage::Requests { room, .. }) => ctx.early.handle_or_hold(ctx, ctx.reader.slot(room), received, message),
            Ok(message @ PeerMessage::Changed { user, change, .. }) => {
                if !matches!(change, UserChange::Mentioned { .. }) {
                    ctx.peers.tail_users.lock().on_notification(received.from.node, received.table, user);
                }
                ctx.early.handle_or_hold(ctx, ctx.router.session_slot(user), received, message);
            }
            Ok(message @ PeerMessage::Marked { user, .. }) => {
                ctx.early.handle_or_hold(ctx, ctx.router.session_slot(user), received, message)
            }
            Ok(message) => messages::handle_message(ctx, received.from.node, received.table, message),
            Err(error) => report_undecodable(received.from.node, &error),
        },
        LinkEvent::Request(received) => {
            let ctx = ctx.clone();
            tokio::spawn(async move {
                let response = match PeerRequest::from_msgpack(&received.body) {
                    // The caller has timed out. Requests that have already started keep running, so that a retry benefits from their reads.
                    Ok(_) if Instant::now() >= received.until => return,
                    Ok(request) => rpc::handle_request(&ctx, received.from.node, received.table, request).await,
                    Err(error) => {
                        report_undecodable(received.from.node, &error);
                        PeerResponse::Unavailable
                    }
                };
                received.respond(Ok(to_msgpack(&response)), ctx.ring.version());
            });
        }
        LinkEvent::OutboundUp(node) => resync::on_link_up(ctx, node),
        LinkEvent::InboundEnded(node) => resync::on_link_session_ended(ctx, node),
    }
}

fn report_undecodable(node: NodeId, error: &DecodeError) {
    metrics().unknown_peer_messages.increment(1);
    tracing::warn!(node = node.0, %error, "failed to decode peer message");
}
