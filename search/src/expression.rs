//! Parses a search query. Every input is valid: what is not a well-formed filter is searched as text.

use std::ops::Range;

use crate::analysis::Text;
use crate::condition::Condition;
use crate::document::Has;
use crate::filter::Filter;
use crate::pattern::Pattern;
use crate::query::{Phrase, Query};
use crate::term::{Context, QUOTES, Term};
use crate::verbatim;

/// Bounds the work of one query. Input beyond it is ignored.
pub(crate) const PARTS_MAX: usize = 64;
/// A longer query is neither split nor respelled, because OpenSearch accepts only 1,024 clauses.
const SHORT_TOKENS_MAX: usize = 64;

/// Terms that `OR` joins, and their range in the input.
pub struct Clause {
    pub terms: Vec<Term>,
    pub span: Range<usize>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Expression {
    /// The required words and phrases as typed, for ranking.
    phrases: Vec<Phrase>,
    /// See [`Self::interpretations`].
    verbatim: Vec<Expression>,
    /// One term of each clause must match. Filters that the fields below can express are there instead.
    pub clauses: Vec<Vec<Term>>,
    /// The input without filters, operators and excluded words.
    pub words: Vec<String>,
    /// Authors, as typed. Any may match.
    pub from: Vec<String>,
    /// Rooms, as typed. Any may match.
    pub rooms: Vec<String>,
    pub has: Vec<Has>,
    /// Unix time in milliseconds.
    pub time: Range<u64>,
}

impl From<Query> for Expression {
    fn from(Query { phrases, literals, words, from, rooms, has, time }: Query) -> Self {
        let patterns = phrases.iter().cloned().map(Pattern::of_phrase).chain(literals.into_iter().map(Pattern::of_literal));
        let clauses = patterns.map(|pattern| vec![Term::of_pattern(pattern)]).collect();
        Self { phrases, verbatim: Vec::new(), clauses, words, from, rooms, has, time }
    }
}

impl Expression {
    /// Dates are in the IANA time zone `zone`, or in UTC if it is unknown.
    pub fn parse(input: &str, zone: &str, now_ms: u64) -> Self {
        Self::of_input(input, zone, now_ms, false)
    }

    /// Like [`Self::parse`] for input that is still being typed: a word at its very end also matches as a prefix.
    pub fn parse_unfinished(input: &str, zone: &str, now_ms: u64) -> Self {
        Self::of_input(input, zone, now_ms, !input.ends_with(char::is_whitespace))
    }

    fn of_input(input: &str, zone: &str, now_ms: u64, is_unfinished: bool) -> Self {
        let clauses = clauses(input, zone, now_ms, is_unfinished);
        let verbatim = verbatim::interpretations(input, &clauses);
        Self { verbatim, ..Self::of_clauses(clauses.into_iter().map(|clause| clause.terms)) }
    }

    /// The input as pasted text, where that finds more, and last this expression. A message is a result if it matches any of them.
    /// Each has its own filters.
    pub fn interpretations(&self) -> impl Iterator<Item = &Self> {
        self.verbatim.iter().chain([self])
    }

    pub(crate) fn of_clauses(clauses: impl Iterator<Item = Vec<Term>>) -> Self {
        let mut query = Self { time: 0..u64::MAX, ..Self::default() };
        for clause in clauses {
            query.words.extend(clause.iter().filter(|term| term.filter.is_none() && !term.is_negated).map(|term| term.text.clone()));
            match &clause[..] {
                [term] if !term.is_negated => query.require(term),
                _ => query.clauses.push(clause),
            }
        }
        query
    }

    fn require(&mut self, term: &Term) {
        match &term.filter {
            Some(Filter::From(name)) => self.from.push(name.clone()),
            Some(Filter::In(name)) => self.rooms.push(name.clone()),
            Some(Filter::Resolved(Condition::Has(has))) => self.has.push(*has),
            Some(Filter::Resolved(Condition::Time(time))) => self.time = self.time.start.max(time.start)..self.time.end.min(time.end),
            _ => self.clauses.push(vec![term.clone()]),
        }
        if let Some(typed) = term.patterns.first() {
            self.phrases.extend((typed.phrase.length() > 0).then(|| typed.phrase.clone()));
        }
    }

    pub fn has_filters(&self) -> bool {
        !self.from.is_empty() || !self.rooms.is_empty() || !self.has.is_empty() || self.time != (0..u64::MAX) || self.has_clause_filters()
    }

    pub fn has_clause_filters(&self) -> bool {
        self.clauses.iter().flatten().any(|term| term.filter.is_some())
    }

    /// The filters in the clauses, for the caller to resolve.
    pub fn filters_mut(&mut self) -> Vec<&mut Filter> {
        self.clauses.iter_mut().flatten().filter_map(|term| term.filter.as_mut()).collect()
    }

