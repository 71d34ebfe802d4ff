//! Matches a query's text against a message, and highlights the matches.

use std::ops::Range;

use crate::query::{Phrase, Query};
use crate::tokenizer::tokenize;

const SNIPPET_BYTES: usize = 400;
/// Context before the first match.
const LEAD_BYTES: usize = 100;

type Token = (String, Range<usize>);

fn tokens_of(text: &str) -> Vec<Token> {
    let mut tokens = Vec::new();
    tokenize(text, |token, span| tokens.push((token.to_owned(), span)));
    tokens
}

impl Phrase {
    /// What normalized text contains if it has this phrase.
    pub(crate) fn needle(&self) -> String {
        let mut needle = String::from(" ");
        needle.extend(self.tokens.iter().flat_map(|token| [token.as_str(), " "]));
        needle + self.prefix.as_deref().unwrap_or("")
    }

    fn find(&self, text: &[Token]) -> Vec<Range<usize>> {
        let length = self.tokens.len() + usize::from(self.prefix.is_some());
        let found = text.windows(length).filter(|window| {
            self.tokens.iter().zip(window.iter()).all(|(wanted, (token, _))| wanted == token)
                && self.prefix.as_deref().is_none_or(|prefix| window[length - 1].0.starts_with(prefix))
        });
        found.map(|window| window[0].1.start..window[length - 1].1.end).collect()
    }
}

impl Query {
    /// Whether `text` has every phrase and literal. Filters are not checked.
    pub fn matches(&self, text: &str) -> bool {
        self.occurrences(text, &tokens_of(text)).iter().all(|spans| !spans.is_empty())
    }

    /// The byte ranges of each phrase and literal.
    fn occurrences(&self, text: &str, tokens: &[Token]) -> Vec<Vec<Range<usize>>> {
        let mut found: Vec<Vec<Range<usize>>> = self.phrases.iter().map(|phrase| phrase.find(tokens)).collect();
        let lower = text.to_ascii_lowercase();
        for literal in &self.literals {
            let spans = lower.match_indices(literal.as_str()).map(|(start, _)| start..start + literal.len());
            found.push(spans.filter(|span| !inside_token(tokens, span)).collect());
        }
        found
    }

    /// The text around the first match, in parts that are each highlighted or not. No token is split.
    pub fn snippet(&self, text: &str) -> Vec<(String, bool)> {
        let tokens = tokens_of(text);
        let mut spans = self.occurrences(text, &tokens).concat();
        spans.sort_by_key(|span| span.start);
        let first = spans.first().map_or(0, |span| span.start);
        let token_from = |offset: usize| tokens.iter().map(|(_, span)| span.start).find(|start| *start >= offset).unwrap_or(text.len());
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
            let (from, to) = (span.start.clamp(done, end), span.end.clamp(done, end));
            push(&text[done..from], false);
            push(&text[from..to], true);
            done = to;
        }
        push(&text[done..end], false);
        push(if end < text.len() { "…" } else { "" }, false);
        parts
    }
}

/// True for the punctuation of a mention.
fn inside_token(tokens: &[Token], span: &Range<usize>) -> bool {
    let next = tokens.partition_point(|(_, token)| token.end < span.end);
    tokens.get(next).is_some_and(|(_, token)| token.start <= span.start)
}
