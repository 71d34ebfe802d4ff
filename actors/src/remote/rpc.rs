//! Handles RPC requests from other nodes.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use schema::peer::{FallbackResponse, PeerRequest, PeerResponse, RoomJoin};
use schema::{Event, RoomId, SlotId, UserId};
use tokio::time::Instant;

use super::rescan;
use crate::history::{ALL_MESSAGES, Confirmation, Reader};
use crate::journal::Tails;
use crate::remote::Inbound;
use crate::routing::{Change, FRAME_BYTES, UnconfirmedChanges};
use crate::session::Attachment;

/// How long a request waits for this node to start serving its slot. Shorter than the caller's timeout.
const SERVING_TIMEOUT: Duration = Duration::from_millis(1_500);
/// How long an `Attach` request waits for the caller's newer table.
const TABLE_TIMEOUT: Duration = Duration::from_millis(250);
/// Maximum membership changes of batched users in one response.
const CHANGES_MAX: usize = 4_096;

/// `table` is the caller's table version, and `deadline` is when it stops waiting.
pub async fn handle_request(ctx: &Arc<Inbound>, from: NodeId, table: u64, deadline: Instant, request: PeerRequest) -> PeerResponse {
    if let PeerRequest::Attach { user, .. } = request {
        // An attachment made under an older grant would be discarded with the new table, and the caller would not retry.
        let has_table = || ctx.env.router.session_owner(user).is_some() || ctx.env.ring.version() >= table;
        if !ctx.reader.wait_for_slot(ctx.env.router.session_slot(user), Instant::now() + TABLE_TIMEOUT, has_table).await {
            return PeerResponse::NotOwner;
        }
    }
    match request {
        PeerRequest::Tail { room, after, must_confirm } => serve_tail_and_head(ctx, (room, after), ALL_MESSAGES, table, must_confirm).await,
        PeerRequest::TailExcerpt { room, after, must_confirm, messages: (start, end) } => {
            serve_tail_and_head(ctx, (room, after), start..end, table, must_confirm).await
        }
        PeerRequest::View { room } => serve_view(ctx, room, table).await,
        PeerRequest::Receipts { room } => {
            let mut receipts = ctx.relay.recent_receipts(room);
            receipts.truncate(RECEIPTS_MAX);
            PeerResponse::Receipts { receipts }
        }
        PeerRequest::HandOver { slot } => serve_handover(&ctx.tails, slot),
        PeerRequest::Sessions { slot, grant } => crate::session::ownership::serve_handover(&ctx.sessions, slot, grant).await,
        PeerRequest::Memberships { user, others } => serve_memberships(ctx, from, user, others),
        // With an older table, this node would not know where the caller's slots have moved.
        PeerRequest::RecentMemberships { .. } if ctx.env.ring.version() < table => PeerResponse::NotOwner,
        PeerRequest::RecentMemberships { user } => match ctx.reader.memberships_as_session_owner(user).await {
            Some(changes) => PeerResponse::Memberships { changes, served: None, others: Vec::new(), changed_users: None },
            None => PeerResponse::Unavailable,
        },
        PeerRequest::Attach { user, .. }
        | PeerRequest::Rooms { user }
        | PeerRequest::RoomsAfter { user, .. }
        | PeerRequest::RoomsAmong { user, .. }
            if ctx.env.router.session_owner(user).is_some() =>
        {
            PeerResponse::NotOwner
        }
        PeerRequest::Attach { user, connection, login, is_reattach } => {
            let attachment = Attachment { connection: ctx.env.peers.local_connection_id(from, connection), login };
            match crate::connect::initial_sync::attach_at_session_owner(&ctx.connector, user, attachment, is_reattach).await {
                Ok(rooms) => ctx.sessions.rooms_response(rooms, None),
                Err(_) => PeerResponse::Unavailable,
            }
        }
        PeerRequest::Rooms { user } => {
            ctx.sessions.session_rooms(user, None).await.map_or(PeerResponse::Unavailable, |rooms| ctx.sessions.rooms_response(rooms, None))
        }
        PeerRequest::RoomsAfter { user, after } => {
            let rooms = ctx.sessions.session_rooms(user, None).await;
            rooms.map_or(PeerResponse::Unavailable, |rooms| ctx.sessions.rooms_response(rooms, Some(after)))
        }
        PeerRequest::RoomsAmong { user, rooms } => {
            let rooms = ctx.sessions.session_rooms(user, Some(rooms)).await;
            rooms.map_or(PeerResponse::Unavailable, |rooms| ctx.sessions.rooms_response(rooms, None))
        }
        PeerRequest::Activity { rooms } => {
            ctx.reader.local_activity(&rooms).await.map_or(PeerResponse::Unavailable, |rooms| PeerResponse::Activity { rooms })
        }
        PeerRequest::Trace { message } => PeerResponse::Trace { trace: ctx.subscribers.tracer.find(message) },
        PeerRequest::Traces { max } => PeerResponse::Traces { traces: ctx.subscribers.tracer.newest(max.into()) },
        PeerRequest::StartTracing { target, duration_s } => {
            ctx.subscribers.tracer.start_tracing(target, duration_s);
            PeerResponse::TracingStarted
        }
        PeerRequest::Rpc { request } => ctx.delivery.serve_rpc(request, table).await,
        PeerRequest::NodeReport {} => PeerResponse::NodeReport { json: ctx.on_report.get().map(|read| read()).unwrap_or_default() },
        PeerRequest::Join { rooms } => serve_joins(ctx, (from, table), deadline, &rooms).await,
        PeerRequest::ConfirmChanges { changes, slots } => {
            let changes = changes.into_iter().map(Change::from_wire).collect();
            let is_confirmed = rescan::serve_confirmation(ctx, UnconfirmedChanges { changes, slots: slots.into_iter().collect() }).await;
            if is_confirmed { PeerResponse::ConfirmChanges {} } else { PeerResponse::Unavailable }
        }
        PeerRequest::Fallback { stream, request } => {
            let response = match ctx.on_fallback.get() {
                Some(handle) => handle(stream, request).await,
                None => FallbackResponse::Gone {},
            };
            PeerResponse::Fallback { response }
        }
        PeerRequest::Metrics { names } => ctx.metrics_response(&names),
        PeerRequest::Presence { user, rooms, users } => PeerResponse::Presence { users: ctx.presence.statuses_for(user, rooms, &users) },
    }
}

