//! Where the output of other programs goes: to the terminal, or to a log with a sample of it as progress.

use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

static LOG: OnceLock<File> = OnceLock::new();

const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);
/// How Cargo, libtest and Vitest report a step.
const PROGRESS_PREFIXES: [&str; 3] = ["Compiling ", "test ", "✓ "];
/// Compilers and test runners end with their errors.
const FAILURE_LINES: usize = 60;

/// From now on, programs write to this file instead of the terminal.
pub fn log_to(path: &Path) -> Result<()> {
    let file = File::create(path).with_context(|| format!("cannot create {}", path.display()))?;
    LOG.get_or_init(|| file);
    Ok(())
}

pub fn print_line(line: &str) {
    write_line(std::io::stdout(), line);
}

/// On a named thread other than the main one, the name comes first, to tell concurrent test stages apart.
fn write_line(mut destination: impl Write, line: &str) {
    let text = match std::thread::current().name().filter(|name| *name != "main") {
        Some(name) => format!("[{name}] {line}\n"),
        None => format!("{line}\n"),
    };
    let _ = destination.write_all(text.as_bytes());
}

/// Passes on the output of one program.
pub struct Relay {
    last_progress: Instant,
}

impl Relay {
    pub fn start() -> Self {
        Self { last_progress: Instant::now() }
    }

    pub fn line(&mut self, line: &str) {
        let Some(log) = LOG.get() else { return print_line(line) };
        let line = crate::test::tally::strip_ansi(line);
        write_line(log, &line);
        let step = line.trim();
        if self.last_progress.elapsed() >= PROGRESS_INTERVAL && PROGRESS_PREFIXES.iter().any(|prefix| step.starts_with(prefix)) {
            self.last_progress = Instant::now();
            print_line(step);
        }
    }

    /// Shows the end of a failed program's output, unless the terminal already has it.
    pub fn failed(self, lines: &[String]) {
        if LOG.get().is_some() {
            lines[lines.len().saturating_sub(FAILURE_LINES)..].iter().for_each(|line| print_line(line));
        }
    }
}