    /// Selects at least the documents that match the clauses.
    pub fn condition(&self) -> Condition {
        Condition::all(self.clauses.iter().map(|clause| Condition::any(clause.iter().map(Term::condition))))
    }

    /// Divides all documents, best first: those with the required words as a phrase, those with each as typed, and the rest.
    pub fn tiers(&self) -> Vec<Condition> {
        let words: Vec<String> =
            self.phrases.iter().filter(|phrase| phrase.prefix.is_none()).map(|phrase| phrase.tokens.join(" ")).collect();
        let phrase = Condition::term(&words.join(" "));
        let each = Condition::all(words.iter().map(|word| Condition::term(word)));
        match words.len() {
            0 => vec![Condition::TRUE],
            1 => vec![phrase, each.negated()],
            _ => vec![phrase.clone(), Condition::all([each.clone(), phrase.negated()]), each.negated()],
        }
    }
}

/// `OR` joins the terms on both sides of it. Anywhere else it is a word.
fn clauses(input: &str, zone: &str, now_ms: u64, is_unfinished: bool) -> Vec<Clause> {
    let mut clauses = Vec::<Clause>::new();
    let mut is_alternative = false;
    let is_short = Text::new(input).count() <= SHORT_TOKENS_MAX;
    let offset = |part: &str| part.as_ptr().addr() - input.as_ptr().addr();
    // Beside words, a single punctuation mark is part of a sentence.
    let has_words = input.contains(char::is_alphanumeric);
    let is_mark = |part: &str| has_words && part.len() == 1 && !part.starts_with(char::is_alphanumeric);
    let mut parts = split(input).filter(|part| !is_mark(part)).take(PARTS_MAX).peekable();
    while let Some(part) = parts.next() {
        if part == "OR" && !is_alternative && !clauses.is_empty() && (is_unfinished || parts.peek().is_some()) {
            is_alternative = true;
            continue;
        }
        let mut span = offset(part)..offset(part) + part.len();
        let (part, is_negated) = excluded(part).map_or((part, false), |rest| (rest, true));
        let parse = |key: &str, value: &str| Filter::parse(key, value.trim_matches(QUOTES), zone, now_ms);
        let filter = match part.split_once(':') {
            Some((key, "")) => parts.next_if(|value| parse(key, value).is_some()).and_then(|value| {
                span.end = offset(value) + value.len();
                parse(key, value)
            }),
            Some((key, value)) => parse(key, value),
            None => None,
        };
        let term = filter.map(|filter| Term::of_filter(filter, is_negated));
        let context = Context { is_negated, is_unfinished: is_unfinished && parts.peek().is_none(), is_short };
        let Some(term) = term.or_else(|| Term::of_text(part, context)) else { continue };
        match clauses.last_mut() {
            Some(clause) if is_alternative => {
                clause.terms.push(term);
                clause.span.end = span.end;
            }
            _ => clauses.push(Clause { terms: vec![term], span }),
        }
        is_alternative = false;
    }
    clauses
}

/// The rest of `-word`. The minus of `->` and `--force` is text.
fn excluded(part: &str) -> Option<&str> {
    part.strip_prefix('-').filter(|rest| rest.starts_with(|c: char| !c.is_ascii_punctuation() || "\"@#:".contains(c)))
}

/// Splits at white space outside quotes. An unclosed quote runs to the end.
pub fn split(input: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let parts = input.split(move |c: char| {
        is_quoted ^= QUOTES.contains(&c);
        c.is_whitespace() && !is_quoted
    });
    parts.filter(|part| !part.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;

    #[test]
    fn malformed_filters_are_text() {
        let query = Expression::parse("has:wings before:2024-02-30 \"from:ann\" In: \"team chat\" from:", "", 0);
        assert_eq!(query.words, ["has:wings", "before:2024-02-30", "from:ann", "from:"]);
        assert_eq!(query.rooms, ["team chat"]);
    }

    #[test]
    fn dates_exclude_the_named_day_and_follow_the_time_zone() {
        assert_eq!(Expression::parse("after:1970-01-01 before:today", "", 80 * HOUR).time, 24 * HOUR..72 * HOUR);
        let clock_change = Expression::parse("on:2024-03-31", "Europe/Berlin", 0).time;
        assert_eq!(clock_change.end - clock_change.start, 23 * HOUR);
    }

    #[test]
    fn named_periods_are_the_latest_ones() {
        let time = |input: &str| Expression::parse(input, "", 400 * 24 * HOUR).time;
        for (name, date) in [("March", "1970-03"), ("feb", "1971-02"), ("month", "1971-02"), ("year", "1971")] {
            assert_eq!(time(&format!("during:{name}")), time(&format!("on:{date}")), "{name}");
        }
        assert_eq!(time("during:week"), time("after:1971-01-31 before:1971-02-08"));
    }
}
