//! Runs another xtask task as a child process, as a user would. Callers synchronise only on its output. Ctrl-C reaches the child too, which
//! then stops what it started.

use std::ffi::OsStr;
use std::io::{BufRead, BufReader, Lines, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};

use super::cpu;

/// The text that a task prints once everything it started is ready.
pub const READY_LINE: &str = "Ctrl-C stops it";

pub struct TaskProcess {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl TaskProcess {
    pub fn start(arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Result<Self> {
        let mut command = Command::new(current_exe()?);
        let mut child = command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let stdout = child.stdout.take().context("the task has no stdout")?;
        Ok(Self { child, lines: BufReader::new(stdout).lines() })
    }

    /// Returns the output up to the first line that contains `expected`. No timeout is needed, because tasks limit their own waits.
    pub fn read_until(&mut self, expected: &str) -> Result<Vec<String>> {
        let mut output = Vec::new();
        for line in self.lines.by_ref() {
            output.push(line?);
            if output.last().is_some_and(|line| line.contains(expected)) {
                return Ok(output);
            }
        }
        let mut error = String::new();
        self.child.stderr.take().context("the task has no stderr")?.read_to_string(&mut error)?;
        bail!("the task exited before it printed \"{expected}\":\n{}\n{error}", output.join("\n"))
    }

    /// Waits for the exit. Returns whether the task succeeded, and its remaining output.
    pub fn wait(mut self) -> Result<(bool, String)> {
        let mut output = String::new();
        for line in self.lines.by_ref() {
            output += &line?;
        }
        self.child.stderr.take().context("the task has no stderr")?.read_to_string(&mut output)?;
        Ok((cpu::wait(&mut self.child)?.success(), output))
    }

    pub fn ctrl_c(self) -> Result<()> {
        signal(self.child.id(), Signal::INT)?;
        let (success, output) = self.wait()?;
        ensure!(success && output.contains("stopped"), "the task did not stop cleanly on Ctrl-C: {output}");
        Ok(())
    }
}

/// Returns the running executable, even if a test build has replaced its file.
pub fn current_exe() -> Result<PathBuf> {
    let running = Path::new("/proc/self/exe");
    if running.exists() { Ok(running.to_owned()) } else { Ok(std::env::current_exe()?) }
}

pub fn signal(process: u32, signal: Signal) -> Result<()> {
    Ok(kill_process(Pid::from_raw(process.cast_signed()).context("invalid PID")?, signal)?)
}

impl Drop for TaskProcess {
    /// Sends SIGTERM, so that the task stops its children after an early return.
    fn drop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            let _ = signal(self.child.id(), Signal::TERM);
            let _ = cpu::wait(&mut self.child);
        }
    }
}
