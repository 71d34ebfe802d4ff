//! Runs the reconciler's jobs through the recovery window: reattachments, and the joins of deferred rooms.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use cluster::recovery::Work;
use futures_util::{StreamExt, stream};
use schema::peer::SessionRoom;
use schema::{CloseCode, ConnectionId, ErrorCode, RoomId, SlotId, UserId};
use tokio::time::timeout;

use crate::connect::deferred;
use crate::connect::initial_sync::try_attach;
use crate::remote::Inbound;
use crate::routing::reconciler::{Attempt, Details, Job, Verdict};
use crate::session::Attachment;

/// Maximum rooms of one user whose memberships are verified concurrently.
const CONCURRENT_ROOMS_MAX: usize = 8;
/// How long the task may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);

pub(super) async fn run(ctx: Weak<Inbound>) {
    while let Some(ctx) = ctx.upgrade() {
        let changed = ctx.peers.jobs_changed.clone();
        let delay = start_jobs(&ctx);
        drop(ctx);
        let _ = timeout(delay, changed.notified()).await;
    }
}

/// Returns the time until the next retry.
fn start_jobs(ctx: &Arc<Inbound>) -> Duration {
    let owner_of = linked_owners(ctx);
    let now_ms = ctx.router.elapsed_ms();
    let mut jobs = ctx.peers.jobs.lock();
    while let Some(attempt) = jobs.start(now_ms, &owner_of) {
        tokio::spawn(run_job(ctx.clone(), attempt));
    }
    jobs.next_retry_ms(now_ms).map_or(SLEEP_MAX, |retry_ms| Duration::from_millis(retry_ms - now_ms))
}

fn linked_owners(ctx: &Inbound) -> impl Fn(SlotId) -> Option<NodeId> + use<> {
    let table = ctx.ring.table();
    let mut nodes = ctx.peers.linked_nodes();
    nodes.push(ctx.ring.node());
    move |slot| Some(table.slots[usize::from(slot.0)].owner).filter(|owner| nodes.contains(owner))
}

/// Must be called once a second.
pub(super) fn tick(ctx: &Inbound) {
    let ended = ctx.subscribers.deferred.lock().prune(|user, connection| ctx.presence.has(user, connection));
    let resumed = ctx.subscribers.deferred.lock().resume(ctx.router.elapsed_ms());
    let owner_of = linked_owners(ctx);
    let mut jobs = ctx.peers.jobs.lock();
    for (connection, room) in resumed {
        jobs.add_after_failure(ctx.reader.slot(room), Job::Join(connection), ctx.router.elapsed_ms());
        ctx.peers.jobs_changed.notify_one();
    }
    ended.into_iter().for_each(|connection| jobs.cancel(Job::Join(connection)));
    let abandoned = jobs.tick(ctx.router.elapsed_ms(), owner_of);
    drop(jobs);
    abandoned.into_iter().for_each(|user| close_connections(ctx, user));
}

async fn run_job(ctx: Arc<Inbound>, attempt: Attempt) {
    let verdicts = match attempt.job {
        Job::Reattach(user) => HashMap::from([(ctx.router.session_slot(user), repair_user(&ctx, user, &attempt.details).await)]),
        Job::Join(connection) => join_deferred(&ctx, connection, &attempt.slots).await,
    };
    let verdict_for = |slot| verdicts.get(&slot).copied().unwrap_or(Verdict::Skipped);
    ctx.peers.jobs.lock().finish(attempt, verdict_for, ctx.router.elapsed_ms());
    ctx.peers.jobs_changed.notify_one();
}

async fn join_deferred(ctx: &Inbound, connection: ConnectionId, slots: &[SlotId]) -> HashMap<SlotId, Verdict> {
    let _permit = ctx.peers.recovery.admit(Work::Reattachment, slots.len()).await;
    let waiting = ctx.subscribers.deferred.lock().matching(connection, |room| slots.contains(&ctx.reader.slot(room)));
    match waiting {
        Some(waiting) => deferred::join_rooms(&ctx.connector, connection, waiting).await,
        None => HashMap::new(),
    }
}

