//! The client event loop, shared by all servers: one poll for all sockets, one read buffer, and no tasks or threads. The first member of
//! each room posts, and all members count deliveries. A lost connection fails the run.

use std::io::{ErrorKind, Read, Write};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, ensure};
use bytes::{Buf, BytesMut};
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};

use super::Layout;
use super::adapter::{Adapter, FrameKind};
use super::report::Sample;
use super::room::{IN_FLIGHT_MAX, Room};
use super::server::{self, Server};
use super::text::{self, Finder};
use super::timer::Timer;
use crate::load::progress;

const READ_BYTES: usize = 256 * 1024;
/// The run fails if expected deliveries stop for this long.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(30);
const TIMER: Token = Token(usize::MAX);

struct Member {
    stream: TcpStream,
    /// The number of the last post received.
    last_post: u64,
    /// The start of an incomplete frame.
    tail: Vec<u8>,
    out: BytesMut,
}

pub struct Clients {
    layout: Layout,
    poll: Poll,
    timer: Timer,
    events: Events,
    /// Indexes of the members whose sockets are readable.
    ready: Vec<usize>,
    members: Vec<Member>,
    rooms: Vec<Room>,
    buffer: Vec<u8>,
    finder: Finder,
    text: String,
    deliveries: u64,
}

impl Clients {
    /// Starts with no member connected.
    pub fn new(layout: Layout) -> Result<Self, Error> {
        let poll = Poll::new()?;
        Ok(Self {
            layout,
            timer: Timer::register(poll.registry(), TIMER)?,
            poll,
            events: Events::with_capacity(1024),
            ready: Vec::new(),
            members: Vec::with_capacity(layout.connections()),
            rooms: (0..layout.rooms).map(|_| Room::new(layout.members)).collect(),
            buffer: vec![0; READ_BYTES],
            finder: Finder::default(),
            text: String::new(),
            deliveries: 0,
        })
    }

    /// Connects the next `count` members, one at a time.
    pub fn join(&mut self, adapter: &mut dyn Adapter, count: usize) -> Result<(), Error> {
        let bar = progress("joining", count);
        for number in self.members.len()..self.members.len() + count {
            let joined = adapter.join(number, self.layout.room_of(number));
            let (stream, tail) = joined.with_context(|| format!("member {number} cannot join"))?;
            stream.set_nonblocking(true)?;
            stream.set_nodelay(true)?;
            let mut stream = TcpStream::from_std(stream);
            self.poll.registry().register(&mut stream, Token(number), Interest::READABLE)?;
            self.members.push(Member { stream, last_post: 0, tail, out: BytesMut::new() });
            bar.inc(1);
        }
        Ok(())
    }

    /// Keeps `in_flight` posts in flight in every room for `seconds`, then waits until all members have received them.
    pub fn run_round(&mut self, adapter: &mut dyn Adapter, server: &Server, in_flight: usize, seconds: f64) -> Result<Sample, Error> {
        let (before, cpu, own_cpu) = (self.deliveries, server.cpu_us()?, server::own_cpu_us()?);
        let (started, mut last_delivery) = (Instant::now(), Instant::now());
        let mut posting = true;
        loop {
            posting = posting && started.elapsed().as_secs_f64() < seconds;
            if posting {
                self.post(adapter, in_flight);
            } else if self.rooms.iter().all(|room| room.in_flight() == 0) {
                break;
            }
            self.send()?;
            let deliveries_before_poll = self.deliveries;
            self.receive(adapter, &mut |_, _| {})?;
            if self.deliveries > deliveries_before_poll {
                last_delivery = Instant::now();
            }
            let counts = || (self.deliveries, self.rooms.iter().map(|room| room.posted).sum::<u64>() * self.layout.members as u64);
            ensure!(last_delivery.elapsed() < STALL_TIMEOUT, "deliveries stalled at (received, expected) {:?}", counts());
        }
        let seconds = started.elapsed().as_secs_f64();
        let (server_cpu_us, own_cpu_us) = (server.cpu_us()? - cpu, server::own_cpu_us()? - own_cpu);
        Ok(Sample { deliveries: self.deliveries - before, seconds, server_cpu_us, own_cpu_us })
    }

    fn post(&mut self, adapter: &mut dyn Adapter, in_flight: usize) {
        for room in 0..self.rooms.len() {
            while self.rooms[room].in_flight() < in_flight {
                self.queue_post(adapter, room);
            }
        }
    }

