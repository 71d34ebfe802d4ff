//! `cargo xtask tidy`: checks the repository's rules and that generated files are up to date. Each rule is one module, with a test that
//! injects a violation. All but `bindings` match text instead of parsing it, which is fast and catches accidental violations. Style and
//! the accuracy of comments are left to review.

mod bindings;
mod cycles;
mod features;
mod header;
mod imports;
mod length;
mod names;
mod portability;
mod purity;
mod reads;
mod shortcuts;
mod views;

use std::fmt;

use anyhow::{Result, bail};

use crate::r#gen;
use crate::repo::{self, Source};

/// A violation of a rule.
#[derive(Debug, PartialEq, Eq)]
pub struct Finding {
    pub path: String,
    /// Numbered from 1.
    pub line: usize,
    pub message: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.path, self.line, self.message)
    }
}

impl Finding {
    fn new(source: &Source, line: usize, message: impl Into<String>) -> Self {
        Self { path: source.path.clone(), line, message: message.into() }
    }
}

type Rule = fn(&Source) -> Vec<Finding>;

const RULES: &[Rule] = &[
    bindings::check,
    imports::check,
    length::check,
    names::check,
    header::check,
    portability::check,
    purity::check,
    reads::check,
    shortcuts::check,
    views::check,
];

/// Applies the per-file rules to every file, then the rules that span files.
pub fn run() -> Result<()> {
    let sources = repo::sources()?;
    let mut findings: Vec<Finding> = sources.iter().flat_map(|source| RULES.iter().flat_map(|rule| rule(source))).collect();
    findings.extend(cycles::check(&sources));
    findings.extend(features::check()?);
    report(findings)?;
    r#gen::run(true)?;
    println!("tidy: {} files, no violations", sources.len());
    Ok(())
}

/// Prints the findings, and fails if there are any.
fn report(mut findings: Vec<Finding>) -> Result<()> {
    findings.sort_by(|a, b| (&a.path, a.line).cmp(&(&b.path, b.line)));
    for finding in &findings {
        println!("{finding}");
    }
    if !findings.is_empty() {
        bail!("{} tidy violations", findings.len());
    }
    Ok(())
}

/// Returns the lines of Rust or TypeScript without their `//` comments, numbered from 1. A `//` inside a string also cuts the line, which
/// can hide a violation after a URL but never causes a false one.
fn code_lines(source: &Source) -> impl Iterator<Item = (usize, &str)> {
    source.text.lines().enumerate().map(|(index, line)| (index + 1, line.split_once("//").map_or(line, |(code, _)| code)))
}

/// Returns the line at which a Rust file's tests start, or 0 for a test file.
fn first_test_line(source: &Source) -> usize {
    let path = &source.path;
    if path.starts_with("tests/") || path.contains("/tests/") || path.ends_with("/tests.rs") {
        return 0;
    }
    source.text.lines().position(|line| line.trim_start().starts_with("#[cfg(test)]")).map_or(usize::MAX, |index| index + 1)
}

/// Whether `line` contains `word` as a whole word.
fn has_word(line: &str, word: &str) -> bool {
    let part_of_word = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(word).any(|(at, _)| {
        let before = line[..at].chars().next_back();
        let after = line[at + word.len()..].chars().next();
        let starts = !word.starts_with(part_of_word) || !before.is_some_and(part_of_word);
        let ends = !word.ends_with(part_of_word) || !after.is_some_and(part_of_word);
        starts && ends
    })
}

#[cfg(test)]
fn source_file(path: &str, text: &str) -> Source {
    Source { path: path.to_owned(), text: text.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn has_word_matches_only_whole_words() {
        assert!(has_word("use tokio::time;", "tokio"));
        assert!(!has_word("use tokio_rustls::x;", "tokio"));
        assert!(has_word("a.sleep(1)", ".sleep("));
        assert!(!has_word("let factors = 1;", "actors"));
    }

    #[test]
    fn comments_are_not_code() {
        let source = source_file("a.rs", "let a = 1; // tokio\n//! tokio\n");
        assert!(code_lines(&source).all(|(_, line)| !has_word(line, "tokio")));
    }
}
