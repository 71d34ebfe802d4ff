//! One connection's TLS session: unbuffered rustls over any non-blocking socket. `tls_stream` drives it until the WebSocket handshake
//! completes, and an I/O worker drives it afterwards.
//!
//! Bytes are buffered only while a record is incomplete or the kernel has not accepted them, so an idle connection holds only its keys. The
//! buffered rustls connection would keep 4 KiB from its last read forever.

use std::fmt;
use std::io::{self, IoSlice, Read, Write};
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::server::{ServerConnectionData, UnbufferedServerConnection};
use rustls::unbuffered::{ConnectionState, EncodeError, EncryptError, UnbufferedStatus, WriteTraffic};

/// Maximum buffered ciphertext. Further output stays in the connection's outbox, where it is counted.
const OUTGOING_BYTES_MAX: usize = 64 * 1024;
/// Maximum incomplete input: a record, or a handshake message that spans several. No legitimate client needs more.
const INCOMING_BYTES_MAX: usize = 64 * 1024;
const READ_BYTES: usize = 4096;
/// A record's maximum overhead (RFC 5246, 6.2.3), followed by its maximum content.
const RECORD_EXTRA_BYTES: usize = 512;
const RECORD_BYTES_MAX: usize = 16 * 1024;

pub struct Session {
    connection: UnbufferedServerConnection,
    /// Received bytes that do not form a complete record yet.
    incoming: Vec<u8>,
    /// Plaintext, unread from `taken` on.
    plain: Vec<u8>,
    taken: usize,
    /// Ciphertext, unsent from `sent` on.
    outgoing: Vec<u8>,
    sent: usize,
    /// The peer has stopped sending.
    ended: bool,
}

impl Session {
    pub fn new(config: Arc<ServerConfig>) -> io::Result<Self> {
        let connection = UnbufferedServerConnection::new(config).map_err(invalid)?;
        Ok(Self { connection, incoming: Vec::new(), plain: Vec::new(), taken: 0, outgoing: Vec::new(), sent: 0, ended: false })
    }

    pub fn is_handshaking(&self) -> bool {
        self.connection.is_handshaking()
    }

    /// Behaves like `Read::read` on a non-blocking socket. Returns 0 at the end of the stream.
    pub fn read(&mut self, mut socket: impl Read + Write, into: &mut [u8]) -> io::Result<usize> {
        loop {
            if !self.plain.is_empty() {
                return Ok(self.take(into));
            }
            if self.ended || self.fill(&mut socket)? == 0 {
                return Ok(0);
            }
        }
    }

