//! Decodes what arrives over the link and dispatches it.

use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use cluster::link::ReceivedMessage;
use schema::ClientEvent;
use schema::draft::Precondition;
use schema::peer::{PeerMessage, PeerRequest, PeerResponse, Position, UserChange};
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
}

fn dispatch(ctx: &Arc<Inbound>, event: LinkEvent) {
    match event {
        LinkEvent::Message(frame) => match PeerMessage::from_msgpack(&frame.body) {
            Ok(PeerMessage::Begin { .. }) => match Position::from_begin(&frame.body) {
                Some(position) => resync::on_link_session_started(ctx, frame.from.node, position),
                None => tracing::error!(node = frame.from.node.0, "a peer began a link without a readable position; check its release"),
            },
            message => {
                let from = frame.from.node;
                let bytes = frame.body.len();
                if message.as_ref().is_ok_and(is_work) {
                    ctx.env.peers.recovery.record_work_from(from, Duration::ZERO);
                }
                dispatch_message(ctx, frame, message);
                ctx.env.peers.count_received(from, bytes);
            }
        },
        LinkEvent::Request(frame) => {
            ctx.env.peers.recovery.record_work_from(frame.from.node, frame.deadline.saturating_duration_since(Instant::now()));
            let ctx = ctx.clone();
            tokio::spawn(async move {
                // The caller has timed out. Requests that have already started keep running, so that a retry benefits from their reads.
                if Instant::now() >= frame.deadline {
                    return;
                }
                let response = match PeerRequest::from_msgpack(&frame.body) {
                    Ok(request) => rpc::handle_request(&ctx, frame.from.node, frame.table, frame.deadline, request).await,
                    Err(error) => {
                        report_undecodable(frame.from.node, &error);
                        PeerResponse::Unavailable
                    }
                };
                frame.respond(Ok(to_msgpack(&response)), ctx.env.ring.version());
            });
        }
        LinkEvent::OutboundUp(node) => resync::on_link_up(ctx, node),
        LinkEvent::InboundEnded(node) => resync::on_link_session_ended(ctx, node),
    }
}

fn dispatch_message(ctx: &Arc<Inbound>, frame: ReceivedMessage, message: Result<PeerMessage, DecodeError>) {
    match message {
        Ok(message @ PeerMessage::Requests { room, .. }) => ctx.early.handle_or_hold(ctx, ctx.reader.slot(room), frame, message),
        Ok(message @ PeerMessage::Changed { user, change, .. }) => {
            if !matches!(change, UserChange::Mentioned { .. }) {
                ctx.env.peers.tail_users.lock().on_notification(frame.from.node, frame.table, user);
            }
            ctx.early.handle_or_hold(ctx, ctx.env.router.session_slot(user), frame, message);
        }
        Ok(message @ PeerMessage::ReadMarker { user, .. }) => {
            ctx.early.handle_or_hold(ctx, ctx.env.router.session_slot(user), frame, message)
        }
        Ok(PeerMessage::ClientEvent { user, connection, event: event @ ClientEvent::Draft(_), is_beyond_head }) => {
            let connection = ctx.env.peers.local_connection_id(frame.from.node, connection);
            ctx.sessions.handle_client_event(user, connection, event, is_beyond_head, Precondition::from_peer(&frame.body));
        }
        Ok(message) => messages::handle_message(ctx, frame.from.node, frame.table, message),
        Err(error) => report_undecodable(frame.from.node, &error),
    }
}

/// Two late nodes must not keep each other reporting through their notices and acknowledgements.
fn is_work(message: &PeerMessage) -> bool {
    !matches!(
        message,
        PeerMessage::Notice { .. }
            | PeerMessage::Received { .. }
            | PeerMessage::Renew { .. }
            | PeerMessage::MuteCounts { .. }
            | PeerMessage::UnmuteCounts { .. }
    )
}

fn report_undecodable(node: NodeId, error: &DecodeError) {
    metrics().unknown_peer_messages.increment(1);
    tracing::warn!(node = node.0, %error, "failed to decode peer message");
}
