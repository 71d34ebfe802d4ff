//! Keeps viewers connected to a set of nodes: paces their connects, runs their timers, and moves them to another node after a loss.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use super::viewer::{Shared, Viewer};
use crate::client::Target;
use crate::counting::{Connection, Input, Sockets, Stop, Transport, now_us};

/// Also the resolution of timers.
const POLL_TIMEOUT: Duration = Duration::from_millis(10);
/// On loopback, the server pays for waking a reader that waits in `poll`, which it would not with remote clients. A pause after each
/// partial batch avoids most wake-ups, and adds up to this much latency.
const PAUSE: Duration = Duration::from_millis(1);
const CONNECT_TIMEOUT_US: u64 = 20_000_000;
const RECONNECT_JITTER_US: u64 = 1_000_000;

pub struct PoolSettings {
    pub nodes: Vec<Target>,
    pub transport: Transport,
    /// Concurrent connection attempts.
    pub connecting_max: usize,
    /// The pause after a live connection is lost. Up to a second of jitter is added.
    pub reconnect_delay_us: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Offline,
    Waiting,
    Connecting,
    Live,
}

struct Slot {
    state: State,
    /// An index into the nodes.
    node: usize,
    source: Option<IpAddr>,
    /// 0 if no timer is set.
    timer_us: u64,
}

pub struct Pool {
    pub viewers: Vec<Viewer>,
    pub shared: Shared,
    /// The first violation. Its viewer stays offline.
    pub violation: Option<String>,
    /// Why a connection was last lost.
    pub last_error: Option<String>,
    settings: PoolSettings,
    sockets: Sockets,
    slots: Vec<Slot>,
    /// The viewers that are due to connect.
    waiting: VecDeque<usize>,
    connecting: usize,
    /// An entry is stale unless it equals its slot's `timer_us`.
    timers: BinaryHeap<Reverse<(u64, usize)>>,
}

impl Pool {
    pub fn new(settings: PoolSettings, shared: Shared) -> io::Result<Self> {
        Ok(Self {
            viewers: Vec::new(),
            shared,
            violation: None,
            last_error: None,
            settings,
            sockets: Sockets::new()?,
            slots: Vec::new(),
            waiting: VecDeque::new(),
            connecting: 0,
            timers: BinaryHeap::new(),
        })
    }

    /// Adds a viewer that connects as soon as it may. `number` selects its first node, in round-robin order.
    pub fn add(&mut self, viewer: Viewer, number: usize, source: Option<IpAddr>) {
        self.waiting.push_back(self.viewers.len());
        self.viewers.push(viewer);
        self.slots.push(Slot { state: State::Waiting, node: number % self.settings.nodes.len(), source, timer_us: 0 });
    }

    /// Runs the due timers and connects, and handles the input that arrives within 10 ms.
    pub fn turn(&mut self) -> io::Result<()> {
        self.run_timers();
        while self.connecting < self.settings.connecting_max
            && let Some(index) = self.waiting.pop_front()
        {
            self.connect(index);
        }
        let mut read = Vec::new();
        let failed = self.sockets.poll(POLL_TIMEOUT, |index, input, out| {
            read.extend(matches!(input, Input::Read(_)).then_some(index));
            self.viewers[index].on_input(input, &mut self.shared, out)
        })?;
        read.into_iter().for_each(|index| self.follow_viewer(index));
        failed.into_iter().for_each(|(index, stop)| self.on_stop(index, stop));
        if !self.sockets.has_more() {
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// Calls a live viewer's `on_timer` now.
    pub fn wake(&mut self, index: usize) {
        if self.slots[index].state != State::Live {
            return;
        }
        let sent = self.sockets.send(index, |out| self.viewers[index].on_timer(&mut self.shared, out));
        match sent {
            Ok(()) => self.follow_viewer(index),
            Err(stop) => self.on_stop(index, stop),
        }
    }

    /// Closes the viewer's connection, if it has one. It connects again after `delay_us`, or with `None` not until the next call.
    pub fn disconnect(&mut self, index: usize, delay_us: Option<u64>) {
        self.sockets.remove(index);
        let state = std::mem::replace(&mut self.slots[index].state, State::Offline);
        self.connecting -= usize::from(state == State::Connecting);
        if matches!(state, State::Connecting | State::Live) {
            self.viewers[index].on_disconnect();
        }
        self.set_timer(index, delay_us.map_or(0, |delay_us| now_us() + delay_us));
    }

    fn connect(&mut self, index: usize) {
        let slot = &mut self.slots[index];
        if slot.state != State::Waiting {
            return;
        }
        slot.state = State::Connecting;
        self.connecting += 1;
        let target = Target { source: slot.source, ..self.settings.nodes[slot.node] };
        match Connection::start(target, self.settings.transport.clone(), false).and_then(|started| self.sockets.insert(index, started)) {
            Ok(()) => self.set_timer(index, now_us() + CONNECT_TIMEOUT_US),
            Err(error) => self.on_stop(index, error.into()),
        }
    }

    /// Applies what a callback changed in the viewer.
    fn follow_viewer(&mut self, index: usize) {
        if self.viewers[index].is_live {
            self.connecting -= usize::from(self.slots[index].state == State::Connecting);
            self.slots[index].state = State::Live;
            self.set_timer(index, self.viewers[index].timer_us);
        }
    }

    fn set_timer(&mut self, index: usize, at_us: u64) {
        if std::mem::replace(&mut self.slots[index].timer_us, at_us) != at_us && at_us != 0 {
            self.timers.push(Reverse((at_us, index)));
        }
    }

    fn run_timers(&mut self) {
        let now_us = now_us();
        while let Some(&Reverse((due_us, index))) = self.timers.peek()
            && due_us <= now_us
        {
            self.timers.pop();
            match self.slots[index].state {
                _ if self.slots[index].timer_us != due_us => {}
                State::Offline | State::Waiting => {
                    self.slots[index].state = State::Waiting;
                    self.waiting.push_back(index);
                }
                State::Connecting => self.on_stop(index, Stop::Disconnect("connecting timed out".to_owned())),
                State::Live => self.wake(index),
            }
        }
    }

    fn on_stop(&mut self, index: usize, stop: Stop) {
        let nodes = &self.settings.nodes;
        let slot = &mut self.slots[index];
        let origin = format!("connection {index} to {}", nodes[slot.node].node);
        match stop {
            Stop::Violation(error) => {
                self.violation.get_or_insert(format!("{origin}: {error:#}"));
                self.disconnect(index, None);
            }
            Stop::Disconnect(reason) => {
                self.last_error = Some(format!("{origin}: {reason}"));
                self.shared.tally.lost_connections += u64::from(self.viewers[index].expects_to_stay());
                // Any other node, so that the viewers of a dead node spread evenly.
                slot.node = (slot.node + rand::random_range(1..nodes.len().max(2))) % nodes.len();
                let delay_us = if slot.state == State::Live { self.settings.reconnect_delay_us } else { 0 };
                self.disconnect(index, Some(delay_us + rand::random_range(0..RECONNECT_JITTER_US)));
            }
        }
    }
}