    /// Reads from the socket once and sends any handshake response. Returns 0 at the end of the stream.
    pub fn fill(&mut self, mut socket: impl Read + Write) -> io::Result<usize> {
        let buffered = self.incoming.len();
        if buffered > INCOMING_BYTES_MAX {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "TLS message from the peer is too large"));
        }
        self.incoming.resize(buffered + READ_BYTES, 0);
        let read = socket.read(&mut self.incoming[buffered..]);
        self.incoming.truncate(buffered + *read.as_ref().unwrap_or(&0));
        let processed = if matches!(read, Ok(1..)) { self.process() } else { Ok(()) };
        if self.incoming.is_empty() {
            self.incoming = Vec::new();
        }
        // Sends any alert before returning the error that caused it.
        self.flush(&mut socket)?;
        processed.map_err(invalid)?;
        read
    }

    pub fn write(&mut self, mut socket: impl Write, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        if !self.flush(&mut socket)? {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        // Small slices share a record.
        let joined;
        let content = match slices {
            [one] => &one[..one.len().min(OUTGOING_BYTES_MAX)],
            many => {
                let bytes = many.iter().flat_map(|slice| slice.iter().copied());
                joined = bytes.take(OUTGOING_BYTES_MAX).collect::<Vec<u8>>();
                &joined[..]
            }
        };
        self.encrypt(content)?;
        self.flush(&mut socket)?;
        Ok(content.len())
    }

    /// Returns whether all buffered output was written.
    pub fn flush(&mut self, mut socket: impl Write) -> io::Result<bool> {
        while self.sent < self.outgoing.len() {
            match socket.write(&self.outgoing[self.sent..]) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => self.sent += written,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        (self.outgoing, self.sent) = (Vec::new(), 0);
        Ok(true)
    }

    pub(crate) fn is_flushed(&self) -> bool {
        self.outgoing.is_empty()
    }

    pub fn send_close_notify(&mut self, socket: impl Write) -> io::Result<bool> {
        self.when_writable(RECORD_EXTRA_BYTES, |mut traffic, buffer| traffic.queue_close_notify(buffer))?;
        self.flush(socket)
    }

    fn take(&mut self, into: &mut [u8]) -> usize {
        let rest = &self.plain[self.taken..];
        let count = rest.len().min(into.len());
        into[..count].copy_from_slice(&rest[..count]);
        self.taken += count;
        if self.taken == self.plain.len() {
            (self.plain, self.taken) = (Vec::new(), 0);
        }
        count
    }

    /// Processes all complete records in `incoming`.
    fn process(&mut self) -> Result<(), rustls::Error> {
        loop {
            let UnbufferedStatus { discard, state } = self.connection.process_tls_records(&mut self.incoming);
            let step = match state {
                Ok(ConnectionState::WriteTraffic(_)) => Ok(false),
                Ok(state) => Ok(step(state, &mut self.plain, &mut self.outgoing, &mut self.ended)?),
                Err(error) => Err(error),
            };
            self.incoming.drain(..discard);
            match step {
                Ok(true) => {}
                Ok(false) => return Ok(()),
                Err(error) => {
                    self.encode_alert();
                    return Err(error);
                }
            }
        }
    }

    /// Encodes the alert for a protocol error. It polls rustls only once, because another call would hit the same error.
    fn encode_alert(&mut self) {
        let UnbufferedStatus { state, .. } = self.connection.process_tls_records(&mut self.incoming);
        if let Ok(ConnectionState::EncodeTlsData(mut data)) = state {
            encode(&mut self.outgoing, |buffer| data.encode(buffer));
        }
    }

    fn encrypt(&mut self, content: &[u8]) -> io::Result<()> {
        let records = content.len().div_ceil(RECORD_BYTES_MAX);
        self.when_writable(content.len() + records * RECORD_EXTRA_BYTES, |mut traffic, buffer| traffic.encrypt(content, buffer))
    }

    /// Lets `write` append up to `capacity` bytes to `outgoing`.
    fn when_writable(
        &mut self,
        capacity: usize,
        write: impl FnOnce(WriteTraffic<'_, ServerConnectionData>, &mut [u8]) -> Result<usize, EncryptError>,
    ) -> io::Result<()> {
        loop {
            // Passes `incoming` even if it is incomplete, because rustls remembers how far it has parsed.
            let UnbufferedStatus { discard, state } = self.connection.process_tls_records(&mut self.incoming);
            let state = match state.map_err(invalid)? {
                ConnectionState::WriteTraffic(traffic) => {
                    let start = self.outgoing.len();
                    self.outgoing.resize(start + capacity, 0);
                    let written = write(traffic, &mut self.outgoing[start..]);
                    self.outgoing.truncate(start + *written.as_ref().unwrap_or(&0));
                    self.incoming.drain(..discard);
                    return written.map(drop).map_err(io::Error::other);
                }
                state => state,
            };
            let can_continue = step(state, &mut self.plain, &mut self.outgoing, &mut self.ended).map_err(invalid)?;
            self.incoming.drain(..discard);
            if !can_continue {
                return Err(io::ErrorKind::NotConnected.into());
            }
        }
    }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("ended", &self.ended).finish_non_exhaustive()
    }
}

/// Performs the action that rustls requests. Returns false if rustls needs more input or has nothing left to do.
fn step(
    state: ConnectionState<'_, '_, ServerConnectionData>,
    plain: &mut Vec<u8>,
    outgoing: &mut Vec<u8>,
    ended: &mut bool,
) -> Result<bool, rustls::Error> {
    match state {
        ConnectionState::ReadTraffic(mut traffic) => {
            while let Some(record) = traffic.next_record() {
                // Its `discard` is always 0: rustls decrypts into memory of its own.
                plain.extend_from_slice(record?.payload);
            }
        }
        ConnectionState::EncodeTlsData(mut data) => encode(outgoing, |buffer| data.encode(buffer)),
        ConnectionState::TransmitTlsData(data) => data.done(),
        ConnectionState::PeerClosed => *ended = true,
        _ => return Ok(false),
    }
    Ok(true)
}

/// Appends a handshake record to `outgoing`.
fn encode(outgoing: &mut Vec<u8>, mut encode: impl FnMut(&mut [u8]) -> Result<usize, EncodeError>) {
    let start = outgoing.len();
    if let Err(EncodeError::InsufficientSize(short)) = encode(&mut []) {
        outgoing.resize(start + short.required_size, 0);
        let written = encode(&mut outgoing[start..]).unwrap_or(0);
        outgoing.truncate(start + written);
    }
}

fn invalid(error: rustls::Error) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
