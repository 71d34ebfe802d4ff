//! JSON (RFC 8259).

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

use super::{DecodeError, Format, encode_with};

pub fn to_json(value: &impl Serialize) -> Bytes {
    encode_with(|bytes| serde_json::to_writer(bytes, value).expect("schema types have string keys and finite numbers"))
}

pub fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    Format::Json.decode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ClientEvent;

    #[test]
    fn deep_nesting_is_rejected_with_a_clear_error() {
        let deep = format!("{{\"post\":{}", "[".repeat(10_000));
        let error = from_json::<ClientEvent>(deep.as_bytes()).unwrap_err();
        assert_eq!(error.0, "nested deeper than 32 levels");
    }

    #[test]
    fn trailing_bytes_and_unknown_names_are_refused() {
        assert!(from_json::<ClientEvent>(br#"{"ping":{"id":1}} x"#).is_err());
        let error = from_json::<ClientEvent>(br#"{"ping":{"id":1,"idd":2}}"#).unwrap_err();
        assert!(error.0.contains("unknown field `idd`"), "{error}");
        let error = from_json::<ClientEvent>(br#"{"pong":{"id":1}}"#).unwrap_err();
        assert!(error.0.contains("unknown variant `pong`"), "{error}");
    }
}
