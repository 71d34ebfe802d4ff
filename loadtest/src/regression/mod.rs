//! Regression checks for resource use and message loss.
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

use anyhow::{Context, Error, Result, ensure};

use crate::peers;
use crate::process::{self, runtime};
use crate::report::{RunReport, Verdict, screen};
use crate::run::MonitoredNode;
use crate::scenario::Scenario;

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
pub(crate) struct RegressionCheck {
    pub name: &'static str,
    /// The guarantee, as a sentence.
    pub guarantee: &'static str,
    check: fn(&Options) -> Result<CheckResult>,
}

/// The checks in run order. The last one pins this process to one CPU.
pub(crate) const CHECKS: [RegressionCheck; 6] = [
    RegressionCheck {
        name: "counts",
        guarantee: "the work per post and per connection, on a node and in a cluster, and idle wake-ups are within their limits",
        check: counts::check,
    },
    RegressionCheck {
        name: "instructions",
        guarantee: "instructions per post and per connection are within their limits",
        check: counts::check_instructions,
    },
    RegressionCheck { name: "idle", guarantee: "an idle user costs at most 500 bytes of heap, at 5,000 users", check: idle::check },
    RegressionCheck {
        name: "storm",
        guarantee: "2,000 connections dropped at once all resume without loss, each costing at most 7 bare handshakes",
        check: storm::check,
    },
    RegressionCheck { name: "jitter", guarantee: "500 repeatedly disconnected mobile clients receive every message", check: jitter::check },
    RegressionCheck {
        name: "delivery",
        guarantee: "a delivery costs at most 2.5 times the CPU of Bun, which persists nothing",
        check: delivery::check,
    },
];

#[derive(Clone, Debug)]
pub struct CheckResult {
    /// Whether the check passed.
    pub passed: bool,
    /// A summary with the measured values.
    pub summary: String,
}

impl RegressionCheck {
    /// Runs the check. An error counts as a failure.
    pub fn run(&self, options: &Options) -> CheckResult {
        (self.check)(options).unwrap_or_else(|error| CheckResult { passed: false, summary: format!("{error:#}") })
    }
}

impl CheckResult {
    fn at_most(value: f64, max: f64, summary: String) -> Self {
        Self { passed: value <= max, summary }
    }
}

impl fmt::Display for CheckResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", if self.passed { "kept" } else { "BROKEN" }, self.summary)
    }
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
        let pid = process.pid();
        let target = process.target();
        Ok(Self { handle: MonitoredNode::started(process).await, pid, target, _folder: folder })
    }

    /// Runs a built-in scenario, modified by `change`, and fails unless every request was acknowledged and delivered. Returns the report
    /// and the number of reconnects.
    async fn run_scenario(&self, name: &str, change: impl FnOnce(&mut Scenario)) -> Result<(RunReport, u64)> {
        let mut scenario = crate::scenario::built_in(name).with_context(|| format!("unknown scenario {name}"))?;
        change(&mut scenario);
        let scenario = Scenario::read(&scenario.to_toml()).map_err(|errors| Error::msg(errors[0].message.clone()))?;
        let report = self.handle.run(&scenario, "guard", self.target.node).await?;
        let integrity = &report.integrity;
        let is_complete = integrity.acked == integrity.submitted && integrity.delivered == integrity.due && integrity.due > 0;
        ensure!(report.verdict == Verdict::Green && is_complete, "not every request was delivered:\n{}", screen::screen(&report));
        let reconnects = report.action("resume").and_then(|resume| resume.from_intended.as_ref()).context("no client reconnected")?.count;
        Ok((report, reconnects))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_check_has_a_unique_name_and_a_guarantee() {
        for check in CHECKS.into_iter() {
            assert_eq!(CHECKS.into_iter().filter(|other| other.name == check.name).count(), 1);
            assert!(!check.guarantee.is_empty());
        }
    }

    #[test]
    fn check_that_cannot_run_fails() {
        let check = RegressionCheck { name: "none", guarantee: "nothing", check: |_| anyhow::bail!("the server is not there") };
        let (server, processors) = (PathBuf::new(), 1);
        let result = check.run(&Options { server, peers: peers::Options::default(), processors });
        assert_eq!(result.to_string(), "BROKEN: the server is not there");
    }
}
