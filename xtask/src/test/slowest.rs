//! Reads the duration of each test from the output of libtest and Vitest.

use std::time::Duration;

use super::tally::strip_ansi;

pub fn read(lines: &[String]) -> Vec<(Duration, String)> {
    let mut durations = Vec::new();
    let mut file = String::new();
    for line in lines.iter().map(|line| strip_ansi(line)) {
        if let Some(test) = libtest(&line) {
            durations.push(test);
        } else if let Some((duration, name)) = vitest(&line) {
            // Vitest lists a file, then its slow tests.
            match name.split_once(".test.ts (") {
                Some((stem, _)) => file = stem.to_owned(),
                None => durations.push((duration, format!("{file}: {name}"))),
            }
        }
    }
    durations
}

/// `test name ... ok <1.250s>`
fn libtest(line: &str) -> Option<(Duration, String)> {
    let (name, result) = line.strip_prefix("test ")?.split_once(" ... ")?;
    let seconds = result.strip_suffix("s>")?.rsplit_once('<')?.1.parse().ok()?;
    Some((Duration::try_from_secs_f64(seconds).ok()?, name.to_owned()))
}

/// `✓ name 1250ms`
fn vitest(line: &str) -> Option<(Duration, &str)> {
    let (name, milliseconds) = line.trim().strip_prefix(['✓', '×', '❯'])?.strip_suffix("ms")?.rsplit_once(' ')?;
    Some((Duration::from_millis(milliseconds.parse().ok()?), name.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_are_read_and_files_and_totals_are_not() {
        let lines = [
            "test kill::loses_nothing ... ok <12.500s>",
            "test result: ok. 1 passed; 0 failed; finished in 12.51s",
            " ✓ api/files.test.ts (9 tests) 8000ms",
            "     \u{1b}[33m✓\u{1b}[39m an upload resumes  \u{1b}[33m1250\u{1b}[2mms\u{1b}[22m",
        ];
        let expected = [(12_500, "kill::loses_nothing"), (1_250, "api/files: an upload resumes")];
        assert_eq!(read(&lines.map(str::to_owned)), expected.map(|(ms, name)| (Duration::from_millis(ms), name.to_owned())));
    }
}
