//! Tells the reconciler about links and tables, and renews or drops what it names.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use cluster::{NodeId, Table};
use schema::peer::{PeerMessage, Position, Topic};
use schema::{ConnectionId, RoomId, SlotId, UserId};
use tokio::time::Instant;

use super::{TableDiff, rescan};
use crate::journal::SlotMessage;
use crate::remote::Inbound;
use crate::routing::ForwardedMarker;
use crate::routing::reconciler::{CHANGES_MAX, Details, Job, Ledger};
use crate::session::Attachment;

/// How long a peer's subscriptions outlive its link, unless its users are due to go offline sooner.
const GRACE_MAX: Duration = Duration::from_secs(30);

/// The outbound link to `node` is up. The node may have missed earlier messages.
pub(super) fn on_link_up(ctx: &Arc<Inbound>, node: NodeId) {
    ctx.env.peers.send_begin(node);
    resync_peer(ctx, node);
    resend_membership_changes(ctx, |user| ctx.env.router.session_owner(user) == Some(node));
    rescan::retry_confirmations(ctx);
}

/// Resends the matching users' unprojected membership changes to their session owners.
fn resend_membership_changes(ctx: &Arc<Inbound>, filter: impl Fn(UserId) -> bool) {
    // The tail of a slot that has just moved away may be outdated. Its new owner sends the changes.
    let changes = ctx.tails.memberships.matching(filter).into_iter().filter(|(_, (room, ..))| ctx.reader.owner(*room).is_none());
    changes.for_each(|(user, change)| ctx.sessions.notify_membership(user, change));
}

/// Handles `Begin`: the inbound link from `node` is up, and earlier messages may have been lost.
pub(super) fn on_link_session_started(ctx: &Arc<Inbound>, node: NodeId, position: Position) {
    ctx.delivery.topics.record_link_change();
    ctx.env.peers.tail_users.lock().forget_node(node);
    let links = ctx.link_changes.lock();
    if let Some(since_ms) = ctx.env.peers.ledger(node, |ledger, now_ms| ledger.on_begin(position, now_ms)) {
        drop_peer(ctx, node, since_ms);
    }
    drop(links);
    resync_peer(ctx, node);
    update_notification_coverage(ctx);
    rescan::schedule_if_marked(ctx, node);
}

/// Tells the session cache whether notifications are being received from all slot owners.
fn update_notification_coverage(ctx: &Inbound) {
    // Orders concurrent updates.
    let _notifications = ctx.env.peers.notifications.lock();
    let senders = ctx.env.peers.nodes_where(Ledger::is_receiving);
    let is_receiving = |owner: NodeId| owner == ctx.env.ring.node() || senders.contains(&owner);
    ctx.sessions.snapshots.set_coverage(ctx.env.ring.table().slots.iter().all(|slot| is_receiving(slot.owner)), Instant::now());
}

/// Recovers what was lost on the way to or from `node`.
fn resync_peer(ctx: &Inbound, node: NodeId) {
    ctx.rooms.forwards.mark_for_resend(|to, _| to == node);
    ctx.delivery.fail_forwarded(|requests, _| requests.take_sent_to(node));
    let Some((own, peers)) = ctx.env.peers.ledger(node, Ledger::take_due) else { return };
    for topics in peers.chunks(CHANGES_MAX) {
        ctx.env.peers.send(node, &PeerMessage::Renew { topics: topics.to_vec() });
    }
    renew(ctx, node, own);
    on_new_route(ctx, |slot| ctx.env.ring.placement(slot).owner == node);
}

fn on_new_route(ctx: &Inbound, is_affected: impl Fn(SlotId) -> bool) {
    ctx.env.peers.jobs.lock().on_new_route(is_affected, ctx.env.router.elapsed_ms());
    ctx.env.peers.jobs_changed.notify_one();
    ctx.env.peers.routes_changed.notify_waiters();
}

/// The inbound link from `node` has ended. Its subscriptions stay for now.
pub(super) fn on_link_session_ended(ctx: &Arc<Inbound>, node: NodeId) {
    // The peer may have crashed between a write and its notice.
    ctx.delivery.topics.record_link_change();
    ctx.env.peers.ledger(node, Ledger::on_inbound_ended);
    // Must follow the previous line, so that a response still in flight is no longer trusted.
    ctx.env.peers.tail_users.lock().forget_node(node);
    update_notification_coverage(ctx);
    if ctx.env.ring.table().slots.iter().all(|slot| slot.owner != node) {
        // A node that has handed its slots over may never return, and no takeover reads its mark.
        rescan::schedule_if_marked(ctx, node);
        drop_counts(ctx, node);
    }
}

