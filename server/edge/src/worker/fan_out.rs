//! Writes a room's events to its connections. A large room is processed in slices, and the worker reads its sockets between slices.
//!
//! Invariant: no connection leaves a room while a fan-out is unfinished.

use std::ops::Range;
use std::rc::Rc;

use actors::worker_queue::EncodedEvent;
use schema::hash::FastMap;
use schema::{RoomId, UserId};

use super::IoWorker;
use super::attention::Ephemeral;
use super::batch::{FrameBatch, Kind};
use super::feed::Feed;
use crate::outbox::{Class, Pull};
use crate::tick::LARGE_ROOM;

#[derive(Default)]
pub(super) struct FanOut {
    pub room: RoomId,
    pub batches: Vec<Rc<FrameBatch>>,
    /// What replaces `batches` for the connections that need other frames, usually only the later events.
    pub late: FastMap<u32, Rc<[Rc<FrameBatch>]>>,
    pub ephemerals: Vec<Ephemeral>,
    /// The member who leaves the room after these events.
    pub removed: Option<UserId>,
    /// The positions in the room's list that remain, from the first slice on. Later subscribers start after these events.
    pub remaining: Option<Range<usize>>,
    /// Whether the fan-out runs in the background. If so, each slice also gets the room's held events, which directly follow these.
    pub is_in_background: bool,
}

impl IoWorker {
    /// Returns the fan-out for a room's next events, or `None` if they wait for the room's tick. After a gap in the seqs, the room's
    /// connections switch to pull mode instead (see `outbox`).
    pub(super) fn accept_events(&mut self, room: RoomId, events: Vec<EncodedEvent>, removed: Option<UserId>) -> Option<FanOut> {
        let number = self.rooms.number(room)?;
        let first_seq = events.iter().find_map(|event| event.events().first()).map(|event| event.seq);
        let head = &mut self.rooms.at(number).head;
        let previous_head = std::mem::replace(head, last_seq(&events).unwrap_or(0).max(*head));
        let pull = Pull { room: number, head: *head, open: false };
        if previous_head > 0 && first_seq.is_some_and(|seq| seq > previous_head + 1) {
            self.discard_held_events(room);
            return Some(FanOut { room, batches: vec![FrameBatch::pull(pull)], removed, ..FanOut::default() });
        }
        let is_quiet = self.is_quiet(number, events.len());
        if self.must_wait(room, number) {
            self.hold_events(room, events);
            removed.into_iter().for_each(|user| self.remove_member(room, user));
            return self.take_tick_if_full(room);
        }
        self.record_write(room, number);
        let batches = self.build_batches(number, events);
        batches.iter().for_each(|batch| batch.skips_hold.set(is_quiet));
        Some(FanOut { room, batches, removed, ..FanOut::default() })
    }

    /// Groups the room's events into batches of one buffer each. `number` is the room's worker-local number. If the feeds differ, each
    /// has its own batches, which are encoded only if a connection needs them.
    pub(super) fn build_batches(&mut self, number: u32, events: Vec<EncodedEvent>) -> Vec<Rc<FrameBatch>> {
        if events.is_empty() {
            return Vec::new();
        }
        let head = self.rooms.at(number).head;
        let kind = |events: &[EncodedEvent]| Kind::Chunk(Class::Durable { room: number, head: last_seq(events).unwrap_or(head) });
        let bytes_max = self.shared.limits.coalesce_bytes_max;
        if events.iter().all(|event| Feed::ALL.iter().all(|feed| feed.includes(event))) {
            return FrameBatch::split(events, None, bytes_max, kind);
        }
        let mut batches = Vec::new();
        for feed in Feed::ALL {
            let included: Vec<EncodedEvent> = events.iter().filter(|event| feed.includes(event)).cloned().collect();
            if !included.is_empty() {
                batches.extend(FrameBatch::split(included, Some(feed), bytes_max, kind));
            }
        }
        batches
    }

    /// Queues the output for up to `budget` more connections; `flush_writes` writes it. Returns whether the fan-out is complete.
    pub(super) fn fan_out_slice(&mut self, fan_out: &mut FanOut, budget: &mut usize) -> bool {
        let Some(number) = self.rooms.number(fan_out.room) else { return true };
        if self.rooms.at(number).members.len() >= LARGE_ROOM {
            fan_out.batches.iter().for_each(|batch| batch.skips_hold.set(true));
        }
        let durable: Vec<u32> = fan_out.batches.iter().map(|batch| self.delivery.add(batch.clone())).collect();
        let ephemeral: Vec<u32> = fan_out.ephemerals.iter().map(|ephemeral| self.delivery.add(ephemeral.batch.clone())).collect();
        let members = &self.rooms.at(number).members;
        let remaining = fan_out.remaining.get_or_insert(0..members.len());
        let slice = remaining.start..remaining.end.min(remaining.start + *budget);
        (remaining.start, *budget) = (slice.end, *budget - slice.len());
        let is_complete = remaining.start == remaining.end;
        for &subscriber in &members[slice.clone()] {
            let index = subscriber.index();
            if !self.slab.at(index).accepts_events() {
                continue;
            }
            let feed = Feed::of(subscriber, self.slab.at(index).level);
            match fan_out.late.get(&index) {
                None => self.delivery.add_feed_recipient(index, feed, &durable),
                Some(batches) => self.delivery.send_feed(index, feed, batches),
            }
            for (event, batch) in fan_out.ephemerals.iter().zip(&ephemeral) {
                if event.recipients.include(subscriber, &mut self.slab) {
                    self.delivery.add_recipient(index, *batch);
                }
            }
        }
        if fan_out.is_in_background {
            self.send_held_events_to_slice(fan_out.room, number, slice);
        }
        if is_complete {
            fan_out.removed.into_iter().for_each(|user| self.remove_member(fan_out.room, user));
        }
        is_complete
    }
}

fn last_seq(events: &[EncodedEvent]) -> Option<u64> {
    events.iter().rev().find_map(|event| event.events().last()).map(|event| event.seq)
}
