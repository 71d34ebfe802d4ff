//! Offensive language, as rated by the `rustrict` library.
//!
//! The library also matches across and inside words, and reads brackets and digits as letters, which finds slurs in ordinary
//! sentences and code. Only matches that cover whole words count here.

use std::collections::HashSet;

use rustrict::{Censor, Type};
use schema::rest::{ModerationRule, RuleKind, RuleSensitivity};

use super::text::{continues_word, normalize};
use super::validate::values;

/// The library's work per byte, in the units of pattern complexity.
const COMPLEXITY: usize = 100;
/// Marks a match. Clauses never contain it.
const MASK: char = '#';
const ENDINGS: [&str; 8] = ["", "s", "es", "ed", "er", "ers", "ing", "'s"];
/// Shorter matches across words are mostly variable names.
const PHRASE_CHARS_MIN: usize = 7;

struct Filter {
    rule: usize,
    threshold: Type,
    permitted: HashSet<String>,
}

pub struct Profanity(Vec<Filter>);

impl Profanity {
    pub fn new(rules: &[ModerationRule]) -> Self {
        let mut filters = Vec::new();
        for (index, rule) in rules.iter().enumerate().filter(|(_, rule)| rule.kind == RuleKind::Profanity) {
            let threshold = match rule.sensitivity.unwrap_or(RuleSensitivity::Medium) {
                RuleSensitivity::Low => Type::INAPPROPRIATE & Type::SEVERE,
                RuleSensitivity::Medium => Type::INAPPROPRIATE & Type::MODERATE_OR_HIGHER,
                RuleSensitivity::High => Type::INAPPROPRIATE,
            };
            filters.push(Filter { rule: index, threshold, permitted: values(rule).map(normalize).collect() });
            // The library builds its dictionary on first use, which must not happen in a room.
            mask("warm up", threshold);
        }
        Self(filters)
    }

    pub(crate) fn complexity(&self) -> usize {
        COMPLEXITY * self.0.len()
    }

    /// `text` must be normalised.
    pub fn scan(&self, text: &str, hits: &mut Vec<usize>) {
        if self.0.is_empty() {
            return;
        }
        for clause in clauses(text) {
            let rating = Censor::from_str(&clause.join(" ")).analyze();
            for filter in self.0.iter().filter(|filter| rating.is(filter.threshold)) {
                if clause.split(|word| filter.permitted.contains(*word)).any(|words| is_offensive(words, filter.threshold)) {
                    hits.push(filter.rule);
                }
            }
        }
    }
}

/// Runs of words between punctuation, links, numbers and ids.
fn clauses(text: &str) -> Vec<Vec<&str>> {
    let mut words = Vec::new();
    for token in text.split(' ').map(|token| token.split("://").next().unwrap_or_default()) {
        // The symbols stand for letters in disguised words.
        for (index, word) in token.split(|c: char| !c.is_alphanumeric() && !"*$@!'".contains(c)).enumerate() {
            words.extend((index > 0).then_some(""));
            words.push(word.trim_matches(['*', '!', '\'']));
        }
    }
    let is_break = |word: &&str| word.chars().filter(|c| c.is_alphabetic()).count() * 2 <= word.chars().count() || is_hex_id(word);
    words.split(is_break).filter(|clause| !clause.is_empty()).map(<[&str]>::to_vec).collect()
}

fn is_hex_id(word: &str) -> bool {
    let id = word.trim_start_matches('@');
    id.len() >= 4 && id.bytes().all(|byte| byte.is_ascii_hexdigit()) && id.bytes().any(|byte| byte.is_ascii_digit())
}

fn is_offensive(words: &[&str], threshold: Type) -> bool {
    let covers = |masked: &str, chars_min: usize| {
        let ending = masked.trim_start_matches(MASK);
        masked.len() - ending.len() >= chars_min && ENDINGS.contains(&ending)
    };
    let is_match = |word: &&str| {
        let masked = mask(word, threshold);
        if word.contains(continues_word) { covers(&masked, 3) } else { masked.contains(MASK) }
    };
    words.iter().any(is_match) || mask(&words.join(" "), threshold).split(' ').any(|masked| covers(masked, PHRASE_CHARS_MIN))
}

fn mask(text: &str, threshold: Type) -> String {
    Censor::from_str(text)
        .with_censor_threshold(threshold)
        .with_censor_first_character_threshold(threshold)
        .with_censor_replacement(MASK)
        .censor()
}
