//! A raw WebSocket client that writes arbitrary bytes and reads frames. It sends nothing automatically.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use schema::ServerEvent;
use schema::wire::Format;

/// A test that waits longer has failed.
pub const TIMEOUT: Duration = Duration::from_secs(30);

pub struct Client<S = TcpStream> {
    pub socket: S,
    pub format: Format,
    buffered: Vec<u8>,
}

/// A frame from the server, or the end of the stream.
#[derive(Debug, PartialEq, Eq)]
pub enum Received {
    Text(Vec<u8>),
    Binary(Vec<u8>),
    Ping(Vec<u8>),
    Pong(Vec<u8>),
    /// The close code and reason.
    Close(Option<u16>, String),
    End,
}

/// Builds a masked client frame whose first byte is `first`.
pub fn frame(first: u8, payload: &[u8]) -> Vec<u8> {
    let mask = [0x37, 0xfa, 0x21, 0x3d];
    let mut bytes = vec![first];
    match payload.len() {
        length @ 0..=125 => bytes.push(0x80 | length as u8),
        length @ 126..=0xffff => {
            bytes.push(0x80 | 126);
            bytes.extend((length as u16).to_be_bytes());
        }
        length => {
            bytes.push(0x80 | 127);
            bytes.extend((length as u64).to_be_bytes());
        }
    }
    bytes.extend(mask);
    bytes.extend(payload.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask));
    bytes
}

pub fn request(address: SocketAddr, path: &str, headers: &[(&str, &str)]) -> String {
    let mut request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\n");
    headers.iter().for_each(|(name, value)| request += &format!("{name}: {value}\r\n"));
    request + "\r\n"
}

pub const UPGRADE: [(&str, &str); 4] = [
    ("Upgrade", "websocket"),
    ("Connection", "Upgrade"),
    ("Sec-WebSocket-Version", "13"),
    ("Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="),
];

impl Client {
    pub fn connect(address: SocketAddr, format: Format) -> Self {
        Self::connect_at(address, "/v1/ws", format)
    }
    pub fn connect_at(address: SocketAddr, path: &str, format: Format) -> Self {
        let mut client = Self::open(address);
        client.format = format;
        let mut headers = UPGRADE.to_vec();
        headers.push(("Sec-WebSocket-Protocol", format.subprotocol()));
        client.write(request(address, path, &headers).as_bytes());
        let head = client.read_head();
        assert!(head.starts_with("HTTP/1.1 101 "), "{head}");
        client
    }

    pub fn open(address: SocketAddr) -> Self {
        Self::from_tcp(TcpStream::connect(address).unwrap())
    }
    fn from_tcp(socket: TcpStream) -> Self {
        socket.set_read_timeout(Some(TIMEOUT)).unwrap();
        socket.set_write_timeout(Some(TIMEOUT)).unwrap();
        socket.set_nodelay(true).unwrap();
        Self::from_stream(socket)
    }
}

/// Connects from the loopback address `from`.
pub fn open_from(from: [u8; 4], address: SocketAddr) -> Client {
    let socket = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None).unwrap();
    socket.bind(&SocketAddr::from((from, 0)).into()).unwrap();
    socket.connect(&address.into()).unwrap();
    Client::from_tcp(socket.into())
}

impl<S: Read + Write> Client<S> {
    pub fn from_stream(socket: S) -> Self {
        Self { socket, format: Format::Json, buffered: Vec::new() }
    }

    pub fn write(&mut self, bytes: &[u8]) {
        self.socket.write_all(bytes).unwrap();
    }
    pub fn send_text(&mut self, text: &str) {
        self.write(&frame(0x81, text.as_bytes()));
    }

    /// Reads the head of an HTTP response.
    pub fn read_head(&mut self) -> String {
        loop {
            if let Some(end) = self.buffered.windows(4).position(|four| four == b"\r\n\r\n") {
                let rest = self.buffered.split_off(end + 4);
                return String::from_utf8(std::mem::replace(&mut self.buffered, rest)).unwrap();
            }
            assert!(self.fill_buffer(), "the stream ended in the head: {}", String::from_utf8_lossy(&self.buffered));
        }
    }

    pub fn read_to_end(&mut self) -> String {
        while self.fill_buffer() {}
        String::from_utf8_lossy(&std::mem::take(&mut self.buffered)).into_owned()
    }

    pub fn next(&mut self) -> Received {
        loop {
            if let Some((received, length)) = parse(&self.buffered) {
                self.buffered.drain(..length);
                return received;
            }
            if !self.fill_buffer() {
                assert!(self.buffered.is_empty(), "the stream ended inside a frame");
                return Received::End;
            }
        }
    }

    /// Returns the next event, and panics on any other frame.
    pub fn event(&mut self) -> ServerEvent {
        match (self.format, self.next()) {
            (Format::Json, Received::Text(bytes)) => serde_json::from_slice(&bytes).unwrap(),
            (Format::MessagePack, Received::Binary(bytes)) => schema::wire::from_msgpack(&bytes).unwrap(),
            (_, other) => panic!("expected an event, got {other:?}"),
        }
    }

    /// Returns the close code, and asserts that the stream ends after the close frame.
    pub fn close_code(&mut self) -> u16 {
        match self.next() {
            Received::Close(Some(code), _) => {
                assert_eq!(self.next(), Received::End);
                code
            }
            other => panic!("expected a close frame, got {other:?}"),
        }
    }

    /// Returns false at the end of the stream.
    fn fill_buffer(&mut self) -> bool {
        let mut buffer = [0; 65536];
        match self.socket.read(&mut buffer) {
            Ok(0) => false,
            Ok(read) => {
                self.buffered.extend_from_slice(&buffer[..read]);
                true
            }
            Err(error) if error.kind() == std::io::ErrorKind::ConnectionReset => false,
            Err(error) => panic!("read failed: {error}"),
        }
    }
}

fn parse(bytes: &[u8]) -> Option<(Received, usize)> {
    let (first, second) = (*bytes.first()?, *bytes.get(1)?);
    assert_eq!(second & 0x80, 0, "server frames must not be masked");
    assert_eq!(first & 0xf0, 0x80, "server frames must be final and have no reserved bits");
    let number = |range: std::ops::Range<usize>| Some(bytes.get(range)?.iter().fold(0usize, |sum, byte| sum << 8 | usize::from(*byte)));
    let (length, head) = match second {
        126 => (number(2..4)?, 4),
        127 => (number(2..10)?, 10),
        short => (usize::from(short), 2),
    };
    let payload = bytes.get(head..head + length)?.to_vec();
    let received = match first & 0x0f {
        1 => Received::Text(payload),
        2 => Received::Binary(payload),
        8 => {
            let code = payload.get(..2).map(|code| u16::from_be_bytes([code[0], code[1]]));
            Received::Close(code, String::from_utf8(payload.get(2..).unwrap_or_default().to_vec()).unwrap())
        }
        9 => Received::Ping(payload),
        10 => Received::Pong(payload),
        opcode => panic!("unexpected opcode {opcode}"),
    };
    Some((received, head + length))
}
