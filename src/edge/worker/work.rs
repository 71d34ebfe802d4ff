//! Processes the actors' commands for this worker's connections, in order.
//!
//! A room's batches are merged as long as no subscription changes between them. A large room is processed in slices, and the worker reads
//! its sockets between slices. No connection is removed from a room while a fan-out is unfinished.

use std::collections::HashMap;
use std::rc::Rc;

use actors::worker_queue::{Drain, EncodedEvent, EncodedPage, WorkerCommand};
use schema::{CloseCode, ConnectionId, RoomId, ServerEvent, UserId};

use super::IoWorker;
use super::batch::{FrameBatch, Kind, page_frame};
use super::read::may_read;
use crate::edge::WorkerEvent;
use crate::edge::outbox::{Class, Pull};
use crate::edge::slab::{Phase, Slab};

/// The capacity that the inbox and the work queue retain when they are empty.
const RETAINED_CAPACITY: usize = 1024;

pub(super) enum Work {
    Command(WorkerCommand),
    Room {
        room: RoomId,
        events: Vec<EncodedEvent>,
        removed: Option<UserId>,
        /// When the room accepted the oldest event, in Unix milliseconds.
        at_ms: Option<u64>,
        /// Built from `events` when the first slice is processed.
        batches: Vec<Rc<FrameBatch>>,
        removed_connections: Vec<u32>,
        next: usize,
    },
    Ephemeral {
        room: RoomId,
        batch: Rc<FrameBatch>,
        except: Option<ConnectionId>,
        next: usize,
    },
    /// The inbox dropped batches, so every connection is behind in all of its rooms.
    Overflowed {
        next: u32,
    },
    Drain {
        drain: Drain,
        next: u32,
    },
}

impl Work {
    /// Returns whether a fan-out is in progress, during which no connection may leave a room.
    pub(super) fn is_in_progress(&self) -> bool {
        matches!(self, Self::Room { next: 1.., .. } | Self::Ephemeral { next: 1.., .. })
    }
}

impl IoWorker {
    /// Moves all commands from the inbox to the work queue, which must be empty.
    pub(super) fn take_inbox(&mut self) {
        self.work_queue.shrink_to(RETAINED_CAPACITY);
        let mut inbox = std::mem::take(&mut self.inbox);
        let overflowed = self.commands.take(&mut inbox);
        let mut open: HashMap<RoomId, usize> = HashMap::new();
        for command in inbox.drain(..) {
            match command {
                WorkerCommand::Batch { room, events: more, removed: removed_user } => {
                    let position = *open.entry(room).or_insert(self.work_queue.len());
                    match self.work_queue.get_mut(position) {
                        Some(Work::Room { events, removed, .. }) => {
                            events.extend(more);
                            *removed = removed_user;
                        }
                        _ => self.work_queue.push_back(Work::Room {
                            room,
                            events: more,
                            removed: removed_user,
                            at_ms: None,
                            batches: Vec::new(),
                            removed_connections: Vec::new(),
                            next: 0,
                        }),
                    }
                    if removed_user.is_some() {
                        open.remove(&room);
                    }
                }
                WorkerCommand::Ephemeral { room, event, except } => {
                    let batch = FrameBatch::one(event, Kind::Chunk(Class::Ephemeral));
                    self.work_queue.push_back(Work::Ephemeral { room, batch, except, next: 0 });
                }
                WorkerCommand::Drain(drain) => self.work_queue.push_back(Work::Drain { drain, next: 0 }),
                WorkerCommand::Send { .. }
                | WorkerCommand::Page { .. }
                | WorkerCommand::Close { .. }
                | WorkerCommand::Slowest { .. }
                | WorkerCommand::Traced { .. } => {
                    self.work_queue.push_back(Work::Command(command));
                }
                WorkerCommand::Join { .. } | WorkerCommand::Part { .. } | WorkerCommand::Greet { .. } | WorkerCommand::Lose { .. } => {
                    open.clear();
                    self.work_queue.push_back(Work::Command(command));
                }
            }
        }
        // Neither buffer keeps its capacity after a spike.
        inbox.shrink_to(RETAINED_CAPACITY);
        self.inbox = inbox;
        if overflowed {
            self.metrics.inbox_overflows.increment(1);
            self.work_queue.push_back(Work::Overflowed { next: 0 });
        }
    }

    /// Processes one slice of the work queue.
    pub(super) fn process_work(&mut self) {
        let mut budget = self.shared.limits.slice_members.max(1);
        while budget > 0
            && let Some(mut work) = self.work_queue.pop_front()
        {
            let is_done = match &mut work {
                Work::Room { .. } => self.room_slice(&mut work, &mut budget),
                Work::Ephemeral { room, batch, except, next } => {
                    // Another worker's connection may have the same slab index.
                    let except = except.filter(|id| id.lot == self.worker_index).and_then(|id| self.slab.find(id));
                    self.ephemeral_slice(*room, batch, except, next, &mut budget)
                }
                Work::Overflowed { next } => self.overflow_slice(next, &mut budget),
                Work::Drain { drain, next } => self.drain_slice(*drain, next, &mut budget),
                Work::Command(_) => {
                    budget -= 1;
                    true
                }
            };
            match work {
                Work::Command(command) => self.handle_command(command),
                _ if is_done => {}
                unfinished => self.work_queue.push_front(unfinished),
            }
        }
    }