/// Must be called once a second.
pub(super) fn drop_expired_peers(ctx: &Inbound) {
    let grace_ms = GRACE_MAX.min(ctx.env.config.offline_after).as_millis() as u64;
    for node in ctx.env.peers.nodes_where(Ledger::is_keeping) {
        let _links = ctx.link_changes.lock();
        if let Some(since_ms) = ctx.env.peers.ledger(node, |ledger, now_ms| ledger.expire(grace_ms, now_ms)) {
            drop_peer(ctx, node, since_ms);
        }
    }
}

/// Drops the node's subscriptions, watches, counts and attachments. `since_ms` is when its link ended.
fn drop_peer(ctx: &Inbound, node: NodeId, since_ms: u64) {
    let is_on_node = |connection: ConnectionId| ctx.env.peers.remote_connection(connection).is_some_and(|(owner, _)| owner == node);
    for (user, Attachment { connection, .. }) in ctx.presence.attachments_matching(is_on_node) {
        crate::connect::disconnect::detach_at_session_owner(&ctx.connector, user, connection, since_ms);
    }
    ctx.subscribers.remove_node(node);
    ctx.presence.remove_node_watches(node);
    ctx.relay.remove_node(node);
}

/// For a silent node whose sessions have moved. Their new owners count the same users.
fn drop_counts(ctx: &Inbound, node: NodeId) {
    ctx.relay.remove_node(node);
    ctx.env.peers.ledger(node, |ledger, _| ledger.invalidate(Topic::Counts));
}

/// Acts on the differences between `previous` and the ring's current table. It notifies the actors of slots that this node gained or lost.
/// For every changed slot, it also resends forwarded requests, resubscribes to rooms and reattaches connections at the current owner.
pub fn apply_table(ctx: &Arc<Inbound>, previous: &Table) {
    let diff = reroute(ctx, previous);
    renew_moved(ctx, previous, diff);
}

/// Like `apply_table`, but the takeovers and the resent requests run before this thread scans the node's users and rooms.
pub(crate) async fn apply_table_yielding(ctx: &Arc<Inbound>, previous: &Table) {
    let diff = reroute(ctx, previous);
    // The new owner of a lost slot is about to ask for the sessions that the second step stages.
    if diff.lost.is_empty() {
        tokio::task::yield_now().await;
    }
    renew_moved(ctx, previous, diff);
}

/// The part of a table change that waiting requests need. Its cost does not depend on the number of connections.
fn reroute(ctx: &Arc<Inbound>, previous: &Table) -> TableDiff {
    ctx.env.peers.set_table_version(ctx.env.ring.version());
    let diff = TableDiff::between(previous, &ctx.env.ring.table(), ctx.env.ring.node());
    // Slots go first, because rooms are waiting for them.
    for slot in &diff.placed {
        let _ =
            ctx.env.router.slot(*slot).cast(SlotMessage::PlacementChanged { previous_owner: previous.slots[usize::from(slot.0)].owner });
    }
    ctx.early.release_ready(ctx);
    if !diff.changed.is_empty() {
        ctx.rooms.forwards.mark_for_resend(|_, slot| diff.changed.contains(&slot));
        ctx.rooms.forwards.resend(&ctx.rooms);
    }
    diff
}

fn renew_moved(ctx: &Arc<Inbound>, previous: &Table, TableDiff { changed, lost, .. }: TableDiff) {
    ctx.sessions.init_ownership();
    update_notification_coverage(ctx);
    if changed.is_empty() {
        return;
    }
    let previous_owner = |slot: SlotId| previous.slots[usize::from(slot.0)].owner;
    if !lost.is_empty() {
        ctx.sessions.stage_for_handover(&lost, |slot| previous.slots[usize::from(slot.0)].grant);
    }
    // Deliveries wait for the subscriptions, so those precede the other scans.
    ctx.subscribers.renew_slots(&ctx.reader, changed.iter().copied());
    ctx.relay.on_sessions_moved();
    // State that was reported under a later table is preserved.
    ctx.relay.release_rooms(previous.version, &|room| changed.contains(&ctx.reader.slot(room)));
    let previous_owners: HashSet<NodeId> = changed.iter().copied().map(previous_owner).collect();
    {
        let _links = ctx.link_changes.lock();
        let silent = ctx.env.peers.nodes_where(Ledger::is_keeping);
        silent.into_iter().filter(|node| previous_owners.contains(node)).for_each(|node| drop_counts(ctx, node));
    }
    if !lost.is_empty() {
        let is_local = |connection| ctx.env.peers.remote_connection(connection).is_none();
        ctx.delivery
            .update_online_counts(ctx.presence.release_sessions(|user| lost.contains(&ctx.env.router.session_slot(user)), is_local));
    }
    let now_ms = ctx.env.router.elapsed_ms();
    let long_outages = ctx.env.peers.nodes_where(|ledger| ledger.is_outage_long(now_ms));
    renew_signals_and_sessions(ctx, &changed, |slot| long_outages.contains(&previous_owner(slot)));
    let table = ctx.env.ring.table();
    // An owner that did not hand its slot over may have failed with unconfirmed changes.
    let taken_over = changed.iter().filter(|slot| table.slots[usize::from(slot.0)].from.is_none());
    let failed = taken_over.copied().map(previous_owner).filter(|node| *node != ctx.env.ring.node());
    ctx.env.peers.failed_owners.send_replace(failed.clone().collect());
    failed.for_each(|node| rescan::schedule_if_marked(ctx, node));
    on_new_route(ctx, |slot| changed.contains(&slot));
    // Notifications to the former session owners were lost if those had the new table first.
    resend_membership_changes(ctx, |user| changed.contains(&ctx.env.router.session_slot(user)));
}

