//! Sends appends to the store, returns their results to the core, and passes committed events to the rooms.

use std::sync::{Arc, Weak};

use schema::hash::FastMap;
use schema::peer::trace::Step;
use schema::{Event, RoomId};
use store::{Append, Appended, Error};
use tokio::time::Instant;
use uuid::Uuid;

use super::{SharedState, State, sleep_ms};
use crate::clock::now_ms;
use crate::journal::budget::Reservation;
use crate::room::RoomMessage;
use crate::slot::SlotContext;
use crate::telemetry::metrics::metrics;

/// The tail length at which the projector is woken.
const PROJECTOR_WAKEUP_EVENTS: usize = 64;

impl State {
    /// A retry passes its existing reservation in the tail budget. A new append waits for one.
    pub(super) fn append(&self, append: Append, reserved: Option<Reservation>, delay_ms: u64) {
        debug_assert_eq!(Some(append.epoch), self.epoch(), "only the current activation appends");
        let ctx = &self.ctx;
        let shared = self.shared.clone();
        let activation = self.activation;
        let bytes = self.core.in_flight_bytes();
        let events = self.core.in_flight();
        events.iter().for_each(|event| ctx.subscribers.tracer.record_event(event, || Step::Appending { events: events.len() as u32 }));
        match reserved.or_else(|| ctx.tails.budget.try_reserve(bytes, ctx.env.config.node_tail_bytes_max)) {
            Some(reserved) if delay_ms == 0 => start_append(ctx, shared, activation, append, reserved),
            reserved => {
                let ctx = ctx.clone();
                tokio::spawn(async move {
                    sleep_ms(delay_ms).await;
                    let reserved = match reserved {
                        Some(reserved) => reserved,
                        None => reserve(&ctx, bytes).await,
                    };
                    start_append(&ctx, shared, activation, append, reserved);
                });
            }
        }
    }

    /// Starts the gap that follows the new append `batch`, if the node has one.
    pub(super) fn start_gap(&mut self, batch: Uuid) {
        let gap_ms = self.ctx.tails.commits.append_gap.current_ms(|| self.ctx.env.peers.uptime.elapsed_ms());
        if gap_ms == 0 {
            return;
        }
        self.core.start_gap();
        let shared = self.shared.clone();
        tokio::spawn(async move {
            sleep_ms(gap_ms).await;
            if let Some(shared) = shared.upgrade() {
                shared.end_gap(batch).await;
            }
        });
    }

    /// Adds a committed block to the tail, notifies the commit listeners, and passes each room its events to acknowledge and broadcast.
    pub(super) fn on_applied(&mut self, block: u64, events: Vec<Arc<Event>>) {
        self.backoff_ms.reset();
        metrics().applied.increment(events.len() as u64);
        metrics().messages.increment(events.iter().filter(|event| event.body.is_message()).count() as u64);
        metrics().block_events.record(events.len() as f64);
        events.iter().for_each(|event| self.ctx.subscribers.tracer.record_event(event, || Step::Durable {}));
        let tail = self.ctx.tails.slot(self.slot);
        debug_assert!(tail.is_continued_by(block, &events), "block {block} skips, repeats or reorders a block or a seq");
        tail.push(block, events.clone());
        self.ctx.tails.commits.notify(|listener| listener.committed(self.slot, &events));
        tail.mark_reported();
        let now_ms = now_ms();
        for_each_room(events, |room, events| {
            self.hot.count(room, events.len() as u32, now_ms);
            match self.rooms.get(&room) {
                Some(handle) => handle.deliver(RoomMessage::Applied(events)),
                // The room's actor has stopped, but its events are committed. Broadcast them here; its next activation reads them.
                None => self.ctx.rooms.publish(room, &events),
            }
        });
        if self.core.tail_events() >= PROJECTOR_WAKEUP_EVENTS {
            self.ctx.projector_wakeup.notify_one();
        }
    }
}

fn start_append(ctx: &Arc<SlotContext>, shared: Weak<SharedState>, activation: u16, append: Append, reserved: Reservation) {
    let journal = ctx.journal.clone();
    let slot = append.slot;
    let grant = append.epoch >> 16;
    let requested_at = Instant::now();
    // The context owns the journal, which the callback must not keep alive.
    let ctx = Arc::downgrade(ctx);
    let done = move |answer: Result<Appended, Error>| {
        let Some(ctx) = ctx.upgrade() else { return };
        let duration = requested_at.elapsed();
        metrics().append_seconds.record(duration);
        ctx.tails.commits.append_gap.record_append(duration);
        match answer {
            Ok(Appended::Applied) => ctx.tails.slot(slot).confirm(grant, requested_at),
            Err(Error::Unknown(_)) => metrics().append_unknown.increment(1),
            _ => {}
        }
        if let Some(shared) = shared.upgrade() {
            shared.appended(activation, answer, reserved);
        }
    };
    journal.start_append(append, Box::new(done));
}

async fn reserve(ctx: &SlotContext, bytes: usize) -> Reservation {
    ctx.projector_wakeup.notify_one();
    ctx.tails.budget.reserve(bytes, ctx.env.config.node_tail_bytes_max).await
}

/// Visits each room's events, in order. A block of one room, the most common case, needs no allocation.
pub(super) fn for_each_room(events: Vec<Arc<Event>>, mut visit: impl FnMut(RoomId, Vec<Arc<Event>>)) {
    let Some(first) = events.first().map(|event| event.room) else { return };
    if events.iter().all(|event| event.room == first) {
        return visit(first, events);
    }
    let mut rooms: Vec<(RoomId, Vec<Arc<Event>>)> = Vec::new();
    let mut indexes: FastMap<RoomId, usize> = FastMap::default();
    for event in events {
        let index = *indexes.entry(event.room).or_insert_with(|| {
            rooms.push((event.room, Vec::new()));
            rooms.len() - 1
        });
        rooms[index].1.push(event);
    }
    rooms.into_iter().for_each(|(room, events)| visit(room, events));
}
