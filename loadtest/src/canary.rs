//! Detects secrets in logs. Passwords and message texts of a run contain a unique marker, and generated tokens and keys are long and
//! random. Every process that the harness starts writes to a `Log`, which is searched for both when it is dropped. A match panics and so
//! fails the test.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

/// The marker to put in all text that must not be logged.
pub const CANARY: &str = "canary-q7x";
/// The minimum length of a token, key or secret. IDs are shorter.
const RANDOM_CHARS: usize = 40;
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A file that collects the output of one or more processes.
#[derive(Debug)]
pub struct Log {
    path: PathBuf,
    /// Held open so that the file can be read after its directory is deleted.
    file: File,
}

impl Log {
    /// Opens the file `log` in an existing directory, for appending.
    pub fn open(folder: &Path) -> io::Result<Self> {
        let path = folder.join("log");
        let file = File::options().create(true).append(true).read(true).open(&path)?;
        Ok(Self { path, file })
    }

    /// Redirects the command's stdout and stderr to this log.
    pub fn capture(&self, command: &mut Command) -> io::Result<()> {
        command.stdout(self.file.try_clone()?).stderr(self.file.try_clone()?);
        Ok(())
    }

    pub fn text(&self) -> String {
        std::fs::read_to_string(&self.path).unwrap_or_default()
    }

    /// Waits for a line after byte offset `after` that contains `needle`. If the process exits first, the error is the whole log.
    pub fn wait_for_line(&self, needle: &str, after: usize, child: &mut Child) -> Result<String, String> {
        loop {
            let has_ended = !matches!(child.try_wait(), Ok(None));
            let text = self.text();
            let complete = text.get(after..).and_then(|new| new.rsplit_once('\n')).map_or("", |(complete, _)| complete);
            match complete.lines().find(|line| line.contains(needle)) {
                Some(line) => return Ok(line.to_owned()),
                None if has_ended => return Err(text),
                None => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }

    fn find_leak(&mut self) -> io::Result<Option<String>> {
        self.file.seek(SeekFrom::Start(0))?;
        for line in BufReader::new(&self.file).split(b'\n') {
            let line = line?;
            let line = String::from_utf8_lossy(&line);
            if secret(&line).is_some() {
                return Ok(Some(line.into_owned()));
            }
        }
        Ok(None)
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        let leak = self.find_leak();
        // The test has already failed if the thread is panicking.
        if !std::thread::panicking() {
            assert!(matches!(leak, Ok(None)), "secret leaked in {}: {leak:?}", self.path.display());
        }
    }
}

/// Returns the first secret in a text.
pub fn secret(text: &str) -> Option<&str> {
    let is_word_char = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let canary = text.find(CANARY).map(|at| &text[at..at + CANARY.len()]);
    canary.or_else(|| text.split(|c| !is_word_char(c)).find(|word| is_random(word)))
}

/// Identifiers can be as long as secrets, but they neither mix digits with both letter cases nor are hexadecimal.
fn is_random(word: &str) -> bool {
    let has = |is: fn(&u8) -> bool| word.as_bytes().iter().any(is);
    let is_mixed = has(u8::is_ascii_digit) && has(u8::is_ascii_uppercase) && has(u8::is_ascii_lowercase);
    word.len() >= RANDOM_CHARS && (is_mixed || word.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    #[test]
    fn detects_markers_and_random_tokens_but_not_identifiers() {
        let token = "eyJhbGciOiJFZERTQSIsInR5cCI6IkpXVCIsImtpZCI6IjEifQ.eyJzdWIiOiIx.c2ln";
        for text in [token, "hr_00.11.2.dGhpcyBpcyBhIHNlY3JldCB0aGF0IGlzIGxvbmcgZW5vdWdo", &"0a".repeat(32), "my canary-q7x password"] {
            assert!(secret(&format!("{{\"error\":\"{text}\"}}")).is_some(), "{text}");
        }
        for text in [
            "2026-12-19T01:55:00.123456Z",
            "01928374-0000-7000-8000-000000000001",
            "a_long_name_with_a_number_in_it_as_in_level_2_of_it",
            "/var/folders/.tmpA1b2C3/node/data/store/keyspaces/1/tables/2",
        ] {
            assert_eq!(secret(text), None);
        }
    }

    #[test]
    fn passwords_and_message_texts_contain_the_marker() {
        let text = crate::run::text::Marker::default().text(100);
        assert!([crate::users::PASSWORD, &text].iter().all(|value| secret(value).is_some()), "{text}");
    }

    #[test]
    fn logged_secret_panics_when_the_log_is_dropped() {
        let folder = tempfile::tempdir().unwrap();
        let echo = |text: &str| {
            let log = Log::open(folder.path()).unwrap();
            let mut command = Command::new("echo");
            log.capture(&mut command).unwrap();
            let mut child = command.arg(text).spawn().unwrap();
            assert_eq!(log.wait_for_line(text, 0, &mut child).unwrap(), text);
            child.wait().unwrap();
        };
        echo("hello");
        assert!(catch_unwind(AssertUnwindSafe(|| echo(CANARY))).is_err());
    }
}
