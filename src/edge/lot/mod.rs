//! One lot: a thread with a poll, the connections parked on it, and the members of its rooms.
//!
//! A turn: what sockets and actors have for us is taken in, read, and worked off; what that makes ready for a connection
//! goes out in as few writes as possible, at the turn's end. The clock is read once a turn. Decisions are in the pure
//! files next door (`parser`, `outbox`, `heartbeat`, `decode`); here they meet sockets.
//!
//! Every socket is registered once, edge-triggered, for reading and writing: no system call ever changes that. A socket
//! that may not be read is simply not read; TCP pushes back.

mod close;
mod deliver;
mod drain;
mod joined;
mod large_hello;
mod read;
mod say;
mod time;
mod traced;
mod work;

use std::collections::VecDeque;
use std::os::fd::AsRawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant, SystemTime};

use actors::outlet::{Down, Outlet};
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use schema::{CloseCode, ConnectionId};

use super::heartbeat::{Mark, Tick, Wheel};
use super::lots::{Arrival, Inlet, Shared, Voice};
use super::metrics::LotMetrics;
use super::read_window::ReadWindow;
use super::rooms::Rooms;
use super::slab::{Card, Phase, Slab};
use super::wake::WAKE;
use super::{Up, outbox};
use drain::Turns;
use joined::Delivery;
use work::Work;

/// Read at once; what a connection has unfinished is kept apart, so this is per lot.
const SCRATCH_BYTES: usize = 32 * 1024;
const EVENTS_MAX: usize = 1024;

pub(super) struct Lot {
    number: u16,
    shared: Arc<Shared>,
    inlet: Arc<Inlet>,
    outlet: Outlet,
    poll: Poll,
    read_window: ReadWindow,
    /// Sockets are not polled before this time.
    next_read: Option<Instant>,
    slab: Slab,
    rooms: Rooms,
    wheel: Wheel,
    now: Tick,
    now_ms: u64,
    /// After `Down::Drain`: when the last connection closes at the latest.
    draining: Option<Tick>,
    /// Until everybody was told to go.
    turns: Option<Turns>,
    scratch: Vec<u8>,
    inbox: Vec<Down>,
    /// Who pushes to an inbox that is not empty wakes nobody: it has to be looked at before we sleep.
    inbox_unseen: bool,
    script: VecDeque<Work>,
    delivery: Delivery,
    /// What connections said and nobody was told yet.
    said: VecDeque<Up>,
    /// Connections that may have bytes to read and may be read.
    ready: Vec<u32>,
    /// Connections to take out of their rooms, and to free if they are gone.
    leaving: Vec<u32>,
    /// Connections that hold a permit for a large `hello`.
    large_hellos: Vec<u32>,
    due: Vec<Mark>,
    tally: Tally,
    /// When rooms took what goes out with this turn: the oldest event of each batch, Unix time in milliseconds.
    handed_out: Vec<u64>,
    metrics: LotMetrics,
}

/// Counted in this turn; and what outboxes hold, always.
#[derive(Debug, Default)]
struct Tally {
    bytes_in: u64,
    bytes_out: u64,
    messages_in: u64,
    frames_out: u64,
    writes: u64,
    ephemerals_dropped: u64,
    behind: u64,
    outbox_bytes: usize,
    outbox_frames: usize,
}

impl Lot {
    pub fn new(number: u16, shared: Arc<Shared>, inlet: Arc<Inlet>, poll: Poll) -> Self {
        let outlet = shared.outlets[usize::from(number)].clone();
        Self {
            read_window: ReadWindow::new(shared.limits.read_window_us),
            next_read: None,
            number,
            shared,
            inlet,
            outlet,
            poll,
            slab: Slab::new(rand::random()),
            rooms: Rooms::default(),
            wheel: Wheel::new(Tick(0)),
            now: Tick(0),
            now_ms: 0,
            draining: None,
            turns: None,
            scratch: vec![0; SCRATCH_BYTES],
            inbox: Vec::new(),
            inbox_unseen: false,
            script: VecDeque::new(),
            delivery: Delivery::default(),
            said: VecDeque::new(),
            ready: Vec::new(),
            leaving: Vec::new(),
            large_hellos: Vec::new(),
            due: Vec::new(),
            tally: Tally::default(),
            handed_out: Vec::new(),
            metrics: LotMetrics::new(number),
        }
    }

    /// Until the node stops. A turn that panics costs this lot's connections, which come back and resume, not the node's.
    pub fn run(mut self) {
        let mut events = Events::with_capacity(EVENTS_MAX);
        while !self.shared.stopping.load(Ordering::Acquire) {
            match self.wait(&mut events) {
                Err(error) if error.kind() != std::io::ErrorKind::Interrupted => {
                    tracing::error!(lot = self.number, %error, "I/O worker failed to poll; closing its connections");
                    break;
                }
                _ => {
                    if catch_unwind(AssertUnwindSafe(|| self.turn(&events))).is_err() {
                        tracing::error!(lot = self.number, "I/O worker panicked; closing its connections and continuing");
                        self.drop_all();
                    }
                }
            }
        }
        self.drop_all();
    }

