//! Pure. Points in time as RFC 3339, RFC 2822 or Unix time.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::tz::Offset;
use serde_json::Value;

/// Unix milliseconds. A time without an offset is in UTC.
pub fn parse(value: &Value) -> Result<u64, String> {
    let text = value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_owned());
    let milliseconds = epoch(&text).or_else(|| calendar(&text)).and_then(|time| u64::try_from(time.as_millisecond()).ok());
    milliseconds.ok_or_else(|| format!("\"{}\" is not a timestamp such as 2019-06-30T12:00:00", schema::wire::excerpt(&text)))
}

/// The number of digits tells seconds, milliseconds, microseconds and nanoseconds apart.
fn epoch(text: &str) -> Option<Timestamp> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = format!("{whole}{fraction}000");
    let length = match whole.len() {
        _ if !digits.bytes().all(|byte| byte.is_ascii_digit()) => return None,
        9 | 12 | 15 | 18 => 12,
        10 | 13 | 16 | 19 => 13,
        _ => return None,
    };
    Timestamp::from_millisecond(digits[..length].parse().ok()?).ok()
}

fn calendar(text: &str) -> Option<Timestamp> {
    let with_offset = text.parse::<Timestamp>().or_else(|_| DateTimeParser::new().parse_timestamp(text));
    with_offset.or_else(|_| Offset::UTC.to_timestamp(text.parse::<DateTime>()?)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_spellings_give_the_same_time() {
        let spellings = "2024-03-01T10:00:00|2024-03-01t10:00:00z|2024-03-01 10:00|2024-03-01T12:00:00+02:00|\
            Fri, 01 Mar 2024 10:00:00 GMT|1709287200|1709287200.000900|1709287200000000";
        for spelling in spellings.split('|').map(Value::from).chain([1_709_287_200_000_u64.into(), 1_709_287_200.0_f64.into()]) {
            assert_eq!(parse(&spelling), Ok(1_709_287_200_000), "{spelling}");
        }
    }

    #[test]
    fn other_forms_and_impossible_times_are_refused() {
        let texts = "|yesterday|01/02/2024 10:00:00|01.03.2024 10:00:00|2024-03-01 05:00:00 -0500|2023-02-29T00:00:00|1969-01-01|45352.41";
        for text in texts.split('|') {
            assert!(parse(&text.into()).is_err(), "{text}");
        }
    }
}
