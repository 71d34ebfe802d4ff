//! Client-side WebSocket framing (RFC 6455, 5.2): parses a node's frames into whole messages and writes frames with random masks. Parsing
//! can resume at any byte. This is not a conformance checker: it reports only violations that would otherwise be misread.

use std::io::{self, ErrorKind};

use bytes::{Buf, Bytes, BytesMut};
use schema::ClientEvent;
use schema::heartbeat::heartbeat;
use schema::wire::Format;

use super::Error;

/// Larger than any message that a node sends. A greater length means that the parser has lost the frame boundary.
const MESSAGE_BYTES_MAX: usize = 32 << 20;
const READ_BYTES: usize = 32 * 1024;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    Text(Bytes),
    Binary(Bytes),
    Ping(Bytes),
    Pong,
    /// The close code, or 1005 if the frame had none.
    Close(u16),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node violated RFC 6455: {0}")]
pub struct ProtocolError(pub &'static str);

/// Received bytes and the fragments of an incomplete message.
#[derive(Debug, Default)]
pub struct Incoming {
    pub buffer: BytesMut,
    fragments: Option<(u8, Vec<u8>)>,
}

#[derive(Debug)]
pub(crate) struct FrameHeader {
    pub fin: bool,
    pub opcode: u8,
    pub header_bytes: usize,
    pub body_bytes: usize,
}

impl Incoming {
    /// Starts with bytes that were already read.
    pub fn with_buffer(buffer: BytesMut) -> Self {
        Self { buffer, fragments: None }
    }

    /// Calls a socket's non-blocking `read` once. The end of the stream is an error, and a lack of data is not.
    pub(crate) fn fill(&mut self, read: impl FnOnce(&mut BytesMut) -> io::Result<usize>) -> io::Result<()> {
        self.buffer.reserve(READ_BYTES);
        match read(&mut self.buffer) {
            Ok(0) => Err(ErrorKind::UnexpectedEof.into()),
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns the next complete event's bytes, and appends the answers to pings and heartbeats to `out`. A close frame is
    /// `Error::Closed`. The buffer is freed once it is drained, so that an idle connection holds none.
    pub(crate) fn next_payload(&mut self, format: Format, out: &mut BytesMut) -> Result<Option<Bytes>, Error> {
        while let Some(message) = self.next_message()? {
            match message {
                Message::Text(body) | Message::Binary(body) => {
                    if !answer_heartbeat(out, format, &body) {
                        return Ok(Some(body));
                    }
                }
                Message::Ping(body) => write(out, PONG, &body, rand::random()),
                Message::Pong => {}
                Message::Close(code) => return Err(Error::Closed(code)),
            }
        }
        if self.buffer.is_empty() {
            self.buffer = BytesMut::new();
        }
        Ok(None)
    }

    /// Returns the next complete message, or `None` if more bytes are needed.
    pub fn next_message(&mut self) -> Result<Option<Message>, ProtocolError> {
        loop {
            let Some(header) = parse_header(&self.buffer)? else { return Ok(None) };
            if self.buffer.len() < header.header_bytes + header.body_bytes {
                return Ok(None);
            }
            self.buffer.advance(header.header_bytes);
            let body = self.buffer.split_to(header.body_bytes).freeze();
            if let Some(message) = self.on_frame(header.fin, header.opcode, body)? {
                return Ok(Some(message));
            }
        }
    }

    fn on_frame(&mut self, fin: bool, opcode: u8, body: Bytes) -> Result<Option<Message>, ProtocolError> {
        match (opcode, self.fragments.as_mut()) {
            (1 | 2, Some(_)) => Err(ProtocolError("a new message inside of a fragmented one")),
            (1 | 2, None) if fin => Ok(Some(data(opcode, body))),
            (1 | 2, None) => {
                self.fragments = Some((opcode, body.to_vec()));
                Ok(None)
            }
            (0, None) => Err(ProtocolError("a continuation frame without a message")),
            (0, Some((_, assembled))) => {
                if assembled.len() + body.len() > MESSAGE_BYTES_MAX {
                    return Err(ProtocolError("a message larger than 32 MiB"));
                }
                assembled.extend_from_slice(&body);
                Ok(if fin { self.fragments.take().map(|(opcode, whole)| data(opcode, whole.into())) } else { None })
            }
            (8, _) => Ok(Some(Message::Close(close_code(&body)))),
            (9, _) => Ok(Some(Message::Ping(body))),
            (10, _) => Ok(Some(Message::Pong)),
            _ => Err(ProtocolError("an unknown opcode")),
        }
    }
}

fn data(opcode: u8, body: Bytes) -> Message {
    if opcode == 1 { Message::Text(body) } else { Message::Binary(body) }
}

/// Returns 1005 if the close frame has no code.
pub(crate) fn close_code(body: &[u8]) -> u16 {
    body.first_chunk().map_or(1005, |code| u16::from_be_bytes(*code))
}

/// Returns `None` if the header is incomplete.
pub(crate) fn parse_header(bytes: &[u8]) -> Result<Option<FrameHeader>, ProtocolError> {
    let [first, second, rest @ ..] = bytes else { return Ok(None) };
    if first & 0x70 != 0 {
        return Err(ProtocolError("reserved bits are set"));
    }
    if second & 0x80 != 0 {
        return Err(ProtocolError("server frames must not be masked"));
    }
    let (length_bytes, body_bytes) = match second & 0x7f {
        126 => match rest {
            [a, b, ..] => (2, u64::from(u16::from_be_bytes([*a, *b]))),
            _ => return Ok(None),
        },
        127 => match rest.first_chunk::<8>() {
            Some(length) => (8, u64::from_be_bytes(*length)),
            None => return Ok(None),
        },
        short => (0, u64::from(short)),
    };
    if body_bytes > MESSAGE_BYTES_MAX as u64 {
        return Err(ProtocolError("a frame larger than 32 MiB"));
    }
    Ok(Some(FrameHeader { fin: first & 0x80 != 0, opcode: first & 0x0f, header_bytes: 2 + length_bytes, body_bytes: body_bytes as usize }))
}

pub const TEXT: u8 = 1;
pub const BINARY: u8 = 2;
pub(crate) const CLOSE: u8 = 8;
pub(crate) const PING: u8 = 9;
pub(crate) const PONG: u8 = 10;

/// Appends one masked, final frame.
pub fn write(out: &mut BytesMut, opcode: u8, payload: &[u8], mask: [u8; 4]) {
    out.reserve(payload.len() + 14);
    out.extend_from_slice(&[0x80 | opcode]);
    match payload.len() {
        short @ 0..=125 => out.extend_from_slice(&[0x80 | short as u8]),
        medium @ 126..=0xffff => {
            out.extend_from_slice(&[0x80 | 126]);
            out.extend_from_slice(&(medium as u16).to_be_bytes());
        }
        long => {
            out.extend_from_slice(&[0x80 | 127]);
            out.extend_from_slice(&(long as u64).to_be_bytes());
        }
    }
    out.extend_from_slice(&mask);
    let start = out.len();
    out.extend_from_slice(payload);
    fastwebsockets::unmask(&mut out[start..], mask);
}

pub(crate) fn write_text(out: &mut BytesMut, text: &[u8]) {
    write(out, TEXT, text, rand::random());
}

pub(crate) fn write_event(out: &mut BytesMut, format: Format, event: &ClientEvent) {
    write_encoded(out, format, &format.encode(event));
}

/// Appends the answer to `out` if `message` is the server's `heartbeat`, and returns whether it is.
pub(crate) fn answer_heartbeat(out: &mut BytesMut, format: Format, message: &[u8]) -> bool {
    let is_heartbeat = message == heartbeat(format);
    if is_heartbeat {
        write_encoded(out, format, message);
    }
    is_heartbeat
}

fn write_encoded(out: &mut BytesMut, format: Format, payload: &[u8]) {
    write(out, if format == Format::Json { TEXT } else { BINARY }, payload, rand::random());
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unmasked(opcode: u8, fin: bool, body: &[u8]) -> Vec<u8> {
        let mut frame = vec![if fin { 0x80 | opcode } else { opcode }];
        match body.len() {
            short @ 0..=125 => frame.push(short as u8),
            medium => {
                frame.push(126);
                frame.extend_from_slice(&(medium as u16).to_be_bytes());
            }
        }
        frame.extend_from_slice(body);
        frame
    }

    #[test]
    fn messages_are_reassembled_for_any_chunk_size() {
        let long = vec![b'x'; 300];
        let mut stream = unmasked(1, true, b"one");
        stream.extend(unmasked(2, false, b"tw"));
        stream.extend(unmasked(9, true, b"?"));
        stream.extend(unmasked(0, true, b"o"));
        stream.extend(unmasked(1, true, &long));
        stream.extend(unmasked(8, true, &4000u16.to_be_bytes()));
        for chunk_size in 1..stream.len() {
            let mut incoming = Incoming::default();
            let mut messages = Vec::new();
            for chunk in stream.chunks(chunk_size) {
                incoming.buffer.extend_from_slice(chunk);
                while let Some(message) = incoming.next_message().unwrap() {
                    messages.push(message);
                }
            }
            let expected = [
                Message::Text("one".into()),
                Message::Ping("?".into()),
                Message::Binary("two".into()),
                Message::Text(long.clone().into()),
                Message::Close(4000),
            ];
            assert_eq!(messages, expected, "chunk size {chunk_size}");
        }
    }

    #[test]
    fn masked_frame_from_a_node_is_an_error() {
        let mut incoming = Incoming::default();
        write(&mut incoming.buffer, TEXT, b"hi", [1, 2, 3, 4]);
        assert_eq!(incoming.next_message(), Err(ProtocolError("server frames must not be masked")));
    }

    #[test]
    fn written_frames_are_masked_and_have_the_right_length() {
        for length in [0, 125, 126, 65_535, 65_536] {
            let mut out = BytesMut::new();
            write(&mut out, BINARY, &vec![7; length], [9, 8, 7, 6]);
            let extra = match length {
                0..=125 => 0,
                126..=65_535 => 2,
                _ => 8,
            };
            assert_eq!(out.len(), 6 + extra + length);
            assert_eq!(out.last().copied(), if length == 0 { Some(6) } else { Some(7 ^ [9, 8, 7, 6][(length - 1) % 4]) });
        }
    }
}