    /// Returns when there is work. During a read window that is only what actors send, and `events` is empty.
    fn wait(&mut self, events: &mut Events) -> std::io::Result<()> {
        let timeout = self.may_sleep();
        if let Some(next_read) = self.next_read.filter(|at| Instant::now() < *at)
            && (timeout == Some(Duration::ZERO) || self.inlet.sleep.pause(next_read))
        {
            events.clear();
            return Ok(());
        }
        self.next_read = None;
        self.inlet.sleep.poll(&mut self.poll, events, timeout)
    }

    fn turn(&mut self, events: &Events) {
        let begun = Instant::now();
        self.now_ms = begun.duration_since(self.shared.started).as_millis() as u64;
        self.now = Tick::from_ms(self.now_ms);
        for event in events.iter().filter(|event| event.token() != WAKE) {
            let index = event.token().0 as u32;
            let Some(entry) = self.slab.get(index) else { continue };
            entry.ended |= event.is_read_closed() || event.is_error();
            if (event.is_readable() || entry.ended) && !entry.unread {
                entry.unread = true;
                self.ready.push(index);
            }
            if event.is_writable() {
                self.write_outbox(index);
            }
        }
        self.take_arrivals();
        for index in std::mem::take(&mut self.ready) {
            self.read(index);
        }
        let next_read_us = self.read_window.next_read_us(begun.duration_since(self.shared.started).as_micros() as u64);
        self.next_read = self.next_read.or(next_read_us.map(|us| self.shared.started + Duration::from_micros(us)));
        self.hand_up();
        self.inbox_unseen = !self.script.is_empty();
        if !self.inbox_unseen {
            self.take_inbox();
        }
        self.work();
        self.look_at_due();
        self.send_away_due();
        self.flush();
        self.time_deliveries();
        self.reap();
        self.hand_up();
        self.report();
        self.metrics.turn_seconds.record(begun.elapsed());
    }

    fn may_sleep(&self) -> Option<Duration> {
        if !self.script.is_empty() || !self.ready.is_empty() || self.inbox_unseen {
            return Some(Duration::ZERO);
        }
        let now_ms = self.shared.started.elapsed().as_millis() as u64;
        let due_ms = self.wheel.next().map(|at| (u64::from(at.0) * u64::from(Tick::MS)).saturating_sub(now_ms).max(1));
        due_ms.into_iter().chain(self.next_turn_ms(now_ms)).min().map(Duration::from_millis)
    }

    fn take_arrivals(&mut self) {
        let arrivals = std::mem::take(&mut *self.inlet.arrivals.lock());
        for arrival in arrivals {
            self.park(arrival);
        }
    }

    fn park(&mut self, arrival: Arrival) {
        let Arrival { socket, tls, format, level, address, read, request } = arrival;
        let fd = socket.as_raw_fd();
        let card = Card { user: Default::default(), address };
        let index = self.slab.insert(socket, format, card, self.now);
        let entry = self.slab.at(index);
        (entry.tls, entry.level) = (tls, level);
        self.shared.connections.fetch_add(1, Ordering::Relaxed);
        let interest = Interest::READABLE | Interest::WRITABLE;
        if let Err(error) = self.poll.registry().register(&mut SourceFd(&fd), Token(index as usize), interest) {
            tracing::warn!(connection = %self.id(index), %error, "failed to register a socket for polling");
            return self.gone(index, None);
        }
        tracing::debug!(connection = %self.id(index), %request, "connection opened");
        if self.draining.is_some() {
            return self.close(index, CloseCode::Drain);
        }
        let entry = self.slab.at(index);
        entry.parser.stash(&read);
        entry.unread = true;
        if self.shared.voice == Voice::Echo {
            entry.phase = Phase::Live;
            self.unknown_no_more(index);
        }
        self.look(index, self.now.after_ms(self.shared.limits.hello_ms));
        self.ready.push(index);
    }

    fn id(&mut self, index: u32) -> ConnectionId {
        ConnectionId { lot: self.number, generation: self.slab.at(index).generation, index }
    }

    fn outbox_bounds(&self) -> outbox::Bounds {
        outbox::Bounds { bytes_max: self.shared.limits.outbox_bytes_max, frames_max: self.shared.limits.outbox_frames_max }
    }

    /// From the room to what is written to its members; clocks of two nodes may differ by more than that.
    fn time_deliveries(&mut self) {
        if self.handed_out.is_empty() {
            return;
        }
        let now_ms = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
        for at_ms in self.handed_out.drain(..) {
            self.metrics.delivery_seconds.record(Duration::from_millis(now_ms.saturating_sub(at_ms)));
        }
    }

    fn report(&mut self) {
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
        self.metrics.connections.set(self.slab.count() as f64);
        self.metrics.rooms.set(self.rooms.count() as f64);
        self.metrics.outbox_bytes.set(tally.outbox_bytes as f64);
        self.metrics.outbox_frames.set(tally.outbox_frames as f64);
    }
}