    fn queue_post(&mut self, adapter: &mut dyn Adapter, room: usize) {
        self.rooms[room].posted += 1;
        text::write(&mut self.text, room, self.rooms[room].posted);
        let author = &mut self.members[self.layout.author(room)];
        adapter.post(&mut author.out, room, &self.text, author.last_post);
    }

    /// Sends one post immediately and returns its number in the room.
    pub fn post_now(&mut self, adapter: &mut dyn Adapter, room: usize) -> Result<u64, Error> {
        ensure!(self.rooms[room].in_flight() < IN_FLIGHT_MAX, "the server is {IN_FLIGHT_MAX} posts behind in room {room}");
        self.queue_post(adapter, room);
        let author = &mut self.members[self.layout.author(room)];
        send(author)?;
        ensure!(author.out.is_empty(), "the server stopped reading posts for room {room}");
        Ok(self.rooms[room].posted)
    }

    /// Makes `receive` return after `delay` at the latest.
    pub fn wake_after(&self, delay: Duration) -> Result<(), Error> {
        Ok(self.timer.set(delay)?)
    }

    /// Writes each author's pending output. Bytes that the kernel does not accept stay queued for the next call.
    fn send(&mut self) -> Result<(), Error> {
        for member in self.members.iter_mut().step_by(self.layout.members).filter(|member| !member.out.is_empty()) {
            send(member)?;
        }
        Ok(())
    }

    /// Polls once and calls `delivered` with the room and post number of each verified delivery.
    pub fn receive(&mut self, adapter: &dyn Adapter, delivered: &mut impl FnMut(usize, u64)) -> Result<(), Error> {
        match self.poll.poll(&mut self.events, Some(Duration::from_millis(100))) {
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(()),
            polled => polled?,
        }
        let mut ready = std::mem::take(&mut self.ready);
        ready.extend(self.events.iter().filter(|event| event.token() != TIMER).map(|event| event.token().0));
        for number in ready.drain(..) {
            while self.read(adapter, number, delivered).with_context(|| format!("member {number}"))? {}
        }
        self.ready = ready;
        Ok(())
    }

    /// Reads once and handles the complete frames. Returns whether more data may be available.
    fn read(&mut self, adapter: &dyn Adapter, number: usize, delivered: &mut impl FnMut(usize, u64)) -> Result<bool, Error> {
        let member = &mut self.members[number];
        let tail_bytes = member.tail.len();
        self.buffer[..tail_bytes].copy_from_slice(&member.tail);
        let count = match member.stream.read(&mut self.buffer[tail_bytes..]) {
            Ok(0) => anyhow::bail!("the server closed the connection"),
            Ok(count) => count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(true),
            Err(error) => return Err(error.into()),
        };
        let (filled, room) = (tail_bytes + count, self.layout.room_of(number));
        let mut handle = |kind: FrameKind<'_>| {
            match kind {
                FrameKind::Delivery(frame) => {
                    let (post_room, post) = self
                        .finder
                        .find(frame)
                        .with_context(|| format!("a delivery without a post's text: {}", String::from_utf8_lossy(frame)))?;
                    ensure!(post_room == room, "a post to room {post_room} was delivered to room {room}");
                    ensure!(post == member.last_post + 1, "post {post} arrived after {}", member.last_post);
                    ensure!(self.rooms[room].record_delivery(post), "post {post} was never sent or arrived twice");
                    member.last_post = post;
                    self.deliveries += 1;
                    delivered(room, post);
                }
                FrameKind::Ping(pong) => {
                    member.out.extend_from_slice(&pong);
                    send(member)?;
                }
                FrameKind::Refused(reason) | FrameKind::Lines(reason) => anyhow::bail!("refused: {}", String::from_utf8_lossy(reason)),
                FrameKind::Other => {}
            }
            Ok(())
        };
        let mut rest = &self.buffer[..filled];
        while let Some((length, kind)) = adapter.split(rest)? {
            match kind {
                FrameKind::Lines(lines) => lines.split(|byte| *byte == b'\n').try_for_each(|line| handle(adapter.classify_line(line)))?,
                kind => handle(kind)?,
            }
            rest = &rest[length..];
        }
        ensure!(rest.len() < READ_BYTES / 2, "a frame of more than {} bytes", READ_BYTES / 2);
        member.tail.clear();
        member.tail.extend_from_slice(rest);
        // A read that did not fill the buffer has drained the socket.
        Ok(filled == READ_BYTES)
    }
}

fn send(member: &mut Member) -> Result<(), Error> {
    while !member.out.is_empty() {
        match member.stream.write(&member.out) {
            Ok(count) => member.out.advance(count),
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error).context("cannot send a post"),
        }
    }
    Ok(())
}
