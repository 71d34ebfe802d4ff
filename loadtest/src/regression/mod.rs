//! Regression checks for resource use and message loss, each of which takes about a minute or less.
//!
//! A check compares counts, bytes and ratios within one run, never absolute times, so it gives the same result on a slow or busy machine.
//! Its limits allow for noise and for a lightly optimised build. For measurements, use `hubbub-bench components`, `counts` and `peers`.

mod counts;
mod delivery;
mod idle;
mod jitter;
mod storm;

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Error, Result};

use crate::peers;
use crate::process;
use crate::run::{self, MonitoredNode};
use crate::scenario::Scenario;

pub use crate::compat::aliases::regression::*;

#[derive(Clone, Debug)]
pub struct Options {
    /// The server's binary.
    pub server: PathBuf,
    /// The path of Bun, or the reason why it is unavailable.
    pub peers: peers::Options,
    /// The machine's CPU count.
    pub processors: usize,
}

/// A guarantee and the function that checks it.
pub struct RegressionCheck {
    pub name: &'static str,
    /// The guarantee, as a sentence.
    pub promise: &'static str,
    check: fn(&Options) -> Result<CheckResult>,
}

/// The checks in run order. The last one pins this process to one CPU.
pub const CHECKS: [RegressionCheck; 4] = [
    RegressionCheck { name: "idle", promise: "an idle user costs at most 500 bytes of heap, at 5,000 users", check: idle::check },
    RegressionCheck {
        name: "storm",
        promise: "2,000 connections dropped at once all resume without loss, each costing at most 7 bare handshakes",
        check: storm::check,
    },
    RegressionCheck { name: "jitter", promise: "500 repeatedly disconnected mobile clients receive every message", check: jitter::check },
    RegressionCheck {
        name: "delivery",
        promise: "a delivery costs at most 2.5 times the CPU of Bun, which persists nothing",
        check: delivery::check,
    },
];

/// These are separate because the length of `CHECKS` is part of its released type.
const COUNT_CHECKS: [RegressionCheck; 2] = [
    RegressionCheck {
        name: "counts",
        promise: "allocations, system calls and context switches per post and per connection, and idle wake-ups, are within their limits",
        check: counts::check,
    },
    RegressionCheck {
        name: "instructions",
        promise: "instructions per post and per connection are within their limits",
        check: counts::check_instructions,
    },
];

/// Every check, in run order.
pub fn all_checks() -> impl Iterator<Item = RegressionCheck> {
    COUNT_CHECKS.into_iter().chain(CHECKS)
}

#[derive(Clone, Debug)]
pub struct CheckResult {
    /// Whether the check passed.
    pub kept: bool,
    /// A summary with the measured values.
    pub said: String,
}

impl RegressionCheck {
    /// Runs the check. An error counts as a failure.
    pub fn run(&self, options: &Options) -> CheckResult {
        (self.check)(options).unwrap_or_else(|error| CheckResult { kept: false, said: format!("{error:#}") })
    }
}

impl CheckResult {
    fn at_most(value: f64, max: f64, summary: String) -> Self {
        Self { kept: value <= max, said: summary }
    }
}

impl fmt::Display for CheckResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", if self.kept { "kept" } else { "BROKEN" }, self.said)
    }
}

fn runtime() -> Result<tokio::runtime::Runtime> {
    process::raise_open_files();
    Ok(tokio::runtime::Builder::new_current_thread().enable_all().build()?)
}

/// A temporary node for one check.
struct Node {
    handle: MonitoredNode,
    pid: u32,
    target: crate::client::Target,
    _folder: tempfile::TempDir,
}

impl Node {
    async fn start(server: &Path) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let process = process::Process::start(server, folder.path(), &process::quiet_keys(), None).await?;
        let (pid, target) = (process.pid(), process.target());
        Ok(Self { handle: MonitoredNode::started(process).await, pid, target, _folder: folder })
    }

    async fn run_scenario(&self, scenario: &Scenario) -> Result<crate::report::RunReport> {
        let options = run::Options { nodes: vec![self.handle.clone()], ..run::Options::new("guard", self.target.node) };
        let report = run::run(scenario, &options, &|_| {}).await;
        match report {
            Ok(report) => Ok(report),
            Err(error) => Err(error.context(format!("end of the node's log:\n{}", self.handle.log_tail().await))),
        }
    }
}

/// Returns a built-in scenario, modified by `change` and validated again.
fn scaled_scenario(name: &str, change: impl FnOnce(&mut Scenario)) -> Result<Scenario> {
    let mut scenario = crate::scenario::built_in(name).ok_or_else(|| Error::msg(format!("unknown scenario {name}")))?;
    change(&mut scenario);
    Scenario::read(&scenario.to_toml()).map_err(|errors| Error::msg(errors[0].what.clone()))
}

/// Describes why a run failed, or returns `None` if it passed.
fn integrity_failure(report: &crate::report::RunReport) -> Option<String> {
    let integrity = &report.integrity;
    let first_violation = integrity.offences.first().map_or_else(String::new, |first| format!("; first violation: {}", first.what));
    let describe = || {
        format!(
            "sent {}, acknowledged {}; deliveries expected {}, received {}; lost {}, duplicated {}, reordered {}, unauthorised \
             {}, wrong {}{first_violation}",
            integrity.asked,
            integrity.acked,
            integrity.due,
            integrity.delivered,
            integrity.lost,
            integrity.doubled,
            integrity.reordered,
            integrity.unauthorised,
            integrity.wrong
        )
    };
    let is_intact = report.verdict == crate::report::Verdict::Green
        && integrity.acked == integrity.asked
        && integrity.delivered == integrity.due
        && integrity.due > 0;
    (!is_intact).then(describe)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_check_has_a_unique_name_and_a_guarantee() {
        for check in all_checks() {
            assert_eq!(all_checks().filter(|other| other.name == check.name).count(), 1);
            assert!(!check.promise.is_empty());
        }
    }

    #[test]
    fn check_that_cannot_run_fails() {
        let check = RegressionCheck { name: "none", promise: "nothing", check: |_| anyhow::bail!("the server is not there") };
        let (server, processors) = (PathBuf::new(), 1);
        let result = check.run(&Options { server, peers: peers::Options::default(), processors });
        assert_eq!(result.to_string(), "BROKEN: the server is not there");
    }
}
