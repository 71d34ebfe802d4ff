//! A WebSocket connection without a task or lock of its own. The owner drives it, and every await is cancel-safe.

use std::io;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use schema::error::ErrorEvent;
use schema::server::{Gap, Ready};
use schema::snapshot::{ReactionTotals, ViewerSnapshot};
use schema::viewer::Subscribed;
use schema::wire::Format;
use schema::{ClientEvent, ErrorCode, ServerEvent};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};

use super::frame::{self, Incoming};
use super::handshake::{Upgrade, hello};
use super::{Error, Stream, Target};
use crate::users::TestUser;

/// Enough to read the response to the handshake at once.
const UPGRADE_READ_BYTES: usize = 1024;

#[derive(Debug)]
pub enum Received {
    Event(Box<ServerEvent>),
    /// The node closed the connection with this code.
    Closed(u16),
}

#[derive(Debug)]
pub struct Socket {
    stream: Stream,
    format: Format,
    incoming: Incoming,
    out: BytesMut,
}

impl Socket {
    /// Connects and performs the handshake. Fails if the node is unreachable or does not respond with 101.
    pub async fn open(target: Target, format: Format) -> Result<Self, Error> {
        let mut stream = target.connect().await?;
        let upgrade = Upgrade::Node(format);
        stream.write_all(upgrade.request(&target).as_bytes()).await.map_err(Error::Lost)?;
        stream.flush().await.map_err(Error::Lost)?;
        let mut incoming = Incoming::with_buffer(BytesMut::with_capacity(UPGRADE_READ_BYTES));
        loop {
            if let Some(length) = upgrade.check_response(&incoming.buffer)? {
                incoming.buffer.advance(length);
                return Ok(Self { stream, format, incoming, out: BytesMut::new() });
            }
            if stream.read_buf(&mut incoming.buffer).await.map_err(Error::Lost)? == 0 {
                return Err(Error::Lost(io::ErrorKind::UnexpectedEof.into()));
            }
        }
    }

    /// Connects with JSON, sends `hello` and waits for `ready`. A busy node is tried again after the delay that it asks for.
    pub(crate) async fn sign_in(target: Target, user: &TestUser) -> Result<(Self, Ready), Error> {
        const RETRIES_MAX: u32 = 8;
        let hello = hello(user.tokens.access.clone(), user.device, Vec::new());
        let mut socket = Self::open(target, Format::Json).await?;
        socket.push(&hello);
        let mut retries = 0;
        loop {
            match socket.receive().await? {
                Some(Received::Event(event)) => match *event {
                    ServerEvent::Ready(ready) => return Ok((socket, ready)),
                    ServerEvent::Error(ErrorEvent { code: ErrorCode::Busy, retry_after_ms: Some(ms), .. }) if retries < RETRIES_MAX => {
                        retries += 1;
                        tokio::time::sleep(Duration::from_millis(ms.into())).await;
                        socket = Self::open(target, Format::Json).await?;
                        socket.push(&hello);
                    }
                    _ => {}
                },
                Some(Received::Closed(code)) => return Err(Error::Closed(code)),
                None => {}
            }
        }
    }

    /// Queues an event. `receive` sends the queued bytes.
    pub fn push(&mut self, event: &ClientEvent) {
        frame::write_event(&mut self.out, self.format, event);
    }

    pub(crate) fn unsent_bytes(&self) -> usize {
        self.out.len()
    }

    /// Waits until bytes are read or written, then returns the next complete event, if any.
    pub async fn receive(&mut self) -> Result<Option<Received>, Error> {
        if let Some(received) = self.try_receive()? {
            return Ok(Some(received));
        }
        let has_output = !self.out.is_empty() || self.stream.has_pending_writes();
        let interest = if has_output { Interest::READABLE | Interest::WRITABLE } else { Interest::READABLE };
        let ready = self.stream.ready(interest).await.map_err(Error::Lost)?;
        if ready.is_writable() {
            self.stream.send_available(&mut self.out).map_err(Error::Lost)?;
        }
        if ready.is_readable() {
            self.incoming.fill(|buffer| self.stream.try_read_buf(buffer)).map_err(Error::Lost)?;
        }
        self.try_receive()
    }

    /// Waits for an event. Fails if the connection closes first.
    pub(crate) async fn next_event(&mut self) -> Result<ServerEvent, Error> {
        loop {
            match self.receive().await? {
                Some(Received::Event(event)) => return Ok(*event),
                Some(Received::Closed(code)) => return Err(Error::Lost(io::Error::other(format!("closed with {code}")))),
                None => {}
            }
        }
    }

    /// Returns the next complete event that is already buffered.
    pub(crate) fn try_receive(&mut self) -> Result<Option<Received>, Error> {
        loop {
            let body = match self.incoming.next_payload(self.format, &mut self.out) {
                Ok(Some(body)) => body,
                Ok(None) => return Ok(None),
                Err(Error::Closed(code)) => return Ok(Some(Received::Closed(code))),
                Err(error) => return Err(error),
            };
            let event = ServerEvent::decode(self.format, &body).map_err(|error| Error::Event(error.0))?;
            if let Some(event) = to_level_4(event) {
                return Ok(Some(Received::Event(Box::new(event))));
            }
        }
    }

    /// Sends a close frame if that does not block, and drops the connection.
    pub fn close(mut self) {
        frame::write(&mut self.out, frame::CLOSE, &1000u16.to_be_bytes(), rand::random());
        self.stream.try_write(&self.out).ok();
    }

    /// Returns the stream and the bytes already read from it, for callers that parse frames themselves.
    pub(crate) fn into_raw(self) -> (Stream, BytesMut) {
        (self.stream, self.incoming.buffer)
    }
}

/// Lets callers treat every viewer alike. A snapshot becomes `subscribed`, and the reactions that totals stand for become a `gap`.
fn to_level_4(frame: ServerEvent) -> Option<ServerEvent> {
    match frame {
        ServerEvent::Snapshot(snapshot) => {
            let ViewerSnapshot {
                room,
                installation,
                heartbeat_ms,
                settings,
                access,
                viewers,
                head,
                ordinal,
                start,
                from,
                messages,
                events,
                authors,
                ..
            } = *snapshot;
            let events = messages.into_iter().map(|entry| entry.event).chain(events).collect();
            let marks = Vec::new();
            let subscribed = Subscribed {
                room,
                installation,
                heartbeat_ms,
                settings,
                access,
                viewers,
                head,
                ordinal,
                start,
                from,
                events,
                marks,
                authors,
            };
            Some(ServerEvent::Subscribed(Box::new(subscribed)))
        }
        ServerEvent::ReactionTotals(ReactionTotals { room, from, to, .. }) if from <= to => Some(ServerEvent::Gap(Gap { room, from, to })),
        ServerEvent::Heartbeat {} | ServerEvent::ViewerPage(_) => None,
        update if update.updated_snapshot().is_some() => None,
        other => Some(other),
    }
}
