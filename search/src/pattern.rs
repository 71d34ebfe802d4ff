//! One spelling of a query's word or phrase: what to ask an index, and where it occurs in a text.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::analysis::{FORM, SYMBOLS, Text, key_with_colon, symbols};
use crate::condition::Condition;
use crate::forms::{runs, stems};
use crate::language::Languages;
use crate::query::Phrase;
use crate::spellings::is_number;
use crate::unspaced::is_unspaced;

pub const TOKENS_MAX: usize = 128;
const SYMBOL_TERMS_MAX: usize = 4;
const FORMATTING_MARKS: [char; 4] = ['`', '*', '_', '~'];

#[derive(Clone, Debug, PartialEq, Eq)]
enum Kind {
    Plain,
    /// The spaces between the words matter too: `a -b` does not find "a-b".
    Verbatim,
    /// A number at either end of the phrase may be attached to letters: `2.14.3` finds "v2.14.3".
    EmbeddedNumbers,
    /// Replaces the other fields: one of [`Query::literals`](crate::Query::literals).
    Literal(String),
    /// Replaces the other fields: one pattern of each list must occur.
    Parts(Vec<Vec<Pattern>>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    /// Empty if there are only symbols.
    pub phrase: Phrase,
    /// The text before, between and after the tokens. Empty if symbols do not matter.
    gaps: Vec<String>,
    /// For a single word: its stems, each with the languages to which it is limited.
    stems: BTreeMap<String, Languages>,
    kind: Kind,
}

impl Phrase {
    /// The prefix may occur anywhere in the document.
    pub(crate) fn condition(&self) -> Condition {
        let tokens = (!self.tokens.is_empty()).then(|| Condition::term(&self.tokens.join(" ")));
        Condition::all(tokens.into_iter().chain(self.prefix.iter().map(|prefix| Condition::Prefix(format!(" {prefix}")))))
    }

    pub(crate) fn length(&self) -> usize {
        self.tokens.len() + usize::from(self.prefix.is_some())
    }
}

impl Pattern {
    pub(crate) fn of_phrase(phrase: Phrase) -> Self {
        Self { phrase, gaps: Vec::new(), stems: BTreeMap::new(), kind: Kind::Plain }
    }

    pub(crate) fn of_literal(literal: String) -> Self {
        Self { kind: Kind::Literal(literal), ..Self::of_phrase(Phrase { tokens: Vec::new(), prefix: None }) }
    }

    pub(crate) fn of_parts(parts: Vec<Vec<Self>>) -> Self {
        Self { kind: Kind::Parts(parts), ..Self::of_phrase(Phrase { tokens: Vec::new(), prefix: None }) }
    }

    pub(crate) fn verbatim(source: &str) -> Self {
        Self { kind: Kind::Verbatim, ..Self::exact(source) }
    }

    /// These words with these symbols.
    pub fn exact(source: &str) -> Self {
        let text = Text::new(source);
        let phrase = Phrase { tokens: text.tokens().take(TOKENS_MAX).map(str::to_owned).collect(), prefix: None };
        let mut gaps: Vec<String> = (0..=phrase.length()).map(|index| text.gap(index).into_owned()).collect();
        if gaps.iter().all(|gap| gap.trim().is_empty()) {
            gaps.clear();
        }
        Self { gaps, ..Self::of_phrase(phrase) }
    }

    /// These words with any symbols, or a single word in any form.
    pub(crate) fn loose(source: &str) -> Self {
        let text = Text::new(source);
        let mut pattern = Self::exact(source);
        if text.count() > 0 {
            pattern.gaps.clear();
        }
        if text.count() == 1 {
            pattern.stems.insert(text.token(0).to_owned(), Languages::NONE);
            // The unlimited stems come first.
            stems(text.word(0), text.token(0), Languages::ALL, &mut |stem, language| {
                let limit = pattern.stems.entry(stem.to_owned()).or_insert(language);
                if *limit != Languages::NONE {
                    *limit = limit.union(language);
                }
            });
        }
        pattern
    }

    pub(crate) fn into_prefix(mut self) -> Self {
        self.phrase.prefix = self.phrase.prefix.or_else(|| self.phrase.tokens.pop());
        self.stems.clear();
        self
    }

