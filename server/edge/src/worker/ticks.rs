//! Holds the output of busy rooms until their next tick. `edge::tick` decides when that is.
//!
//! A subscription that starts or ends during a tick does not end the tick, because viewers come and go all the time. The tick instead
//! records how many of its events each such connection does not need. It does the same for those that got them with an earlier fan-out.

use std::collections::hash_map::Entry;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::rc::Rc;

use actors::trace::WriteTrace;
use actors::worker_queue::EncodedEvent;
use hubbub_config::limits::Limits;
use schema::RoomId;
use schema::hash::FastMap;

use super::IoWorker;
use super::attention::Ephemeral;
use super::batch::FrameBatch;
use super::fan_out::FanOut;
use super::feed::Feed;
use super::work::Work;
use crate::tick::{Pace, tick_ms};

/// A tick ends early at this many events, so that one tick fits into an outbox.
const EVENTS_MAX: usize = 512;
/// Or at this share of an outbox's bytes.
const OUTBOX_SHARE: usize = 2;

#[derive(Default)]
pub(super) struct Ticks {
    paces: FastMap<RoomId, Pace>,
    held: FastMap<RoomId, Held>,
    /// The end of each tick in `held`, unless it is already in the work queue.
    due: BTreeSet<(u64, RoomId)>,
    /// The rooms whose viewers have been sent totals. Most of their connections get no reactions, so a frame of those counts as one
    /// event. Otherwise they would end a tick during the previous one's fan-out, and every other room would wait for that.
    with_totals: HashSet<RoomId>,
}

#[derive(Default)]
struct Held {
    due_ms: u64,
    events: Vec<EncodedEvent>,
    /// The number of room events and their estimated size. One `EncodedEvent` may hold many.
    count: usize,
    bytes: usize,
    /// By connection, the number of `events` that it has or must not get.
    skipped: FastMap<u32, usize>,
    ephemerals: Vec<Ephemeral>,
    traces: Vec<WriteTrace>,
}

impl Held {
    /// Whether the output reaches one `divisor`th of a tick's limit.
    fn reaches(&self, limits: &Limits, divisor: usize) -> bool {
        self.count * divisor >= EVENTS_MAX.min(limits.outbox_frames_max) || self.bytes * divisor >= limits.outbox_bytes_max / OUTBOX_SHARE
    }
}

impl Ticks {
    pub(crate) fn next_due_ms(&self) -> Option<u64> {
        self.due.first().map(|(due_ms, _)| *due_ms)
    }

    pub(crate) fn is_in_progress(&self, room: RoomId) -> bool {
        self.held.contains_key(&room)
    }

    /// Called when the room has no connection left.
    pub fn remove_room(&mut self, room: RoomId) {
        self.paces.remove(&room);
        self.with_totals.remove(&room);
        self.take(room);
    }

    fn take(&mut self, room: RoomId) -> Option<Held> {
        self.held.remove(&room).inspect(|held| _ = self.due.remove(&(held.due_ms, room)))
    }

    /// Makes a connection that has just subscribed skip the events that are held now.
    pub(crate) fn skip_held(&mut self, room: RoomId, index: u32) {
        self.held.get_mut(&room).into_iter().for_each(|held| _ = held.skipped.insert(index, held.events.len()));
    }

    /// Returns the value if the room has no tick in progress.
    pub(crate) fn hold_ephemeral(&mut self, room: RoomId, ephemeral: Ephemeral) -> Option<Ephemeral> {
        let Some(held) = self.held.get_mut(&room) else { return Some(ephemeral) };
        held.count += 1;
        held.ephemerals.push(ephemeral);
        None
    }
    /// Returns the value if the room has no tick in progress.
    pub(crate) fn hold_trace(&mut self, room: RoomId, trace: WriteTrace) -> Option<WriteTrace> {
        let Some(held) = self.held.get_mut(&room) else { return Some(trace) };
        held.traces.push(trace);
        None
    }
}

impl IoWorker {
    pub(super) fn tick_ms(&mut self, number: u32) -> Option<u64> {
        tick_ms(self.rooms.at(number).members.len(), self.shared.limits.tick_ms)
    }

    /// Returns whether the room's output must be held, and starts its tick if none is in progress.
    pub(super) fn must_wait(&mut self, room: RoomId, number: u32) -> bool {
        if self.ticks.is_in_progress(room) {
            return true;
        }
        let due_ms = self.tick_ms(number).and_then(|tick_ms| Some(self.ticks.paces.get(&room)?.next_write_ms(tick_ms)));
        let due_ms = due_ms.unwrap_or(0);
        if due_ms <= self.now_ms && !self.is_in_background(room) {
            return false;
        }
        self.ticks.held.insert(room, Held { due_ms, ..Held::default() });
        self.ticks.due.insert((due_ms, room));
        true
    }

