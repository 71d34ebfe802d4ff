//! Pure. A line of a conversation file: one JSON object with `ts`, `user`, `text` and `thread`.

use serde::{Deserialize, Serialize};

/// A line as it appears in a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RawLine {
    pub ts: String,
    pub user: String,
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<String>,
}

#[cfg(test)]
mod tests {
    use features::transfer::read::time;
    use hubbub_telemetry::date_time;

    #[test]
    fn written_times_read_back_to_the_millisecond() {
        assert_eq!(date_time(951_782_400_007), "2000-02-29T00:00:00.007Z");
        for ms in [0, 1, 999, 86_399_999, 951_782_400_000, 1_546_231_961_387, 1_795_251_600_000, 253_370_764_799_999] {
            assert_eq!(time::parse(&date_time(ms).into()), Ok(ms));
        }
        assert_eq!(time::parse(&"2018-12-31T04:52:41.387200".into()), Ok(1_546_231_961_387));
    }
}