    /// For a phrase of several tokens. `None` if it neither starts nor ends with a number.
    pub(crate) fn into_embedded_numbers(self) -> Option<Self> {
        let [first, .., last] = &self.phrase.tokens[..] else { return None };
        (is_number(first) || is_number(last)).then_some(Self { kind: Kind::EmbeddedNumbers, ..self })
    }

    pub(crate) fn is_verbatim(&self) -> bool {
        self.kind == Kind::Verbatim
    }

    pub(crate) fn has_symbols(&self) -> bool {
        !self.gaps.is_empty() || matches!(self.kind, Kind::Literal(_))
    }

    pub fn is_empty(&self) -> bool {
        self.phrase.length() == 0 && !self.has_symbols()
    }

    /// Whether [`Self::condition`] selects nothing but matches.
    pub(crate) fn is_decided_by_index(&self) -> bool {
        self.kind == Kind::Plain && !self.has_symbols() && (self.phrase.prefix.is_none() || self.phrase.tokens.is_empty())
    }

    pub fn condition(&self) -> Condition {
        match &self.kind {
            Kind::Parts(parts) => Condition::all(parts.iter().map(|part| Condition::any(part.iter().map(Self::condition)))),
            Kind::EmbeddedNumbers => embedded_numbers_condition(&self.phrase.tokens),
            Kind::Verbatim => {
                let with_gaps = self.phrase.tokens.iter().zip(self.gaps.iter().skip(1));
                let keys: BTreeSet<String> = with_gaps.filter_map(|(token, gap)| key_with_colon(token, gap)).collect();
                Condition::all(keys.iter().map(|key| Condition::term(&format!("{SYMBOLS}{key}"))).chain([self.words_condition()]))
            }
            Kind::Plain | Kind::Literal(_) => self.words_condition(),
        }
    }

    fn words_condition(&self) -> Condition {
        if !self.stems.is_empty() {
            return Condition::any(self.stems.iter().map(|(stem, limit)| {
                let languages = (*limit != Languages::NONE).then(|| Condition::any(limit.terms().map(Condition::term)));
                let spellings = Condition::any([Condition::term(stem), Condition::term(&format!("{FORM}{stem}"))]);
                Condition::all(languages.into_iter().chain([spellings]))
            }));
        }
        let mut found = BTreeSet::new();
        for gap in &self.gaps {
            symbols(gap, |symbols| found.extend([(symbols.len(), format!("{SYMBOLS}{symbols}"))]));
        }
        let longest = Condition::all(found.iter().rev().take(SYMBOL_TERMS_MAX).map(|(_, term)| Condition::term(term)));
        let symbols = (!found.is_empty()).then(|| Condition::any([longest, Condition::Outdated]));
        Condition::all([self.phrase.condition()].into_iter().chain(symbols))
    }

    /// The byte ranges of the occurrences.
    pub fn find(&self, haystack: &Haystack) -> Vec<Range<usize>> {
        let text = &haystack.text;
        if let Kind::Parts(parts) = &self.kind {
            let find = |part: &Vec<Self>| part.iter().flat_map(|pattern| pattern.find(haystack)).collect::<Vec<_>>();
            let found: Option<Vec<_>> = parts.iter().map(find).map(|spans| (!spans.is_empty()).then_some(spans)).collect();
            return found.unwrap_or_default().concat();
        }
        if let Kind::Literal(literal) = &self.kind {
            let lower = text.source.to_ascii_lowercase();
            let spans = lower.match_indices(literal.as_str()).map(|(start, _)| start..start + literal.len());
            return spans.filter(|span| !text.is_inside_token(span)).collect();
        }
        if !self.stems.is_empty() {
            let applies = |limit: &Languages| *limit == Languages::NONE || limit.overlaps(haystack.languages);
            let tokens = (0..text.count()).map(|index| (text.token(index), text.span(index)));
            let words = tokens.chain(haystack.forms.iter().map(|(form, span)| (form.as_str(), span.clone())));
            return words.filter(|(word, _)| self.stems.get(*word).is_some_and(applies)).map(|(_, span)| span).collect();
        }
        match self.phrase.length() {
            0 => (0..=text.count()).filter_map(|index| self.symbols_at(text, index)).collect(),
            length => (0..(text.count() + 1).saturating_sub(length)).filter_map(|first| self.phrase_at(text, first)).collect(),
        }
    }

