//! Word lists and regular expressions. One pass finds the words, and the literal prefixes that make a pattern worth running.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use regex::Regex;
use regex_syntax::hir::literal::Extractor;
use regex_syntax::hir::{Class, Hir, HirKind};
use schema::rest::{ModerationRule, RuleKind};
use unicode_normalization::UnicodeNormalization;

use super::compiled::{Compiled, SCOPE_BYTES_MAX, Source};
use super::validate::{invalid, values};

/// Bounds the worst-case time of a scope's patterns.
const COMPLEXITY_MAX: usize = 100_000;
const FORMATTING: [char; 5] = ['*', '_', '~', '`', '|'];

static REFERENCE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("<([@#])[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}").expect("the pattern is valid"));

/// Removes the ids from mentions and channel links. Their random digits would match patterns, such as one for phone numbers.
pub(crate) fn without_ids(text: &str) -> Cow<'_, str> {
    REFERENCE.replace_all(text, "<$1")
}

/// The text without Markdown delimiters, which can split a word or phrase invisibly. `None` if it has none.
pub(crate) fn without_formatting(text: &str) -> Option<String> {
    text.contains(FORMATTING).then(|| text.replace(FORMATTING, ""))
}

/// Lower case and NFKC, without invisible characters, and with one space between words.
pub fn normalize(text: &str) -> String {
    let folded = if text.is_ascii() {
        text.to_lowercase()
    } else {
        // A final sigma is folded too, so that the result does not depend on where a word ends.
        text.chars().filter(|c| !is_invisible(*c)).nfkc().collect::<String>().to_lowercase().replace('ς', "σ")
    };
    folded.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}')
}

/// Thai, Lao, Burmese, Khmer, Japanese and Chinese have no spaces, so their letters form no word boundaries.
pub(crate) fn continues_word(c: char) -> bool {
    c.is_alphanumeric() && !matches!(c, '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{3000}'..='\u{9fff}')
}

enum Needle {
    Word { rule: usize, starts_word: bool, ends_word: bool },
    Prefix { pattern: usize },
}

struct Pattern {
    rule: usize,
    compiled: Arc<Compiled>,
    complexity: usize,
}

pub(crate) struct TextMatcher {
    literals: Arc<Compiled>,
    needles: Vec<Needle>,
    patterns: Vec<Pattern>,
    /// Patterns without a literal prefix run on every message.
    unprefixed: Vec<usize>,
}

impl TextMatcher {
    /// `bytes_max` limits [`Self::compiled_bytes`].
    pub fn new(rules: &[ModerationRule], bytes_max: usize) -> Result<Self, String> {
        let mut bytes = 0;
        let mut entries = Vec::new();
        let mut patterns = Vec::new();
        let mut unprefixed = Vec::new();
        let mut total = 0;
        for (index, rule) in rules.iter().enumerate() {
            for value in values(rule).filter(|_| rule.kind == RuleKind::Words) {
                entries.push(word(index, value).ok_or_else(|| invalid(rule, &format!("\"{value}\" would match every message")))?);
            }
            for value in values(rule).filter(|_| rule.kind == RuleKind::Patterns) {
                let (pattern, hir) = pattern(index, value).map_err(|problem| invalid(rule, &format!("pattern `{value}`: {problem}")))?;
                total += pattern.complexity;
                if total > COMPLEXITY_MAX {
                    return Err(invalid(rule, "the scope's patterns are too complex in total; use word lists or fewer repetitions"));
                }
                bytes += pattern.compiled.bytes();
                if bytes > bytes_max {
                    return Err(invalid(rule, &too_large()));
                }
                match prefixes(&hir) {
                    Some(found) => entries.extend(found.into_iter().map(|prefix| (prefix, Needle::Prefix { pattern: patterns.len() }))),
                    None => unprefixed.push(patterns.len()),
                }
                patterns.push(pattern);
            }
        }
        let (literals, needles): (Vec<String>, Vec<Needle>) = entries.into_iter().unzip();
        // A normalised literal has no line break.
        let literals =
            Compiled::of(Source::Literals(literals.join("\n"))).map_err(|error| format!("the word lists are too large: {error}"))?;
        if bytes + literals.bytes() > bytes_max {
            return Err(too_large());
        }
        Ok(Self { literals, needles, patterns, unprefixed })
    }

