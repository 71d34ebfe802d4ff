//! Subscribes connections to the rooms that were unavailable at their initial sync. The reconciler decides when.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::{StreamExt, stream};
use schema::client::Resume;
use schema::peer::SessionRoom;
use schema::{CloseCode, ConnectionId, RoomId, SlotId, UserId};

use super::{Connector, initial_sync};
use crate::delivery::subscribers::{DeferredRoom, JoinAttempt, Omission, PreparedJoins, ReplayBudget, Scope, WaitingConnection};
use crate::history::Reader;
use crate::routing::reconciler::{Job, Verdict};
use crate::session::Attachment;

const CONCURRENT_ROOMS: usize = 8;
/// The wait before a damaged room is tried again.
const SUSPENSION_MS: u64 = 5_000;

/// The connection's initial sync must have been queued.
pub(super) fn defer(ctx: &Connector, connection: ConnectionId, waiting: WaitingConnection) {
    tracing::debug!(rooms = waiting.rooms.len(), "initial sync completed with unavailable rooms");
    let slots: Vec<SlotId> = waiting.rooms.keys().map(|room| ctx.reader.slot(*room)).collect();
    ctx.subscribers.deferred.lock().add(connection, waiting);
    let mut jobs = ctx.env.peers.jobs.lock();
    slots.into_iter().for_each(|slot| jobs.add_after_failure(slot, Job::Join(connection), ctx.env.router.elapsed_ms()));
    ctx.env.peers.jobs_changed.notify_one();
}

/// Returns the worst result for each slot.
pub(crate) async fn join_rooms(ctx: &Arc<Connector>, connection: ConnectionId, waiting: WaitingConnection) -> HashMap<SlotId, Verdict> {
    let WaitingConnection { user, rooms, budget } = waiting;
    let mut verdicts = HashMap::new();
    let attachment = ctx.presence.attachments(user).into_iter().find(|attachment| attachment.connection == connection);
    let Some(attachment) = attachment else { return verdicts };
    // The role, the read marker and the draft may have changed since the initial sync.
    let mut fetch = ctx.delivery.start_fetch(user, connection, Scope::Rooms);
    let listed = session_rooms(ctx, user, attachment).await;
    let is_outdated = listed.is_none();
    let listed = listed.unwrap_or_default();
    let mut listed: HashMap<RoomId, SessionRoom> = listed.into_iter().map(|entry| (entry.room, entry)).collect();
    // A room that only the client has named may not exist, and its omission would then count against the slot.
    let known = rooms.iter().filter(|(room, deferred)| deferred.session_room.since > 0 || listed.contains_key(room));
    let known: Vec<SessionRoom> = known.map(|(_, deferred)| deferred.session_room.clone()).collect();
    let resume: Vec<Resume> = rooms.iter().map(|(room, deferred)| Resume { room: *room, seq: deferred.after }).collect();
    let prepared = ctx.subscribers.prepare_joins(&ctx.reader, &known, &resume, JoinAttempt::Deferred).await;
    let rooms: Vec<_> = rooms.into_iter().map(|(room, deferred)| (deferred, listed.remove(&room))).collect();
    let joins = rooms.into_iter().map(|(deferred, listed)| join_room(ctx, &prepared, (user, connection), &budget, deferred, listed));
    let joins: Vec<_> = joins.collect();
    let mut results = stream::iter(joins).buffer_unordered(CONCURRENT_ROOMS);
    while let Some((room, verdict)) = results.next().await {
        let worst = verdicts.entry(ctx.reader.slot(room)).or_insert(verdict);
        *worst = verdict.max(*worst);
        if is_outdated && verdict == Verdict::Done {
            fetch.mark_outdated();
        }
    }
    verdicts
}

async fn session_rooms(ctx: &Arc<Connector>, user: UserId, attachment: Attachment) -> Option<Vec<SessionRoom>> {
    let is_unlinked = ctx.env.router.session_owner(user).is_some_and(|node| !ctx.env.peers.linked_nodes().contains(&node));
    if is_unlinked || ctx.env.peers.jobs.lock().is_unserved(ctx.env.router.session_slot(user)) {
        return None;
    }
    initial_sync::try_attach(ctx, user, attachment, false).await.ok()
}

async fn join_room(
    ctx: &Connector,
    prepared: &PreparedJoins<'_>,
    (user, connection): (UserId, ConnectionId),
    budget: &ReplayBudget,
    deferred: DeferredRoom,
    listed: Option<SessionRoom>,
) -> (RoomId, Verdict) {
    let room = deferred.session_room.room;
    let omission = prepared.omission(room);
    let is_refused = omission == Some(Omission::Refused);
    // An owner refuses a damaged room too, but still serves its tail.
    if omission.is_some() && !(is_refused && ctx.reader.tail_outline(room).await.is_ok()) {
        let is_late = ctx.reader.owner(room).is_none_or(|owner| ctx.env.peers.recovery.is_either_late(owner));
        return (room, if is_late || omission == Some(Omission::Unanswered) { Verdict::Failed } else { Verdict::Unserved });
    }
    match try_join(ctx, &prepared.reader, (user, connection), budget, deferred, listed).await {
        Ok(true) => {}
        // Only `ready` can tell the client that it is not a member, so it has to reconnect.
        Ok(false) => {
            ctx.subscribers.deferred.lock().remove(connection, room);
            ctx.subscribers.close(connection, CloseCode::Busy);
        }
        Err(error) => {
            tracing::debug!(%room, %error, "failed to subscribe a connection to a deferred room; retrying");
            if matches!(error, store::Error::Unknown(_)) && !is_refused {
                let is_unserved = ctx.reader.owner(room).is_none() && !ctx.reader.is_room_caught_up(room);
                return (room, if is_unserved { Verdict::Unserved } else { Verdict::Failed });
            }
            ctx.subscribers.deferred.lock().suspend(room, ctx.env.router.elapsed_ms() + SUSPENSION_MS);
        }
    }
    (room, Verdict::Done)
}

/// Returns false if the user is not a member.
async fn try_join(
    ctx: &Connector,
    reader: &Reader,
    (user, connection): (UserId, ConnectionId),
    budget: &ReplayBudget,
    deferred: DeferredRoom,
    listed: Option<SessionRoom>,
) -> Result<bool, store::Error> {
    let session_room = match listed {
        Some(listed) => listed,
        None => match ctx.reader.visible_role(deferred.session_room.room, user).await? {
            Some(role) => SessionRoom { role, ..deferred.session_room },
            None => return Ok(false),
        },
    };
    ctx.delivery.join_deferred(reader, user, &DeferredRoom { session_room, after: deferred.after }, budget, connection).await
}
