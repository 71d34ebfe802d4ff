//! An I/O worker: a thread with a poll instance, the connections assigned to it and their room subscriptions.
//!
//! Each iteration reads the ready sockets, processes the actors' commands, and finally sends each connection's output in as few writes as
//! possible. The clock is read once per iteration. The pure modules `parser`, `outbox`, `heartbeat` and `decode` make the decisions, and
//! this module applies them to sockets.
//!
//! Every socket is registered once, edge-triggered, for reading and writing, and is never re-registered. To apply backpressure, the worker
//! simply stops reading a socket, and TCP slows the client down.

mod attention;
mod background;
mod backlog;
mod batch;
mod close;
mod deadlines;
mod deliver;
mod drain;
mod fan_out;
mod feed;
mod hold;
mod large_hello;
mod leases;
mod member_runs;
mod messages;
mod moves;
mod read;
mod subscriptions;
mod ticks;
mod traced;
mod viewer_limits;
mod viewers;
mod work;

use std::collections::{HashMap, VecDeque};
use std::os::fd::AsRawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use actors::worker_queue::{WorkerCommand, WorkerQueue};
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use schema::{CloseCode, ConnectionId, ErrorCode, RoomId};

use super::coalesce::HeldWrites;
use super::deliveries::{Deliveries, WrittenDeliveries};
use super::heartbeat::{Tick, Timer, Wheel};
use super::leases::Leases;
use super::load::Load;
use super::metrics::WorkerMetrics;
use super::quiet::QuietRooms;
use super::read_window::ReadWindow;
use super::recent::RecentRooms;
use super::rooms::Rooms;
use super::slab::{ClientInfo, Phase, Slab};
use super::wake::WAKE;
use super::workers::{NewConnection, Shared, WorkerHandle, WorkerMode};
use super::{WorkerEvent, outbox};
use attention::Attention;
use background::DeferredWork;
use backlog::Backlog;
use batch::PendingWrites;
use drain::StaggeredDrain;
use fan_out::FanOut;
use ticks::Ticks;
use work::Work;

/// The size of the worker's shared read buffer. Each connection buffers only its incomplete input.
const SCRATCH_BYTES: usize = 32 * 1024;
const EVENTS_MAX: usize = 1024;

pub(super) struct IoWorker {
    worker_index: u16,
    shared: Arc<Shared>,
    handle: Arc<WorkerHandle>,
    /// The inbox: the queue to which the actors push commands for this worker.
    commands: WorkerQueue,
    poll: Poll,
    load: Load,
    /// The write delay that `load` gave at the start of this iteration.
    write_delay_us: u64,
    held: HeldWrites,
    quiet_rooms: QuietRooms,
    read_window: ReadWindow,
    /// Sockets are not polled before this time.
    next_read: Option<Instant>,
    slab: Slab,
    rooms: Rooms,
    ticks: Ticks,
    attention: Attention,
    leases: Leases,
    /// Changes in the numbers of viewers that `report_viewers` has not reported yet.
    viewer_changes: HashMap<RoomId, i32>,
    wheel: Wheel,
    now: Tick,
    now_ms: u64,
    now_us: u64,
    /// Unix milliseconds at the start of this iteration.
    wall_ms: u64,
    /// The deadline for closing all connections, set by `WorkerCommand::Drain`.
    draining: Option<Tick>,
    /// Set until every connection has been told to reconnect.
    staggered_drain: Option<StaggeredDrain>,
    /// The position at which the next search for idle clients starts.
    next_move: u32,
    scratch: Vec<u8>,
    /// A spare buffer that `take_inbox` swaps with the contents of `commands`. It is empty between calls.
    inbox: Vec<WorkerCommand>,
    /// The inbox wakes the worker only once until it is taken, so it must be checked before sleeping.
    inbox_unchecked: bool,
    /// Commands that were taken from the inbox and are not fully processed yet.
    work_queue: VecDeque<Work>,
    backlog: Backlog,
    background: Option<FanOut>,
    deferred: DeferredWork,
    /// The output that `flush_writes` writes to the sockets.
    delivery: PendingWrites,
    /// Events that have not been passed to the sink yet.
    pending_events: VecDeque<WorkerEvent>,
    /// Connections that may have unread bytes and are allowed to be read.
    ready: Vec<u32>,
    /// Connections to remove from their rooms, and to free if they are closed.
    leaving: Vec<u32>,
    /// Connections that hold a permit for a large `hello`.
    large_hellos: Vec<u32>,
    /// Connections that asked for their recent rooms only, until `ready`.
    recent_rooms: HashMap<u32, RecentRooms>,
    /// Timers that have fired and are not checked yet.
    due: Vec<Timer>,
    tally: Tally,
    written: WrittenDeliveries,
    metrics: WorkerMetrics,
}

/// The current iteration's counters, and the running totals of all outboxes.
#[derive(Debug, Default)]
struct Tally {
    bytes_in: u64,
    bytes_out: u64,
    messages_in: u64,
    frames_out: u64,
    writes: u64,
    ephemerals_dropped: u64,
    behind: u64,
    /// In the order of `WorkerMetrics::requests`.
    requests: [u64; 3],
    outbox_bytes: usize,
    outbox_frames: usize,
}

