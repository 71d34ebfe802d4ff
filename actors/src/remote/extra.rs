//! Handles the peer messages and RPCs of `schema::peer::extra`.

use std::sync::Arc;

use cluster::NodeId;
use schema::peer::{ExtraMessage, ExtraRequest, ExtraResponse, RoomJoin};

use super::{messages, rescan};
use crate::remote::Inbound;
use crate::routing::UnconfirmedChanges;

/// Called in link order, so it must not block. `table` is the sender's table version.
pub fn handle_message(ctx: &Arc<Inbound>, from: NodeId, table: u64, message: ExtraMessage) {
    match message {
        ExtraMessage::Batch { messages: batch } => {
            batch.into_iter().for_each(|message| messages::handle_message(ctx, from, table, message))
        }
        ExtraMessage::MuteCounts { rooms } => rooms.into_iter().for_each(|room| ctx.subscribers.handle_mute(room, from)),
        ExtraMessage::UnmuteCounts { room } => ctx.subscribers.handle_unmute(room, from),
    }
}

/// The number is the caller's table version.
pub async fn handle_request(ctx: &Arc<Inbound>, from: NodeId, _table: u64, request: ExtraRequest) -> ExtraResponse {
    match request {
        ExtraRequest::Join { rooms } => serve_joins(ctx, from, &rooms).await,
        ExtraRequest::ConfirmChanges { changes, slots } => {
            let is_confirmed = rescan::confirm(ctx, &UnconfirmedChanges { changes, slots: slots.into_iter().collect() });
            if is_confirmed { ExtraResponse::ConfirmChanges {} } else { ExtraResponse::Unavailable }
        }
    }
}

async fn serve_joins(ctx: &Inbound, from: NodeId, requested: &[RoomJoin]) -> ExtraResponse {
    let rooms = ctx.subscribers.serve_joins(&ctx.reader, from, requested).await;
    for (request, joined) in requested.iter().zip(&rooms) {
        if joined.as_ref().and_then(|joined| joined.view.as_ref()).is_some_and(|view| view.online == 0) {
            ctx.delivery.schedule_online_count(request.room);
        }
    }
    ExtraResponse::Join { rooms }
}