async fn repair_user(ctx: &Arc<Inbound>, user: UserId, details: &Details) -> Verdict {
    let _permit = ctx.peers.recovery.admit(Work::Reattachment, ctx.presence.rooms_of(user).len()).await;
    let verdict = reattach(ctx, user).await;
    // Markers are resent even if the user has disconnected meanwhile.
    details.markers.iter().for_each(|entry| _ = ctx.sessions.send_marker(user, entry.room, entry.marker, true));
    if verdict == Verdict::Done && details.needs_refresh { refresh_room_states(ctx, user).await } else { verdict }
}

/// Attaches the user's local connections to the session again, and updates their subscriptions to the user's current rooms.
async fn reattach(ctx: &Arc<Inbound>, user: UserId) -> Verdict {
    let attachments = local_attachments(ctx, user);
    if attachments.is_empty() {
        return Verdict::Skipped;
    }
    let subscribed: HashSet<RoomId> = ctx.presence.rooms_of(user).into_iter().collect();
    let mut rooms: Vec<SessionRoom> = Vec::new();
    for attachment in &attachments {
        let mut result = try_attach(&ctx.connector, user, *attachment, true).await;
        if result.as_ref().is_ok_and(|rooms| rooms.iter().any(|session_room| !subscribed.contains(&session_room.room))) {
            result = try_attach(&ctx.connector, user, *attachment, false).await;
        }
        match result {
            Ok(current) => rooms = current,
            // This connection has closed, which does not affect the others.
            Err(_) if !ctx.presence.has(user, attachment.connection) => {}
            Err(ErrorCode::Unavailable) => return Verdict::Failed,
            Err(_) => {
                close_connections(ctx, user);
                return Verdict::Skipped;
            }
        }
    }
    let connections = || attachments.iter().map(|attachment| attachment.connection).collect();
    for joined in rooms.iter().filter(|joined| !subscribed.contains(&joined.room)) {
        ctx.delivery.add_room_to_connections(user, joined, connections()).await;
    }
    let mut current_rooms: HashSet<RoomId> = rooms.iter().map(|session_room| session_room.room).collect();
    subscribed.difference(&current_rooms).for_each(|room| ctx.delivery.close_if_hidden(user, *room, connections()));
    let departed = ctx.reader.departed_rooms(user, subscribed.difference(&current_rooms).copied()).await;
    current_rooms.extend(subscribed.into_iter().filter(|room| !departed.contains(room)));
    // For a local session, the session actor updates the presence rooms itself.
    if ctx.router.session_owner(user).is_some() {
        ctx.delivery.update_online_counts(ctx.presence.set_rooms(&ctx.subscribers, user, current_rooms));
    }
    Verdict::Done
}

/// Sends the current state of all the user's rooms to the user's local connections.
async fn refresh_room_states(ctx: &Arc<Inbound>, user: UserId) -> Verdict {
    let attachments = local_attachments(ctx, user);
    let Some(first) = attachments.first() else { return Verdict::Done };
    // Membership is verified first: the session owner's list may be stale, and its response is sent on without delay.
    let rooms = ctx.presence.rooms_of(user);
    let verified = stream::iter(rooms).map(|room| async move {
        let view = ctx.subscribers.view(room)?;
        matches!(ctx.reader.has_member(room, &view, user).await, Ok(true)).then_some((room, view.removed))
    });
    let verified: HashMap<RoomId, Option<u64>> =
        verified.buffer_unordered(CONCURRENT_ROOMS_MAX).filter_map(std::future::ready).collect().await;
    let Ok(session_rooms) = try_attach(&ctx.connector, user, *first, false).await else { return Verdict::Failed };
    for session_room in session_rooms {
        if let Some(removed) = verified.get(&session_room.room) {
            let session_room = ctx.delivery.with_mentions(user, session_room).await;
            attachments.iter().for_each(|attachment| ctx.subscribers.send_room_state(user, &session_room, attachment.connection, *removed));
        }
    }
    Verdict::Done
}

fn local_attachments(ctx: &Inbound, user: UserId) -> Vec<Attachment> {
    ctx.presence.attachments(user).into_iter().filter(|attachment| ctx.peers.remote_connection(attachment.connection).is_none()).collect()
}

/// The clients reconnect and find the session owner.
fn close_connections(ctx: &Inbound, user: UserId) {
    local_attachments(ctx, user).iter().for_each(|attachment| ctx.subscribers.close(attachment.connection, CloseCode::Busy));
}
