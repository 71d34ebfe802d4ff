//! Repairs a user's local connections after anything between them and the session may have been lost. It assumes nothing about what was
//! lost: it fetches the session's state, and compares each connection with it.

use std::collections::HashSet;
use std::sync::Arc;

use schema::peer::SessionRoom;
use schema::{CloseCode, ErrorCode, RoomId, UserId};

use crate::connect::initial_sync::try_attach;
use crate::connect::room_limit::excess_rooms;
use crate::delivery::subscribers::{Fetch, Scope};
use crate::remote::Inbound;
use crate::routing::ForwardedMarker;
use crate::routing::reconciler::{Details, Verdict};
use crate::session::Attachment;

pub(super) async fn repair_user(ctx: &Arc<Inbound>, user: UserId, details: &Details) -> Verdict {
    let result = async {
        // The user may have disconnected meanwhile.
        resend_markers(ctx, user, &details.markers).await?;
        repair_connections(ctx, user, details).await
    };
    match result.await {
        Ok(verdict) => verdict,
        Err(ErrorCode::Unavailable) => Verdict::Failed,
        Err(_) => {
            close_connections(ctx, user);
            Verdict::Skipped
        }
    }
}

/// The clients reconnect and find the session owner.
pub(super) fn close_connections(ctx: &Inbound, user: UserId) {
    local_attachments(ctx, user).iter().for_each(|attachment| ctx.subscribers.close(attachment.connection, CloseCode::Busy));
}

/// The request for the rooms activates the session, which would drop the markers if it failed to load.
async fn resend_markers(ctx: &Inbound, user: UserId, markers: &[ForwardedMarker]) -> Result<(), ErrorCode> {
    if markers.is_empty() {
        return Ok(());
    }
    ctx.sessions.rooms_of(user).await?;
    for entry in markers {
        ctx.env.peers.record_marker(user, entry.room, entry.marker);
        ctx.sessions.resend_marker(user, entry.room, entry.marker);
    }
    Ok(())
}

async fn repair_connections(ctx: &Arc<Inbound>, user: UserId, details: &Details) -> Result<Verdict, ErrorCode> {
    let mut attachments = local_attachments(ctx, user);
    // A connection in its initial sync is repaired afterwards.
    attachments.retain(|attachment| !ctx.subscribers.outdate_room_list(attachment.connection));
    let mut fetches: Vec<Fetch> =
        attachments.iter().map(|attachment| ctx.delivery.start_fetch(user, attachment.connection, Scope::RoomList)).collect();
    let Some(mut rooms) = attach_all(ctx, user, &attachments, details.needs_replay).await? else { return Ok(Verdict::Skipped) };
    // For a local session, the attachment has updated the presence rooms.
    if ctx.env.router.session_owner(user).is_some() {
        ctx.delivery.update_online_counts(ctx.presence.set_rooms(&ctx.subscribers, user, rooms.iter().map(|entry| entry.room)));
    }
    let listed: HashSet<RoomId> = rooms.iter().map(|entry| entry.room).collect();
    let excess = match excess_rooms(&ctx.connector, user, &rooms).await {
        // Only a new connection is refused for having too many rooms.
        Err(refusal) if refusal.code == ErrorCode::TooLong => HashSet::new(),
        result => result.map_err(|refusal| refusal.code)?,
    };
    rooms.retain(|entry| !excess.contains(&entry.room));
    for fetch in &mut fetches {
        let connection = fetch.connection;
        // Read before the subscriptions, so that a later removal withholds the room's state.
        let removals: Vec<_> =
            rooms.iter().filter(|_| details.needs_refresh).map(|entry| Some(ctx.subscribers.view(entry.room)?.removed)).collect();
        let Some(subscribed) = ctx.delivery.add_missing_rooms(user, &rooms, connection).await else { continue };
        subscribed.difference(&listed).for_each(|room| ctx.delivery.close_if_hidden(user, *room, vec![connection]));
        fetch.send_differences(&rooms);
        // Only a room's whole state restores the mentions that the session no longer replays.
        for (entry, removed) in rooms.iter().zip(removals) {
            if let Some(removed) = removed.filter(|_| subscribed.contains(&entry.room)) {
                ctx.delivery.send_room_state(user, entry, connection, removed).await;
            }
        }
    }
    Ok(Verdict::Done)
}

/// Returns the user's rooms, or `None` if all the connections have closed.
async fn attach_all(
    ctx: &Inbound,
    user: UserId,
    attachments: &[Attachment],
    needs_replay: bool,
) -> Result<Option<Vec<SessionRoom>>, ErrorCode> {
    let mut rooms = None;
    for attachment in attachments {
        match try_attach(&ctx.connector, user, *attachment, needs_replay).await {
            Ok(current) => rooms = Some(current),
            // This connection has closed, which does not affect the others.
            Err(_) if !ctx.presence.has(user, attachment.connection) => {}
            Err(code) => return Err(code),
        }
    }
    Ok(rooms)
}

fn local_attachments(ctx: &Inbound, user: UserId) -> Vec<Attachment> {
    ctx.presence
        .attachments(user)
        .into_iter()
        .filter(|attachment| ctx.env.peers.remote_connection(attachment.connection).is_none())
        .collect()
}
