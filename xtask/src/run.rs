//! Runs other programs and streams or captures their output. No shell is involved, so arguments need no quoting.

use std::io::{BufRead, BufReader, Read};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use anyhow::{Context, Result, bail};

use crate::output::Relay;
use crate::process_tree;
use crate::test::cpu;

/// The result of a program whose output was streamed.
#[derive(Debug)]
pub struct Output {
    pub success: bool,
    /// `None` or above 128 if a signal ended the program.
    pub code: Option<i32>,
    /// The lines of stdout and stderr, in arrival order.
    pub lines: Vec<String>,
}

/// Maximum lines captured per program. The oldest are dropped, because test runners print their summaries last.
const LINES_MAX: usize = 20_000;

pub fn cargo() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// Returns Hubbub's directory in the user's cache, for files that are slow to obtain but replaceable.
pub fn cache_folder() -> Result<PathBuf> {
    let cache = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    let cache = cache.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".cache")));
    Ok(cache.context("no cache directory; set HOME or XDG_CACHE_HOME")?.join("hubbub"))
}

/// Cargo's description of the workspace.
pub fn metadata() -> Result<serde_json::Value> {
    Ok(serde_json::from_str(&capture(cargo().args(["metadata", "--format-version", "1", "--no-deps", "--offline"]))?)?)
}

pub fn target_folder() -> Result<PathBuf> {
    Ok(metadata()?["target_directory"].as_str().context("`cargo metadata` has no target directory")?.into())
}

pub fn npm(folder: &str) -> Command {
    let mut command = Command::new("npm");
    command.current_dir(folder);
    command
}

/// Three times the longest legitimate silence of a streamed program, which is the compiler's on two CPUs.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// Runs a program to completion, printing and capturing every line. A program that stays silent for `SILENCE_TIMEOUT` is killed, so that a
/// hanging test fails and the others still run.
pub fn stream(command: &mut Command) -> Result<Output> {
    stream_with_timeout(command, SILENCE_TIMEOUT)
}

/// Like `stream`, but a non-zero exit status is an error.
pub fn checked(command: &mut Command) -> Result<()> {
    if stream(command)?.success {
        return Ok(());
    }
    let arguments: Vec<_> = command.get_args().map(|argument| argument.to_string_lossy()).collect();
    bail!("`{} {}` failed", command.get_program().display(), arguments.join(" "))
}

fn stream_with_timeout(command: &mut Command, silence_timeout: Duration) -> Result<Output> {
    let program = command.get_program().to_string_lossy().into_owned();
    let mut reaper = cpu::under_reaper(command)?;
    let mut child = spawn(reaper.as_mut().unwrap_or(command).stdout(Stdio::piped()).stderr(Stdio::piped()))?;
    let (lines, incoming) = mpsc::sync_channel(1024);
    let readers = [
        child.stdout.take().map(|pipe| Box::new(pipe) as Box<dyn Read + Send>),
        child.stderr.take().map(|pipe| Box::new(pipe) as Box<dyn Read + Send>),
    ]
    .into_iter()
    .flatten()
    .map(|pipe| {
        let lines = lines.clone();
        std::thread::spawn(move || {
            let mut pipe = BufReader::new(pipe);
            let mut line = Vec::new();
            while matches!(pipe.read_until(b'\n', &mut line), Ok(1..)) {
                if lines.send(String::from_utf8_lossy(&line).trim_end().to_owned()).is_err() {
                    break;
                }
                line.clear();
            }
        })
    })
    .collect::<Vec<_>>();
    drop(lines);
    let mut captured = std::collections::VecDeque::new();
    let mut relay = Relay::start();
    let mut is_silent = false;
    while !is_silent {
        let line = match incoming.recv_timeout(silence_timeout) {
            Ok(line) => line,
            Err(RecvTimeoutError::Disconnected) => break,
            Err(RecvTimeoutError::Timeout) => {
                is_silent = true;
                process_tree::kill(child.id());
                format!("{program} produced no output for {} s and was killed", silence_timeout.as_secs())
            }
        };
        relay.line(&line);
        if captured.len() == LINES_MAX {
            captured.pop_front();
        }
        captured.push_back(line);
    }
    let status = cpu::wait(&mut child)?;
    // After a timeout, an orphaned descendant may still hold the pipe open.
    for reader in readers.into_iter().filter(|_| !is_silent) {
        let _ = reader.join();
    }
    if !status.success() {
        relay.failed(captured.make_contiguous());
    }
    Ok(Output { success: status.success(), code: status.code(), lines: captured.into() })
}

/// Starts a program without input.
pub fn spawn(command: &mut Command) -> Result<Child> {
    let child = command.stdin(Stdio::null()).spawn();
    child.with_context(|| format!("cannot start {}; run `cargo xtask doctor` to list missing tools", command.get_program().display()))
}

/// Runs a program to completion on this terminal, so that it can draw its own progress. Returns whether it succeeded.
pub fn inherit(command: &mut Command) -> Result<bool> {
    Ok(cpu::wait(&mut spawn(command)?)?.success())
}

/// Runs a program to completion and returns its stdout. On failure, the error contains its stderr.
pub fn capture(command: &mut Command) -> Result<String> {
    let mut child = spawn(command.stdout(Stdio::piped()).stderr(Stdio::piped()))?;
    let stderr = child.stderr.take();
    let stderr = std::thread::spawn(|| read_trimmed(stderr));
    let stdout = read_trimmed(child.stdout.take());
    if !cpu::wait(&mut child)?.success() {
        bail!("{} failed: {}", command.get_program().display(), stderr.join().expect("reading does not panic")?);
    }
    stdout
}

fn read_trimmed(pipe: Option<impl Read>) -> Result<String> {
    let mut bytes = Vec::new();
    pipe.context("the output is not piped")?.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_program_is_killed_and_reported() {
        let output = stream_with_timeout(Command::new("sleep").arg("600"), Duration::from_millis(1)).unwrap();
        assert_eq!((output.success, output.lines), (false, vec!["sleep produced no output for 0 s and was killed".to_owned()]));
    }
}
