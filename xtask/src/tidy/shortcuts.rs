//! Rejects unfinished code and weakened tests: `todo!`, ignored or skipped tests, and sleeps in tests. A test that polls under a deadline
//! may sleep between attempts if that line contains the word `poll`.

use super::{Finding, code_lines, first_test_line, has_word};
use crate::repo::Source;

/// Each is split in two, so that this file passes its own check.
const FORBIDDEN: &[&str] = &[concat!("to", "do!("), concat!("un", "implemented!("), concat!("db", "g!("), concat!("#[ig", "nore")];
const SLEEPS: &[&str] = &[concat!("thread::sl", "eep("), concat!("time::sl", "eep(")];
const SKIPS: &[&str] = &[
    concat!("it.sk", "ip("),
    concat!("test.sk", "ip("),
    concat!("describe.sk", "ip("),
    concat!("it.on", "ly("),
    concat!("test.on", "ly("),
    concat!("describe.on", "ly("),
    concat!("it.to", "do("),
    concat!("test.fix", "me("),
    concat!("waitFor", "Timeout("),
];

pub fn check(source: &Source) -> Vec<Finding> {
    match source.extension() {
        "rs" => rust(source),
        "ts" | "tsx" | "js" | "mjs" => script(source),
        _ => Vec::new(),
    }
}

fn rust(source: &Source) -> Vec<Finding> {
    let tests = first_test_line(source);
    let mut findings = Vec::new();
    for ((number, code), line) in code_lines(source).zip(source.text.lines()) {
        if let Some(word) = FORBIDDEN.iter().find(|word| has_word(code, word)) {
            findings.push(Finding::new(source, number, format!("`{word}` is not allowed; finish or remove the code")));
        }
        let sleeps = SLEEPS.iter().any(|word| code.contains(word));
        if number > tests && sleeps && !line.contains("poll") {
            findings.push(Finding::new(source, number, "tests must not sleep; wait for an observable condition"));
        }
    }
    findings
}

fn script(source: &Source) -> Vec<Finding> {
    code_lines(source)
        .filter_map(|(number, line)| SKIPS.iter().find(|word| line.contains(*word)).map(|word| (number, word)))
        .map(|(number, word)| {
            Finding::new(source, number, format!("`{word}` is not allowed; tests must not be skipped or wait for a fixed time"))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    #[test]
    fn unfinished_code_and_ignored_tests_are_rejected() {
        assert_eq!(check(&source_file("src/a.rs", concat!("fn a() { to", "do!() }\n"))).len(), 1);
        assert_eq!(check(&source_file("src/a.rs", concat!("#[ig", "nore = \"slow\"]\n"))).len(), 1);
    }

    #[test]
    fn sleep_is_rejected_only_in_tests_that_do_not_poll() {
        let sleep = concat!("std::thread::sl", "eep(pause);");
        assert_eq!(check(&source_file("tests/a.rs", sleep)).len(), 1);
        assert_eq!(check(&source_file("src/a.rs", &format!("#[cfg(test)]\nmod tests {{ {sleep} }}\n"))).len(), 1);
        assert_eq!(check(&source_file("tests/a.rs", &format!("{sleep} // poll"))), []);
        assert_eq!(check(&source_file("src/a.rs", sleep)), []);
    }

    #[test]
    fn skipped_or_sleeping_browser_test_is_rejected() {
        assert_eq!(check(&source_file("web/e2e/a.spec.ts", concat!("test.sk", "ip('x', () => {})\n"))).len(), 1);
        assert_eq!(check(&source_file("web/e2e/a.spec.ts", concat!("await page.waitFor", "Timeout(5)\n"))).len(), 1);
    }
}
