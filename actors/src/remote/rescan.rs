//! Rereads the rows of users whose local sessions may have missed a change. `confirmations.rs` finds those users.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use futures_util::future::join_all;
use schema::UserId;
use schema::peer::ReadMarker;
use schema::timing::Backoff;
use store::locks::NodeMutex;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::confirmations::Mark;
use crate::history::Confirmation;
use crate::remote::Inbound;
use crate::routing::{Change, UnconfirmedChanges};
use crate::session::SessionMessage;

/// Requests that arrive within one delay share one pass. The delay grows while the store is unavailable.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(4));
/// Long enough for a peer that is still running to send its unconfirmed changes and remove its mark.
const MARK_DELAY: Duration = Duration::from_secs(3);

/// The work of one background task, which runs only while there is any. Concurrent passes would slow down a slow peer even more.
#[derive(Default)]
pub struct Rescans(NodeMutex<Pending>);

#[derive(Default)]
struct Pending {
    users: HashSet<UserId>,
    all_users: bool,
    /// The peers whose marks must be read, and when.
    peers: HashMap<NodeId, Instant>,
    /// Each peer's marks that have caused a rescan.
    handled_marks: HashMap<NodeId, Vec<Mark>>,
    is_running: bool,
}

/// Schedules a rescan of these users.
pub(super) fn schedule_users(ctx: &Arc<Inbound>, users: impl IntoIterator<Item = UserId>) {
    let users: Vec<UserId> = users.into_iter().collect();
    if !users.is_empty() {
        // Treated like a mention, so that a session which is loading or passivating now caches nothing either.
        users.iter().for_each(|user| ctx.sessions.invalidate_cached_updates(*user, true));
        schedule(ctx, |pending| pending.users.extend(users));
    }
}

/// Schedules a rescan of a user whose session has missed a change. An active session does not wait for it if it must list the rooms.
/// This is not for a lookup that was only incomplete: each reload could be incomplete too, and cause another.
pub(super) fn schedule_outdated(ctx: &Arc<Inbound>, user: UserId) {
    schedule_users(ctx, [user]);
    ctx.sessions.directory.send_if_active(user, SessionMessage::Invalidate);
}

/// Schedules a rescan of all connected users and active sessions. Other users get their rooms from the store when they connect.
fn schedule_all(ctx: &Arc<Inbound>) {
    ctx.sessions.snapshots.invalidate_updates();
    schedule(ctx, |pending| pending.all_users = true);
}

/// Schedules a rescan of all connected users if a process of `node` turns out to have failed with unconfirmed changes.
pub(super) fn schedule_if_marked(ctx: &Arc<Inbound>, node: NodeId) {
    schedule(ctx, |pending| _ = pending.peers.entry(node).or_insert(Instant::now() + MARK_DELAY));
}

/// Handles a peer's request. Returns whether all of its changes are confirmed.
pub(super) async fn serve_confirmation(ctx: &Arc<Inbound>, unconfirmed: UnconfirmedChanges) -> bool {
    if !confirm_grants(ctx, &unconfirmed.changes).await || !confirm(ctx, &unconfirmed) {
        return false;
    }
    for change in unconfirmed.changes {
        if let Change::ClearUnread { user, room } = change
            && ctx.sessions.apply_stored_marker(user, room, ReadMarker::default()).await.is_err()
        {
            return false;
        }
    }
    true
}

/// Nobody repeats an unannounced write for a later owner, which may have loaded the session without it while this node's table was stale.
/// Returns false unless the store confirms the grants of the local sessions concerned.
async fn confirm_grants(ctx: &Inbound, changes: &[Change]) -> bool {
    let mut slots = HashSet::new();
    for change in changes {
        if let Change::Unannounced { user } = *change
            && ctx.env.router.session_owner(user).is_none()
        {
            slots.insert(ctx.env.router.session_slot(user));
        }
    }
    let results = join_all(slots.into_iter().map(|slot| ctx.reader.confirm_ownership(slot, Confirmation::Now))).await;
    results.into_iter().all(|result| matches!(result, Ok(true)))
}

