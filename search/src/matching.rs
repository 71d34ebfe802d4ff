//! Matches a query's text against a message, and scores and highlights the matches.

use std::ops::Range;

use crate::document::Document;
use crate::expression::{Expression, PARTS_MAX};
use crate::filter::Filter;
use crate::pattern::{Haystack, Pattern};
use crate::query::Phrase;
use crate::term::Term;

const SNIPPET_BYTES: usize = 400;
/// Context before the first match.
const LEAD_BYTES: usize = 100;
/// The parameters of BM25, with a fixed average length.
const K1: f32 = 1.2;
const B: f32 = 0.75;
const AVERAGE_TOKENS: f32 = 20.0;

impl Phrase {
    /// What normalized text contains if it has this phrase.
    pub(crate) fn needle(&self) -> String {
        let mut needle = String::from(" ");
        needle.extend(self.tokens.iter().flat_map(|token| [token.as_str(), " "]));
        needle + self.prefix.as_deref().unwrap_or("")
    }
}

impl Term {
    fn occurrences(&self, haystack: &Haystack) -> Vec<Range<usize>> {
        let mut spans: Vec<_> = self.patterns.iter().flat_map(|pattern| pattern.find(haystack)).collect();
        spans.sort_by_key(|span| span.start);
        spans.dedup_by(|next, previous| {
            let overlaps = next.start < previous.end;
            if overlaps {
                previous.end = previous.end.max(next.end);
            }
            overlaps
        });
        spans
    }

    /// `None` if the term does not match.
    fn score(&self, haystack: &Haystack) -> Option<f32> {
        let count = self.occurrences(haystack).len() as f32;
        let length = haystack.text.count() as f32;
        // Each other term scores below 1.
        let bonus = if self.patterns.iter().any(Pattern::is_verbatim) { PARTS_MAX as f32 } else { 0.0 };
        ((count > 0.0) != self.is_negated).then(|| bonus + count / (count + K1 * (1.0 - B + B * length / AVERAGE_TOKENS)))
    }
}

impl Expression {
    /// Whether `text` satisfies the words and phrases. Filters are not checked.
    pub fn matches(&self, text: &str) -> bool {
        let haystack = Haystack::new(text);
        self.clauses.iter().all(|clause| clause.iter().any(|term| term.filter.is_some() || term.score(&haystack).is_some()))
    }

    /// Whether a message's reactions can affect its score.
    pub fn has_reaction_filter(&self) -> bool {
        self.clauses.iter().flatten().any(|term| matches!(term.filter, Some(Filter::Reaction(_))))
    }

    /// Lets a caller skip the messages without reactions before it analyses their text.
    pub fn requires_reaction(&self) -> bool {
        self.clauses.iter().any(|clause| clause.iter().all(|term| !term.is_negated && matches!(term.filter, Some(Filter::Reaction(_)))))
    }

    /// How well a message matches the clauses, if it does. More occurrences and a shorter text score higher.
    pub fn score(&self, text: &str, document: &Document, reactions: &[String]) -> Option<f32> {
        let haystack = std::cell::LazyCell::new(|| Haystack::new(text));
        let score = |term: &Term| match &term.filter {
            None => term.score(&haystack),
            Some(Filter::Reaction(wanted)) => {
                let is_present = reactions.iter().any(|emoji| wanted.is_empty() || wanted.contains(&crate::emoji::plain(emoji)));
                (is_present != term.is_negated).then_some(0.0)
            }
            Some(Filter::Resolved(condition)) => (condition.holds(document) != term.is_negated).then_some(0.0),
            Some(_) => term.condition().holds(document).then_some(0.0),
        };
        self.clauses.iter().map(|clause| clause.iter().filter_map(score).reduce(|sum, score| sum + score)).sum()
    }

    /// The text around the first match, in parts that are each highlighted or not. No token is split.
    pub fn snippet(&self, text: &str) -> Vec<(String, bool)> {
        let haystack = Haystack::new(text);
        let wanted = self.clauses.iter().flatten().filter(|term| !term.is_negated);
        let mut spans: Vec<_> = wanted.flat_map(|term| term.occurrences(&haystack)).collect();
        spans.sort_by_key(|span| span.start);
        let first = spans.first().map_or(0, |span| span.start);
        let starts = (0..haystack.text.count()).map(|index| haystack.text.span(index).start);
        let token_from = |offset: usize| starts.clone().find(|start| *start >= offset).unwrap_or(text.len());
        let start = if text.len() > SNIPPET_BYTES && first > LEAD_BYTES { token_from(first - LEAD_BYTES).min(first) } else { 0 };
        let end = token_from(start + SNIPPET_BYTES);

        let mut parts: Vec<(String, bool)> = Vec::new();
        let mut push = |piece: &str, highlight: bool| match parts.last_mut() {
            Some((last, same)) if *same == highlight => last.push_str(piece),
            _ if piece.is_empty() => {}
            _ => parts.push((piece.to_owned(), highlight)),
        };
        push(if start > 0 { "…" } else { "" }, false);
        let mut done = start;
        for span in spans {
            let from = span.start.clamp(done, end);
            let to = span.end.clamp(done, end);
            push(&text[done..from], false);
            push(&text[from..to], true);
            done = to;
        }
        push(&text[done..end], false);
        push(if end < text.len() { "…" } else { "" }, false);
        parts
    }
}
