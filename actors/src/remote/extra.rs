//! Handles the peer messages and RPCs of `schema::peer::extra`.

use std::sync::Arc;

use cluster::NodeId;
use schema::peer::{ExtraMessage, ExtraRequest, ExtraResponse, FallbackResponse, UserFilter};
use tokio::time::Instant;

use super::{messages, rescan, resync};
use crate::remote::Inbound;
use crate::routing::UnconfirmedChanges;

/// Called in link order, so it must not block. `table` is the sender's table version.
pub fn handle_message(ctx: &Arc<Inbound>, from: NodeId, table: u64, message: ExtraMessage) {
    match message {
        ExtraMessage::Batch { messages: batch } => {
            batch.into_iter().for_each(|message| messages::handle_message(ctx, from, table, message))
        }
        ExtraMessage::MuteCounts { rooms, members } => {
            let members = members.into_iter().chain(std::iter::repeat(UserFilter::EVERYONE));
            rooms.into_iter().zip(members).for_each(|(room, members)| ctx.subscribers.handle_mute(room, from, members));
        }
        ExtraMessage::UnmuteCounts { room } => ctx.subscribers.handle_unmute(room, from),
        ExtraMessage::Received { process, through } => ctx.env.peers.ledger(from, |ledger, _| ledger.on_acknowledged(process, through)),
        ExtraMessage::Renew { topics } => resync::renew(ctx, from, topics),
    }
}

/// `table` is the caller's table version, and `until` is its deadline.
pub async fn handle_request(ctx: &Arc<Inbound>, from: NodeId, table: u64, until: Instant, request: ExtraRequest) -> ExtraResponse {
    match request {
        ExtraRequest::Join { rooms: requested } => {
            let rooms = ctx.subscribers.serve_joins(&ctx.reader, (from, table), until, &requested).await;
            for (request, joined) in requested.iter().zip(&rooms) {
                if joined.as_ref().and_then(|joined| joined.view.as_ref()).is_some_and(|view| view.online == 0) {
                    ctx.delivery.schedule_online_count(request.room);
                }
            }
            ExtraResponse::Join { rooms }
        }
        ExtraRequest::ConfirmChanges { changes, slots } => {
            let is_confirmed = rescan::confirm(ctx, &UnconfirmedChanges { changes, slots: slots.into_iter().collect() });
            if is_confirmed { ExtraResponse::ConfirmChanges {} } else { ExtraResponse::Unavailable }
        }
        ExtraRequest::Fallback { stream, request } => {
            let response = match ctx.on_fallback.get() {
                Some(handle) => handle(stream, request).await,
                None => FallbackResponse::Gone {},
            };
            ExtraResponse::Fallback { response }
        }
    }
}
