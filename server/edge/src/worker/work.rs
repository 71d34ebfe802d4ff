//! Processes the actors' commands for this worker's connections, in order.
//!
//! A room's batches are merged as long as no subscription changes between them.

use actors::history::EncodedPage;
use actors::trace::WriteTrace;
use actors::worker_queue::{Drain, EncodedEvent, ViewerCommand, WorkerCommand};
use schema::hash::FastMap;
use schema::{CloseCode, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId};

use super::IoWorker;
use super::batch::{FrameBatch, Kind, PageEnd, page_frame};
use super::fan_out::FanOut;
use super::read::may_read;
use crate::WorkerEvent;
use crate::outbox::{Class, Pull};
use crate::rooms::Subscriber;
use crate::slab::{Phase, Slab};

/// The capacity that the inbox and the work queue retain when they are empty.
const RETAINED_CAPACITY: usize = 1024;
/// Each message that an iteration reads lengthens its slice by this much, so that reading cannot starve the output that it causes.
const WORK_PER_MESSAGE: usize = 4;

pub(super) enum Work {
    Command(WorkerCommand),
    /// The room's tick has ended.
    Tick(RoomId),
    /// A traced event's output precedes this, so the trace waits for no tick.
    Trace(RoomId, WriteTrace),
    /// A fan-out that did not fit into one slice.
    FanOut(Box<FanOut>),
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
        matches!(self, Self::FanOut(_))
    }
}