/// Schedules a rescan of the users whose notifications did not arrive. Returns false unless all the sessions are local.
fn confirm(ctx: &Arc<Inbound>, unconfirmed: &UnconfirmedChanges) -> bool {
    let UnconfirmedChanges { changes, slots } = unconfirmed;
    let is_local = changes.iter().all(|change| ctx.env.router.session_owner(change.user()).is_none())
        && slots.iter().all(|slot| slot.0 < ctx.env.ring.slots() && ctx.env.ring.is_local(*slot));
    if !is_local {
        return false;
    }
    let missed = ctx.env.peers.received_changes.lock().confirm(changes, Instant::now().into_std());
    for change in missed.into_iter().filter(|change| !matches!(change, Change::ClearUnread { .. })) {
        schedule_outdated(ctx, change.user());
    }
    if !slots.is_empty() {
        schedule_all(ctx);
    }
    true
}

/// Sends this node's unconfirmed changes again, if it has any.
pub(crate) fn retry_confirmations(ctx: &Arc<Inbound>) -> Option<JoinHandle<()>> {
    let ctx = ctx.confirmations.has_unconfirmed_changes().then(|| ctx.clone())?;
    Some(tokio::spawn(async move {
        let local = ctx.clone();
        ctx.confirmations.retry(move |unconfirmed: &UnconfirmedChanges| confirm(&local, unconfirmed)).await;
    }))
}

fn schedule(ctx: &Arc<Inbound>, add: impl FnOnce(&mut Pending)) {
    let mut pending = ctx.rescans.0.lock();
    add(&mut pending);
    if std::mem::replace(&mut pending.is_running, true) {
        return;
    }
    let ctx = Arc::downgrade(ctx);
    tokio::spawn(async move {
        let mut backoff = BACKOFF;
        loop {
            tokio::time::sleep(backoff.next_delay()).await;
            let Some(ctx) = ctx.upgrade() else { return };
            if read_marks(&ctx).await {
                backoff.reset();
            }
            rescan_users(&ctx);
            if ctx.rescans.stop_if_idle() {
                return;
            }
        }
    });
}

impl Rescans {
    fn stop_if_idle(&self) -> bool {
        let mut pending = self.0.lock();
        pending.is_running = pending.all_users || !pending.users.is_empty() || !pending.peers.is_empty();
        !pending.is_running
    }

    fn take_due_peer(&self, now: Instant) -> Option<NodeId> {
        self.0.lock().peers.extract_if(|_, due| *due <= now).map(|(node, _)| node).next()
    }

    /// Returns whether any of the marks is new.
    fn record_marks(&self, node: NodeId, marks: Vec<Mark>) -> bool {
        let mut pending = self.0.lock();
        let handled = pending.handled_marks.remove(&node).unwrap_or_default();
        let has_new = marks.iter().any(|mark| !handled.contains(mark));
        if !marks.is_empty() {
            pending.handled_marks.insert(node, marks);
        }
        has_new
    }
}

/// Returns false if the store was unavailable.
async fn read_marks(ctx: &Arc<Inbound>) -> bool {
    let now = Instant::now();
    while let Some(node) = ctx.rescans.take_due_peer(now) {
        let is_marked = match ctx.confirmations.marks_of(node).await {
            Ok(marks) => ctx.rescans.record_marks(node, marks),
            Err(store::Error::Unknown(_)) => {
                ctx.rescans.0.lock().peers.insert(node, now);
                return false;
            }
            Err(_) => true,
        };
        if is_marked {
            tracing::info!(node = node.0, "a node has unconfirmed changes; rereading the state of connected users");
            ctx.sessions.snapshots.invalidate_updates();
            ctx.rescans.0.lock().all_users = true;
        }
    }
    true
}

fn rescan_users(ctx: &Inbound) {
    let (mut users, all_users) = {
        let mut pending = ctx.rescans.0.lock();
        (std::mem::take(&mut pending.users), std::mem::take(&mut pending.all_users))
    };
    if all_users {
        users.extend(ctx.presence.attachments_matching(|_| true).into_iter().map(|(user, _)| user));
        ctx.sessions.directory.for_each_active(|user, _| _ = users.insert(user));
    }
    // The new owner of a session that has moved got no valid snapshot.
    ctx.sessions.reread(users.into_iter().filter(|user| ctx.env.router.session_owner(*user).is_none()));
}
