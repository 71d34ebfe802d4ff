//! One connection: TCP, TLS, the WebSocket handshake and frames. It answers pings, and holds no buffer while it is idle.

use std::io::{self, BufRead, ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use bytes::{Buf, BytesMut};
use rustls::ClientConnection;
use schema::wire::Format;
use socket2::{Domain, Socket, Type};

use super::adapter::find;
use super::centrifugo;
use crate::client::handshake::Upgrade;
use crate::client::{Target, Tls, frame};

/// Applies to each read of a blocking connection.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub enum Transport {
    /// A Hubbub node, with JSON at the current protocol level.
    Node,
    /// A WebSocket whose frames hold one message per line.
    Centrifugo,
    /// Another server's WebSocket, at this path.
    WebSocket(String),
    /// Plain TCP. The function returns the length of the first message, or `None` if it is incomplete.
    Plain(fn(&[u8]) -> Option<usize>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input<'a> {
    /// The WebSocket handshake has completed.
    Open,
    Message(&'a [u8]),
    /// A node's `heartbeat`, which has been answered.
    Heartbeat,
    /// Follows the messages of one read, which had this many bytes.
    Read(usize),
}

/// Why a connection cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum Stop {
    /// A client may resume on a new connection.
    #[error("{0}")]
    Disconnect(String),
    #[error(transparent)]
    Violation(#[from] anyhow::Error),
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Self {
        Self::Disconnect(error.to_string())
    }
}

pub struct Connection {
    pub(super) socket: Socket,
    tls: Option<Box<ClientConnection>>,
    transport: Transport,
    is_upgrading: bool,
    /// Bytes that were read but not handled, such as the start of a frame.
    tail: Vec<u8>,
    pub(super) out: BytesMut,
}

impl Transport {
    fn upgrade(&self) -> Option<Upgrade<'_>> {
        match self {
            Self::Node => Some(Upgrade::Node(Format::Json)),
            Self::Centrifugo => Some(Upgrade::Path(centrifugo::PATH)),
            Self::WebSocket(path) => Some(Upgrade::Path(path)),
            Self::Plain(_) => None,
        }
    }
}

impl Connection {
    /// Connects and completes the handshake. The connection blocks until it is added to a poll loop.
    pub fn open(target: Target, transport: Transport) -> Result<Self> {
        let mut connection = Self::start(target, transport, true).context("cannot connect")?;
        connection.flush()?;
        if connection.is_upgrading {
            connection.read_blocking("the WebSocket handshake", |connection, input| Ok(connection.split(input)?.map(|(end, _)| end)))?;
        }
        Ok(connection)
    }

    /// Starts to connect, and queues the handshake.
    pub fn start(target: Target, transport: Transport, is_blocking: bool) -> io::Result<Self> {
        let socket = Socket::new(Domain::for_address(target.node), Type::STREAM, None)?;
        socket.set_nonblocking(!is_blocking)?;
        socket.set_read_timeout(is_blocking.then_some(READ_TIMEOUT))?;
        socket.set_tcp_nodelay(true)?;
        if let Some(source) = target.usable_source() {
            socket.bind(&SocketAddr::new(source, 0).into())?;
        }
        match socket.connect(&target.node.into()) {
            Err(error) if error.raw_os_error() != Some(rustix::io::Errno::INPROGRESS.raw_os_error()) => return Err(error),
            _ => {}
        }
        let tls = target.tls.map(Tls::connection).transpose()?.map(Box::new);
        let request = transport.upgrade().map(|upgrade| upgrade.request(&target)).unwrap_or_default();
        Ok(Self { socket, tls, transport, is_upgrading: !request.is_empty(), tail: Vec::new(), out: request.as_str().into() })
    }

    /// Sends one message on a blocking connection.
    pub fn send(&mut self, message: impl AsRef<[u8]>) -> Result<()> {
        match self.transport {
            Transport::Plain(_) => self.out.extend_from_slice(message.as_ref()),
            _ => frame::write_text(&mut self.out, message.as_ref()),
        }
        Ok(self.flush()?)
    }

    /// Waits for the next message on a blocking connection. `expected` describes it for errors.
    pub fn receive(&mut self, expected: &str) -> Result<Vec<u8>> {
        let mut message = None;
        loop {
            self.read_blocking(expected, |connection, input| {
                let Some((end, input)) = connection.split(input)? else { return Ok(None) };
                if let Some(Input::Message(body)) = input {
                    message = Some(body.to_vec());
                }
                Ok(Some(end))
            })?;
            self.flush()?;
            if let Some(message) = message.take() {
                return Ok(message);
            }
        }
    }

    /// Waits for `text` on a blocking connection, and returns everything up to its end.
    pub fn read_until(&mut self, text: &str) -> Result<Vec<u8>> {
        self.read_blocking(text, |_, input| Ok(find(input, text.as_bytes()).map(|at| at + text.len())))
    }

    /// Reads until `end` returns an offset in the input, and removes the bytes before it.
    fn read_blocking(&mut self, expected: &str, mut end: impl FnMut(&mut Self, &[u8]) -> Result<Option<usize>>) -> Result<Vec<u8>> {
        let mut input = std::mem::take(&mut self.tail);
        let mut chunk = [0; 4096];
        loop {
            if let Some(end) = end(self, &input)? {
                self.tail = input.split_off(end);
                return Ok(input);
            }
            let describe = || format!("expected {expected}, received {:?}", String::from_utf8_lossy(&input[..input.len().min(500)]));
            let count = self.read_once(&mut chunk).with_context(describe)?;
            ensure!(count > 0, "timed out: {}", describe());
            input.extend_from_slice(&chunk[..count]);
        }
    }

    /// Passes all available input to `handle`, which may append to the output. `buffer` is shared by all connections.
    pub(super) fn read(
        &mut self,
        buffer: &mut Vec<u8>,
        is_closed: bool,
        mut handle: impl FnMut(Input<'_>, &mut BytesMut) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        loop {
            let start = self.tail.len();
            buffer.resize(buffer.len().max(2 * start), 0);
            buffer[..start].copy_from_slice(&self.tail);
            let count = self.read_once(&mut buffer[start..])?;
            let mut rest = &buffer[..start + count];
            while let Some((end, input)) = self.split(rest)? {
                rest = &rest[end..];
                match input {
                    Some(Input::Message(lines)) if matches!(self.transport, Transport::Centrifugo) => self.on_lines(lines, &mut handle)?,
                    Some(input) => handle(input, &mut self.out)?,
                    None => {}
                }
            }
            self.tail = rest.to_vec();
            handle(Input::Read(count), &mut self.out)?;
            // A short read has drained a plain socket, which saves the read that would block.
            if count == 0 || (start + count < buffer.len() && self.tls.is_none() && !is_closed) {
                return Ok(());
            }
        }
    }

    fn on_lines(&mut self, mut lines: &[u8], mut handle: impl FnMut(Input<'_>, &mut BytesMut) -> Result<(), Stop>) -> Result<(), Stop> {
        while !lines.is_empty() {
            let rest = lines;
            match rest[..lines.skip_until(b'\n')?].trim_ascii_end() {
                centrifugo::PING => frame::write_text(&mut self.out, centrifugo::PING),
                line => handle(Input::Message(line), &mut self.out)?,
            }
        }
        Ok(())
    }

    /// Returns the length of the first frame and what it means to the caller, or `None` if it is incomplete.
    fn split<'a>(&mut self, input: &'a [u8]) -> Result<Option<(usize, Option<Input<'a>>)>, Stop> {
        if let Transport::Plain(length) = self.transport {
            return Ok(length(input).map(|end| (end, Some(Input::Message(&input[..end])))));
        }
        if self.is_upgrading
            && let Some(upgrade) = self.transport.upgrade()
        {
            let end = upgrade.check_response(input).map_err(|error| Stop::Disconnect(format!("the handshake failed: {error}")))?;
            self.is_upgrading = end.is_none();
            return Ok(end.map(|end| (end, Some(Input::Open))));
        }
        let Some(header) = frame::parse_header(input).map_err(anyhow::Error::from)? else { return Ok(None) };
        let end = header.header_bytes + header.body_bytes;
        let Some(body) = input.get(header.header_bytes..end) else { return Ok(None) };
        let input = match header.opcode {
            frame::TEXT if frame::answer_heartbeat(&mut self.out, Format::Json, body) => Some(Input::Heartbeat),
            frame::TEXT | frame::BINARY if header.fin => Some(Input::Message(body)),
            frame::CLOSE => return Err(Stop::Disconnect(format!("the server closed with code {}", frame::close_code(body)))),
            frame::PING => {
                frame::write(&mut self.out, frame::PONG, body, rand::random());
                None
            }
            frame::PONG => None,
            opcode => return Err(anyhow!("an unexpected or fragmented frame with opcode {opcode}").into()),
        };
        Ok(Some((end, input)))
    }

    /// Returns 0 if no bytes are available. The end of the stream is an error.
    fn read_once(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = match &mut self.tls {
            Some(tls) => rustls::Stream::new(&mut **tls, &mut self.socket).read(buffer),
            None => self.socket.read(buffer),
        };
        match read {
            Ok(0) => Err(io::Error::new(ErrorKind::UnexpectedEof, "the server closed the connection")),
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(0),
            Err(error) if error.kind() == ErrorKind::Interrupted => self.read_once(buffer),
            read => read,
        }
    }

    /// Bytes that the kernel does not accept stay queued for the next call.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        let written = match &mut self.tls {
            Some(tls) => write_all(&mut rustls::Stream::new(&mut **tls, &mut self.socket), &mut self.out),
            None => write_all(&mut self.socket, &mut self.out),
        };
        written.or_else(|error| if error.kind() == ErrorKind::WouldBlock { Ok(()) } else { Err(error) })
    }
}

fn write_all(stream: &mut impl Write, out: &mut BytesMut) -> io::Result<()> {
    while !out.is_empty() {
        match stream.write(out)? {
            0 => return Err(ErrorKind::WouldBlock.into()),
            count => out.advance(count),
        }
    }
    *out = BytesMut::new();
    stream.flush()
}
