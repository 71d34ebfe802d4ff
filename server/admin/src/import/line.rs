//! Pure. Parses the lines of a conversation file. Each line is one JSON object with `ts`, `user`, `text` and `thread`.

use features::transfer::read::time;
use serde::{Deserialize, Serialize};

pub use crate::compat::aliases::admin_import_line::*;
pub use crate::compat::batch_import::import_name;
pub use hubbub_telemetry::date_time;

/// One imported message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    /// The line number, from 1.
    pub number: u64,
    /// The original time, in milliseconds since 1970.
    pub at: u64,
    pub user: String,
    /// May be empty, for example if the original message was a picture.
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<String>,
}

/// An invalid line's number and the reason.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {number}: {why}")]
pub struct BadLine {
    pub number: u64,
    pub why: String,
}

/// A line as it appears in a file. Unknown fields are ignored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RawLine {
    pub ts: String,
    pub user: String,
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<String>,
}

const THREAD_BYTES_MAX: usize = 200;

impl Line {
    /// Parses one line of the file. Returns `None` for a blank line.
    pub fn read(number: u64, bytes: &[u8]) -> Result<Option<Self>, BadLine> {
        let bad = |why: String| BadLine { number, why };
        if bytes.iter().all(u8::is_ascii_whitespace) {
            return Ok(None);
        }
        let raw: RawLine = schema::wire::from_json(bytes).map_err(|error| bad(without_line_number(&error.0)))?;
        let at = time::parse(&raw.ts.into()).map_err(bad)?;
        if raw.text.len() > schema::limits::TEXT_BYTES_MAX {
            return Err(bad(format!("the text has {} bytes; the limit is {}", raw.text.len(), schema::limits::TEXT_BYTES_MAX)));
        }
        // A room would reject the text, which would stop the import at this line.
        if raw.text.contains('\0') {
            return Err(bad("the text has a NUL character".to_owned()));
        }
        if raw.thread.as_ref().is_some_and(|thread| thread.len() > THREAD_BYTES_MAX) {
            return Err(bad(format!("the thread id is longer than {THREAD_BYTES_MAX} bytes")));
        }
        hubbub_auth::check_username(&raw.user).map_err(|error| bad(error.to_string()))?;
        // Whitespace-only text is treated as empty, like the text of a picture.
        let text = if raw.text.trim().is_empty() { String::new() } else { raw.text };
        Ok(Some(Self { number, at, user: raw.user, text, thread: raw.thread }))
    }
}

/// Removes the JSON parser's line number from an error, because it is always 1.
fn without_line_number(why: &str) -> String {
    match why.rsplit_once(" at line ") {
        Some((what, position)) => match position.split_once(" column ") {
            Some((_, column)) => format!("{what} (column {column})"),
            None => what.to_owned(),
        },
        None => why.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_times_read_back_to_the_millisecond() {
        assert_eq!(date_time(951_782_400_007), "2000-02-29T00:00:00.007Z");
        for ms in [0, 1, 999, 86_399_999, 951_782_400_000, 1_546_231_961_387, 1_795_251_600_000, 253_370_764_799_999] {
            assert_eq!(time::parse(&date_time(ms).into()), Ok(ms));
        }
        assert_eq!(time::parse(&"2018-12-31T04:52:41.387200".into()), Ok(1_546_231_961_387));
    }

    #[test]
    fn errors_include_the_line_number() {
        let line = Line::read(3, br#"{"ts":"2019-06-30T12:00:00","user":"Ann","text":"hi","thread":"1","more":true}"#).unwrap().unwrap();
        assert_eq!((line.user.as_str(), line.thread.as_deref()), ("Ann", Some("1")));
        let error = Line::read(4, br#"{"ts":"2019-06-30T12:00:00","user":"Ann"}"#).unwrap_err();
        assert_eq!(error.to_string(), "line 4: missing field `text` (column 41)");
        assert_eq!(Line::read(7, b"not json").unwrap_err().to_string(), "line 7: expected ident (column 2)");
        assert!(Line::read(5, br#"{"ts":"2019-06-30T12:00:00","user":"../x","text":"hi"}"#).is_err());
        assert_eq!(Line::read(6, b"  \n"), Ok(None));
        let nul = Line::read(8, br#"{"ts":"2019-06-30T12:00:00","user":"ann","text":"a\u0000b"}"#).unwrap_err();
        assert_eq!(nul.to_string(), "line 8: the text has a NUL character");
        let spaces = Line::read(9, br#"{"ts":"2019-06-30T12:00:00","user":"ann","text":" \n "}"#).unwrap().unwrap();
        assert_eq!(spaces.text, "", "a room accepts empty imported text but rejects whitespace");
    }
}
