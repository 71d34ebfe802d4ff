//! One operand of a query: a word, a phrase or a filter, which may be negated.

use uuid::Uuid;

use crate::analysis::THREAD_REPLY;
use crate::condition::Condition;
use crate::filter::Filter;
use crate::pattern::Pattern;
use crate::{spellings, unspaced};

pub const QUOTES: [char; 6] = ['"', '“', '”', '„', '«', '»'];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    pub is_negated: bool,
    /// `None` for text.
    pub filter: Option<Filter>,
    /// As typed, without quotes and operators.
    pub text: String,
    /// Any may match. The first is the text as typed.
    pub(crate) patterns: Vec<Pattern>,
}

/// The place of a word in its query.
#[derive(Clone, Copy)]
pub struct Context {
    pub is_negated: bool,
    /// The word is still being typed, so it also matches as a prefix.
    pub is_unfinished: bool,
    /// The query is short enough for other spellings of its words.
    pub is_short: bool,
}

impl Term {
    pub(crate) fn of_pattern(pattern: Pattern) -> Self {
        Self { is_negated: false, filter: None, text: String::new(), patterns: vec![pattern] }
    }

    pub(crate) fn of_filter(filter: Filter, is_negated: bool) -> Self {
        Self { is_negated, filter: Some(filter), text: String::new(), patterns: Vec::new() }
    }

    /// `None` if there is nothing to search for.
    pub(crate) fn of_text(part: &str, Context { is_negated, is_unfinished, is_short }: Context) -> Option<Self> {
        let is_padding = |c: char| c.is_whitespace() || QUOTES.contains(&c);
        let is_quoted = part.starts_with(QUOTES);
        let inner = part.trim_matches(is_padding);
        let bare = inner.trim_matches(|c| c == '*' || is_padding(c));
        // As in `"*ns*"` and `"select *"`.
        let has_literal_star = is_quoted && (inner.starts_with('*') || !inner.trim_end_matches('*').ends_with(is_word_end));
        let text = if has_literal_star { inner } else { bare };
        let read = |text: &str| if is_quoted { Pattern::exact(text) } else { spellings::word(text) };
        let typed = read(text);
        if typed.is_empty() {
            return None;
        }
        let mut patterns = vec![typed];
        if is_short {
            patterns.extend(spellings::lookalikes(text).iter().map(|spelling| read(spelling)));
        }
        if let Some(names) = crate::emoji::spellings(text) {
            patterns = names.iter().map(|name| Pattern::exact(name)).collect();
        } else if inner.ends_with('*') && !has_literal_star {
            patterns = patterns.into_iter().map(Pattern::into_prefix).collect();
        } else {
            if is_unfinished && !is_negated && !part.ends_with(QUOTES) {
                patterns.extend(patterns.clone().into_iter().map(Pattern::into_prefix));
            }
            if is_short && !is_quoted {
                patterns.extend(spellings::variants(text));
                patterns.extend(if is_negated { None } else { unspaced::split(text) });
            }
        }
        Some(Self { is_negated, filter: None, text: text.to_owned(), patterns })
    }

    /// Makes the term match mentions of the user instead of its text.
    pub fn set_mention(&mut self, user: Uuid) {
        self.patterns = vec![Pattern::exact(&format!("<@{user}>"))];
    }

    /// Selects at least the documents that match.
    pub(crate) fn condition(&self) -> Condition {
        let patterns = self.patterns.iter().filter(|pattern| !self.is_negated || pattern.is_decided_by_index());
        let condition = match &self.filter {
            Some(Filter::Reaction(_)) => return Condition::TRUE,
            Some(Filter::Resolved(condition)) => condition.clone(),
            Some(Filter::ThreadReply) if self.is_negated => Condition::term(THREAD_REPLY),
            Some(Filter::ThreadReply) => Condition::any([Condition::term(THREAD_REPLY), Condition::Outdated]),
            _ => Condition::any(patterns.map(Pattern::condition)),
        };
        if self.is_negated { condition.negated() } else { condition }
    }
}

fn is_word_end(c: char) -> bool {
    QUOTES.contains(&c) || !c.is_ascii_punctuation() && !c.is_whitespace()
}
