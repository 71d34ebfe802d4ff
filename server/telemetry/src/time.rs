//! Pure. Timestamp formatting for operator output.

use jiff::Timestamp;

/// Formats Unix milliseconds as RFC 3339 in UTC. Later times saturate at the end of the year 9999.
pub fn date_time(ms: u64) -> String {
    let time = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    format!("{:.3}", time.unwrap_or(Timestamp::MAX))
}
