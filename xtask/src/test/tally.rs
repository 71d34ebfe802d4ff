//! Reads test counts from the summary lines of test runners. A run without a summary counts as failed.

use std::time::Duration;

use super::report::count_reasons;
use crate::doctor;

/// The result of a stage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub passed: usize,
    pub failed: usize,
    /// One reason per skipped test.
    pub skipped: Vec<String>,
    /// Failure messages, repeated at the end of the run.
    pub failures: Vec<String>,
    /// The durations that runners reported, with the test names.
    pub durations: Vec<(Duration, String)>,
}

/// Starts the reason of a skip that stands for all tests of a stage.
pub const WHOLE_STAGE: &str = "every test. ";

/// Maximum failure lines kept per stage.
const FAILURE_LINES_MAX: usize = 20;
const LINE_CHARS_MAX: usize = 400;

impl Tally {
    pub fn success() -> Self {
        Self { passed: 1, ..Self::default() }
    }
    pub fn failure() -> Self {
        Self { failed: 1, ..Self::default() }
    }
    pub fn skip(reason: String) -> Self {
        Self { skipped: vec![reason], ..Self::default() }
    }
    pub fn with_skips_as_failures(mut self) -> Self {
        self.failed += self.skipped.len();
        self.failures.extend(count_reasons(&std::mem::take(&mut self.skipped)).iter().map(|skip| format!("CI allows no skips: {skip}")));
        self
    }
    pub fn of(success: bool) -> Self {
        if success { Self::success() } else { Self::failure() }
    }
    pub fn add(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped.extend(other.skipped);
        self.durations.extend(other.durations);
        self.failures.extend(other.failures);
        self.failures.truncate(FAILURE_LINES_MAX);
    }
}

/// Sums all summary lines in a run's output. A run that failed without reporting a failure, or ran no test, counts as one failure.
pub fn read(lines: &[String], success: bool) -> Tally {
    let mut tally = Tally::default();
    let mut ran_by_python = 0;
    let mut missing_programs = Vec::new();
    for line in lines {
        let line = strip_ansi(line);
        let line = line.trim();
        if let Some(summary) = line.strip_prefix("test result: ") {
            count_summary(summary, ';', "ignored", &mut tally);
        } else if let Some(summary) = line.strip_prefix("Tests ").map(str::trim) {
            count_summary(summary.split('(').next().unwrap_or(summary), '|', "skipped", &mut tally);
        } else if let Some(summary) = line.strip_prefix('\u{2139}').map(str::trim).or(line.strip_prefix("# ")) {
            count_node(summary, &mut tally);
        } else if let Some(summary) = line.strip_prefix("Ran ") {
            ran_by_python = summary.split(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0);
        } else if line == "OK" || line.starts_with("OK (") || line.starts_with("FAILED (") {
            count_python(std::mem::take(&mut ran_by_python), line, &mut tally);
        } else if let Some((program, _)) = line.strip_prefix("SKIP (needs ").and_then(|rest| rest.split_once(')')) {
            // From web/e2e/src/skip-reporter.ts.
            missing_programs.push(program.to_owned());
        } else if is_plain_summary(line) {
            count_summary(line, ',', "skipped", &mut tally);
        }
    }
    for (reason, program) in tally.skipped.iter_mut().zip(missing_programs) {
        *reason = doctor::missing_program(&program);
    }
    if (!success && tally.failed == 0) || tally == Tally::default() {
        tally.failed += 1;
    }
    if tally.failed > 0 {
        tally.failures = failure_lines(lines);
    }
    tally
}

/// Returns the lines that report a failure, with each panic's message, and the error and source position of each Vitest failure.
fn failure_lines(lines: &[String]) -> Vec<String> {
    let lines: Vec<_> = lines.iter().map(|line| strip_ansi(line)).collect();
    let is_failure = |line: &str| {
        let starts = ["error", "not ok ", "FAIL", "ERROR: "].iter().any(|word| line.trim_start().starts_with(word));
        starts || line.contains("FAILED") || line.contains("BROKEN") || line.contains(" panicked at ")
    };
    let is_message = |at: usize| at > 0 && (lines[at - 1].contains(" panicked at ") || lines[at - 1].trim_start().starts_with("FAIL  "));
    let is_position = |line: &str| line.trim_start().starts_with('\u{276f}') && line.contains(".test.ts:");
    let matching = lines.iter().enumerate().filter(|(at, line)| is_failure(line) || is_message(*at) || is_position(line));
    matching.map(|(_, line)| line.trim().chars().take(LINE_CHARS_MAX).collect()).take(FAILURE_LINES_MAX).collect()
}

/// Parses counts such as `12 passed`, `ok. 3 passed` or `1 failed`, split by the runner's separator.
fn count_summary(summary: &str, separator: char, skip_word: &str, tally: &mut Tally) {
    for piece in summary.split(separator) {
        let words: Vec<_> = piece.split_whitespace().collect();
        let Some((count, word)) = words.windows(2).find_map(|pair| Some((pair[0].parse::<usize>().ok()?, pair[1]))) else { continue };
        if word == "passed" {
            tally.passed += count;
        } else if word == "failed" {
            tally.failed += count;
        } else if word == skip_word || word == "todo" {
            tally.skipped.extend((0..count).map(|_| format!("Marked as {word}.")));
        }
    }
}

/// Node's own runner: `pass 4`, `fail 0`, `skipped 0`.
fn count_node(summary: &str, tally: &mut Tally) {
    let Some((word, count)) = summary.split_once(' ') else { return };
    let Ok(count) = count.trim().parse::<usize>() else { return };
    match word {
        "pass" => tally.passed += count,
        "fail" | "cancelled" => tally.failed += count,
        "skipped" | "todo" => tally.skipped.extend((0..count).map(|_| format!("Marked as {word}."))),
        _ => {}
    }
}