impl Tally {
    /// Counts a client's request when it is answered.
    fn count_request(&mut self, error: Option<ErrorCode>) {
        let outcome = match error {
            None => 0,
            Some(ErrorCode::Busy | ErrorCode::Unavailable | ErrorCode::Internal) => 2,
            Some(_) => 1,
        };
        self.requests[outcome] += 1;
    }
}

impl IoWorker {
    pub fn new(worker_index: u16, shared: Arc<Shared>, handle: Arc<WorkerHandle>, poll: Poll) -> Self {
        let commands = shared.queues[usize::from(worker_index)].clone();
        Self {
            load: Load::new(&shared.limits, shared.load.clone()),
            write_delay_us: 0,
            held: HeldWrites::default(),
            quiet_rooms: QuietRooms::default(),
            read_window: ReadWindow::new(shared.limits.read_window_us),
            next_read: None,
            worker_index,
            shared,
            handle,
            commands,
            poll,
            slab: Slab::new(rand::random()),
            rooms: Rooms::default(),
            ticks: Ticks::default(),
            attention: Attention::default(),
            leases: Leases::default(),
            viewer_changes: HashMap::new(),
            wheel: Wheel::new(Tick(0)),
            now: Tick(0),
            now_ms: 0,
            now_us: 0,
            wall_ms: 0,
            draining: None,
            staggered_drain: None,
            next_move: 0,
            scratch: vec![0; SCRATCH_BYTES],
            inbox: Vec::new(),
            inbox_unchecked: false,
            work_queue: VecDeque::new(),
            backlog: Backlog::default(),
            background: None,
            deferred: DeferredWork::default(),
            delivery: PendingWrites::default(),
            pending_events: VecDeque::new(),
            ready: Vec::new(),
            leaving: Vec::new(),
            large_hellos: Vec::new(),
            recent_rooms: HashMap::new(),
            due: Vec::new(),
            tally: Tally::default(),
            written: WrittenDeliveries::default(),
            metrics: WorkerMetrics::new(worker_index),
        }
    }

    /// Runs until the node stops. A panic closes only this worker's connections, whose clients reconnect and resume.
    pub fn run(mut self) {
        let mut events = Events::with_capacity(EVENTS_MAX);
        while !self.shared.stopping.load(Ordering::Acquire) {
            match self.wait(&mut events) {
                Err(error) if error.kind() != std::io::ErrorKind::Interrupted => {
                    tracing::error!(worker = self.worker_index, %error, "I/O worker failed to poll; closing its connections");
                    break;
                }
                _ => {
                    if catch_unwind(AssertUnwindSafe(|| self.run_iteration(&events))).is_err() {
                        tracing::error!(worker = self.worker_index, "I/O worker panicked; closing its connections and continuing");
                        self.drop_all();
                    }
                }
            }
        }
        self.drop_all();
        self.commands.set_delay(Duration::ZERO);
    }

    /// Returns when there is work. During a read window, only the actors' commands count as work, and `events` is empty.
    fn wait(&mut self, events: &mut Events) -> std::io::Result<()> {
        let now = Instant::now();
        if let Some(next_read) = self.next_read.filter(|at| now < *at) {
            let until = self.sleep_timeout().map_or(next_read, |timeout| next_read.min(now + timeout));
            if until == now || self.handle.wakeup.pause(until) || until < next_read {
                events.clear();
                return Ok(());
            }
        }
        self.next_read = None;
        let timeout = self.sleep_timeout();
        self.handle.wakeup.poll(&mut self.poll, events, timeout)
    }

    fn run_iteration(&mut self, events: &Events) {
        let started = Instant::now();
        self.now_us = started.duration_since(self.shared.started).as_micros() as u64;
        self.now_ms = self.now_us / 1_000;
        self.wall_ms = actors::now_ms();
        self.load.update(self.now_us);
        self.write_delay_us = self.load.write_delay_us(self.backlog.is_behind());
        self.now = Tick::from_ms(self.now_ms);
        for event in events.iter().filter(|event| event.token() != WAKE) {
            let index = event.token().0 as u32;
            let Some(entry) = self.slab.get(index) else { continue };
            entry.peer_closed |= event.is_read_closed() || event.is_error();
            if (event.is_readable() || entry.peer_closed) && !entry.unread {
                entry.unread = true;
                self.ready.push(index);
            }
            if event.is_writable() {
                self.write_outbox(index);
            }
        }
        self.accept_new_connections();
        for index in std::mem::take(&mut self.ready) {
            self.read(index);
        }
        // After a full poll, more sockets are ready.
        let may_pause = events.iter().count() < EVENTS_MAX;
        let next_read_us = self.read_window.next_read_us(self.now_us, self.load.read_window_us()).filter(|_| may_pause);
        self.next_read = self.next_read.or(next_read_us.map(|us| self.shared.started + Duration::from_micros(us)));
        self.flush_events();
        self.inbox_unchecked = !self.work_queue.is_empty();
        if !self.inbox_unchecked {
            self.take_inbox();
            self.queue_due_ticks();
        }
        self.process_work();
        self.check_deadlines();
        self.drain_due();
        self.move_idle_clients();
        self.flush_writes();
        self.write_due();
        self.report_backlog();
        self.record_delivery_latency();
        self.reap();
        self.report_viewers();
        self.flush_events();
        self.publish_metrics();
        let busy = started.elapsed();
        self.load.record(busy);
        self.metrics.iteration_seconds.record(busy);
    }

