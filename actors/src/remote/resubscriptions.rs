//! Renews the subscriptions of other nodes after a slot has moved here or their messages were lost. Most of the rooms are idle, so one
//! task per slot compares their heads in one scan and confirms them in one batch per node.
//!
//! Invariant: this work has at most `STORE_CALLS_MAX` store calls in flight, so it cannot crowd out takeovers and requests.
//! Invariant: an active room does not wait for it. Its new events are sent as soon as the request arrives, and so are its recent ones.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Weak};

use cluster::NodeId;
use cluster::recovery::Work;
use futures_util::{StreamExt, stream};
use schema::{RoomId, SlotId};
use store::locks::NodeMutex;
use tokio::sync::Semaphore;

use super::messages::{BACKOFF, SERVING_TIMEOUT, handle_subscribe, subscribe};
use crate::delivery::subscribers::Resubscription;
use crate::remote::Inbound;
use crate::routing::MessageBatches;

const STORE_CALLS_MAX: usize = 8;

pub struct Resubscriptions {
    /// A slot is listed for as long as its task runs.
    slots: NodeMutex<HashMap<SlotId, Queue>>,
    store_calls: Semaphore,
}

#[derive(Default)]
struct Queue {
    /// A repeated request replaces the earlier one.
    requests: BTreeMap<(RoomId, NodeId), Resubscription>,
    /// The newest table version of the senders.
    table: u64,
}

impl Default for Resubscriptions {
    fn default() -> Self {
        Self { slots: NodeMutex::default(), store_calls: Semaphore::new(STORE_CALLS_MAX) }
    }
}

impl Resubscriptions {
    /// Returns the queue's table version. If the queue is empty, removes it, and the slot's task must end.
    fn next_round(&self, slot: SlotId) -> Option<u64> {
        let mut slots = self.slots.lock();
        let table = slots.get(&slot).filter(|queue| !queue.requests.is_empty()).map(|queue| queue.table);
        if table.is_none() {
            slots.remove(&slot);
        }
        table
    }

    fn take(&self, slot: SlotId) -> Vec<Resubscription> {
        let requests = self.slots.lock().get_mut(&slot).map(|queue| std::mem::take(&mut queue.requests));
        requests.unwrap_or_default().into_values().collect()
    }

    fn put_back(&self, slot: SlotId, requests: Vec<Resubscription>) {
        let mut slots = self.slots.lock();
        let queue = slots.entry(slot).or_default();
        for request in requests {
            queue.requests.entry((request.room, request.subscriber)).or_insert(request);
        }
    }
}

/// `table` is the sender's table version.
pub(super) fn handle(ctx: &Arc<Inbound>, table: u64, request: Resubscription) {
    let Some(request) = serve_if_active(ctx, table, request) else { return };
    let slot = ctx.reader.slot(request.room);
    let mut slots = ctx.resubscriptions.slots.lock();
    let is_running = slots.contains_key(&slot);
    let queue = slots.entry(slot).or_default();
    queue.table = queue.table.max(table);
    queue.requests.insert((request.room, request.subscriber), request);
    drop(slots);
    if !is_running {
        tokio::spawn(run(Arc::downgrade(ctx), slot));
    }
}

/// Returns the request unless the subscriber has missed recent events.
fn serve_if_active(ctx: &Arc<Inbound>, table: u64, request: Resubscription) -> Option<Resubscription> {
    // Comes first: an event that the next line does not see is sent to the subscriber.
    ctx.subscribers.add_unconfirmed_subscriber(&ctx.reader, &request);
    if ctx.reader.head_in_memory(request.room).is_none_or(|head| head <= request.view.head) {
        return Some(request);
    }
    handle_subscribe(ctx.clone(), (request.subscriber, table), request.room, request.into());
    None
}

async fn run(ctx: Weak<Inbound>, slot: SlotId) {
    let mut backoff = BACKOFF;
    loop {
        let Some(ctx) = ctx.upgrade() else { return };
        let Some(table) = ctx.resubscriptions.next_round(slot) else { return };
        // The takeover goes first. It also invalidates the views that are being loaded.
        if !ctx.reader.wait_until_caught_up(slot, table, SERVING_TIMEOUT).await {
            if !ctx.env.ring.is_local(slot) {
                // A subscriber that asked the wrong node asks again when it gets the new table.
                drop(ctx.resubscriptions.take(slot));
            }
            continue;
        }
        let requests = ctx.resubscriptions.take(slot).into_iter().filter_map(|request| serve_if_active(&ctx, table, request)).collect();
        if let Some((error, failed)) = renew(&ctx, slot, requests).await {
            tracing::warn!(slot = slot.0, subscriptions = failed.len(), %error, "failed to renew the subscriptions of peers; retrying");
            ctx.resubscriptions.put_back(slot, failed);
            drop(ctx);
            tokio::time::sleep(backoff.next_jittered(rand::random())).await;
        }
    }
}

/// After a temporary failure, returns it with the requests that remain.
async fn renew(ctx: &Inbound, slot: SlotId, requests: Vec<Resubscription>) -> Option<(store::Error, Vec<Resubscription>)> {
    let requests = confirm_unchanged(ctx, requests);
    if requests.is_empty() {
        return None;
    }
    let permit = admit(ctx, requests.len()).await;
    // After any other error the rooms are read one by one, so that a damaged row affects only its room.
    if let Err(error @ store::Error::Unknown(_)) = ctx.subscribers.adopt_views(&ctx.reader, slot, &requests).await {
        return Some((error, requests));
    }
    drop(permit);
    let changed = confirm_unchanged(ctx, requests);
    let renewals: Vec<_> = changed.iter().map(|request| renew_changed(ctx, request.clone())).collect();
    let mut results = stream::iter(renewals).buffered(STORE_CALLS_MAX).enumerate();
    while let Some((index, result)) = results.next().await {
        match result {
            Ok(()) => {}
            Err(error @ store::Error::Unknown(_)) => return Some((error, changed[index..].to_vec())),
            Err(error) => tracing::warn!(room = %changed[index].room, %error, "failed to subscribe a peer to a room; the peer will retry"),
        }
    }
    None
}

async fn admit(ctx: &Inbound, rooms: usize) -> impl Send {
    (ctx.resubscriptions.store_calls.acquire().await, ctx.env.peers.recovery.admit(Work::Renewal, rooms).await)
}

async fn renew_changed(ctx: &Inbound, request: Resubscription) -> Result<(), store::Error> {
    let _permit = admit(ctx, 1).await;
    if ctx.reader.owner(request.room).is_some() {
        return Ok(());
    }
    subscribe(ctx, request.subscriber, request.room, request.into()).await
}

/// Returns the other requests.
fn confirm_unchanged(ctx: &Inbound, mut requests: Vec<Resubscription>) -> Vec<Resubscription> {
    let mut batches = MessageBatches::default();
    let mut counts = Vec::new();
    requests.retain(|request| {
        let online = ctx.subscribers.confirm_if_unchanged(&ctx.reader, request, &mut batches);
        counts.extend(online.map(|online| (request.room, online)));
        online.is_none()
    });
    batches.send(&ctx.env.peers);
    for (room, online) in counts {
        // A newer count may have overtaken the batch.
        if online == 0 || ctx.subscribers.view(room).is_some_and(|view| view.online != online) {
            ctx.delivery.schedule_online_count(room);
        }
    }
    requests
}
