//! The loop that is the same for all: all sockets in one poll, one buffer to read into, no task and no thread. The
//! first member of a room posts, everybody counts. It never reconnects: a lost connection is a failed run.

use std::io::{ErrorKind, Read, Write};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, ensure};
use bytes::{Buf, BytesMut};
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};

use super::Layout;
use super::adapter::{Adapter, Heard};
use super::report::Sample;
use super::room::{Room, UNDER_WAY_MAX};
use super::server::{self, Server};
use super::text::{self, Finder};
use super::timer::Timer;
use crate::load::progress;

const READ_BYTES: usize = 256 * 1024;
/// So long nothing may come while something is due.
pub const SILENCE_MAX: Duration = Duration::from_secs(30);
const TIMER: Token = Token(usize::MAX);

struct Member {
    stream: TcpStream,
    /// The number of the last post it has.
    last: u64,
    /// The beginning of a frame.
    tail: Vec<u8>,
    out: BytesMut,
}

pub struct Crowd {
    layout: Layout,
    poll: Poll,
    timer: Timer,
    events: Events,
    /// Who has something to be read.
    ready: Vec<usize>,
    members: Vec<Member>,
    rooms: Vec<Room>,
    buffer: Vec<u8>,
    finder: Finder,
    text: String,
    deliveries: u64,
}

impl Crowd {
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
            rooms: (0..layout.rooms).map(|_| Room::of(layout.members)).collect(),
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
            self.members.push(Member { stream, last: 0, tail, out: BytesMut::new() });
            bar.inc(1);
        }
        Ok(())
    }

    /// Keeps so many posts under way in every room for so long, and waits until the last is with everybody.
    pub fn turn(&mut self, adapter: &mut dyn Adapter, server: &Server, under_way: usize, seconds: f64) -> Result<Sample, Error> {
        let (before, cpu, own) = (self.deliveries, server.cpu_us()?, server::own_cpu_us()?);
        let (begun, mut heard_at) = (Instant::now(), Instant::now());
        let mut posting = true;
        loop {
            posting = posting && begun.elapsed().as_secs_f64() < seconds;
            if posting {
                self.post(adapter, under_way);
            } else if self.rooms.iter().all(|room| room.under_way() == 0) {
                break;
            }
            self.send()?;
            let so_far = self.deliveries;
            self.hear(adapter, &mut |_, _| {})?;
            if self.deliveries > so_far {
                heard_at = Instant::now();
            }
            let missing = || (self.deliveries, self.rooms.iter().map(|room| room.posted).sum::<u64>() * self.layout.members as u64);
            ensure!(heard_at.elapsed() < SILENCE_MAX, "deliveries stalled at (received, expected) {:?}", missing());
        }
        let seconds = begun.elapsed().as_secs_f64();
        let (server_cpu_us, own_cpu_us) = (server.cpu_us()? - cpu, server::own_cpu_us()? - own);
        Ok(Sample { deliveries: self.deliveries - before, seconds, server_cpu_us, own_cpu_us })
    }

    fn post(&mut self, adapter: &mut dyn Adapter, under_way: usize) {
        for room in 0..self.rooms.len() {
            while self.rooms[room].under_way() < under_way {
                self.queue_post(adapter, room);
            }
        }
    }

    fn queue_post(&mut self, adapter: &mut dyn Adapter, room: usize) {
        self.rooms[room].posted += 1;
        text::write(&mut self.text, room, self.rooms[room].posted);
        let author = &mut self.members[self.layout.author(room)];
        adapter.post(&mut author.out, room, &self.text, author.last);
    }

    /// Sends one post immediately and returns its number in the room.
    pub fn post_now(&mut self, adapter: &mut dyn Adapter, room: usize) -> Result<u64, Error> {
        ensure!(self.rooms[room].under_way() < UNDER_WAY_MAX, "the server is {UNDER_WAY_MAX} posts behind in room {room}");
        self.queue_post(adapter, room);
        let author = &mut self.members[self.layout.author(room)];
        send(author)?;
        ensure!(author.out.is_empty(), "the server stopped reading posts for room {room}");
        Ok(self.rooms[room].posted)
    }

    /// Makes `hear` return after `delay` at the latest.
    pub fn wake_after(&self, delay: Duration) -> Result<(), Error> {
        Ok(self.timer.set(delay)?)
    }

    /// All that waits, in one write a socket; what the kernel does not take waits for the next time.
    fn send(&mut self) -> Result<(), Error> {
        for member in self.members.iter_mut().step_by(self.layout.members).filter(|member| !member.out.is_empty()) {
            send(member)?;
        }
        Ok(())
    }

    /// Polls once and calls `delivered` with the room and post number of each verified delivery.
    pub fn hear(&mut self, adapter: &dyn Adapter, delivered: &mut impl FnMut(usize, u64)) -> Result<(), Error> {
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

    /// Reads once and takes the frames in it; whether there may be more.
    fn read(&mut self, adapter: &dyn Adapter, number: usize, delivered: &mut impl FnMut(usize, u64)) -> Result<bool, Error> {
        let member = &mut self.members[number];
        let begun = member.tail.len();
        self.buffer[..begun].copy_from_slice(&member.tail);
        let count = match member.stream.read(&mut self.buffer[begun..]) {
            Ok(0) => anyhow::bail!("the server closed the connection"),
            Ok(count) => count,
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(true),
            Err(error) => return Err(error.into()),
        };
        let (filled, room) = (begun + count, self.layout.room_of(number));
        let mut handle = |heard: Heard<'_>| {
            match heard {
                Heard::Delivery(frame) => {
                    let (to, post) = self
                        .finder
                        .find(frame)
                        .with_context(|| format!("a delivery without a post's text: {}", String::from_utf8_lossy(frame)))?;
                    ensure!(to == room, "a post to room {to} was delivered to room {room}");
                    ensure!(post == member.last + 1, "post {post} arrived after {}", member.last);
                    ensure!(self.rooms[room].delivered(post), "post {post} was never sent or arrived twice");
                    member.last = post;
                    self.deliveries += 1;
                    delivered(room, post);
                }
                Heard::Ping(answer) => {
                    member.out.extend_from_slice(&answer);
                    send(member)?;
                }
                Heard::Refused(why) | Heard::Lines(why) => anyhow::bail!("refused: {}", String::from_utf8_lossy(why)),
                Heard::Other => {}
            }
            Ok(())
        };
        let mut rest = &self.buffer[..filled];
        while let Some((length, heard)) = adapter.split(rest)? {
            match heard {
                Heard::Lines(lines) => lines.split(|byte| *byte == b'\n').try_for_each(|line| handle(adapter.classify_line(line)))?,
                heard => handle(heard)?,
            }
            rest = &rest[length..];
        }
        ensure!(rest.len() < READ_BYTES / 2, "a frame of more than {} bytes", READ_BYTES / 2);
        member.tail.clear();
        member.tail.extend_from_slice(rest);
        // A read that did not fill the buffer took all there was.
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