    fn sleep_timeout(&self) -> Option<Duration> {
        let has_output = !self.work_queue.is_empty() || self.background.is_some() || !self.deferred.is_empty() || !self.due.is_empty();
        if has_output || !self.ready.is_empty() || self.inbox_unchecked {
            return Some(Duration::ZERO);
        }
        let now_us = self.shared.started.elapsed().as_micros() as u64;
        let now_ms = now_us / 1_000;
        let due_ms = self.wheel.next().map(|at| (u64::from(at.0) * u64::from(Tick::MS)).saturating_sub(now_ms).max(1));
        let tick_ms = self.ticks.next_due_ms().map(|at_ms| at_ms.saturating_sub(now_ms));
        let timers = due_ms.into_iter().chain(tick_ms).chain(self.next_drain_ms(now_ms));
        timers.map(Duration::from_millis).chain(self.held_timeout(now_us)).min()
    }

    fn accept_new_connections(&mut self) {
        let connections = std::mem::take(&mut *self.handle.new_connections.lock());
        for connection in connections {
            self.register(connection);
        }
    }

    fn register(&mut self, connection: NewConnection) {
        let NewConnection { socket, tls, format, level, recent, address, buffered, request } = connection;
        let fd = socket.as_raw_fd();
        let client = ClientInfo { user: Default::default(), address, is_anonymous: false, is_focused: false, key: None };
        let index = self.slab.insert(socket, format, client, self.now);
        self.recent_rooms.extend(recent.map(|count| (index, RecentRooms::new(count))));
        let entry = self.slab.at(index);
        (entry.tls, entry.level) = (tls, level);
        let interest = Interest::READABLE | Interest::WRITABLE;
        if let Err(error) = self.poll.registry().register(&mut SourceFd(&fd), Token(index as usize), interest) {
            tracing::warn!(connection = %self.id(index), %error, "failed to register a socket for polling");
            return self.drop_socket(index, None);
        }
        tracing::debug!(connection = %self.id(index), %request, "connection opened");
        if self.is_draining() {
            return self.close(index, CloseCode::Drain);
        }
        let entry = self.slab.at(index);
        entry.parser.stash(&buffered);
        entry.unread = true;
        if self.shared.mode == WorkerMode::Echo {
            entry.phase = Phase::Live;
            self.release_unauthenticated(index);
        }
        self.schedule_check(index, self.now.after_ms(self.shared.limits.hello_ms));
        self.ready.push(index);
    }

    fn id(&mut self, index: u32) -> ConnectionId {
        ConnectionId { worker: self.worker_index, generation: self.slab.at(index).generation, index }
    }

    fn outbox_limits(&self) -> outbox::OutboxLimits {
        outbox::OutboxLimits { bytes_max: self.shared.limits.outbox_bytes_max, frames_max: self.shared.limits.outbox_frames_max }
    }

    /// Records the latency from the room to the socket write. A held write is recorded when it is made, and output for a slow client when it
    /// enters the outbox. Clock skew between nodes may exceed that latency.
    fn record_delivery_latency(&mut self) {
        if self.written.is_empty() {
            return;
        }
        let now_ms = actors::now_ms();
        for Deliveries { count, accepted_ms } in self.written.drain() {
            self.metrics.delivery_seconds.record_many(Duration::from_millis(now_ms.saturating_sub(accepted_ms)), count);
        }
    }

    fn publish_metrics(&mut self) {
        let tally = &mut self.tally;
        let add = |counter: &metrics::Counter, count: &mut u64| {
            if *count > 0 {
                counter.increment(std::mem::take(count));
            }
        };
        add(&self.metrics.bytes_in, &mut tally.bytes_in);
        add(&self.metrics.bytes_out, &mut tally.bytes_out);
        add(&self.metrics.messages_in, &mut tally.messages_in);
        add(&self.metrics.frames_out, &mut tally.frames_out);
        add(&self.metrics.writes, &mut tally.writes);
        add(&self.metrics.ephemerals_dropped, &mut tally.ephemerals_dropped);
        add(&self.metrics.behind, &mut tally.behind);
        self.metrics.requests.iter().zip(&mut tally.requests).for_each(|(counter, count)| add(counter, count));
        self.metrics.write_delay_seconds.set(self.write_delay_us as f64 / 1e6);
        self.metrics.connections.set(self.slab.occupied());
        self.metrics.rooms.set(self.rooms.count() as f64);
        self.metrics.outbox_bytes.set(tally.outbox_bytes as f64);
        self.metrics.outbox_frames.set(tally.outbox_frames as f64);
    }
}
