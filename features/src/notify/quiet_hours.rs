//! Pure. Evaluates quiet hours in the user's time zone.

use jiff::Timestamp;
use jiff::civil::Time;
use jiff::tz::TimeZone;
use schema::rest::QuietHours;

/// Errors: a sentence that names the field.
pub fn parse(hours: &QuietHours) -> Result<(Time, Time, TimeZone), &'static str> {
    let time = |text: &str| Time::strptime("%H:%M", text).map_err(|_| "`quiet_hours.start` and `end` must be times such as \"22:00\"");
    let zone = TimeZone::get(&hours.time_zone).map_err(|_| "`quiet_hours.time_zone` must be an IANA name such as \"Europe/Berlin\"")?;
    let start = time(&hours.start)?;
    let end = time(&hours.end)?;
    if start == end {
        return Err("`quiet_hours.start` and `end` must differ");
    }
    Ok((start, end, zone))
}

/// `at` is Unix time in milliseconds.
pub fn contains(hours: &QuietHours, at: u64) -> bool {
    let (Ok((start, end, zone)), Ok(at)) = (parse(hours), Timestamp::from_millisecond(at as i64)) else { return false };
    let time = zone.to_datetime(at).time();
    hours.enabled && if start < end { (start..end).contains(&time) } else { !(end..start).contains(&time) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quiet_hours_cross_midnight_and_follow_daylight_saving_time() {
        let hours = QuietHours { enabled: true, start: "22:00".into(), end: "07:00".into(), time_zone: "Europe/Berlin".into() };
        for (utc, expected) in [
            ("2026-03-28T05:30:00Z", true),
            ("2026-03-28T20:59:59Z", false),
            ("2026-03-28T21:00:00Z", true),
            ("2026-03-29T04:59:59Z", true),
            ("2026-03-29T05:00:00Z", false),
        ] {
            assert_eq!(contains(&hours, utc.parse::<Timestamp>().unwrap().as_millisecond() as u64), expected, "{utc}");
        }
    }
}
