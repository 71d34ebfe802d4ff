//! The background tasks that send batches, retry forwarded requests, expire peer state and measure the runtime's delay.

use std::collections::HashSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use schema::peer::{Audience, PeerMessage};
use tokio::time::Instant;

use super::{repairs, rescan, resync};
use crate::remote::Inbound;
use crate::routing::STALL_SECONDS;

/// The delay before forwarded requests are sent again after a failed or misdirected send.
const RESEND_DELAY: Duration = Duration::from_millis(20);
/// A notice without data: the sender's runtime is late.
pub(super) const LATE_NOTICE: &str = "node.late";

/// The tasks run until the node is dropped.
pub(super) fn spawn(ctx: &Arc<Inbound>) {
    tokio::spawn(crate::routing::send_batches(Arc::downgrade(&ctx.env.peers)));
    let ctx = Arc::downgrade(ctx);
    tokio::spawn(measure_delay(ctx.clone()));
    tokio::spawn(repairs::run(ctx.clone()));
    tokio::spawn(async move {
        let mut interval = crate::tick::interval(Duration::from_secs(1));
        let mut has_unsent = false;
        loop {
            let Some(strong) = ctx.upgrade() else { return };
            let rooms = strong.rooms.clone();
            drop(strong);
            tokio::select! {
                _ = interval.tick() => {
                    let Some(strong) = ctx.upgrade() else { return };
                    tick(&strong);
                    continue;
                }
                () = rooms.forwards.resend_now.notified() => {}
                () = rooms.forwards.resend_soon.notified(), if !has_unsent => {
                    has_unsent = true;
                    continue;
                }
                () = tokio::time::sleep(RESEND_DELAY), if has_unsent => {}
            }
            has_unsent = rooms.forwards.resend(&rooms);
        }
    });
}

async fn measure_delay(ctx: Weak<Inbound>) {
    while let Some(recovery) = ctx.upgrade().map(|ctx| ctx.env.peers.recovery.clone()) {
        let is_report_due = recovery.sample(crate::tick::next(Duration::from_secs(1))).await;
        if is_report_due && let Some(ctx) = ctx.upgrade() {
            let notice = PeerMessage::Notice { to: Audience::Nodes, kind: LATE_NOTICE.to_owned(), data: String::new() };
            recovery.waiting_peers().into_iter().for_each(|node| _ = ctx.env.peers.send(node, &notice));
        }
    }
}

fn tick(ctx: &Arc<Inbound>) {
    let peers = &ctx.env.peers;
    let subscribers = &ctx.subscribers;
    subscribers.evict_idle(Instant::now());
    subscribers.drop_quiet_receipt_logs();
    ctx.sessions.snapshots.expire(Instant::now());
    peers.handovers.lock().expire(Instant::now());
    peers.expire_forwards();
    ctx.early.release_ready(ctx);
    ctx.rooms.forwards.expire();
    ctx.delivery.fail_forwarded(|requests, now_ms| requests.expired(now_ms));
    repairs::tick(ctx);
    if peers.is_clustered() {
        peers.acknowledge();
        subscribers.retry_subscriptions();
        resync::drop_expired_peers(ctx);
        subscribers.mute_ignored_rooms();
        let reachable = peers.reachable_nodes();
        peers.recovery.set_peer_count(reachable.len());
        let table = ctx.env.ring.table();
        let owners = table.slots.iter().map(|slot| slot.owner);
        let unreachable: HashSet<NodeId> = owners.filter(|owner| *owner != ctx.env.ring.node() && !reachable.contains(owner)).collect();
        if unreachable.is_empty() {
            peers.forwarded_markers.each().for_each(|mut markers| markers.expire());
        }
        let incomplete = peers.notifications.lock().take_incomplete(&unreachable);
        // Receipts that a link has lost may expire before it returns. This attempt fails, so they are stored and held instead.
        for owner in unreachable.iter().filter(|owner| peers.unreachable_seconds(**owner) == STALL_SECONDS) {
            ctx.delivery.resend_receipts(&|room| ctx.reader.owner(room) == Some(*owner));
        }
        peers.unreachable_owners.lock().tick(unreachable);
        rescan::schedule_users(ctx, incomplete);
        peers.received_changes.lock().expire(Instant::now().into_std());
        if !ctx.confirmations.is_retrying() {
            rescan::retry_confirmations(ctx);
        }
    }
}
