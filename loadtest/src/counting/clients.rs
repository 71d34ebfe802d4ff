//! Drives the members of a benchmark in open and closed loops. Nothing is read between calls, and a lost connection fails the run.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bytes::BytesMut;
use schema::RoomId;

use super::adapter::Adapter;
use super::decoder::{Decoder, Source};
use super::ledger::Ledger;
use super::sockets::{EVENTS_MAX, Sockets};
use super::{Connection, Counts, Input, hubbub, now_us};
use crate::client::Target;
use crate::load::progress;
use crate::users::TestUser;

/// A wait fails if no event, page or acknowledgement arrives for this long.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// How often paused outboxes and refused pages are checked.
const SWEEP: Duration = Duration::from_millis(10);

/// A scheduled post.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Arrival {
    /// Time since the start of the round.
    pub at: Duration,
    pub room: usize,
}

pub struct Clients {
    pub ledger: Ledger,
    sockets: Sockets,
    decoder: Decoder,
    next_sweep: Instant,
}

impl Clients {
    /// Starts with no member connected.
    pub fn new(adapter: Adapter) -> Result<Self> {
        let decoder = Decoder::new(Source::AnyRoom, None);
        Ok(Self { ledger: Ledger::new(adapter), sockets: Sockets::new()?, decoder, next_sweep: Instant::now() })
    }

    /// Connects every user to `node_of` its number.
    pub fn of_users(rooms: &[RoomId], users: &[TestUser], node_of: impl Fn(usize) -> Target) -> Result<Self> {
        let mut clients = Self::new(hubbub::adapter(rooms, users, node_of))?;
        clients.join(0..users.len())?;
        Ok(clients)
    }

    /// Connects these members, one at a time.
    pub fn join(&mut self, members: impl ExactSizeIterator<Item = usize>) -> Result<()> {
        let bar = progress("connecting", members.len());
        for member in members {
            let connection = self.ledger.join(member).with_context(|| format!("member {member} cannot join"))?;
            self.resume(member, connection)?;
            bar.inc(1);
        }
        Ok(())
    }

    /// Stops reading a member's connection, and hands it over.
    pub fn suspend(&mut self, member: usize) -> Result<Connection> {
        let connection = self.sockets.remove(member).with_context(|| format!("member {member} is not connected"))?;
        self.ledger.set_reading(member, false);
        Ok(connection)
    }

    pub fn resume(&mut self, member: usize, connection: Connection) -> Result<()> {
        self.ledger.set_reading(member, true);
        Ok(self.sockets.insert(member, connection)?)
    }

    /// Sends what `write` appends, and the member's due posts, in one write.
    pub fn send(&mut self, member: usize, write: impl FnOnce(&mut BytesMut)) -> Result<()> {
        let sent = self.sockets.send(member, |out| {
            write(out);
            self.ledger.write_due(member, out);
            Ok(())
        });
        sent.with_context(|| format!("member {member}"))
    }

    pub fn flush(&mut self, member: usize) -> Result<()> {
        self.send(member, |_| {})
    }

    /// Sends `count` posts of the room's first member in one write.
    pub fn post(&mut self, room: usize, count: usize, due_us: u64) -> Result<()> {
        let author = self.author(room)?;
        (0..count).for_each(|_| self.ledger.offer(author, room, due_us));
        self.flush(author)
    }

    /// Sends one post, and waits until every reading member of the room has it.
    pub(crate) fn post_and_wait(&mut self, member: usize, room: usize) -> Result<()> {
        self.ledger.offer(member, room, now_us());
        self.flush(member)?;
        self.wait_until("the delivery of a post to all members", |ledger| ledger.rooms[room].in_flight() == 0)
    }

    /// Keeps `in_flight` posts on their way in every room for `duration`, and then [finishes](Self::finish).
    pub(crate) fn closed_loop(&mut self, in_flight: usize, duration: Duration) -> Result<Counts> {
        let started = Instant::now();
        while started.elapsed() < duration {
            for room in 0..self.ledger.rooms.len() {
                let free = in_flight.saturating_sub(self.ledger.rooms[room].in_flight());
                if free > 0 {
                    self.post(room, free, now_us())?;
                }
            }
            self.step(SWEEP)?;
        }
        self.finish()
    }

