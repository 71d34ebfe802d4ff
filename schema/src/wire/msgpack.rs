//! MessagePack, always with field names, because the compact form breaks when a field is added.

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

use super::{DecodeError, Format, encode_with};

pub fn to_msgpack(value: &impl Serialize) -> Bytes {
    encode_with(|bytes| value.serialize(&mut rmp_serde::Serializer::new(bytes).with_struct_map()).expect("schema types are representable"))
}

/// Unlike `rmp_serde::from_slice`, this rejects trailing bytes.
pub fn from_msgpack<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    Format::MessagePack.decode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClientEvent, client::Ping};

    #[test]
    fn value_round_trips_and_trailing_bytes_are_rejected() {
        let ping = ClientEvent::Ping(Ping { id: 7 });
        let mut bytes = to_msgpack(&ping).to_vec();
        assert_eq!(from_msgpack::<ClientEvent>(&bytes).unwrap(), ping);
        // A complete value, a truncated string and array, and an invalid marker.
        for trailing in [0xc0, 0xda, 0x91, 0xc1] {
            bytes.push(trailing);
            assert_eq!(from_msgpack::<ClientEvent>(&bytes).unwrap_err().0, "trailing bytes after the value");
            bytes.pop();
        }
    }

    #[test]
    fn ten_thousand_arrays_are_refused() {
        let mut deep = vec![0x81, 0xa4];
        deep.extend_from_slice(b"post");
        deep.extend(std::iter::repeat_n(0x91, 10_000));
        assert!(from_msgpack::<ClientEvent>(&deep).is_err());
    }
}
