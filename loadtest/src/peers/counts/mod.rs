//! Counts a node's instructions, allocations, system calls and context switches under the workloads of the peer comparison. Counts vary
//! far less than CPU time. They are read from outside the process, so any build can be measured, including a stripped one.

mod allocations;
mod callgrind;
mod meter;
mod report;
mod system_calls;
mod trial;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Error, ensure};
use clap::ValueEnum;
pub use report::{Idle, Report};
use serde::Serialize;
use trial::{Pace, Trial};

use crate::process::{self, ConfigOverride, parse_override};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Count {
    /// In user space; needs Valgrind and a C compiler, and always uses bursts
    Instructions,
    Allocations,
    /// Needs perf and permission to use tracepoints
    SystemCalls,
    ContextSwitches,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// Per post in rooms of 2
    Direct,
    /// Per post in rooms of 10
    SmallRooms,
    /// Per first connection
    Connect,
    /// CPU time and context switches per second of a node without users
    Idle,
}

#[derive(Clone, Debug, clap::Args)]
#[group(id = "counts_options")]
pub struct Options {
    /// Workloads to run [default: all]
    #[arg(long = "workload", value_name = "NAME", value_delimiter = ',')]
    workloads: Vec<Workload>,
    /// What to count [default: all]
    #[arg(long = "count", value_name = "NAME", value_delimiter = ',')]
    counts: Vec<Count>,
    /// Use a tenth of the users and fixed bursts of posts, so that counts do not depend on the speed of the build or the machine
    #[arg(long)]
    bursts: bool,
    /// Duration of each load, and of the idle measurement
    #[arg(long, value_name = "N", default_value_t = Self::default().seconds, value_parser = clap::value_parser!(u32).range(1..=60))]
    seconds: u32,
    /// Minimum time after a load in which deferred work is still counted
    #[arg(long, value_name = "SECONDS", default_value_t = Self::default().settle)]
    settle: u32,
    /// Override a config key of the node; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    set: Vec<ConfigOverride>,
    /// Keep each workload's Callgrind profile in this directory
    #[arg(long, value_name = "DIR")]
    profiles: Option<PathBuf>,
}

impl Default for Options {
    fn default() -> Self {
        Self { workloads: Vec::new(), counts: Vec::new(), bursts: false, seconds: 4, settle: 2, set: Vec::new(), profiles: None }
    }
}

impl Options {
    pub(crate) fn in_bursts(counts: &[Count], workloads: &[Workload]) -> Self {
        Self { workloads: workloads.to_vec(), counts: counts.to_vec(), bursts: true, ..Self::default() }
    }

    /// A count whose tool is unavailable is listed in the report, and the others are still measured.
    pub fn run(&self, server: &Path, processors: usize) -> Result<Report, Error> {
        // Only this thread is pinned, so the caller keeps its affinity.
        let pinned = || {
            if processors > 1 {
                process::pin(&[processors - 1]).context("cannot pin the harness to one core")?;
            }
            self.measure(server, processors)
        };
        std::thread::scope(|scope| scope.spawn(pinned).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    fn measure(&self, server: &Path, processors: usize) -> Result<Report, Error> {
        let mut report = Report::default();
        let mut native = Vec::new();
        let mut emulated = Vec::new();
        for &count in Count::value_variants().iter().filter(|count| self.counts.is_empty() || self.counts.contains(count)) {
            match count.check_tool() {
                Ok(()) if count == Count::Instructions => emulated.push(count),
                Ok(()) => native.push(count),
                Err(error) => drop(report.missing.insert(count, format!("{error:#}"))),
            }
        }
        let native_pace = if self.bursts { Pace::Bursts } else { Pace::RealTime };
        for (counts, pace) in [(native, native_pace), (emulated, Pace::Bursts)] {
            if !counts.is_empty() {
                Trial { options: self, server, processors, counts: &counts, pace }.run(&mut report)?;
            }
        }
        if self.includes(Workload::Idle) {
            report.idle = Some(trial::idle(self, server, processors).context("idle")?);
        }
        Ok(report)
    }

    fn includes(&self, workload: Workload) -> bool {
        self.workloads.is_empty() || self.workloads.contains(&workload)
    }
}

impl Count {
    fn check_tool(self) -> Result<(), Error> {
        match self {
            Self::Instructions => callgrind::check(),
            Self::SystemCalls => system_calls::check(),
            Self::Allocations | Self::ContextSwitches => Ok(()),
        }
    }
}

/// Runs a tool to its end and fails with its error output.
fn run_tool(command: &mut Command) -> Result<(), Error> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output = command.output().with_context(|| format!("cannot start {program}"))?;
    let message = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{program} failed: {}", message.split_whitespace().collect::<Vec<_>>().join(" "));
    Ok(())
}