/// Registers this node's state in these topics at `owner` again.
pub(super) fn renew(ctx: &Inbound, owner: NodeId, topics: Vec<Topic>) {
    let is_outage_long = ctx.env.peers.ledger(owner, |ledger, now_ms| ledger.is_outage_long(now_ms));
    let mut rooms = Vec::new();
    let mut watched = Vec::new();
    let mut users = HashSet::new();
    let mut connections = HashSet::new();
    for topic in topics {
        match topic {
            Topic::Everything => {
                let slots = (0..ctx.env.ring.slots()).map(SlotId).filter(|slot| ctx.env.ring.placement(*slot).owner == owner);
                let slots: HashSet<SlotId> = slots.collect();
                ctx.subscribers.renew_slots(&ctx.reader, slots.iter().copied());
                renew_signals_and_sessions(ctx, &slots, |_| is_outage_long);
            }
            Topic::Counts => ctx.relay.resend_counts(&|room| ctx.reader.owner(room) == Some(owner)),
            Topic::Room(room) => rooms.push(room),
            Topic::Online(room) => ctx.relay.schedule_count(room),
            Topic::Viewers(room) => ctx.relay.add_viewers(room, 0),
            Topic::Receipts(room) => ctx.delivery.resend_receipts_of(room),
            Topic::Status(user) => watched.push(user),
            Topic::Session(user) => _ = users.insert(user),
            Topic::Connection(connection) => _ = connections.insert(connection),
            Topic::Detached(user, connection) if ctx.presence.has(user, connection) => {}
            Topic::Detached(user, connection) => _ = ctx.env.peers.send(owner, &PeerMessage::Detached { user, connection }),
        }
    }
    ctx.subscribers.renew_rooms(&ctx.reader, owner, rooms);
    // This also watches again those who still have a watcher.
    ctx.delivery.unwatch(watched);
    if !connections.is_empty() {
        users.extend(ctx.presence.attachments_matching(|connection| connections.contains(&connection)).into_iter().map(|(user, _)| user));
    }
    let users = users.into_iter().map(|user| (user, ctx.env.peers.forwarded_markers.lock(user.as_bytes()).of(user))).collect();
    reattach(ctx, users, |_| is_outage_long);
}

/// Renews all but the subscriptions in these slots. `needs_refresh` selects those whose session owner was unreachable for long.
fn renew_signals_and_sessions(ctx: &Inbound, slots: &HashSet<SlotId>, needs_refresh: impl Fn(SlotId) -> bool) {
    let is_affected = |user| slots.contains(&ctx.env.router.session_slot(user));
    let is_affected_room = |room: RoomId| slots.contains(&ctx.reader.slot(room));
    ctx.relay.resend_counts(&is_affected_room);
    ctx.delivery.resend_receipts(&is_affected_room);
    ctx.delivery.watch(ctx.presence.watched(is_affected));
    let mut users: HashMap<_, _> = ctx.env.peers.forwarded_markers.each().flat_map(|markers| markers.matching(is_affected)).collect();
    let attached = ctx.presence.attachments_matching(|connection| ctx.env.peers.remote_connection(connection).is_none());
    attached.into_iter().filter(|(user, _)| is_affected(*user)).for_each(|(user, _)| _ = users.entry(user).or_default());
    reattach(ctx, users, needs_refresh);
}

/// Queues a reattachment for each user. Their recent markers go with the job, because they may expire before it runs.
fn reattach(ctx: &Inbound, users: HashMap<UserId, Vec<ForwardedMarker>>, needs_refresh: impl Fn(SlotId) -> bool) {
    let mut jobs = ctx.env.peers.jobs.lock();
    for (user, markers) in users {
        let slot = ctx.env.router.session_slot(user);
        jobs.add(slot, Job::Reattach(user), Details { needs_refresh: needs_refresh(slot), needs_replay: true, markers });
    }
    ctx.env.peers.jobs_changed.notify_one();
}
