//! The floor's event loop. No output is written between an append and its sync.

use std::collections::HashMap;
use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token};

use super::log::Log;
use super::wire;

/// As in Hubbub, reads are this far apart, unless a read had no posts or at least `FULL_BATCH`.
const WINDOW: Duration = Duration::from_millis(4);
const FULL_BATCH: usize = 64;
/// Holds the largest frame and more.
const READ_BYTES: usize = 128 * 1024;
const LISTENER: Token = Token(usize::MAX);

struct Connection {
    stream: TcpStream,
    /// `None` until the handshake is complete.
    room: Option<u32>,
    /// The start of an incomplete request or frame.
    tail: Vec<u8>,
    output: Vec<u8>,
}

pub(crate) struct Floor {
    poll: Poll,
    listener: TcpListener,
    log: Log,
    /// By token. Tokens are not reused.
    connections: Vec<Option<Connection>>,
    members: HashMap<u32, Vec<usize>>,
    /// The connections to write to after the sync.
    to_flush: Vec<usize>,
    /// Posts in the current batch.
    posts: usize,
}

impl Floor {
    pub fn new(mut listener: TcpListener, log: Log) -> io::Result<Self> {
        let poll = Poll::new()?;
        poll.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
        Ok(Self { poll, listener, log, connections: Vec::new(), members: HashMap::new(), to_flush: Vec::new(), posts: 0 })
    }

    pub fn run(mut self) -> io::Result<()> {
        let mut events = Events::with_capacity(1024);
        let mut buffer = vec![0; READ_BYTES];
        loop {
            match self.poll.poll(&mut events, None) {
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                polled => polled?,
            }
            let read_at = Instant::now();
            for event in &events {
                match event.token() {
                    LISTENER => self.accept()?,
                    Token(id) => {
                        while event.is_readable() && self.read(id, &mut buffer)? {}
                        self.to_flush.push(id);
                    }
                }
            }
            self.log.sync()?;
            self.flush();
            if (1..FULL_BATCH).contains(&std::mem::take(&mut self.posts)) {
                std::thread::sleep(WINDOW.saturating_sub(read_at.elapsed()));
            }
        }
    }

    fn accept(&mut self) -> io::Result<()> {
        loop {
            let (mut stream, _) = match self.listener.accept() {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                accepted => accepted?,
            };
            stream.set_nodelay(true)?;
            self.poll.registry().register(&mut stream, Token(self.connections.len()), Interest::READABLE | Interest::WRITABLE)?;
            self.connections.push(Some(Connection { stream, room: None, tail: Vec::new(), output: Vec::new() }));
        }
    }

    /// Reads once, and returns whether more data may be available. An error is the log's; a failed connection is only closed.
    fn read(&mut self, id: usize, buffer: &mut [u8]) -> io::Result<bool> {
        let Some(connection) = &mut self.connections[id] else { return Ok(false) };
        let tail_bytes = connection.tail.len();
        buffer[..tail_bytes].copy_from_slice(&connection.tail);
        let (filled, consumed) = match connection.stream.read(&mut buffer[tail_bytes..]) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
            Ok(0) | Err(_) => (0, None),
            Ok(count) => {
                let input = &mut buffer[..tail_bytes + count];
                match connection.room {
                    Some(room) => (input.len(), self.publish(room, input)?),
                    None => (input.len(), self.subscribe(id, input)),
                }
            }
        };
        match (&mut self.connections[id], consumed) {
            (Some(connection), Some(consumed)) => buffer[consumed..filled].clone_into(&mut connection.tail),
            (connection, _) => *connection = None,
        }
        // A read that did not fill the buffer has drained the socket.
        Ok(filled == buffer.len())
    }

    /// Returns the number of bytes consumed, or `None` if the input is invalid.
    fn subscribe(&mut self, id: usize, input: &[u8]) -> Option<usize> {
        let Some(handshake) = wire::handshake(input).ok()? else { return Some(0) };
        let connection = self.connections[id].as_mut()?;
        connection.room = Some(handshake.room);
        connection.output = handshake.response.into_bytes();
        wire::write_frame(&mut connection.output, b"joined");
        self.members.entry(handshake.room).or_default().push(id);
        Some(handshake.request_bytes)
    }

    /// Logs and queues every complete post. Returns the number of bytes consumed, or `None` if the input is invalid.
    fn publish(&mut self, room: u32, input: &mut [u8]) -> io::Result<Option<usize>> {
        let mut consumed = 0;
        loop {
            let rest = &mut input[consumed..];
            let Ok(frame) = wire::unmask_frame(rest) else { return Ok(None) };
            let Some(position) = frame else { return Ok(Some(consumed)) };
            consumed += position.end;
            let text = &rest[position];
            self.log.append(room, text)?;
            self.posts += 1;
            for &id in &self.members[&room] {
                let Some(member) = &mut self.connections[id] else { continue };
                // Output that is already queued is either listed or waiting for a writable event.
                if member.output.is_empty() {
                    self.to_flush.push(id);
                }
                wire::write_frame(&mut member.output, text);
            }
        }
    }

    /// Bytes that the kernel does not accept stay queued until the socket is writable again.
    fn flush(&mut self) {
        for id in self.to_flush.drain(..) {
            let Some(connection) = self.connections[id].as_mut().filter(|connection| !connection.output.is_empty()) else { continue };
            match connection.stream.write(&connection.output) {
                Ok(count) => drop(connection.output.drain(..count)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(_) => self.connections[id] = None,
            }
        }
    }
}
