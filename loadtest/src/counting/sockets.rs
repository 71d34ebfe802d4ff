//! The poll loop of the counting client: numbered connections and one read buffer, without tasks or threads.

use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;
use std::time::Duration;

use bytes::BytesMut;
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};

use super::connection::{Connection, Input, Stop};
use super::timer::Timer;

pub(super) const EVENTS_MAX: usize = 1024;
const READ_BYTES: usize = 256 * 1024;
const TIMER: Token = Token(usize::MAX);

pub(crate) struct Sockets {
    connections: Vec<Option<Connection>>,
    timer: Timer,
    poll: Poll,
    events: Events,
    buffer: Vec<u8>,
}

impl Sockets {
    pub fn new() -> io::Result<Self> {
        let poll = Poll::new()?;
        let timer = Timer::register(poll.registry(), TIMER)?;
        Ok(Self { connections: Vec::new(), timer, poll, events: Events::with_capacity(EVENTS_MAX), buffer: vec![0; READ_BYTES] })
    }

    pub fn insert(&mut self, index: usize, connection: Connection) -> io::Result<()> {
        connection.socket.set_nonblocking(true)?;
        let interest = Interest::READABLE | Interest::WRITABLE;
        self.poll.registry().register(&mut SourceFd(&connection.socket.as_raw_fd()), Token(index), interest)?;
        self.connections.resize_with(self.connections.len().max(index + 1), || None);
        self.connections[index] = Some(connection);
        Ok(())
    }

    /// The connection stays open, but unread, until it is dropped or inserted again.
    pub fn remove(&mut self, index: usize) -> Option<Connection> {
        let connection = self.connections.get_mut(index)?.take()?;
        self.poll.registry().deregister(&mut SourceFd(&connection.socket.as_raw_fd())).ok();
        Some(connection)
    }

    /// Sends what `write` appends, without waiting. Does nothing if there is no such connection.
    pub fn send(&mut self, index: usize, write: impl FnOnce(&mut BytesMut) -> Result<(), Stop>) -> Result<(), Stop> {
        let Some(Some(connection)) = self.connections.get_mut(index) else { return Ok(()) };
        write(&mut connection.out)?;
        Ok(connection.flush()?)
    }

    /// Waits for input, passes it to `handle` with its connection's index and output, and sends that output. Returns the connections that
    /// failed, which the caller must remove.
    pub fn poll(
        &mut self,
        timeout: Duration,
        mut handle: impl FnMut(usize, Input<'_>, &mut BytesMut) -> Result<(), Stop>,
    ) -> io::Result<Vec<(usize, Stop)>> {
        if !timeout.subsec_micros().is_multiple_of(1000) {
            self.timer.set(timeout)?;
        }
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        let mut failed = Vec::new();
        for event in &self.events {
            let Token(index) = event.token();
            let Some(Some(connection)) = self.connections.get_mut(index) else { continue };
            let read = connection.read(&mut self.buffer, event.is_read_closed(), |input, out| handle(index, input, out));
            if let Err(stop) = read.and_then(|()| Ok(connection.flush()?)) {
                failed.push((index, stop));
            }
        }
        Ok(failed)
    }

    /// Whether the last `poll` may have left connections with input.
    pub fn has_more(&self) -> bool {
        self.events.iter().count() == EVENTS_MAX
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;
    use crate::client::Target;
    use crate::counting::Transport;

    #[test]
    fn a_message_larger_than_the_buffer_follows_the_bytes_read_ahead_and_precedes_the_loss() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let target = Target::new(listener.local_addr().unwrap());
        let sent = [&b"hello."[..], &vec![2; 3 * READ_BYTES], b"."].concat();
        let expected = vec![sent[6..].to_vec()];
        std::thread::spawn(move || listener.accept()?.0.write_all(&sent));
        let transport = Transport::Plain(|input| Some(input.iter().position(|byte| *byte == b'.')? + 1));
        let mut connection = Connection::open(target, transport).unwrap();
        assert_eq!(connection.receive("a greeting").unwrap(), b"hello.");

        let mut sockets = Sockets::new().unwrap();
        sockets.insert(7, connection).unwrap();
        let mut messages = Vec::new();
        let mut collect = |_: usize, input: Input<'_>, _: &mut BytesMut| {
            if let Input::Message(message) = input {
                messages.push(message.to_vec());
            }
            Ok(())
        };
        while sockets.poll(Duration::from_secs(1), &mut collect).unwrap().is_empty() {}
        assert!(messages == expected);
    }
}
