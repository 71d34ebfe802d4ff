//! Parses a search query. Every input is valid: what is not a well-formed filter is searched as text.

use std::ops::Range;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

use crate::document::Has;
use crate::tokenizer::normalize;

/// Bounds the work of one query. Input beyond it is ignored.
const PARTS_MAX: usize = 64;
const PHRASE_TOKENS_MAX: usize = 128;
const QUOTES: [char; 6] = ['"', '“', '”', '„', '«', '»'];

/// Consecutive tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phrase {
    pub tokens: Vec<String>,
    /// The start of one more token. `tokens` is empty only if this is set.
    pub prefix: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// All must occur.
    pub phrases: Vec<Phrase>,
    /// Text that must occur as typed, apart from ASCII case, because its tokens lose its meaning: `c++`, `->`.
    pub literals: Vec<String>,
    /// The input without filters and operators.
    pub words: Vec<String>,
    /// Authors, as typed. Any may match.
    pub from: Vec<String>,
    /// Rooms, as typed. Any may match.
    pub rooms: Vec<String>,
    pub has: Vec<Has>,
    /// Unix time in milliseconds.
    pub time: Range<u64>,
}

impl Query {
    /// Dates are in the IANA time zone `zone`, or in UTC if it is unknown.
    pub fn parse(input: &str, zone: &str, now_ms: u64) -> Self {
        let mut query = Self { time: 0..u64::MAX, ..Self::default() };
        let mut parts = split(input).take(PARTS_MAX).peekable();
        while let Some(part) = parts.next() {
            let is_filter = match part.split_once(':') {
                Some((key, "")) => parts.next_if(|value| query.add_filter(key, value, zone, now_ms).is_some()).is_some(),
                Some((key, value)) => query.add_filter(key, value, zone, now_ms).is_some(),
                None => false,
            };
            if !is_filter {
                query.add_text(part);
            }
        }
        if query.phrases.is_empty() {
            query.literals = query.words.clone();
        }
        query
    }

    pub fn has_filters(&self) -> bool {
        !self.from.is_empty() || !self.rooms.is_empty() || !self.has.is_empty() || self.time != (0..u64::MAX)
    }

    fn add_filter(&mut self, key: &str, value: &str, zone: &str, now_ms: u64) -> Option<()> {
        let value = value.trim_matches(QUOTES);
        match key.to_ascii_lowercase().as_str() {
            "from" => self.from.push(value.to_owned()),
            "in" => self.rooms.push(value.to_owned()),
            "has" => self.has.push(Has::named(value)?),
            "before" => self.narrow(0..period(value, zone, now_ms)?.start),
            "after" => self.narrow(period(value, zone, now_ms)?.end..u64::MAX),
            "on" => self.narrow(period(value, zone, now_ms)?),
            _ => return None,
        }
        Some(())
    }

    fn narrow(&mut self, time: Range<u64>) {
        self.time = self.time.start.max(time.start)..self.time.end.min(time.end);
    }

    fn add_text(&mut self, part: &str) {
        let text = part.trim_matches(|c: char| c == '*' || c.is_whitespace() || QUOTES.contains(&c));
        if text.is_empty() {
            return;
        }
        self.words.push(text.to_owned());
        if text.ends_with("++") || text.ends_with('#') {
            self.literals.push(text.to_ascii_lowercase());
        }
        let mut tokens: Vec<String> = normalize(text).split_ascii_whitespace().take(PHRASE_TOKENS_MAX).map(str::to_owned).collect();
        if !tokens.is_empty() {
            let prefix = if part.trim_end_matches(QUOTES).ends_with('*') { tokens.pop() } else { None };
            self.phrases.push(Phrase { tokens, prefix });
        }
    }
}

/// Splits at white space outside quotes. An unclosed quote runs to the end.
fn split(input: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let parts = input.split(move |c: char| {
        is_quoted ^= QUOTES.contains(&c);
        c.is_whitespace() && !is_quoted
    });
    parts.filter(|part| !part.is_empty())
}

/// The year, month or day that `value` names.
fn period(value: &str, zone: &str, now_ms: u64) -> Option<Range<u64>> {
    let zone = TimeZone::get(zone).unwrap_or(TimeZone::UTC);
    let today = Timestamp::from_millisecond(i64::try_from(now_ms).ok()?).ok()?.to_zoned(zone.clone()).date();
    let date = |year: &str, month: &str, day: &str| -> Option<Date> {
        let year: i16 = year.parse().ok().filter(|year| *year >= 1000)?;
        Date::new(year, month.parse().ok()?, day.parse().ok()?).ok()
    };
    let value = value.to_ascii_lowercase();
    let fields: Vec<&str> = value.split(['-', '/']).collect();
    let (first, length) = match fields[..] {
        ["today"] => (today, Span::new().days(1)),
        ["yesterday"] => (today.yesterday().ok()?, Span::new().days(1)),
        [year] => (date(year, "1", "1")?, Span::new().years(1)),
        [year, month] => (date(year, month, "1")?, Span::new().months(1)),
        [year, month, day] => (date(year, month, day)?, Span::new().days(1)),
        _ => return None,
    };
    let start = |day: Date| day.to_zoned(zone.clone()).map_or(u64::MAX, |time| time.timestamp().as_millisecond().max(0) as u64);
    Some(start(first)..start(first.saturating_add(length)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;

    #[test]
    fn malformed_filters_are_text() {
        let query = Query::parse("has:wings before:2024-02-30 \"from:ann\" In: \"team chat\" from:", "", 0);
        assert_eq!(query.words, ["has:wings", "before:2024-02-30", "from:ann", "from:"]);
        assert_eq!(query.rooms, ["team chat"]);
    }

    #[test]
    fn dates_exclude_the_named_day_and_follow_the_time_zone() {
        assert_eq!(Query::parse("after:1970-01-01 before:today", "", 80 * HOUR).time, 24 * HOUR..72 * HOUR);
        let clock_change = Query::parse("on:2024-03-31", "Europe/Berlin", 0).time;
        assert_eq!(clock_change.end - clock_change.start, 23 * HOUR);
    }
}
