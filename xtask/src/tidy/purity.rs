//! Forbids runtimes, clocks, randomness and I/O in pure files. A file is pure if it is called `core.rs`, or if its opening comment contains
//! the word Pure followed by a full stop or a colon.

use super::{Finding, code_lines, first_test_line, has_word};
use crate::repo::Source;

const FORBIDDEN: &[&str] = &[
    "tokio",
    "ractor",
    "mio",
    "Instant::now",
    "SystemTime",
    "thread_rng",
    "rand::rng",
    "rand::random",
    "Uuid::now_v7",
    "Uuid::new_v4",
    "std::fs",
    "std::net",
    "std::thread",
    "std::env",
];

pub fn check(source: &Source) -> Vec<Finding> {
    if !is_pure(source) {
        return Vec::new();
    }
    let tests = first_test_line(source);
    code_lines(source)
        .take_while(|(number, _)| *number < tests)
        .flat_map(|(number, line)| FORBIDDEN.iter().filter(move |word| has_word(line, word)).map(move |word| (number, word)))
        .map(|(number, word)| Finding::new(source, number, format!("a pure file must not use `{word}`; pass the value in as an argument")))
        .collect()
}

fn is_pure(source: &Source) -> bool {
    if source.extension() != "rs" {
        return false;
    }
    let has_marker = source.text.lines().take_while(|line| line.starts_with("//!")).any(|line| {
        let line = line.trim_start_matches("//!").trim();
        line.starts_with("Pure.") || line.starts_with("Pure:") || line.contains(" Pure.")
    });
    source.name() == "core.rs" || has_marker
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    #[test]
    fn clock_in_a_core_file_is_rejected() {
        let findings = check(&source_file("actors/src/room/core.rs", "//! Decides.\nlet now = std::time::Instant::now();\n"));
        assert_eq!(findings.len(), 1);
        assert_eq!(findings[0].line, 2);
    }

    #[test]
    fn pure_marker_enables_the_check() {
        assert_eq!(check(&source_file("a/b.rs", "//! Counts. Pure.\nuse tokio::sync::mpsc;\n")).len(), 1);
        assert_eq!(check(&source_file("a/b.rs", "//! Counts.\nuse tokio::sync::mpsc;\n")), []);
    }

    #[test]
    fn tests_in_a_pure_file_are_exempt() {
        assert_eq!(check(&source_file("a/core.rs", "//! x\n#[cfg(test)]\nmod tests { use tokio::test; }\n")), []);
    }
}
