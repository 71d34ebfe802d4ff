//! JSON (RFC 8259) through serde_json. Its own depth limit is 128; ours is `DEPTH_MAX`.

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

use super::named::Named;
use super::{DEPTH_MAX, DecodeError, encode_with};

pub fn to_json(value: &impl Serialize) -> Bytes {
    encode_with(|bytes| serde_json::to_writer(bytes, value).expect("schema types have string keys and finite numbers"))
}

pub fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    // Counting all brackets is much faster than following strings, and settles nearly every input.
    if memchr::memchr2_iter(b'[', b'{', bytes).nth(DEPTH_MAX).is_some() && depth(bytes) > DEPTH_MAX {
        return Err(DecodeError(format!("nested deeper than {DEPTH_MAX} levels")));
    }
    let mut reader = serde_json::Deserializer::from_slice(bytes);
    let value = T::deserialize(Named(&mut reader)).and_then(|value| reader.end().map(|()| value));
    value.map_err(DecodeError::from_decoder)
}

/// Returns the maximum nesting depth by counting brackets outside strings, without parsing.
fn depth(bytes: &[u8]) -> usize {
    let (mut current, mut deepest, mut in_string, mut escaped) = (0usize, 0, false, false);
    for byte in bytes {
        match (in_string, byte) {
            (true, _) if escaped => escaped = false,
            (true, b'\\') => escaped = true,
            (_, b'"') => in_string = !in_string,
            (false, b'[' | b'{') => {
                current += 1;
                deepest = deepest.max(current);
            }
            (false, b']' | b'}') => current = current.saturating_sub(1),
            _ => {}
        }
    }
    deepest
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
    fn brackets_in_strings_do_not_count_as_nesting() {
        assert_eq!(depth(br#"{"a":"[[[\"[[["}"#), 1);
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
