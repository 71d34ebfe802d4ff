//! Pure. The time formats of access logs.

use std::ops::Range;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::Offset;

pub(crate) const ACCEPTED: &str = "2026-11-21T11:40:25+01:00 (ISO 8601), 21/Nov/2026:11:40:25 +0100 (common log format), \
    Sat, 21 Nov 2026 11:40:25 GMT (HTTP), or Unix seconds, milliseconds, microseconds or nanoseconds";

/// The years 2000 to 2099. This range tells the units of Unix time apart, and excludes durations and two-digit years.
const PLAUSIBLE_S: Range<i64> = 946_684_800..4_102_444_800;
/// Each may be followed by a zone. Dates such as 01/02/2026 are ambiguous, and have no layout.
const LAYOUTS: [&str; 4] = ["%d/%b/%Y:%H:%M:%S%.f", "%Y-%m-%dT%H:%M:%S%.f", "%Y-%m-%d %H:%M:%S%.f", "%Y/%m/%d %H:%M:%S%.f"];

/// Returns Unix seconds. A time without a zone is in UTC.
pub fn parse(text: &str) -> Option<i64> {
    let text = text.trim_matches([' ', '[', ']']);
    if let Ok(number) = text.parse::<f64>() {
        return [1.0, 1e3, 1e6, 1e9].into_iter().map(|per_second| (number / per_second) as i64).find(|at_s| PLAUSIBLE_S.contains(at_s));
    }
    let time = LAYOUTS
        .into_iter()
        .find_map(|layout| parse_layout(layout, text))
        .or_else(|| text.parse().ok())
        .or_else(|| DateTimeParser::new().parse_timestamp(text).ok())?;
    Some(time.as_second()).filter(|at_s| PLAUSIBLE_S.contains(at_s))
}

fn parse_layout(layout: &str, text: &str) -> Option<Timestamp> {
    let (time, length) = BrokenDownTime::parse_prefix(layout, text).ok()?;
    let offset = match text.get(length..)?.trim() {
        "" | "Z" | "UTC" | "GMT" => Offset::UTC,
        zone => BrokenDownTime::parse("%z", zone.replace(':', "")).ok()?.offset()?,
    };
    offset.to_timestamp(time.to_datetime().ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_formats_give_the_same_time() {
        let spellings = "21/Nov/2026:11:40:25 +0000|21/Nov/2026:12:40:25 +0100|[21/Nov/2026:11:40:25.123]|2026-11-21T11:40:25Z|\
            2026-11-21T06:40:25.5-05:00|2026-11-21T11:40:25|2026-11-21 13:40:25 +02:00|2026/11/21 11:40:25 UTC|20261121T114025Z|\
            Sat, 21 Nov 2026 11:40:25 GMT|1795261225|1795261225.123|1795261225123|1795261225123456|1795261225123456789";
        for spelling in spellings.split('|') {
            assert_eq!(parse(spelling), Some(1_795_261_225), "{spelling}");
        }
    }

    #[test]
    fn ambiguous_partial_and_impossible_times_are_refused() {
        let texts = "|-|0.012|46347.49|20261121114025|NaN|2026-11-21|11:40:25|01/02/2026 11:40:25|01/02/26 11:40:25|\
            2026-02-30T11:40:25Z|2026-11-21 11:40:25 CET|2026-11-21 11:40:25 PM";
        for text in texts.split('|') {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
