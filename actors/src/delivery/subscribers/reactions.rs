//! Applies the decisions of `reaction_buffer.rs`: holds the reactions of large rooms until the relay's next tick. Buffered reactions are
//! already in the view, so they are flushed before any subscription changes.

use std::collections::HashSet;
use std::sync::Arc;

use schema::{Event, RoomId};
use store::locks::NodeMutex;
use tokio::sync::Notify;

use super::broadcast::add_batches;
use super::member_runs::MemberBuffer;
use super::reaction_buffer::{BufferSize, CONNECTIONS_MIN, ReactionBuffer, is_reaction};
use super::{Entry, Outgoing, Subscribers};
use crate::telemetry::metrics::metrics;

/// Limits for all rooms of the node together. Beyond them, reactions are not buffered.
const EVENTS_MAX: usize = 16_384;
const BYTES_MAX: usize = 4 * 1024 * 1024;

/// The total size of the node's reaction buffers, and the rooms that wait for a tick.
#[derive(Default)]
pub(super) struct BufferTotals {
    rooms: NodeMutex<HashSet<RoomId>>,
    size: NodeMutex<BufferSize>,
    started: Arc<Notify>,
}

impl BufferTotals {
    pub(super) fn request_tick(&self, room: RoomId) {
        if self.rooms.lock().insert(room) {
            self.started.notify_one();
        }
    }
    fn has_capacity(&self) -> bool {
        let size = self.size.lock();
        size.events < EVENTS_MAX && size.bytes < BYTES_MAX
    }
    fn change(&self, before: BufferSize, after: BufferSize) {
        let mut size = self.size.lock();
        size.events = size.events + after.events - before.events;
        size.bytes = size.bytes + after.bytes - before.bytes;
        metrics().buffered_reactions.set(size.events as f64);
        metrics().buffered_reaction_bytes.set(size.bytes as f64);
    }
}

/// A room's events that wait for a tick.
pub(super) enum Held {
    Reactions(TrackedBuffer),
    Members(MemberBuffer),
}

/// One room's reaction buffer. Dropping it subtracts its size from the totals.
pub(super) struct TrackedBuffer {
    buffer: ReactionBuffer,
    totals: Arc<BufferTotals>,
}

impl TrackedBuffer {
    fn update<T>(&mut self, update: impl FnOnce(&mut ReactionBuffer) -> T) -> T {
        let before = self.buffer.size();
        let result = update(&mut self.buffer);
        self.totals.change(before, self.buffer.size());
        result
    }
}

impl Drop for TrackedBuffer {
    fn drop(&mut self) {
        self.totals.change(self.buffer.size(), BufferSize::default());
    }
}

impl Entry {
    /// Whether the events end with a reaction that should wait for the tick.
    pub(super) fn should_buffer(&self, fresh: &[&Arc<Event>]) -> bool {
        let connections = || self.workers.iter().map(|(_, count)| count).sum::<u32>();
        fresh.last().is_some_and(|last| is_reaction(last)) && connections() >= CONNECTIONS_MIN
    }

    /// Adds the room's next events to its buffer, and queues those that must not wait for every subscribed I/O worker.
    pub(super) fn buffer_reactions(&mut self, room: RoomId, fresh: &[&Arc<Event>], totals: &Arc<BufferTotals>, outgoing: &mut Outgoing) {
        let should_buffer = self.should_buffer(fresh);
        let has_capacity = totals.has_capacity();
        let held = self.held.get_or_insert_with(|| {
            totals.request_tick(room);
            Box::new(Held::Reactions(TrackedBuffer { buffer: ReactionBuffer::default(), totals: totals.clone() }))
        });
        let Held::Reactions(reactions) = &mut **held else { unreachable!("any other event ends a run of `member` events") };
        let ready = reactions.update(|buffer| buffer.push(fresh, should_buffer && has_capacity));
        let is_empty = reactions.buffer.size() == BufferSize::default();
        if should_buffer && is_empty {
            metrics().reaction_buffer_overflows.increment(1);
        }
        if is_empty {
            self.held = None;
        }
        add_batches(room, &self.workers, &ready.iter().collect::<Vec<_>>(), outgoing);
    }

    pub(super) fn on_ephemeral(&mut self) {
        if let Some(Held::Reactions(reactions)) = self.held.as_deref_mut() {
            reactions.buffer.on_ephemeral();
        }
    }

    pub(super) fn flush_held(&mut self, room: RoomId, outgoing: &mut Outgoing) {
        match self.held.take().as_deref_mut() {
            None => {}
            Some(Held::Reactions(reactions)) => {
                let events = reactions.update(ReactionBuffer::flush);
                add_batches(room, &self.workers, &events.iter().collect::<Vec<_>>(), outgoing);
            }
            Some(Held::Members(buffer)) => {
                buffer.send(room, &self.workers, outgoing);
                self.wake_joins();
            }
        }
    }
}

impl Subscribers {
    /// Sends the room's held events. Must be called before a subscription changes.
    pub(super) fn flush_held(&self, room: RoomId, entry: &mut Entry) {
        let mut outgoing = Outgoing::default();
        entry.flush_held(room, &mut outgoing);
        self.push(outgoing);
    }

    pub(in crate::delivery) fn needs_tick(&self) -> bool {
        !self.buffered.rooms.lock().is_empty()
    }
    /// Notified when `needs_tick` becomes true.
    pub(in crate::delivery) fn tick_signal(&self) -> Arc<Notify> {
        self.buffered.started.clone()
    }

    /// Sends the held events and the totals that are due.
    pub fn tick(&self) {
        let rooms = std::mem::take(&mut *self.buffered.rooms.lock());
        for room in rooms {
            let mut shard = self.shard(room).lock();
            let mut outgoing = Outgoing::default();
            let Some(entry) = shard.get_mut(&room) else { continue };
            match entry.held.as_deref_mut() {
                None => {}
                Some(Held::Reactions(reactions)) => {
                    let events = reactions.update(ReactionBuffer::tick);
                    if !events.is_empty() {
                        entry.held = None;
                        add_batches(room, &entry.workers, &events.iter().collect::<Vec<_>>(), &mut outgoing);
                    }
                }
                Some(Held::Members(buffer)) => {
                    let is_due = buffer.tick();
                    if is_due {
                        entry.flush_held(room, &mut outgoing);
                    }
                }
            }
            if entry.held.is_some() {
                self.buffered.rooms.lock().insert(room);
            }
            entry.announce_totals(room, &mut outgoing);
            self.schedule_totals(room, entry);
            self.push(outgoing);
        }
    }
}
