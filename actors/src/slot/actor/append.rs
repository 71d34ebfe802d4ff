//! Sends appends to the store, returns their results to the core, and passes committed events to the rooms.

use std::collections::HashMap;
use std::sync::Arc;

use ractor::ActorRef;
use schema::peer::trace::Step;
use schema::{Event, RoomId};
use store::{Append, Appended, Error};
use tokio::time::Instant;

use super::{SlotMessage, State, sleep_ms};
use crate::clock::now_ms;
use crate::journal::budget::Reservation;
use crate::room::RoomMessage;
use crate::slot::SlotContext;
use crate::telemetry::metrics::metrics;

/// The tail length at which the projector is woken.
const PROJECTOR_WAKEUP_EVENTS: usize = 64;

impl State {
    /// A retry passes its existing reservation in the tail budget. A new append waits for one.
    pub(super) fn append(&self, myself: &ActorRef<SlotMessage>, append: Append, reserved: Option<Reservation>, delay_ms: u64) {
        let (ctx, activation, myself) = (self.ctx.clone(), self.activation, myself.clone());
        let (bytes, events) = (self.core.in_flight_bytes(), self.core.in_flight());
        events.iter().for_each(|event| ctx.subscribers.tracer.record_event(event, || Step::Appending { events: events.len() as u32 }));
        tokio::spawn(async move {
            sleep_ms(delay_ms).await;
            let reserved = match reserved {
                Some(reserved) => reserved,
                None => reserve(&ctx, bytes).await,
            };
            let (slot, grant, requested_at) = (append.slot, append.epoch >> 16, Instant::now());
            let answer = ctx.journal.append(append).await;
            metrics().append_seconds.record(requested_at.elapsed());
            if matches!(answer, Ok(Appended::Applied)) {
                ctx.reader.slot_tail(slot).confirm(grant, requested_at);
            }
            if matches!(answer, Err(Error::Unknown(_))) {
                metrics().append_unknown.increment(1);
            }
            let _ = myself.cast(SlotMessage::Appended { activation, answer, reserved });
        });
    }

    /// Adds a committed block to the tail, notifies the commit listeners, and passes each room its events to acknowledge and broadcast.
    pub(super) fn on_applied(&mut self, block: u64, events: Vec<Arc<Event>>) {
        metrics().applied.increment(events.len() as u64);
        metrics().messages.increment(events.iter().filter(|event| event.body.is_message()).count() as u64);
        metrics().block_events.record(events.len() as f64);
        events.iter().for_each(|event| self.ctx.subscribers.tracer.record_event(event, || Step::Durable {}));
        self.ctx.reader.slot_tail(self.slot).push(block, events.clone());
        self.ctx.reader.commits().notify(|listener| listener.committed(self.slot, &events));
        let rooms = group_by_room(events);
        let (mut hot, now_ms) = (self.ctx.hot.lock(), now_ms());
        rooms.iter().for_each(|(room, events)| hot.count(*room, events.len() as u32, now_ms));
        drop(hot);
        for (room, events) in rooms {
            match self.rooms.get(&room) {
                Some(cell) => drop(cell.send_message(RoomMessage::Applied(events))),
                // The room's actor has stopped, but its events are committed. Broadcast them here; its next activation reads them.
                None => self.ctx.rooms.publish(room, &events),
            }
        }
        if self.core.tail_events() >= PROJECTOR_WAKEUP_EVENTS {
            self.ctx.bell.notify_one();
        }
    }
}

async fn reserve(ctx: &SlotContext, bytes: usize) -> Reservation {
    let (budget, bytes_max) = (ctx.reader.tail_budget(), ctx.config.node_tail_bytes_max);
    if let Some(reserved) = budget.try_reserve(bytes, bytes_max) {
        return reserved;
    }
    ctx.bell.notify_one();
    budget.reserve(bytes, bytes_max).await
}

/// Groups events by room, in order. Consecutive events of one room, the most common case, need no lookup.
pub(super) fn group_by_room(events: Vec<Arc<Event>>) -> Vec<(RoomId, Vec<Arc<Event>>)> {
    let mut rooms: Vec<(RoomId, Vec<Arc<Event>>)> = Vec::new();
    let mut indexes: HashMap<RoomId, usize> = HashMap::new();
    for event in events {
        match rooms.last_mut() {
            Some((room, room_events)) if *room == event.room => room_events.push(event),
            _ => {
                let index = *indexes.entry(event.room).or_insert_with(|| {
                    rooms.push((event.room, Vec::new()));
                    rooms.len() - 1
                });
                rooms[index].1.push(event);
            }
        }
    }
    rooms
}