    /// The size of its programs, which other scopes may share.
    pub fn compiled_bytes(&self) -> usize {
        self.literals.bytes() + self.patterns.iter().map(|pattern| pattern.compiled.bytes()).sum::<usize>()
    }

    /// The size of what it does not share.
    pub fn heap_bytes(&self) -> usize {
        size_of_val(&self.needles[..]) + size_of_val(&self.patterns[..])
    }

    /// `text` must be normalised. `None` if the scan could take more than `budget` steps, or would have to compile an evicted program
    /// although it may not block.
    pub fn scan(&self, text: &str, mut budget: usize, may_block: bool, hits: &mut Vec<usize>) -> Option<()> {
        let mut words = BTreeSet::new();
        let mut prefixed = BTreeSet::new();
        let literals = self.literals.program(may_block)?;
        for found in literals.literals_in(text) {
            budget = budget.checked_sub(1)?;
            match self.needles[found.pattern().as_usize()] {
                Needle::Word { starts_word: true, .. } if text[..found.start()].ends_with(continues_word) => {}
                Needle::Word { ends_word: true, .. } if text[found.end()..].starts_with(continues_word) => {}
                Needle::Word { rule, .. } => _ = words.insert(rule),
                Needle::Prefix { pattern } => _ = prefixed.insert(pattern),
            }
        }
        hits.extend(words);
        for index in self.unprefixed.iter().chain(&prefixed) {
            let pattern = &self.patterns[*index];
            budget = budget.checked_sub(pattern.complexity.saturating_mul(text.len()))?;
            if pattern.compiled.program(may_block)?.is_match(text) {
                hits.push(pattern.rule);
            }
        }
        Some(())
    }
}

fn too_large() -> String {
    let mebibytes = SCOPE_BYTES_MAX >> 20;
    format!(
        "the scope's patterns and word lists take more than {mebibytes} MiB when compiled; use fewer repetitions, or `[a-z0-9_]` for `\\w`"
    )
}

/// A `*` at either end lets the word continue there.
fn word(rule: usize, value: &str) -> Option<(String, Needle)> {
    let literal = normalize(value.trim_matches('*'));
    let starts_word = !value.starts_with('*') && literal.starts_with(continues_word);
    let ends_word = !value.ends_with('*') && literal.ends_with(continues_word);
    (!literal.is_empty()).then_some((literal, Needle::Word { rule, starts_word, ends_word }))
}

fn pattern(rule: usize, source: &str) -> Result<(Pattern, Hir), String> {
    // The library's message quotes the pattern over several lines, and ends with the cause.
    let cause = |message: String| message.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned();
    let hir = regex_syntax::parse(source).map_err(|error| cause(error.to_string()))?;
    let compiled = Compiled::of(Source::Pattern(source.to_owned())).map_err(cause)?;
    Ok((Pattern { rule, compiled, complexity: complexity(&hir) }, hir))
}

/// Strings of which every match contains one. `None` if there is no such list.
fn prefixes(hir: &Hir) -> Option<BTreeSet<String>> {
    let extracted = Extractor::new().limit_class(4).limit_total(64).extract(hir);
    let texts = extracted.literals()?.iter().map(|literal| std::str::from_utf8(literal.as_bytes()).ok());
    texts.map(|text| text.map(normalize).filter(|prefix| !prefix.is_empty())).collect()
}

/// Approximates the size of the pattern's automaton.
fn complexity(hir: &Hir) -> usize {
    let size = match hir.kind() {
        HirKind::Empty | HirKind::Look(_) | HirKind::Class(Class::Bytes(_)) => 1,
        HirKind::Literal(literal) => literal.0.len(),
        HirKind::Class(Class::Unicode(class)) => 1 + class.ranges().len() / 16,
        HirKind::Capture(capture) => complexity(&capture.sub),
        HirKind::Repetition(repetition) => {
            complexity(&repetition.sub).saturating_mul(repetition.max.unwrap_or(repetition.min).max(1) as usize)
        }
        HirKind::Concat(parts) | HirKind::Alternation(parts) => parts.iter().map(complexity).sum(),
    };
    size.min(COMPLEXITY_MAX + 1)
}