async fn serve_joins(ctx: &Inbound, caller: (NodeId, u64), deadline: Instant, requested: &[RoomJoin]) -> PeerResponse {
    let rooms = ctx.subscribers.serve_joins(&ctx.reader, caller, deadline, requested).await;
    for (request, joined) in requested.iter().zip(&rooms) {
        if joined.as_ref().and_then(|joined| joined.view.as_ref()).is_some_and(|view| view.online == 0) {
            ctx.delivery.schedule_online_count(request.room);
        }
    }
    PeerResponse::Join { rooms }
}

async fn serve_tail_and_head(
    ctx: &Inbound,
    (room, after): (RoomId, u64),
    messages: Range<u64>,
    table: u64,
    must_confirm: bool,
) -> PeerResponse {
    let confirmation = if must_confirm { Confirmation::Now } else { Confirmation::Recent };
    let mut page = serve_excerpt(&ctx.reader, (room, after), messages, table, confirmation).await;
    if let PeerResponse::Tail { head, .. } = &mut page {
        *head =
            Some(room).filter(|room| ctx.reader.is_room_caught_up(*room)).and_then(|room| ctx.subscribers.view(room)).map(|view| view.head);
    }
    page
}

pub async fn serve_excerpt(
    reader: &Reader,
    (room, after): (RoomId, u64),
    messages: Range<u64>,
    table: u64,
    confirmation: Confirmation,
) -> PeerResponse {
    let slot = reader.slot(room);
    if !reader.wait_until_served(slot, table, SERVING_TIMEOUT).await
        || !matches!(reader.confirm_ownership(slot, confirmation).await, Ok(true))
    {
        return PeerResponse::NotOwner;
    }
    reader.local_excerpt(room, &(messages.start.max(after)..messages.end)).map_or(PeerResponse::NotOwner, |tail| tail_page(&tail, after))
}

fn serve_memberships(ctx: &Inbound, from: NodeId, user: UserId, others: Vec<UserId>) -> PeerResponse {
    // The table is read first, so that the served slots and the user list are at least as new as it is.
    let table = ctx.env.ring.table();
    let local_node = ctx.env.ring.node();
    let (mut others, served, changed_users) = ctx.tails.memberships.for_users_with_listing(others.into_iter().chain([user]));
    let changes = others.pop().unwrap_or_default();
    let mut total = 0;
    let fitting = others.iter().take_while(|changes| {
        total += changes.len();
        total <= CHANGES_MAX
    });
    let fitting = fitting.count();
    others.truncate(fitting);
    let serves_all = (0..).map(SlotId).zip(&table.slots).all(|(slot, placement)| placement.owner != local_node || served.contains(slot));
    let is_owned_by_caller = |user: &UserId| table.slots[usize::from(ctx.env.router.session_slot(*user).0)].owner == from;
    let changed_users = changed_users
        .filter(|_| serves_all)
        .map(|changed_users| (table.version, changed_users.into_iter().filter(is_owned_by_caller).collect()));
    PeerResponse::Memberships { changes, others, served: Some(served.0), changed_users }
}

/// Maximum receipts in one response. The rest become readable when they are saved, seconds later.
const RECEIPTS_MAX: usize = 4_096;

/// Serves a node that reads a room without subscribing to it. If the room has no subscribers at all, the caller reads the store.
async fn serve_view(ctx: &Inbound, room: RoomId, table: u64) -> PeerResponse {
    let slot = ctx.reader.slot(room);
    if ctx.reader.wait_until_served(slot, table, SERVING_TIMEOUT).await
        && matches!(ctx.reader.ensure_ownership_confirmed(slot).await, Ok(true))
        && let Some(view) = ctx.subscribers.view(room)
    {
        return PeerResponse::View { view: view.into() };
    }
    PeerResponse::NotOwner
}

/// Returns what a slot's previous owner reports to the new one.
pub fn serve_handover(tails: &Tails, slot: SlotId) -> PeerResponse {
    tails.as_slice().get(usize::from(slot.0)).map_or(PeerResponse::NotOwner, |tail| tail.handover_state())
}

fn tail_page(tail: &[Arc<Event>], after: u64) -> PeerResponse {
    let mut bytes = 0;
    let mut more = false;
    let mut events: Vec<Event> = Vec::new();
    for event in tail.iter().filter(|event| event.seq > after) {
        bytes += crate::journal::weight(event);
        if bytes > FRAME_BYTES && !events.is_empty() {
            more = true;
            break;
        }
        events.push((**event).clone());
    }
    PeerResponse::Tail { events, more, head: None }
}