    fn symbols_at(&self, text: &Text, index: usize) -> Option<Range<usize>> {
        let wanted = self.gaps.first().filter(|wanted| text.gap(index).contains(wanted.as_str()))?;
        let gap = text.gap_span(index);
        Some(text.source[gap.clone()].find(wanted.as_str()).map_or(gap.clone(), |at| gap.start + at..gap.start + at + wanted.len()))
    }

    fn phrase_at(&self, text: &Text, first: usize) -> Option<Range<usize>> {
        let last = first + self.phrase.length() - 1;
        let is_embedded = |wanted: &str, index: usize| {
            let mut runs = runs(text.token(index));
            let run = if index == first { runs.last() } else { runs.next().filter(|_| index == last) };
            is_number(wanted) && run == Some(wanted)
        };
        let has_token = |(wanted, index): (&String, usize)| {
            wanted == text.token(index) || matches!(self.kind, Kind::EmbeddedNumbers) && is_embedded(wanted, index)
        };
        let has_tokens = self.phrase.tokens.iter().zip(first..).all(has_token)
            && self.phrase.prefix.as_deref().is_none_or(|prefix| text.token(last).starts_with(prefix));
        let span = has_tokens.then(|| text.span(first).start..text.span(last).end)?;
        let [before, between @ .., after] = &self.gaps[..] else { return Some(span) };
        // `-b` is not a whole word in "a-b", nor is `@b` in "a@b".
        let is_attached = || first > 0 && text.gap(first) == before.as_str() && !text.token(first - 1).starts_with(is_unspaced);
        let has_symbols = text.gap(first).ends_with(before.as_str())
            && !(self.is_verbatim() && before.starts_with(['-', '@']) && is_attached())
            && between.iter().zip(first + 1..).all(|(wanted, index)| self.accepts_gap(&text.gap(index), wanted))
            && text.gap(last + 1).starts_with(after.as_str());
        let start = text.source[..span.start].strip_suffix(before.as_str()).map_or(span.start, str::len);
        let end = span.end + if text.source[span.end..].starts_with(after.as_str()) { after.len() } else { 0 };
        has_symbols.then_some(start..end)
    }

    /// Formatting marks may stand between the words too.
    fn accepts_gap(&self, gap: &str, wanted: &str) -> bool {
        if !self.is_verbatim() {
            return gap.contains(wanted.trim());
        }
        gap == wanted || gap.split(' ').map(|symbols| symbols.trim_matches(FORMATTING_MARKS)).eq(wanted.split(' '))
    }
}

/// The number at either end, or both, as a form; the other tokens as a phrase.
fn embedded_numbers_condition(tokens: &[String]) -> Condition {
    let choices = [(1, 0), (0, 1), (1, 1)].into_iter().filter_map(|(leading, trailing): (usize, usize)| {
        let end = tokens.len() - trailing;
        let numbers: Vec<&String> = tokens[..leading].iter().chain(&tokens[end..]).collect();
        let forms = numbers.iter().map(|number| Condition::term(&format!("{FORM}{number}")));
        let rest = (leading < end).then(|| Condition::term(&tokens[leading..end].join(" ")));
        numbers.iter().all(|number| is_number(number)).then(|| Condition::all(forms.chain(rest)))
    });
    Condition::any(choices.chain([Condition::term(&tokens.join(" "))]))
}

/// A text with the forms of its words.
pub struct Haystack<'a> {
    pub text: Text<'a>,
    languages: Languages,
    /// Each with its range in the source.
    forms: Vec<(String, Range<usize>)>,
}

impl<'a> Haystack<'a> {
    pub fn new(source: &'a str) -> Self {
        let text = Text::new(source);
        let languages = text.languages();
        let mut all = Vec::new();
        text.forms(languages, |form, span| all.push((form.to_owned(), span)));
        Self { text, languages, forms: all }
    }
}
