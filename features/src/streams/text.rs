//! Pure. Adds a bot's text to a stream, so that a repeated request changes nothing.

use schema::ErrorCode;
use schema::error::RequestError;
use schema::limits::TEXT_BYTES_MAX;

use crate::integrations::validate;

/// The room would refuse the finished message, and the whole stream would be lost.
pub fn check(text: &str) -> Result<(), RequestError> {
    validate::require(!text.contains('\0'), "field `text`: must not contain a NUL character")
}

/// `text` starts at the byte `offset`, or else at the end. The part that `received` already covers must match it.
pub fn append(received: &mut String, text: &str, offset: Option<u32>) -> Result<(), RequestError> {
    check(text)?;
    let length = received.len();
    let known = received.get(offset.map_or(length, |offset| offset as usize)..);
    let added = known.and_then(|known| if known.starts_with(text) { Some("") } else { text.strip_prefix(known) });
    let Some(added) = added else {
        let detail = format!("field `offset`: the text does not continue the stream, which has {length} bytes");
        return Err(RequestError::new(ErrorCode::IdConflict, detail));
    };
    if length + added.len() > TEXT_BYTES_MAX {
        return Err(RequestError::new(
            ErrorCode::TooLong,
            "field `text`: the stream would exceed `text_bytes_max`; finish it and open another",
        ));
    }
    received.push_str(added);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_and_overlapping_text_is_added_once() {
        let mut received = String::new();
        for (text, offset) in [("日本", Some(0)), ("日本", Some(0)), ("本語", Some(3)), ("日", Some(0)), ("", Some(9)), ("!", None)]
        {
            append(&mut received, text, offset).unwrap();
        }
        assert_eq!(received, "日本語!");
    }

    #[test]
    fn a_gap_other_text_a_split_character_and_too_much_text_change_nothing() {
        let (mut received, long) = ("日本".to_owned(), "x".repeat(TEXT_BYTES_MAX));
        let codes = [("語", 7), ("中国語", 0), ("x", 1), (long.as_str(), 6)].map(|(text, at)| append(&mut received, text, Some(at)));
        let codes = codes.map(|result| result.unwrap_err().code);
        assert_eq!(codes, [ErrorCode::IdConflict, ErrorCode::IdConflict, ErrorCode::IdConflict, ErrorCode::TooLong]);
        assert_eq!(received, "日本");
    }
}
