//! Pure. Encodes and decodes frames, as MessagePack behind a length prefix.

use schema::wire::framing::{self, Splitter, TooLong};
use schema::wire::{from_msgpack, to_msgpack};

use super::frame::Frame;

/// The maximum size of a frame, excluding its length prefix.
pub const FRAME_BYTES_MAX: usize = 1 << 20;
/// The maximum size of a body. It leaves room for the frame's other fields.
pub const BODY_BYTES_MAX: usize = FRAME_BYTES_MAX - 256;

/// A protocol violation by the peer. The connection must be closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("frame of {0} bytes exceeds the limit of {FRAME_BYTES_MAX}")]
    TooLong(usize),
    #[error("malformed frame: {0}")]
    Malformed(String),
    #[error("unexpected {0}")]
    Unexpected(&'static str),
    #[error("peer exceeded its flow-control window by {over} bytes")]
    OverCredit { over: usize },
}

pub fn encode(frame: &Frame, buffer: &mut Vec<u8>) {
    let bytes = to_msgpack(frame);
    debug_assert!(bytes.len() <= FRAME_BYTES_MAX, "body sizes are checked before they are queued");
    framing::write(&bytes, buffer);
}

/// Splits a byte stream into frames.
#[derive(Default)]
pub struct Decoder {
    splitter: Splitter,
}

impl Decoder {
    pub fn push(&mut self, bytes: &[u8]) {
        self.splitter.push(bytes);
    }

    /// Returns the next frame, or `None` if it is incomplete. After an error the rest of the stream is unusable.
    pub fn next_frame(&mut self) -> Result<Option<Frame>, FrameError> {
        let frame = self.splitter.next_frame(FRAME_BYTES_MAX).map_err(|TooLong(length)| FrameError::TooLong(length))?;
        let Some(frame) = frame else { return Ok(None) };
        from_msgpack(&frame).map(Some).map_err(|error| FrameError::Malformed(error.0))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::link::ResponseBody;

    #[test]
    fn frames_round_trip_however_the_stream_is_split() {
        let frames = [
            Frame::Ping {},
            Frame::Message { table: 7, body: Bytes::from_static(b"\x00\xff") },
            Frame::Response { id: u64::MAX, table: 8, response: ResponseBody::Done(Bytes::from(vec![1; 300])) },
        ];
        let mut bytes = Vec::new();
        frames.iter().for_each(|frame| encode(frame, &mut bytes));
        for step in 1..bytes.len() {
            let (mut decoder, mut out) = (Decoder::default(), Vec::new());
            for part in bytes.chunks(step) {
                decoder.push(part);
                while let Some(frame) = decoder.next_frame().unwrap() {
                    out.push(frame);
                }
            }
            assert_eq!(out, frames, "cut every {step} bytes");
        }
    }

    #[test]
    fn oversized_frame_is_rejected_by_its_length_prefix() {
        let mut decoder = Decoder::default();
        decoder.push(&(FRAME_BYTES_MAX as u32 + 1).to_be_bytes());
        assert_eq!(decoder.next_frame(), Err(FrameError::TooLong(FRAME_BYTES_MAX + 1)));
    }

    #[test]
    fn the_longest_body_fits_a_frame() {
        let (body, mut bytes) = (Bytes::from(vec![0xff; BODY_BYTES_MAX]), Vec::new());
        encode(&Frame::Request { id: u64::MAX, table: u64::MAX, timeout_ms: u32::MAX, body }, &mut bytes);
        assert!(bytes.len() <= framing::LENGTH_BYTES + FRAME_BYTES_MAX);
    }

    #[test]
    fn trailing_bytes_in_a_frame_are_rejected() {
        let (mut bytes, mut decoder) = (Vec::new(), Decoder::default());
        encode(&Frame::Ping {}, &mut bytes);
        bytes.push(0xc0);
        bytes[3] += 1;
        decoder.push(&bytes);
        assert!(matches!(decoder.next_frame(), Err(FrameError::Malformed(_))));
    }
}
