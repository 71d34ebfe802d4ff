//! The counts as a table and as JSON.

use std::collections::BTreeMap;
use std::fmt;

use clap::ValueEnum;
use serde::Serialize;

use super::{Count, Workload};
use crate::report::HeadlineMetric;
use crate::report::file::Benchmark;
use crate::report::table::Table;

#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// An operation is a post, or a connection in the `connect` and `reconnect` workloads.
    pub per_operation: BTreeMap<Workload, BTreeMap<Count, f64>>,
    pub idle: Option<Idle>,
    /// The counts whose tool is unavailable, each with the reason.
    pub missing: BTreeMap<Count, String>,
}

#[derive(Clone, Copy, Debug, Serialize)]
pub struct Idle {
    pub cpu_ms_per_second: f64,
    pub context_switches_per_second: f64,
}

impl Report {
    pub(super) fn add(&mut self, workload: Workload, counts: BTreeMap<Count, f64>) {
        self.per_operation.entry(workload).or_default().extend(counts);
    }
}

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.to_possible_value().ok_or(fmt::Error)?.get_name().replace('-', " "))
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

impl Benchmark for Report {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let counts = self.per_operation.iter().flat_map(|(workload, counts)| {
            counts.iter().map(move |(count, value)| HeadlineMetric::cost(format!("{workload}: {count}"), *value, "per operation"))
        });
        let idle = self
            .idle
            .iter()
            .flat_map(|it| [("idle: CPU ms", it.cpu_ms_per_second), ("idle: context switches", it.context_switches_per_second)]);
        counts.chain(idle.map(|(name, value)| HeadlineMetric::cost(name, value, "per second"))).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut table = Table::of(&self.per_operation)
            .text("workload", |(workload, _)| workload)
            .text("per", |(workload, _)| if matches!(workload, Workload::Connect | Workload::Reconnect) { "connection" } else { "post" });
        let is_measured = |count: &&Count| self.per_operation.values().any(|counts| counts.contains_key(*count));
        for count in Count::value_variants().iter().filter(is_measured) {
            table = table.number(&count.to_string(), |(_, counts)| counts.get(count).copied().unwrap_or(f64::NAN));
        }
        write!(f, "{table}")?;
        if let Some(Idle { cpu_ms_per_second, context_switches_per_second }) = self.idle {
            writeln!(f, "idle node: {cpu_ms_per_second:.2} ms of CPU and {context_switches_per_second:.1} context switches per second")?;
        }
        self.missing.iter().try_for_each(|(count, reason)| writeln!(f, "{count} not measured: {reason}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_of_several_trials_share_a_row() {
        let mut report = Report::default();
        report.add(Workload::SmallRooms, [(Count::ContextSwitches, 2.5)].into());
        report.add(Workload::SmallRooms, [(Count::Instructions, 90_000.4)].into());
        report.missing.insert(Count::SystemCalls, "needs perf".to_owned());

        let text = report.to_string();
        let lines: Vec<_> = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
        assert_eq!(lines[1..], ["small-rooms post 90,000 2.50", "system calls not measured: needs perf"]);
        assert_eq!(serde_json::to_value(&report).unwrap()["per_operation"]["small-rooms"]["context_switches"], 2.5);
    }
}