    /// Queues the room's events for up to `budget` more of its connections; `flush_writes` writes them. Returns whether the fan-out is complete.
    fn room_slice(&mut self, work: &mut Work, budget: &mut usize) -> bool {
        let Work::Room { room, events, removed, at_ms, batches, removed_connections, next } = work else { return true };
        let Some(number) = self.rooms.number(*room) else { return true };
        if !events.is_empty() {
            *at_ms = events.iter().find_map(|event| event.events().first()).map(|event| event.at);
            *batches = self.build_batches(number, std::mem::take(events));
        }
        let added: Vec<u32> = batches.iter().map(|batch| self.delivery.add(batch.clone())).collect();
        let members = &self.rooms.at(number).members;
        for &index in members.iter().skip(*next).take(*budget) {
            let entry = self.slab.at(index);
            if entry.accepts_events() {
                added.iter().for_each(|batch| self.delivery.add_recipient(index, *batch));
                if removed.is_some() && self.slab.client(index).map(|client| client.user) == *removed {
                    removed_connections.push(index);
                }
            }
        }
        let (from, count) = (*next, members.len());
        *next = count.min(from + *budget);
        *budget -= *next - from;
        if *next < count {
            return false;
        }
        self.delivered_event_times.extend(at_ms.take());
        if !removed_connections.is_empty() {
            self.flush_writes();
            for index in removed_connections {
                self.leave(*index, number);
            }
        }
        true
    }

    /// Groups the room's events into batches of one write each. After a gap in the seqs, its connections switch to pull mode instead
    /// (see `outbox`). `number` is the room's worker-local number.
    fn build_batches(&mut self, number: u32, events: Vec<EncodedEvent>) -> Vec<Rc<FrameBatch>> {
        let last_of = |events: &[EncodedEvent]| events.iter().rev().find_map(|event| event.events().last()).map(|event| event.seq);
        let room = self.rooms.at(number);
        let first = events.iter().find_map(|event| event.events().first()).map(|event| event.seq);
        let last = last_of(&events);
        let previous_head = room.head;
        room.head = last.unwrap_or(0).max(previous_head);
        if previous_head > 0 && first.is_some_and(|first| first > previous_head + 1) {
            let pull = Pull { room: number, head: room.head, open: false };
            return vec![FrameBatch::pull(pull)];
        }
        let bytes_max = self.shared.limits.joined_bytes_max;
        FrameBatch::split(events, bytes_max, |events| {
            let head = last_of(events).unwrap_or(previous_head);
            Kind::Chunk(Class::Durable { room: number, head })
        })
    }

    fn ephemeral_slice(&mut self, room: RoomId, batch: &Rc<FrameBatch>, except: Option<u32>, next: &mut usize, budget: &mut usize) -> bool {
        let Some(number) = self.rooms.number(room) else { return true };
        let added = self.delivery.add(batch.clone());
        let members = &self.rooms.at(number).members;
        for &index in members.iter().skip(*next).take(*budget) {
            if Some(index) != except && self.slab.at(index).accepts_events() {
                self.delivery.add_recipient(index, added);
            }
        }
        let from = std::mem::replace(next, members.len().min(*next + *budget));
        *budget -= *next - from;
        *next >= members.len()
    }

    fn overflow_slice(&mut self, next: &mut u32, budget: &mut usize) -> bool {
        while *budget > 0 && *next < self.slab.index_count() {
            let entry = self.slab.at(*next);
            if entry.accepts_events() {
                for subscription in entry.subscriptions.as_slice() {
                    let pull = Pull { room: subscription.room, head: self.rooms.at(subscription.room).head, open: true };
                    let batch = self.delivery.add(FrameBatch::pull(pull));
                    self.delivery.add_recipient(*next, batch);
                    *budget = budget.saturating_sub(1);
                }
            }
            *next += 1;
        }
        let is_done = *next >= self.slab.index_count();
        if is_done {
            self.rooms.reset_heads();
        }
        is_done
    }

