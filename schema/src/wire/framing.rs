//! Pure. The framing of the links between processes: a four-byte big-endian length, then the frame.

use bytes::{Buf, BytesMut};

pub const LENGTH_BYTES: usize = 4;
/// An empty buffer that is larger than this is released.
const RETAINED_BYTES_MAX: usize = 64 << 10;

/// The length that a prefix announced, which exceeds the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooLong(pub usize);

pub fn write(frame: &[u8], stream: &mut Vec<u8>) {
    stream.extend_from_slice(&(frame.len() as u32).to_be_bytes());
    stream.extend_from_slice(frame);
}

/// Splits a byte stream into frames.
#[derive(Default)]
pub struct Splitter {
    bytes: BytesMut,
}

impl Splitter {
    pub fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Returns the next frame, or `None` if it is incomplete. An oversized one is refused by its prefix alone.
    pub fn next_frame(&mut self, bytes_max: usize) -> Result<Option<BytesMut>, TooLong> {
        let Some(length) = self.bytes.first_chunk::<LENGTH_BYTES>() else { return Ok(None) };
        let length = u32::from_be_bytes(*length) as usize;
        if length > bytes_max {
            return Err(TooLong(length));
        }
        if self.bytes.len() < LENGTH_BYTES + length {
            return Ok(None);
        }
        self.bytes.advance(LENGTH_BYTES);
        let frame = self.bytes.split_to(length);
        if self.bytes.is_empty() && self.bytes.capacity() > RETAINED_BYTES_MAX {
            self.bytes = BytesMut::new();
        }
        Ok(Some(frame))
    }
}
