//! Encoding and decoding. Every decoder limits size and depth, and rejects trailing bytes.

mod decoders;
mod json;
mod msgpack;
mod named;
mod page;

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

pub use crate::deprecated::wire::*;
pub use json::{from_json, to_json};
pub use msgpack::{from_msgpack, to_msgpack};
pub use page::page_envelope;

/// The maximum nesting depth. Real values need five levels.
pub const DEPTH_MAX: usize = 32;

/// Large enough for nearly every value, so the buffer rarely grows.
const INITIAL_CAPACITY: usize = 512;

fn encode_with(write: impl FnOnce(&mut Vec<u8>)) -> Bytes {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY);
    write(&mut bytes);
    // Copy small values, so that a cached one does not retain the spare capacity.
    if bytes.len() <= INITIAL_CAPACITY { Bytes::copy_from_slice(&bytes) } else { bytes.into() }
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
        match self {
            Self::Json => from_json(bytes),
            Self::MessagePack => from_msgpack(bytes),
        }
    }
}
