//! Runs the reconciler's jobs through the recovery window: reattachments, and the joins of deferred rooms.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use cluster::recovery::Work;
use schema::{ConnectionId, SlotId, UserId};
use tokio::time::timeout;

use super::reattach;
use crate::connect::deferred;
use crate::remote::Inbound;
use crate::routing::reconciler::{Attempt, Details, Job, Verdict};

/// How long the task may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);

pub(super) async fn run(ctx: Weak<Inbound>) {
    while let Some(ctx) = ctx.upgrade() {
        let changed = ctx.env.peers.jobs_changed.clone();
        let delay = start_jobs(&ctx);
        drop(ctx);
        let _ = timeout(delay, changed.notified()).await;
    }
}

/// Returns the time until the next retry.
fn start_jobs(ctx: &Arc<Inbound>) -> Duration {
    let owner_of = linked_owners(ctx);
    let now_ms = ctx.env.router.elapsed_ms();
    let mut jobs = ctx.env.peers.jobs.lock();
    while let Some(attempt) = jobs.start(now_ms, &owner_of) {
        tokio::spawn(run_job(ctx.clone(), attempt));
    }
    jobs.next_retry_ms(now_ms).map_or(SLEEP_MAX, |retry_ms| Duration::from_millis(retry_ms - now_ms))
}

fn linked_owners(ctx: &Inbound) -> impl Fn(SlotId) -> Option<NodeId> + use<> {
    let table = ctx.env.ring.table();
    let mut nodes = ctx.env.peers.linked_nodes();
    nodes.push(ctx.env.ring.node());
    move |slot| Some(table.slots[usize::from(slot.0)].owner).filter(|owner| nodes.contains(owner))
}

/// Must be called once a second.
pub(super) fn tick(ctx: &Inbound) {
    let ended = ctx.subscribers.deferred.lock().prune(|user, connection| ctx.presence.has(user, connection));
    let resumed = ctx.subscribers.deferred.lock().resume(ctx.env.router.elapsed_ms());
    let owner_of = linked_owners(ctx);
    let mut jobs = ctx.env.peers.jobs.lock();
    for (connection, room) in resumed {
        jobs.add_after_failure(ctx.reader.slot(room), Job::Join(connection), ctx.env.router.elapsed_ms());
        ctx.env.peers.jobs_changed.notify_one();
    }
    ended.into_iter().for_each(|connection| jobs.cancel(Job::Join(connection)));
    let abandoned = jobs.tick(ctx.env.router.elapsed_ms(), owner_of);
    drop(jobs);
    abandoned.into_iter().for_each(|user| reattach::close_connections(ctx, user));
}

async fn run_job(ctx: Arc<Inbound>, attempt: Attempt) {
    let verdicts = match attempt.job {
        Job::Reattach(user) => HashMap::from([(ctx.env.router.session_slot(user), repair_user(&ctx, user, &attempt.details).await)]),
        Job::Join(connection) => join_deferred(&ctx, connection, &attempt.slots).await,
    };
    let verdict_for = |slot| verdicts.get(&slot).copied().unwrap_or(Verdict::Skipped);
    ctx.env.peers.jobs.lock().finish(attempt, verdict_for, ctx.env.router.elapsed_ms());
    ctx.env.peers.jobs_changed.notify_one();
}

async fn join_deferred(ctx: &Inbound, connection: ConnectionId, slots: &[SlotId]) -> HashMap<SlotId, Verdict> {
    let _permit = ctx.env.peers.recovery.admit(Work::Reattachment, slots.len()).await;
    let waiting = ctx.subscribers.deferred.lock().matching(connection, |room| slots.contains(&ctx.reader.slot(room)));
    match waiting {
        Some(waiting) => deferred::join_rooms(&ctx.connector, connection, waiting).await,
        None => HashMap::new(),
    }
}

async fn repair_user(ctx: &Arc<Inbound>, user: UserId, details: &Details) -> Verdict {
    let _permit = ctx.env.peers.recovery.admit(Work::Reattachment, ctx.presence.rooms_of(user).len()).await;
    reattach::repair_user(ctx, user, details).await
}
