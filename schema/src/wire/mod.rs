//! Encoding and decoding. Every decoder limits size and depth, and rejects trailing bytes.

mod decode;
mod decoders;
pub mod framing;
mod json;
mod msgpack;
mod page;

use std::cell::Cell;

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

pub use json::{from_json, to_json};
pub use msgpack::{from_msgpack, to_msgpack};
pub use page::page_envelope;

/// The maximum nesting depth. Real values need five levels.
pub const DEPTH_MAX: usize = 32;

/// Large enough for nearly every value, so the buffer rarely grows.
const INITIAL_CAPACITY: usize = 512;

fn encode_with(write: impl FnOnce(&mut Vec<u8>)) -> Bytes {
    thread_local!(static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) });
    // A nested call, or one during the thread's exit, gets a new buffer.
    let mut buffer = BUFFER.try_with(Cell::take).unwrap_or_default();
    buffer.reserve(INITIAL_CAPACITY);
    write(&mut buffer);
    if buffer.len() > INITIAL_CAPACITY {
        return buffer.into();
    }
    // Copy small values, so that a cached one does not retain the spare capacity.
    let bytes = Bytes::copy_from_slice(&buffer);
    buffer.clear();
    let _ = BUFFER.try_with(|cell| cell.set(buffer));
    bytes
}

/// An encoding of the wire types. The client selects it by subprotocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default)]
pub enum Format {
    #[default]
    Json,
    MessagePack,
}

/// A human-readable explanation of why decoding failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct DecodeError(pub String);

/// The maximum length of client input that is quoted in an error.
const EXCERPT_BYTES_MAX: usize = 300;

impl DecodeError {
    /// Truncates the decoder's error, which quotes the input and could be as long as a whole message.
    fn from_decoder(error: impl std::fmt::Display) -> Self {
        Self(excerpt(&error.to_string()))
    }
}

/// Returns `text` as one printable line: truncated, and with control characters replaced.
pub fn excerpt(text: &str) -> String {
    let mut line: String = text.chars().map(|c| if c.is_control() { '\u{fffd}' } else { c }).take(EXCERPT_BYTES_MAX).collect();
    if text.len() > EXCERPT_BYTES_MAX {
        while line.len() > EXCERPT_BYTES_MAX {
            line.pop();
        }
        line.push('…');
    }
    line
}

impl Format {
    pub const SUBPROTOCOLS: [(&'static str, Format); 2] = [("hubbub.v1.json", Format::Json), ("hubbub.v1.msgpack", Format::MessagePack)];

    pub fn from_subprotocol(name: &str) -> Option<Self> {
        Self::SUBPROTOCOLS.iter().find(|(known, _)| *known == name).map(|(_, format)| *format)
    }
    pub fn subprotocol(self) -> &'static str {
        Self::SUBPROTOCOLS[self as usize].0
    }
    pub fn encode(self, value: &impl Serialize) -> Bytes {
        match self {
            Self::Json => to_json(value),
            Self::MessagePack => to_msgpack(value),
        }
    }
    /// Errors: malformed input, nesting deeper than `DEPTH_MAX`, unknown names where the type rejects them, or trailing bytes.
    pub fn decode<T: DeserializeOwned>(self, bytes: &[u8]) -> Result<T, DecodeError> {
        decode::decode(self, bytes)
    }
}

/// For `skip_serializing_if`.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_encoding_contains_nothing_of_earlier_or_nested_ones() {
        for length in [3, 0, INITIAL_CAPACITY, 1, INITIAL_CAPACITY + 1, 2] {
            let encoded = encode_with(|outer| {
                outer.resize(outer.len() + length, b'a');
                assert_eq!(encode_with(|inner| inner.push(b'b')), "b");
            });
            assert_eq!(encoded, "a".repeat(length));
        }
    }
}
