//! Parses the `key:value` filters of a query.

use std::ops::Range;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

use crate::condition::Condition;
use crate::document::Has;

/// What precedes the colon of a filter.
pub const KEYS: [&str; 9] = ["from", "in", "to", "is", "has", "before", "after", "on", "during"];
const MONTHS: [&str; 12] =
    ["january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december"];

/// The caller must replace the filters that depend on the user with [`Filter::Resolved`]. Until then, they match nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Filter {
    From(String),
    In(String),
    To(String),
    Direct,
    Joined,
    Pinned,
    Saved,
    ThreadReply,
    /// With one of these spellings of an emoji. Empty: with any.
    Reaction(Vec<String>),
    Resolved(Condition),
}

impl Filter {
    pub(crate) fn parse(key: &str, value: &str, zone: &str, now_ms: u64) -> Option<Self> {
        let time = |time| Self::Resolved(Condition::Time(time));
        Some(match (key.to_ascii_lowercase().as_str(), value.to_ascii_lowercase().as_str()) {
            ("from", _) => Self::From(value.to_owned()),
            ("in", _) => Self::In(value.to_owned()),
            ("to", _) => Self::To(value.to_owned()),
            ("is", "dm" | "direct") => Self::Direct,
            ("is", "joined") => Self::Joined,
            ("is", "thread" | "reply") => Self::ThreadReply,
            ("is", "saved" | "starred") | ("has", "star") => Self::Saved,
            ("is", "pinned") | ("has", "pin" | "pins") => Self::Pinned,
            ("has", "reaction" | "reactions") => Self::Reaction(Vec::new()),
            ("has", name) => match Has::named(name) {
                Some(has) => Self::Resolved(Condition::Has(has)),
                None => Self::Reaction(crate::emoji::spellings(name)?),
            },
            ("before", date) => time(0..period(date, zone, now_ms)?.start),
            ("after", date) => time(period(date, zone, now_ms)?.end..u64::MAX),
            ("on" | "during", date) => time(period(date, zone, now_ms)?),
            _ => return None,
        })
    }
}

/// The year, month, week or day that `value` names. A month's name means the latest such month.
fn period(value: &str, zone: &str, now_ms: u64) -> Option<Range<u64>> {
    let zone = TimeZone::get(zone).unwrap_or(TimeZone::UTC);
    let today = Timestamp::from_millisecond(i64::try_from(now_ms).ok()?).ok()?.to_zoned_datetime(zone.clone()).date();
    let date = |year: &str, month: &str, day: &str| -> Option<Date> {
        let year: i16 = year.parse().ok().filter(|year| *year >= 1000)?;
        Date::new(year, month.parse().ok()?, day.parse().ok()?).ok()
    };
    let fields: Vec<&str> = value.split(['-', '/']).collect();
    let (first, length) = match fields[..] {
        ["today"] => (today, Span::new().days(1)),
        ["yesterday"] => (today.yesterday().ok()?, Span::new().days(1)),
        ["week"] => (today.saturating_sub(Span::new().days(today.weekday().to_monday_zero_offset())), Span::new().weeks(1)),
        ["month"] => (today.first_of_month(), Span::new().months(1)),
        ["year"] => (today.first_of_year(), Span::new().years(1)),
        [name] if name.starts_with(char::is_alphabetic) => {
            let (month, _) = (1..).zip(MONTHS).find(|(_, month)| name.len() >= 3 && month.starts_with(name))?;
            (Date::new(today.year() - i16::from(month > today.month()), month, 1).ok()?, Span::new().months(1))
        }
        [year] => (date(year, "1", "1")?, Span::new().years(1)),
        [year, month] => (date(year, month, "1")?, Span::new().months(1)),
        [year, month, day] => (date(year, month, day)?, Span::new().days(1)),
        _ => return None,
    };
    let start = |day: Date| day.to_zoned_datetime(zone.clone()).map_or(u64::MAX, |time| time.timestamp().as_millisecond().max(0) as u64);
    Some(start(first)..start(first.saturating_add(length)))
}