    fn handle_command(&mut self, command: WorkerCommand) {
        match command {
            WorkerCommand::Join { connection, user, room } => self.join(connection, user, room),
            WorkerCommand::Part { connection, room } => {
                if let (Some(index), Some(number)) = (self.slab.find(connection), self.rooms.number(room)) {
                    self.flush_writes();
                    self.leave(index, number);
                }
            }
            WorkerCommand::Greet { connection, user, events } => self.complete_initial_sync(connection, user, events),
            WorkerCommand::Send { connection, event } => {
                if let Some(index) = self.slab.find(connection) {
                    self.send_encoded(index, event);
                }
            }
            WorkerCommand::Page { connection, id, page } => {
                if let Some(index) = self.slab.find(connection) {
                    self.send_page(index, id, &page);
                }
            }
            WorkerCommand::Close { connection, code } => {
                if let Some(index) = self.slab.find(connection) {
                    self.close(index, code);
                }
            }
            WorkerCommand::Lose { room, code } => {
                let members = self.rooms.number(room).map(|number| self.rooms.at(number).members.to_vec());
                members.into_iter().flatten().for_each(|index| self.close(index, code));
            }
            WorkerCommand::Slowest { bytes } => self.close_slowest(bytes),
            WorkerCommand::Traced { room, writing } => self.record_trace(room, &writing),
            WorkerCommand::Batch { .. } | WorkerCommand::Ephemeral { .. } | WorkerCommand::Drain(_) => {
                unreachable!("these commands have their own Work variants")
            }
        }
    }

    fn join(&mut self, connection: ConnectionId, user: UserId, room: RoomId) {
        // After the initial sync the user is known, so a stale ID from an earlier user's connection must not subscribe this one.
        let belongs_to_user = |slab: &mut Slab, index: u32| {
            slab.at(index).phase != Phase::Live || slab.client(index).is_some_and(|client| client.user == user)
        };
        let index = self.slab.find(connection).filter(|index| belongs_to_user(&mut self.slab, *index));
        if !index.is_some_and(|index| self.rooms.join(&mut self.slab, index, room)) {
            return self.report_left(room);
        }
        // Records the user before the initial sync, because a removal may be broadcast before it.
        if let Some(client) = index.and_then(|index| self.slab.client(index)) {
            client.user = user;
        }
    }

    fn leave(&mut self, index: u32, number: u32) {
        if let Some(room) = self.rooms.leave(&mut self.slab, index, number) {
            self.report_left(room);
        }
    }

    /// Reports the end of a subscription. Every `Join` must be matched by exactly one report, even if it was never applied.
    pub(super) fn report_left(&mut self, room: RoomId) {
        self.emit(WorkerEvent::Left { room, lot: self.worker_index, count: 1 });
    }

    fn complete_initial_sync(&mut self, connection: ConnectionId, user: UserId, events: Vec<EncodedEvent>) {
        let Some(index) = self.slab.find(connection).filter(|index| self.slab.at(*index).phase == Phase::Syncing) else {
            return self.emit(WorkerEvent::Closed { connection, user: Some(user) });
        };
        self.slab.client(index).expect("an open connection has client info").user = user;
        let entry = self.slab.at(index);
        // The initial rooms are complete. Any further ones are added singly.
        entry.subscriptions.shrink_to_fit();
        entry.phase = Phase::Live;
        self.release_unauthenticated(index);
        let batch = self.delivery.add(FrameBatch::many(events, Kind::InitialSync));
        self.delivery.add_recipient(index, batch);
        if let Some(replaced) = self.shared.users.add_connection(user, connection, self.now_ms) {
            self.shared.queues[usize::from(replaced.lot)].push(WorkerCommand::Close { connection: replaced, code: CloseCode::Replaced });
        }
        self.resume_reading(index);
        self.schedule_check(index, self.now.after_ms(self.shared.limits.heartbeat_ms.saturating_mul(2)));
    }

    fn send_encoded(&mut self, index: u32, event: EncodedEvent) {
        let (is_response, kind) = match event.event() {
            ServerEvent::Ok(_) | ServerEvent::StateHash(_) | ServerEvent::Pong(_) | ServerEvent::Rpc(_) => {
                (true, Kind::Chunk(Class::Direct))
            }
            ServerEvent::Error(refusal) => (refusal.id != 0, Kind::Chunk(Class::Direct)),
            ServerEvent::Typing(_) | ServerEvent::Presence(_) | ServerEvent::Online(_) | ServerEvent::Signal(_) => {
                (false, Kind::Chunk(Class::Ephemeral))
            }
            _ => (false, Kind::Chunk(Class::Direct)),
        };
        let batch = self.delivery.add(FrameBatch::one(event, kind));
        self.delivery.add_recipient(index, batch);
        if is_response {
            self.on_response(index);
        }
    }

    fn send_page(&mut self, index: u32, id: u32, page: &EncodedPage) {
        let kind =
            self.rooms.number(page.room).map_or(Kind::Chunk(Class::Direct), |room| Kind::Page { room, to: page.to, head: page.head });
        let frame = page_frame(id, page, self.slab.at(index).level);
        let batch = self.delivery.add(FrameBatch::frame(frame, kind));
        self.delivery.add_recipient(index, batch);
        self.on_response(index);
    }

    /// Releases a request's in-flight permit.
    fn on_response(&mut self, index: u32) {
        let entry = self.slab.at(index);
        if entry.in_flight == 0 {
            return;
        }
        let could_read = may_read(entry, &self.shared.limits);
        entry.in_flight -= 1;
        if entry.draining && entry.in_flight == 0 {
            self.close(index, CloseCode::Drain);
        } else if !could_read && may_read(entry, &self.shared.limits) {
            self.resume_reading(index);
        }
    }
}
