//! Turns a message into index terms: its tokens, followed by derived terms.
//!
//! A derived term starts with a character that no token starts with: `~` for a word form, `!` for symbols and `=` for a property.
//! Documents of earlier releases can therefore share the index.

use std::borrow::Cow;
use std::cell::Cell;
use std::ops::Range;

use crate::filter::KEYS;
use crate::forms::{forms, joined_forms};
use crate::language::Languages;
use crate::tokenizer::tokenize;

/// Marks the documents that have the current derived terms. Change it with them, and history is indexed again in place.
pub const REVISION: &str = "=r3";
/// Marks the documents that have any derived terms.
pub(crate) const DERIVED: &str = "=r2";
pub(crate) const THREAD_REPLY: &str = "=thread";
pub(crate) const FORM: &str = "~";
pub(crate) const SYMBOLS: &str = "!";
pub(crate) const HYPHENS: [char; 3] = ['-', '\u{2010}', '\u{2011}'];

thread_local! {
    /// The derived terms of one message and their ranges, kept to save two allocations per message.
    static SCRATCH: Cell<(String, Vec<Range<usize>>)> = Cell::default();
}

/// A tokenized text.
pub struct Text<'a> {
    pub source: &'a str,
    normalized: String,
    /// Each token's range in `normalized` and in `source`.
    ranges: Vec<(Range<usize>, Range<usize>)>,
}

impl<'a> Text<'a> {
    pub fn new(source: &'a str) -> Self {
        // `index_terms` appends the derived terms.
        let mut normalized = String::with_capacity(source.len() * 3 / 2 + 32);
        let mut ranges = Vec::with_capacity(source.len() / 4);
        normalized.push(' ');
        tokenize(source, |token, span| {
            ranges.push((normalized.len()..normalized.len() + token.len(), span));
            normalized.push_str(token);
            normalized.push(' ');
        });
        Self { source, normalized, ranges }
    }

    pub fn count(&self) -> usize {
        self.ranges.len()
    }

    pub fn token(&self, index: usize) -> &str {
        &self.normalized[self.ranges[index].0.clone()]
    }

    pub fn tokens(&self) -> impl Iterator<Item = &str> {
        (0..self.count()).map(|index| self.token(index))
    }

    pub fn span(&self, index: usize) -> Range<usize> {
        self.ranges[index].1.clone()
    }

    /// True for the punctuation of a mention.
    pub(crate) fn is_inside_token(&self, span: &Range<usize>) -> bool {
        let next = self.ranges.partition_point(|(_, token)| token.end < span.end);
        self.ranges.get(next).is_some_and(|(_, token)| token.start <= span.start)
    }

    /// The token as it was written.
    pub fn word(&self, index: usize) -> &str {
        &self.source[self.span(index)]
    }

    /// The range before the token, or after the last token if `index` is their count. Tokens from one character (`½`) share a span.
    pub(crate) fn gap_span(&self, index: usize) -> Range<usize> {
        let start = index.checked_sub(1).map_or(0, |previous| self.span(previous).end);
        start..self.ranges.get(index).map_or(self.source.len(), |(_, span)| span.start.max(start))
    }

    /// The text of [`Self::gap_span`], with single spaces, straight apostrophes and no emoji selectors.
    pub fn gap(&self, index: usize) -> Cow<'_, str> {
        let source = &self.source[self.gap_span(index)];
        if source.len() < 3 && source != "  " && source.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
            return source.into();
        }
        let mut gap = String::new();
        for c in source.chars() {
            match c {
                '\u{FE0F}' => {}
                '‘' | '’' => gap.push('\''),
                _ if !c.is_whitespace() && !c.is_control() => gap.push(c),
                _ if !gap.ends_with(' ') => gap.push(' '),
                _ => {}
            }
        }
        gap.into()
    }

    pub(crate) fn languages(&self) -> Languages {
        Languages::detect(self.source, self.tokens())
    }

    /// Calls `emit` with the forms of all words, each with its range in the source.
    pub fn forms(&self, languages: Languages, mut emit: impl FnMut(&str, Range<usize>)) {
        for index in 0..self.count() {
            forms(self.word(index), self.token(index), languages, |form| emit(form, self.span(index)));
            if index > 0 && self.source[self.gap_span(index)].strip_prefix(HYPHENS) == Some("") {
                let span = self.span(index - 1).start..self.span(index).end;
                joined_forms(self.token(index - 1), self.token(index), |form| emit(form, span.clone()));
            }
        }
    }
}

/// Calls `emit` with each symbol of a gap and each pair of adjacent symbols. The most frequent ones would not narrow a search.
pub fn symbols(gap: &str, mut emit: impl FnMut(&str)) {
    let mut previous = None;
    for (start, c) in gap.char_indices() {
        let end = start + c.len_utf8();
        if !matches!(c, ' ' | '.' | ',' | '\'') {
            emit(&gap[start..end]);
        }
        if let Some(previous) = previous.filter(|_| c != ' ') {
            emit(&gap[previous..end]);
        }
        previous = (c != ' ').then_some(start);
    }
}

/// The symbols term of a filter's key before a colon. Without it, `to:me` as text would propose every message with "to me" and a link.
pub(crate) fn key_with_colon(token: &str, next_gap: &str) -> Option<String> {
    (next_gap.contains(':') && KEYS.contains(&token)).then(|| format!("{token}:"))
}

/// The value of [`Document::tokens`](crate::Document::tokens).
pub fn index_terms(source: &str, is_thread_reply: bool) -> String {
    let text = Text::new(source);
    let languages = text.languages();
    let (mut derived, mut ranges) = SCRATCH.take();
    let mut add = |kind: &str, term: &str| {
        let start = derived.len();
        derived.push_str(kind);
        derived.push_str(term);
        derived.push(' ');
        ranges.push(start..derived.len());
    };
    languages.terms().chain([DERIVED, REVISION]).chain(is_thread_reply.then_some(THREAD_REPLY)).for_each(|term| add("", term));
    text.forms(languages, |form, _| add(FORM, form));
    for index in (0..=text.count()).filter(|index| !matches!(source.as_bytes()[text.gap_span(*index)], [] | [b' '])) {
        let gap = text.gap(index);
        symbols(&gap, |symbols| add(SYMBOLS, symbols));
        if let Some(key) = index.checked_sub(1).and_then(|previous| key_with_colon(text.token(previous), &gap)) {
            add(SYMBOLS, &key);
        }
    }
    let term = |range: &Range<usize>| &derived[range.clone()];
    ranges.sort_unstable_by_key(term);
    ranges.dedup_by_key(|range| term(range));
    let mut terms = text.normalized;
    terms.extend(ranges.drain(..).map(|range| term(&range)));
    derived.clear();
    SCRATCH.set((derived, ranges));
    terms
}