    /// Sends each post at its time after `start_us`, whether or not earlier ones were delivered. Returns after sending the last.
    pub(crate) fn open_loop(&mut self, start_us: u64, arrivals: impl IntoIterator<Item = Arrival>) -> Result<()> {
        let mut next_read = Instant::now();
        for arrival in arrivals {
            let due_us = start_us + arrival.at.as_micros() as u64;
            self.run_until(due_us)?;
            self.ledger.counts.send_delays.record(now_us() - due_us);
            self.post(arrival.room, 1, due_us)?;
            // A generator that is behind its schedule never waits, but must still read.
            if now_us() > due_us + 1000 && Instant::now() >= next_read {
                self.step(Duration::ZERO)?;
                next_read = Instant::now() + Duration::from_millis(1);
            }
        }
        Ok(())
    }

    /// Sends posts that are due, with one write for each author. A generator that falls behind thus gets cheaper, and catches up.
    pub(crate) fn post_together(&mut self, start_us: u64, arrivals: &[Arrival]) -> Result<()> {
        let due_us = |arrival: &Arrival| start_us + arrival.at.as_micros() as u64;
        for arrival in arrivals {
            let author = self.author(arrival.room)?;
            self.ledger.offer(author, arrival.room, due_us(arrival));
        }
        for arrival in arrivals {
            self.ledger.counts.send_delays.record(now_us().saturating_sub(due_us(arrival)));
            self.flush(self.author(arrival.room)?)?;
        }
        Ok(())
    }

    pub(crate) fn author(&self, room: usize) -> Result<usize> {
        self.ledger.rooms[room].author.with_context(|| format!("room {room} has no member"))
    }

    /// Like [`Self::step`], but continues until every connection that had input was read once.
    pub(crate) fn read_all(&mut self, timeout: Duration) -> Result<()> {
        self.step(timeout)?;
        for _ in 0..self.ledger.members.len() / EVENTS_MAX {
            if !self.sockets.has_more() {
                break;
            }
            self.step(Duration::ZERO)?;
        }
        Ok(())
    }

    /// Reads until `at_us`.
    fn run_until(&mut self, at_us: u64) -> Result<()> {
        while let Some(delay_us @ 1..) = at_us.checked_sub(now_us()) {
            self.step(Duration::from_micros(delay_us))?;
        }
        Ok(())
    }

    pub fn wait_until(&mut self, what: &str, condition: impl Fn(&Ledger) -> bool) -> Result<()> {
        let progress = |counts: &Counts| counts.live + counts.paged + counts.page_posts + counts.accepted;
        let mut last_progress = Instant::now();
        while !condition(&self.ledger) {
            let before = progress(&self.ledger.counts);
            self.step(SWEEP)?;
            if progress(&self.ledger.counts) > before {
                last_progress = Instant::now();
            }
            ensure!(last_progress.elapsed() < STALL_TIMEOUT, "nothing arrived for {} s while waiting for {what}", STALL_TIMEOUT.as_secs());
        }
        Ok(())
    }

    /// Waits until every post has an outcome, and checks that each member is still connected and has received exactly the acknowledged
    /// posts. Returns and resets the counts.
    pub fn finish(&mut self) -> Result<Counts> {
        self.wait_until("the last responses", Ledger::is_answered)?;
        let delivered = self.wait_until("the last deliveries", |ledger| ledger.incomplete().is_none());
        if let Some((member, received, acknowledged)) = self.ledger.incomplete() {
            delivered.with_context(|| format!("member {member} received {received:?}, but {acknowledged:?} were acknowledged"))?;
        } else {
            delivered?;
        }
        self.step(Duration::ZERO)?;
        while self.sockets.has_more() {
            self.step(Duration::ZERO)?;
        }
        Ok(self.take_counts())
    }

    pub fn take_counts(&mut self) -> Counts {
        std::mem::take(&mut self.ledger.counts)
    }

    /// Handles the input that arrives within `timeout`.
    pub fn step(&mut self, timeout: Duration) -> Result<()> {
        let failed = self.sockets.poll(timeout, |member, input, out| {
            match input {
                Input::Message(message) => self.ledger.on_message(member, message, &mut self.decoder, out)?,
                Input::Read(_) => self.ledger.write_due(member, out),
                Input::Open | Input::Heartbeat => {}
            }
            Ok(())
        })?;
        if let Some((member, stop)) = failed.into_iter().next() {
            return Err(stop).context(format!("member {member}"));
        }
        if !self.ledger.waiting.is_empty() && Instant::now() >= self.next_sweep {
            std::mem::take(&mut self.ledger.waiting).into_iter().try_for_each(|member| self.flush(member))?;
            self.next_sweep = Instant::now() + SWEEP;
        }
        Ok(())
    }
}