    pub(super) fn record_write(&mut self, room: RoomId, number: u32) {
        if let Some(tick_ms) = self.tick_ms(number) {
            self.ticks.paces.entry(room).or_default().record_write(self.now_ms, tick_ms);
        }
    }

    pub(super) fn hold_events(&mut self, room: RoomId, events: Vec<EncodedEvent>) {
        if events.iter().any(|event| event.event().updated_snapshot().is_some()) {
            self.ticks.with_totals.insert(room);
        }
        let has_totals = self.ticks.with_totals.contains(&room);
        let held = self.ticks.held.get_mut(&room).expect("`must_wait` has started the tick");
        held.count += if has_totals { events.len() } else { events.iter().map(|event| event.events().len()).sum() };
        held.bytes += events.iter().map(|event| super::batch::estimated_bytes(event.event())).sum::<usize>();
        held.events.extend(events);
    }

    /// For a room whose connections will fetch these events from history.
    pub(super) fn discard_held_events(&mut self, room: RoomId) {
        if let Some(held) = self.ticks.held.get_mut(&room) {
            held.events.clear();
            held.skipped.clear();
        }
    }

    /// Sends one connection the held events that it lacks, because its subscription is about to end or restart.
    pub(super) fn send_held_events(&mut self, room: RoomId, number: u32, index: u32) {
        let Some(held) = self.ticks.held.get_mut(&room) else { return };
        let skipped = held.skipped.insert(index, held.events.len()).unwrap_or(0);
        let events = held.events[skipped..].to_vec();
        if self.slab.at(index).accepts_events()
            && let Some((_, subscriber)) = self.subscriber_in(index, room)
        {
            let feed = Feed::of(subscriber, self.slab.at(index).level);
            let batches = self.build_batches(number, events);
            self.delivery.send_feed(index, feed, &batches);
        }
    }

    /// Sends the held events to a slice of an unfinished fan-out. They share its write, and need not wait for the next tick.
    pub(super) fn send_held_events_to_slice(&mut self, room: RoomId, number: u32, slice: Range<usize>) {
        // A full tick and half of another still fit into an outbox.
        let held = self.ticks.held.get(&room).filter(|held| !held.events.is_empty() && !held.reaches(&self.shared.limits, 2));
        let Some(events) = held.map(|held| held.events.clone()) else { return };
        let count = events.len();
        let batches: Vec<u32> = self.build_batches(number, events).into_iter().map(|batch| self.delivery.add(batch)).collect();
        let Some(held) = self.ticks.held.get_mut(&room) else { return };
        for &subscriber in &self.rooms.at(number).members[slice] {
            let index = subscriber.index();
            if let (true, Entry::Vacant(skipped)) = (self.slab.at(index).accepts_events(), held.skipped.entry(index)) {
                skipped.insert(count);
                self.delivery.add_feed_recipient(index, Feed::of(subscriber, self.slab.at(index).level), &batches);
            }
        }
    }

    /// Queues the end of each tick that is due, unless its room is still being written.
    pub(super) fn queue_due_ticks(&mut self) {
        let busy = self.background.as_ref().map(|fan_out| fan_out.room);
        let due = self.ticks.due.extract_if(..(self.now_ms + 1, RoomId::default()), |(_, room)| Some(*room) != busy);
        self.work_queue.extend(due.map(|(_, room)| Work::Tick(room)));
    }

    pub(super) fn take_tick_if_full(&mut self, room: RoomId) -> Option<FanOut> {
        self.ticks.held.get(&room)?.reaches(&self.shared.limits, 1).then(|| self.take_tick(room))?
    }

    /// Ends the room's tick. Each batch is encoded once, for all connections that need the same events.
    pub(super) fn take_tick(&mut self, room: RoomId) -> Option<FanOut> {
        let Held { events, skipped, ephemerals, traces, .. } = self.ticks.take(room)?;
        let number = self.rooms.number(room)?;
        self.metrics.ticks.increment(1);
        if !events.is_empty() {
            self.record_write(room, number);
        }
        for writing in traces {
            self.work_queue.push_front(Work::Trace(room, writing));
        }
        let mut suffixes: HashMap<usize, Rc<[Rc<FrameBatch>]>> = HashMap::new();
        let mut suffix =
            |skip: usize| suffixes.entry(skip).or_insert_with(|| self.build_batches(number, events[skip..].to_vec()).into()).clone();
        let late = skipped.into_iter().filter(|(_, skip)| *skip > 0).map(|(index, skip)| (index, suffix(skip))).collect();
        Some(FanOut { room, batches: self.build_batches(number, events), late, ephemerals, ..FanOut::default() })
    }
}