/// Python's unittest: `Ran 4 tests`, then `OK` or `FAILED (failures=1, errors=1, skipped=1)`.
fn count_python(ran: usize, verdict: &str, tally: &mut Tally) {
    let count = |word: &str| {
        let pieces = verdict.split(['(', ',', ')']).map(str::trim);
        pieces.filter_map(|piece| piece.strip_prefix(word)?.strip_prefix('=')?.parse::<usize>().ok()).sum::<usize>()
    };
    let failed = count("failures") + count("errors");
    let skipped = count("skipped");
    tally.passed += ran.saturating_sub(failed + skipped);
    tally.failed += failed;
    tally.skipped.extend((0..skipped).map(|_| "Marked as skipped.".to_owned()));
}

/// `3 passed, 0 failed` alone on a line.
fn is_plain_summary(line: &str) -> bool {
    let mut pieces = line.split(", ");
    let is = |piece: Option<&str>, word: &str| {
        piece.and_then(|piece| piece.strip_suffix(word)).is_some_and(|count| count.trim().parse::<usize>().is_ok())
    };
    is(pieces.next(), "passed") && is(pieces.next(), "failed")
}

/// Removes terminal colour codes.
pub fn strip_ansi(line: &str) -> String {
    let mut plain = String::with_capacity(line.len());
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        if c != '\u{1b}' {
            plain.push(c);
            continue;
        }
        for c in chars.by_ref() {
            if c.is_ascii_alphabetic() {
                break;
            }
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        text.lines().map(str::to_owned).collect()
    }

    fn counts(tally: &Tally) -> (usize, usize, usize) {
        (tally.passed, tally.failed, tally.skipped.len())
    }

    #[test]
    fn summaries_of_every_runner_are_counted() {
        let cargo = "test result: ok. 12 passed; 0 failed; 1 ignored; 0 measured; 3 filtered out\ntest result: ok. 3 passed; 0 failed";
        assert_eq!(counts(&read(&lines(cargo), true)), (15, 0, 1));
        let vitest = "\u{1b}[2m      Tests \u{1b}[22m \u{1b}[31m1 failed\u{1b}[39m | \u{1b}[32m34 passed\u{1b}[39m | 2 skipped (37)";
        assert_eq!(counts(&read(&lines(vitest), false)), (34, 1, 2));
        assert_eq!(counts(&read(&lines("\u{2139} pass 5\n\u{2139} fail 0\n\u{2139} skipped 0"), true)), (5, 0, 0));
        assert_eq!(counts(&read(&lines("7 passed, 0 failed"), true)), (7, 0, 0));
        assert_eq!(counts(&read(&lines("Ran 4 tests in 3.1s\n\nOK"), true)), (4, 0, 0));
        assert_eq!(counts(&read(&lines("Ran 5 tests in 3s\n\nFAILED (failures=1, errors=1, skipped=1)"), false)), (2, 2, 1));
    }

    #[test]
    fn failure_lines_are_collected_only_when_a_test_failed() {
        let output = "test a ... ok\ntest b ... FAILED\nthread 'b' panicked at b.rs:7:1:\nit is 4\nnote: a trace\ntest result: FAILED. 1 passed; 1 failed";
        let expected = ["test b ... FAILED", "thread 'b' panicked at b.rs:7:1:", "it is 4", "test result: FAILED. 1 passed; 1 failed"];
        assert_eq!(read(&lines(output), false).failures, expected);
        assert!(read(&lines("test FAILED_is_a_word ... ok\ntest result: ok. 1 passed; 0 failed"), true).failures.is_empty());
    }

    #[test]
    fn a_vitest_failure_keeps_its_error_and_position() {
        let output = " \u{276f} a.test.ts (2 tests)\n FAIL  a.test.ts > b\nTimeoutError: late\nCall log:\n \u{276f} a.test.ts:7:3\n Tests  1 failed (1)";
        assert_eq!(read(&lines(output), false).failures, ["FAIL  a.test.ts > b", "TimeoutError: late", "\u{276f} a.test.ts:7:3"]);
    }

    #[test]
    fn skips_are_counted_by_missing_tool_and_fail_in_ci() {
        let output = "SKIP (needs vips) a.test.ts: b\nSKIP (needs ffmpeg) a.test.ts: c\nSKIP (needs vips) a.test.ts: d\nTests  5 passed | 4 skipped (9)";
        let tally = read(&lines(output), true);
        let expected = [
            "1 test. Marked as skipped.",
            "1 test. ffmpeg is missing: run `apt-get install ffmpeg`.",
            "2 tests. libvips is missing: run `apt-get install libvips-tools`.",
        ];
        assert_eq!(counts(&tally), (5, 0, 4));
        assert_eq!(count_reasons(&tally.skipped), expected);
        let in_ci = tally.with_skips_as_failures();
        assert_eq!(counts(&in_ci), (5, 4, 0));
        assert_eq!(in_ci.failures, expected.map(|skip| format!("CI allows no skips: {skip}")));
    }

    #[test]
    fn crashed_or_empty_run_is_a_failure() {
        assert_eq!(counts(&read(&lines("error: could not compile"), false)), (0, 1, 0));
        assert_eq!(counts(&read(&lines("nothing to do"), true)), (0, 1, 0));
        assert_eq!(counts(&read(&lines("test result: ok. 4 passed; 0 failed"), false)), (4, 1, 0));
    }
}
