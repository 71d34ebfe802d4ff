//! Counts the work of a node and of a cluster per post and per connection. Counts vary far less than CPU time. They are read from outside
//! the process, so any build can be measured, including a stripped one.

mod allocations;
mod callgrind;
mod cluster;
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
    /// Commits of the embedded store or the store process
    Syncs,
    /// To clients' sockets
    Writes,
    /// In a cluster, without Raft's messages
    PeerMessages,
    /// In a cluster
    StoreCalls,
    /// In a cluster
    SessionLoads,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// Per post in rooms of 2
    Direct,
    /// Per post in rooms of 2, one at a time, so that nothing is shared
    Single,
    /// Per post in rooms of 2 on a saturated node, where posts share reads, syncs and writes
    Saturated,
    /// Per post in rooms of 10
    SmallRooms,
    /// Per first connection
    Connect,
    /// Per post in rooms of 2 on three nodes and a store process
    Cluster,
    /// Per post with its typing notices, receipts and read markers, on three nodes
    Signals,
    /// Per reconnect with 20 rooms on three nodes, when all clients return at once
    Reconnect,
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
    /// Use few users and fixed bursts of posts, so that a single node's counts do not depend on the speed of the build or the machine
    #[arg(long)]
    bursts: bool,
    /// Duration of each load, and of the idle measurement; a cluster is counted for two to four times as long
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
        let mut in_cluster = Vec::new();
        for &count in Count::value_variants().iter().filter(|count| self.counts.is_empty() || self.counts.contains(count)) {
            if let Err(error) = count.check_tool() {
                report.missing.insert(count, format!("{error:#}"));
                continue;
            }
            match count {
                Count::Instructions => emulated.push(count),
                Count::Allocations => native.push(count),
                Count::SystemCalls | Count::ContextSwitches | Count::Syncs | Count::Writes => {
                    native.push(count);
                    in_cluster.push(count);
                }
                Count::PeerMessages | Count::StoreCalls | Count::SessionLoads => in_cluster.push(count),
            }
        }
        let native_pace = if self.bursts { Pace::Bursts } else { Pace::RealTime };
        for (counts, pace) in [(native, native_pace), (emulated, Pace::Bursts)] {
            if !counts.is_empty() {
                Trial { options: self, server, processors, counts: &counts, pace }.run(&mut report)?;
            }
        }
        for workload in cluster::WORKLOADS {
            if self.includes(workload) && !in_cluster.is_empty() {
                let counts = process::runtime()?.block_on(cluster::measure(self, server, processors, workload, &in_cluster));
                report.add(workload, counts.with_context(|| workload.to_string())?);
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
            _ => Ok(()),
        }
    }

    /// The metric that holds this count, if it is read from one.
    fn metric(self) -> Option<&'static str> {
        match self {
            Self::Instructions | Self::Allocations | Self::SystemCalls | Self::ContextSwitches => None,
            Self::Syncs => Some("hubbub_store_fsync_seconds_count"),
            Self::Writes => Some("hubbub_edge_writes_total"),
            Self::PeerMessages => Some("hubbub_cluster_link_words_total{lane=\"chat\"}"),
            Self::StoreCalls => Some("hubbub_store_remote_served_total"),
            Self::SessionLoads => Some("hubbub_actors_sessions_woken_total"),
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
