//! Pure. Encodes and decodes frames, as MessagePack behind a length prefix.

use schema::wire::framing::{self, Splitter, TooLong};
use schema::wire::{from_msgpack, to_msgpack};

use super::frame::Frame;
use crate::op::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

/// The frame size limit, excluding the length prefix: the largest row plus overhead.
pub const FRAME_BYTES_MAX: usize = VALUE_BYTES_MAX + KEY_BYTES_MAX + (64 << 10);
/// The frame size limit before the peer has authenticated.
pub const HANDSHAKE_BYTES_MAX: usize = 1024;

/// The peer violated the protocol, so the connection must be closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("frame of {0} bytes exceeds the limit")]
    TooLong(usize),
    #[error("malformed frame: {0}")]
    Malformed(String),
    #[error("unexpected {0}")]
    Unexpected(&'static str),
    #[error("invalid request: {0}")]
    Contract(&'static str),
    #[error("too many requests in flight")]
    OverWindow,
}

pub fn encode(frame: &Frame, to: &mut Vec<u8>) {
    let bytes = to_msgpack(frame);
    debug_assert!(bytes.len() <= FRAME_BYTES_MAX, "frame contents are limited when a call is accepted");
    framing::write(&bytes, to);
}

/// Assembles frames from a byte stream.
pub struct Decoder {
    splitter: Splitter,
    frame_bytes_max: usize,
}

impl Default for Decoder {
    fn default() -> Self {
        Self { splitter: Splitter::default(), frame_bytes_max: HANDSHAKE_BYTES_MAX }
    }
}

impl Decoder {
    pub fn push(&mut self, bytes: &[u8]) {
        self.splitter.push(bytes);
    }

    /// Allows full-size frames. Call this once the peer has authenticated.
    pub fn trust(&mut self) {
        self.frame_bytes_max = FRAME_BYTES_MAX;
    }

    /// Returns the next frame, or `None` if it is incomplete. After an error the rest of the stream is unusable.
    pub fn frame(&mut self) -> Result<Option<Frame>, FrameError> {
        let frame = self.splitter.next_frame(self.frame_bytes_max).map_err(|TooLong(length)| FrameError::TooLong(length))?;
        let Some(frame) = frame else { return Ok(None) };
        from_msgpack(&frame).map(Some).map_err(|error| FrameError::Malformed(error.0))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::remote::frame::{Call, Expected, FoundRow, Response, RowKey};

    #[test]
    fn frames_round_trip_at_every_chunk_size() {
        let key = RowKey { table: 1, partition: Bytes::from_static(b"\x00\xff"), sort: Bytes::new() };
        let frames = [
            Frame::Ping {},
            Frame::Request { id: u64::MAX, timeout_ms: 7, call: Call::Get { key } },
            Frame::Response { id: 1, response: Response::Row { row: None } },
        ];
        let mut bytes = Vec::new();
        frames.iter().for_each(|frame| encode(frame, &mut bytes));
        for step in 1..bytes.len() {
            let (mut decoder, mut out) = (Decoder::default(), Vec::new());
            for part in bytes.chunks(step) {
                decoder.push(part);
                while let Some(frame) = decoder.frame().unwrap() {
                    out.push(frame);
                }
            }
            assert_eq!(out, frames, "cut every {step} bytes");
        }
    }

    #[test]
    fn large_frames_are_rejected_before_authentication() {
        let mut decoder = Decoder::default();
        decoder.push(&(HANDSHAKE_BYTES_MAX as u32 + 1).to_be_bytes());
        assert_eq!(decoder.frame(), Err(FrameError::TooLong(HANDSHAKE_BYTES_MAX + 1)));
        decoder.trust();
        assert_eq!(decoder.frame(), Ok(None));
        let mut decoder = Decoder::default();
        decoder.trust();
        decoder.push(&(FRAME_BYTES_MAX as u32 + 1).to_be_bytes());
        assert_eq!(decoder.frame(), Err(FrameError::TooLong(FRAME_BYTES_MAX + 1)));
    }

    #[test]
    fn the_largest_row_fits_a_frame_in_both_directions() {
        let row = Bytes::from(vec![0xff; VALUE_BYTES_MAX]);
        let key =
            RowKey { table: 1, partition: Bytes::from(vec![0xff; KEY_BYTES_MAX / 2]), sort: Bytes::from(vec![0xff; KEY_BYTES_MAX / 2]) };
        let sort = Bytes::from(vec![0xff; KEY_BYTES_MAX]);
        let put = Call::Put { key, value: row.clone(), expect: Expected::Version(u64::MAX) };
        let found = Response::Rows { rows: vec![FoundRow { sort, value: row, stamp: u64::MAX }], more: true };
        for frame in [Frame::Request { id: u64::MAX, timeout_ms: u32::MAX, call: put }, Frame::Response { id: u64::MAX, response: found }] {
            let mut bytes = Vec::new();
            encode(&frame, &mut bytes);
            assert!(bytes.len() <= framing::LENGTH_BYTES + FRAME_BYTES_MAX);
        }
    }
}
