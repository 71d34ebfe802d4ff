//! Pure. One concrete deserializer for JSON and MessagePack.
//!
//! The deserializers of serde_json and rmp-serde are generic over the visitor, so every type would get its own copy of both parsers.
//! Here a cursor yields one token at a time, and the generic part only passes tokens on. Nothing is buffered, so decoding needs no
//! memory beyond its result.

mod deserializer;
mod error;
mod json;
mod msgpack;
mod reader;

use serde::de::{DeserializeOwned, Unexpected};

use super::{DecodeError, Format};
use error::Error;
use reader::Reader;

type Result<T> = std::result::Result<T, Error>;

/// A scalar, or the start of a container.
enum Token<'de> {
    Null,
    Bool(bool),
    Unsigned(u64),
    Signed(i64),
    Float(f64),
    Text(&'de str),
    /// A JSON string that had escapes.
    Unescaped(String),
    Bytes(&'de [u8]),
    /// The type byte and data of a MessagePack extension.
    Extension(&'de [u8]),
    Array,
    Map,
}

impl Token<'_> {
    fn unexpected(&self) -> Unexpected<'_> {
        match self {
            Self::Null => Unexpected::Unit,
            Self::Bool(value) => Unexpected::Bool(*value),
            Self::Unsigned(value) => Unexpected::Unsigned(*value),
            Self::Signed(value) => Unexpected::Signed(*value),
            Self::Float(value) => Unexpected::Float(*value),
            Self::Text(text) => Unexpected::Str(text),
            Self::Unescaped(text) => Unexpected::Str(text),
            Self::Bytes(bytes) => Unexpected::Bytes(bytes),
            Self::Extension(_) => Unexpected::Other("extension"),
            Self::Array => Unexpected::Seq,
            Self::Map => Unexpected::Map,
        }
    }
}

pub fn decode<T: DeserializeOwned>(format: Format, bytes: &[u8]) -> std::result::Result<T, DecodeError> {
    let mut reader = Reader::new(format, bytes);
    match T::deserialize(&mut reader) {
        Ok(value) => {
            reader.finish()?;
            Ok(value)
        }
        Err(error) => Err(reader.describe(error)),
    }
}
