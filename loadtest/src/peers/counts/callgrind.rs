//! Counts the instructions of a node that runs under Valgrind's Callgrind, which `vgdb` controls.
//!
//! The load is slow, so the node's timers would weigh far more per operation than in real time. Their instructions are subtracted.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Error};

use super::run_tool;

/// Lets the node start under Valgrind; the file says why it is needed.
const LAUNCHER: &str = include_str!("../../../peers/without-get-auxv.c");
const IDLE_SAMPLE: Duration = Duration::from_secs(1);

pub(crate) struct Callgrind {
    /// Holds the launcher, the profiles and `vgdb`'s pipes.
    folder: PathBuf,
    dumps: u32,
    zeroed_at: Instant,
    idle_per_second: Option<f64>,
}

pub fn check() -> Result<(), Error> {
    run_tool(Command::new("valgrind").arg("--version")).context("needs Valgrind (`apt-get install valgrind`)")?;
    run_tool(Command::new("cc").arg("--version")).context("needs a C compiler (`apt-get install gcc`)")
}

impl Callgrind {
    pub fn new(folder: &Path) -> Result<Self, Error> {
        std::fs::write(folder.join("launcher.c"), LAUNCHER)?;
        run_tool(Command::new("cc").args(["-o", "launcher", "launcher.c"]).current_dir(folder))?;
        Ok(Self { folder: folder.to_owned(), dumps: 0, zeroed_at: Instant::now(), idle_per_second: None })
    }

    /// The command prefix for the node. It starts without instrumentation, which is several times faster.
    pub fn prefix(&self) -> Vec<String> {
        let mut prefix = vec![self.folder.join("launcher").display().to_string()];
        prefix.extend(["valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no", "--fair-sched=yes"].map(str::to_owned));
        prefix.extend([format!("--callgrind-out-file={}", self.folder.join("callgrind").display()), self.pipes_option()]);
        prefix
    }

    fn pipes_option(&self) -> String {
        format!("--vgdb-prefix={}", self.folder.join("vgdb").display())
    }

    fn send(&self, pid: u32, command: &[&str]) -> Result<(), Error> {
        run_tool(Command::new("vgdb").arg(self.pipes_option()).arg(format!("--pid={pid}")).args(command))
    }

    /// Valgrind then translates all code again, so a warm-up must follow.
    pub fn instrument(&self, pid: u32) -> Result<(), Error> {
        self.send(pid, &["instrumentation", "on"])
    }

    /// Starts a count. The node must be idle, because the first call measures its idle rate.
    pub fn start(&mut self, pid: u32) -> Result<(), Error> {
        if self.idle_per_second.is_none() {
            let mut rates = [0.0; 3];
            for rate in &mut rates {
                self.zero(pid)?;
                std::thread::sleep(IDLE_SAMPLE);
                let (instructions, seconds, _) = self.dump(pid)?;
                *rate = instructions as f64 / seconds;
            }
            // The median leaves out a rare timer.
            rates.sort_by(f64::total_cmp);
            self.idle_per_second = Some(rates[1]);
        }
        self.zero(pid)
    }

    /// Returns the instructions since `start`, less those of an idle node, and the file with the profile of all of them.
    pub fn stop(&mut self, pid: u32) -> Result<(u64, PathBuf), Error> {
        let (instructions, seconds, file) = self.dump(pid)?;
        Ok((instructions.saturating_sub((self.idle_per_second.unwrap_or(0.0) * seconds) as u64), file))
    }

    fn zero(&mut self, pid: u32) -> Result<(), Error> {
        self.zeroed_at = Instant::now();
        self.send(pid, &["zero"])
    }

    /// Returns the instructions and the seconds since `zero`, and the profile.
    fn dump(&mut self, pid: u32) -> Result<(u64, f64, PathBuf), Error> {
        let seconds = self.zeroed_at.elapsed().as_secs_f64();
        self.send(pid, &["dump"])?;
        self.dumps += 1;
        let file = self.folder.join(format!("callgrind.{}", self.dumps));
        let profile = std::fs::read(&file).with_context(|| format!("cannot read {}", file.display()))?;
        Ok((total(&String::from_utf8_lossy(&profile)).context("Callgrind's profile has no total")?, seconds, file))
    }
}

fn total(profile: &str) -> Option<u64> {
    profile.lines().rev().find_map(|line| line.strip_prefix("totals:"))?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_total_ends_the_profile() {
        assert_eq!(total("events: Ir\nsummary: 12\n\nfn=(1) main\n0 11\n\ntotals: 11\n"), Some(11));
        assert_eq!(total("events: Ir\nsummary: 12\n"), None);
    }
}