impl IoWorker {
    /// Moves all commands from the inbox to the work queue, which must be empty.
    pub(super) fn take_inbox(&mut self) {
        self.work_queue.shrink_to(RETAINED_CAPACITY);
        let mut inbox = std::mem::take(&mut self.inbox);
        let (overflowed, since) = self.commands.take_with_time(&mut inbox);
        self.backlog.since = since;
        let mut open: FastMap<RoomId, usize> = FastMap::default();
        for command in inbox.drain(..) {
            match command {
                WorkerCommand::Batch { room, events: more, removed: removed_user } => {
                    let position = *open.entry(room).or_insert(self.work_queue.len());
                    match self.work_queue.get_mut(position) {
                        Some(Work::Command(WorkerCommand::Batch { events, removed, .. })) => {
                            events.extend(more);
                            *removed = removed_user;
                        }
                        _ => self.work_queue.push_back(Work::Command(WorkerCommand::Batch { room, events: more, removed: removed_user })),
                    }
                    if removed_user.is_some() {
                        open.remove(&room);
                    }
                }
                WorkerCommand::Drain(drain) => self.work_queue.push_back(Work::Drain { drain, next: 0 }),
                WorkerCommand::Send { .. }
                | WorkerCommand::Ephemeral { .. }
                | WorkerCommand::Receipts(_)
                | WorkerCommand::Page { .. }
                | WorkerCommand::Close { .. }
                | WorkerCommand::Lease { .. }
                | WorkerCommand::RevokeKey(_)
                | WorkerCommand::ListRooms { .. }
                | WorkerCommand::CloseSlowest { .. }
                | WorkerCommand::Traced { .. } => {
                    self.work_queue.push_back(Work::Command(command));
                }
                WorkerCommand::Join { .. }
                | WorkerCommand::Leave { .. }
                | WorkerCommand::InitialSync { .. }
                | WorkerCommand::CloseSubscribers { .. }
                | WorkerCommand::MemberRun { .. }
                | WorkerCommand::Viewer(_) => {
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
        self.continue_background();
        let slice = self.slice();
        self.backlog.work += slice - self.process_slice(slice);
    }

    /// The responses and deliveries that this iteration may make.
    pub(super) fn slice(&self) -> usize {
        self.shared.limits.slice_members.max(1) + WORK_PER_MESSAGE * self.tally.messages_in as usize
    }

    /// Returns the unused part of `budget`.
    fn process_slice(&mut self, mut budget: usize) -> usize {
        while budget > 0
            && let Some(work) = self.next_work()
        {
            let fan_out = match work {
                Work::Command(WorkerCommand::Batch { room, events, removed }) => self.accept_events(room, events, removed),
                Work::Command(WorkerCommand::Ephemeral { room, event, except }) => self.accept_ephemeral(room, event, except),
                Work::Tick(room) => self.take_tick(room),
                // Many connections may leave, so the held events go out first, encoded once and in slices.
                Work::Command(WorkerCommand::Viewer(ViewerCommand::Restrict { room, .. }) | WorkerCommand::MemberRun { room, .. })
                    if self.ticks.is_in_progress(room) =>
                {
                    self.work_queue.push_front(work);
                    self.take_tick(room)
                }
                Work::Command(WorkerCommand::MemberRun { room, run }) => self.accept_member_run(room, &run),
                Work::FanOut(fan_out) => Some(*fan_out),
                Work::Trace(room, writing) => {
                    budget -= 1;
                    self.record_trace(room, &writing);
                    None
                }
                Work::Command(command) => {
                    budget -= 1;
                    self.handle_command(command);
                    None
                }
                Work::Overflowed { mut next } => {
                    if !self.overflow_slice(&mut next, &mut budget) {
                        self.work_queue.push_front(Work::Overflowed { next });
                    }
                    None
                }
                Work::Drain { drain, mut next } => {
                    if !self.drain_slice(drain, &mut next, &mut budget) {
                        self.work_queue.push_front(Work::Drain { drain, next });
                    }
                    None
                }
            };
            if let Some(fan_out) = fan_out {
                self.run_fan_out(fan_out, &mut budget);
            }
        }
        budget
    }

    fn overflow_slice(&mut self, next: &mut u32, budget: &mut usize) -> bool {
        while *budget > 0 && *next < self.slab.index_count() {
            let entry = self.slab.at(*next);
            if entry.accepts_events() {
                for subscription in entry.subscriptions.as_slice() {
                    let pull = Pull { room: subscription.room, head: self.rooms.at(subscription.room).head, open: true };
                    self.delivery.send(*next, FrameBatch::pull(pull));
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
            WorkerCommand::Leave { connection, room } => {
                if let Some(index) = self.slab.find(connection) {
                    self.end_role(index, room, Subscriber::MEMBER);
                }
            }
            WorkerCommand::ListRooms { connection, response } => {
                if let Some(rooms) = self.member_rooms(connection) {
                    // The caller may have given up.
                    let _ = response.try_send(rooms);
                }
            }
            WorkerCommand::InitialSync { connection, user, events } => self.complete_initial_sync(connection, user, events),
            WorkerCommand::Send { connection, event } => {
                if let Some(index) = self.slab.find(connection) {
                    self.send_encoded(index, event);
                } else if let ServerEvent::Error(refusal) = event.event()
                    && refusal.id != 0
                {
                    // The client gave up first. The failure still counts, or an outage that makes clients reconnect would be hidden.
                    self.tally.count_request(Some(refusal.code));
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
            WorkerCommand::CloseSubscribers { room, code } => {
                self.select(room, |_, _| true).into_iter().for_each(|index| self.close(index, code))
            }
            WorkerCommand::Lease { connection, room, lease } => self.set_lease(connection, room, lease),
            WorkerCommand::RevokeKey(key) => self.revoke_key(key),
            WorkerCommand::CloseSlowest { bytes } => self.close_slowest(bytes),
            WorkerCommand::Traced { room, writing } => {
                if let Some(writing) = self.ticks.hold_trace(room, writing) {
                    self.work_queue.push_front(Work::Trace(room, writing));
                }
            }
            WorkerCommand::Receipts(receipts) => self.send_receipts(&receipts),
            WorkerCommand::Viewer(command) => self.handle_viewer_command(command),
            WorkerCommand::Batch { .. } | WorkerCommand::MemberRun { .. } | WorkerCommand::Ephemeral { .. } | WorkerCommand::Drain(_) => {
                unreachable!("these commands are processed in slices")
            }
        }
    }

    fn complete_initial_sync(&mut self, connection: ConnectionId, user: UserId, mut events: Vec<EncodedEvent>) {
        let is_syncing =
            |slab: &mut Slab, index| slab.at(index).phase == Phase::Syncing && slab.client(index).is_some_and(|it| !it.is_anonymous);
        let Some(index) = self.slab.find(connection).filter(|index| is_syncing(&mut self.slab, *index)) else {
            return self.emit(WorkerEvent::Closed { connection, user: Some(user) });
        };
        self.slab.client(index).expect("an open connection has client info").user = user;
        // The initial rooms are complete. Any further ones are added singly.
        self.slab.at(index).subscriptions.shrink_to_fit();
        if let Some(replaced) = self.shared.users.add_connection(user, connection, self.now_ms) {
            self.shared.queues[usize::from(replaced.worker)].push(WorkerCommand::Close { connection: replaced, code: CloseCode::Replaced });
        }
        if let Some(recent) = self.recent_rooms.remove(&index) {
            recent.shorten(&mut events);
        }
        self.go_live(index, events);
    }

    /// Sends the response to the connection's first message, and then the output that was held for it.
    pub(super) fn go_live(&mut self, index: u32, response: Vec<EncodedEvent>) {
        self.slab.at(index).phase = Phase::Live;
        self.shared.live_connections.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        self.release_unauthenticated(index);
        self.tally.count_request(None);
        self.delivery.send(index, FrameBatch::many(response, Kind::InitialSync));
        self.resume_reading(index);
        self.schedule_next_check(index);
    }

    pub(super) fn send_encoded(&mut self, index: u32, event: EncodedEvent) {
        let (is_response, kind) = match event.event() {
            ServerEvent::Ok(_) | ServerEvent::StateHash(_) | ServerEvent::Pong(_) | ServerEvent::Rpc(_) => {
                (true, Kind::Chunk(Class::Direct))
            }
            ServerEvent::Messages(page) => (true, Kind::Page { id: page.id, end: None }),
            ServerEvent::ViewerPage(page) => (true, Kind::Page { id: page.id, end: None }),
            ServerEvent::Error(refusal) => (refusal.id != 0, Kind::Chunk(Class::Direct)),
            ServerEvent::Typing(_)
            | ServerEvent::Presence(_)
            | ServerEvent::Online(_)
            | ServerEvent::Signal(_)
            | ServerEvent::Viewers(_) => (false, Kind::Chunk(Class::Ephemeral)),
            _ => (false, Kind::Chunk(Class::Direct)),
        };
        let error = if let ServerEvent::Error(refusal) = event.event() { Some(refusal.code) } else { None };
        self.delivery.send(index, FrameBatch::one(event, kind));
        if is_response {
            self.on_response(index, error);
        } else if error.is_some() && self.slab.at(index).phase == Phase::Syncing {
            // The error answers `hello`, which has no ID.
            self.tally.count_request(error);
        }
    }

    fn send_page(&mut self, index: u32, id: u32, page: &EncodedPage) {
        let number = self.rooms.number(page.room);
        // The room's held events are withheld first. Otherwise they would repeat a page that ends pull mode.
        if let Some(number) = number.filter(|number| self.slab.at(index).outbox.as_ref().is_some_and(|outbox| outbox.is_pulling(*number))) {
            self.send_held_events(page.room, number, index);
        }
        let kind = Kind::Page { id, end: number.map(|room| PageEnd { room, to: page.to, head: page.head }) };
        let frame = page_frame(id, page, self.slab.at(index).level);
        self.delivery.send(index, FrameBatch::frame(frame, kind));
        self.on_response(index, None);
    }

    /// Counts the request, and releases its in-flight permit.
    pub(super) fn on_response(&mut self, index: u32, error: Option<ErrorCode>) {
        self.tally.count_request(error);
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
