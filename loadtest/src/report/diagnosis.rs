//! Pure. Finds the resource that saturated first, from the nodes' metrics and the generator's own load.

use core::net::SocketAddr;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::table::Table;
use super::{Moment, Phase, RunReport, judge, slow_time};
use crate::measure::Samples;

pub(crate) const STORE_MS_MAX: f64 = 50.0;
pub(crate) const USED_PERCENT_MAX: f64 = 80.0;
const LAG_MS_MAX: f64 = 20.0;
/// A node that is short of CPU also sees its appends complete late, by a few times its scheduling lag.
const STORE_LAG_FACTOR: f64 = 4.0;
/// A resource is saturated if it is over its limit in `SUSTAINED` of `WINDOW` consecutive samples.
const SUSTAINED: usize = 3;
const WINDOW: usize = 5;
/// A node without a sample for longer was down or too busy to respond.
pub(super) const SAMPLE_GAP_S_MAX: f64 = 5.0;

/// What limited a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Diagnosis {
    /// Server settings that may have distorted the run.
    pub warnings: Vec<String>,
    /// The resources that saturated, earliest first.
    pub saturated: Vec<Saturation>,
    pub nodes: Vec<NodeMetrics>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeMetrics {
    /// The admin port.
    pub address: SocketAddr,
    /// The ID by which commands, logs and dashboards name a cluster's node, at the start of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Resident memory before the run created anything.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_bytes_before: Option<u64>,
    pub samples: Vec<NodeSample>,
}

/// A node's metrics over the second that ends at `at_s`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeSample {
    pub at_s: f64,
    /// Percentage of one core.
    pub cpu_percent: Option<f64>,
    /// One per core by default.
    pub io_workers: u32,
    /// Mean timer delay or I/O loop duration, whichever is longer.
    pub lag_ms: f64,
    pub memory_bytes: u64,
    /// That of the container or machine, or `limits.memory_bytes`; 0 if unknown.
    #[serde(default)]
    pub memory_limit_bytes: u64,
    /// The fullest queue; `memory` and `open_files` count as queues.
    pub queue: String,
    pub queue_percent: f64,
    /// Mean latency of a journal append.
    pub store_ms: f64,
    /// A setting that made the node reject work.
    pub limited_by: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Saturation {
    pub resource: Resource,
    pub at_s: f64,
    pub evidence: String,
}

/// Causes come before their effects, which decides between resources that saturate in the same second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    Memory,
    Store,
    Cpu,
    Queue,
    Setting,
    Generator,
}

impl fmt::Display for Saturation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self.resource {
            Resource::Memory => "node memory",
            Resource::Store => "the store",
            Resource::Cpu => "node CPU",
            Resource::Queue => "a queue",
            Resource::Setting => "a configured limit",
            Resource::Generator => "the load generator",
        };
        write!(f, "{name}, at {:.0} s ({})", self.at_s, self.evidence)
    }
}

impl NodeMetrics {
    pub fn new(address: SocketAddr) -> Self {
        Self { address, id: None, version: None, memory_bytes_before: None, samples: Vec::new() }
    }

    pub(crate) fn name(&self) -> String {
        self.id.map_or_else(|| self.address.to_string(), |id| format!("node {id} at {}", self.address))
    }

    /// The start and end of each period in which the node served no metrics.
    pub(super) fn gaps(&self, duration_s: f64) -> impl Iterator<Item = (f64, f64)> {
        let times = self.samples.iter().map(|sample| sample.at_s);
        let intervals = std::iter::once(0.0_f64).chain(times.clone()).zip(times.chain([duration_s]));
        intervals.filter(|(from_s, to_s)| to_s - from_s > SAMPLE_GAP_S_MAX)
    }

    fn first_gap(&self, duration_s: f64) -> Option<String> {
        let (from_s, to_s) = self.gaps(duration_s).next()?;
        Some(format!("{} served no metrics from {from_s:.0} to {to_s:.0} s; it was down, unreachable or overloaded", self.name()))
    }
}

impl NodeSample {
    /// Describes how `resource` is over its limit, if it is.
    fn evidence(&self, resource: Resource) -> Option<String> {
        let Self { store_ms, lag_ms, queue, queue_percent, .. } = self;
        let behind_queue = match queue.as_str() {
            "memory" => Resource::Memory,
            "store_calls" => Resource::Store,
            _ => Resource::Queue,
        };
        let is_busy = |percent: &f64| self.io_workers > 0 && *percent >= USED_PERCENT_MAX * f64::from(self.io_workers);
        match resource {
            Resource::Store if *store_ms >= STORE_MS_MAX.max(STORE_LAG_FACTOR * lag_ms) => Some(format!("appends took {store_ms:.0} ms")),
            Resource::Cpu if *lag_ms >= LAG_MS_MAX => Some(format!("work waited {lag_ms:.0} ms for a thread")),
            Resource::Cpu => {
                self.cpu_percent.filter(is_busy).map(|percent| format!("{:.1} of {} cores were busy", percent / 100.0, self.io_workers))
            }
            Resource::Setting => self.limited_by.as_ref().map(|setting| format!("`{setting}` rejected work")),
            _ => {
                (resource == behind_queue && *queue_percent >= USED_PERCENT_MAX).then(|| format!("`{queue}` was {queue_percent:.0} % full"))
            }
        }
    }
}

/// `samples` has a time and, where the resource was over its limit, the evidence.
fn onset(resource: Resource, samples: impl Iterator<Item = (f64, Option<String>)>) -> Option<Saturation> {
    let samples: Vec<_> = samples.collect();
    let is_sustained = |from: &usize| samples[*from..].iter().take(WINDOW).filter(|it| it.1.is_some()).count() >= SUSTAINED;
    (0..samples.len())
        .filter(is_sustained)
        .find_map(|i| Some(Saturation { resource, at_s: samples[i].0.round(), evidence: samples[i].1.clone()? }))
}

/// The resources that saturated during `interval`, earliest first.
pub(super) fn saturations(nodes: &[NodeMetrics], timeline: &[Moment], interval: &Phase) -> Vec<Saturation> {
    let on_nodes = [Resource::Memory, Resource::Store, Resource::Cpu, Resource::Queue, Resource::Setting].map(|resource| {
        let onsets = nodes.iter().filter_map(|node| {
            let samples = node.samples.iter().filter(|sample| interval.contains(sample.at_s.round()));
            let found = onset(resource, samples.map(|sample| (sample.at_s, sample.evidence(resource))))?;
            Some(Saturation { evidence: format!("{} on {}", found.evidence, node.name()), ..found })
        });
        onsets.min_by(|a, b| a.at_s.total_cmp(&b.at_s))
    });
    let busy = |percent: f64| (percent > judge::CPU_PERCENT_MAX).then(|| format!("a worker used {percent:.0} % of a core"));
    let seconds = timeline.iter().filter(|second| interval.contains(second.at_s));
    let generator = onset(Resource::Generator, seconds.map(|second| (second.at_s, busy(second.generator_cpu_percent))));
    let mut saturated: Vec<_> = on_nodes.into_iter().flatten().chain(generator).collect();
    saturated.sort_by_key(|it| (it.at_s as u64, it.resource));
    saturated
}

impl RunReport {
    /// Adds what the nodes' admin ports reported during the run.
    pub(crate) fn diagnose(&mut self, nodes: Vec<NodeMetrics>, warnings: Vec<String>) {
        self.diagnosis = Diagnosis::new(self, nodes, warnings);
        self.complete_usage();
    }
}

impl Diagnosis {
    pub fn new(report: &RunReport, mut nodes: Vec<NodeMetrics>, mut warnings: Vec<String>) -> Self {
        // The audit that follows the phases is not part of the load.
        nodes.iter_mut().for_each(|node| node.samples.retain(|sample| sample.at_s.round() <= report.duration_s()));
        warnings.extend(nodes.iter().filter_map(|node| node.first_gap(report.duration_s())));
        let saturated = saturations(&nodes, &report.timeline, &Phase { to_s: report.duration_s(), ..Phase::default() });
        Self { warnings, saturated, nodes }
    }

    /// Whether the nodes' metrics would have shown a saturated resource.
    pub(super) fn is_conclusive(&self) -> bool {
        !self.nodes.is_empty() && self.nodes.iter().all(|node| node.samples.len() >= SUSTAINED)
    }

    /// The conclusion and the warnings, one sentence each.
    pub fn findings(&self, report: &RunReport) -> Vec<String> {
        let labels = std::iter::once("First to saturate").chain(std::iter::repeat("Then"));
        let mut lines: Vec<_> = labels.zip(&self.saturated).map(|(label, it)| format!("{label}: {it}.")).collect();
        let saturated_s = slow_time::saturated_s(&report.metrics);
        lines.extend((saturated_s > 0.0).then(|| format!("Saturated: the real machine behind slow time, for {saturated_s} s.")));
        if lines.is_empty() && !self.nodes.is_empty() {
            lines.push(
                if self.is_conclusive() { "No monitored resource saturated." } else { "Too few metrics samples to name a limit." }
                    .to_owned(),
            );
        }
        lines.extend(self.warnings.iter().map(|warning| format!("Warning: {warning}.")));
        lines
    }

    pub fn table(&self) -> Table<&NodeMetrics> {
        let mean_and_peak = |node: &NodeMetrics, decimals: usize, value: fn(&NodeSample) -> Option<f64>| {
            let values: Samples = node.samples.iter().filter_map(value).collect();
            if values.is_empty() { "–".to_owned() } else { format!("{:.decimals$} / {:.decimals$}", values.mean(), values.max()) }
        };
        let fullest_queue = |node: &NodeMetrics| {
            let fullest = node.samples.iter().max_by(|a, b| a.queue_percent.total_cmp(&b.queue_percent));
            fullest.map_or_else(|| "–".to_owned(), |it| format!("{} {:.0} %", it.queue, it.queue_percent))
        };
        Table::of(&self.nodes)
            .text("node (mean / peak)", |node| node.name())
            .text("release", |node| node.version.as_deref().unwrap_or("–"))
            .value("CPU %", |node| mean_and_peak(node, 0, |it| it.cpu_percent))
            .value("memory MiB", |node| mean_and_peak(node, 0, |it| Some((it.memory_bytes >> 20) as f64)))
            .value("lag ms", |node| mean_and_peak(node, 1, |it| Some(it.lag_ms)))
            .value("store ms", |node| mean_and_peak(node, 1, |it| Some(it.store_ms)))
            .text("fullest queue", fullest_queue)
    }
}

#[cfg(test)]
mod tests {
    use super::Resource::*;
    use super::*;

    /// Diagnoses a run of 20 s. `change` receives each second and its sample, which is otherwise that of an idle node.
    fn saturated(change: impl Fn(u32, &mut NodeSample)) -> Vec<(Resource, f64)> {
        let mut samples: Vec<_> = (1..30).map(|n| NodeSample { at_s: f64::from(n), io_workers: 2, ..NodeSample::default() }).collect();
        samples.iter_mut().for_each(|sample| change(sample.at_s as u32, sample));
        let report = RunReport { phases: vec![Phase { to_s: 20.0, ..Phase::default() }], ..RunReport::default() };
        let diagnosis =
            Diagnosis::new(&report, vec![NodeMetrics { samples, ..NodeMetrics::new(([127, 0, 0, 1], 9090).into()) }], Vec::new());
        diagnosis.saturated.iter().map(|it| (it.resource, it.at_s)).collect()
    }

    #[test]
    fn resources_are_listed_in_the_order_in_which_they_saturated() {
        let found = saturated(|n, it| {
            (it.store_ms, it.cpu_percent) = (f64::from(n * 10), Some(f64::from(n * 10)));
            (it.queue, it.queue_percent) = ("memory".to_owned(), f64::from(n * 10));
        });
        assert_eq!(found, [(Store, 5.0), (Memory, 8.0), (Cpu, 16.0)]);
    }

    #[test]
    fn a_node_that_stops_responding_is_named() {
        let warnings = |last_s: u32| {
            let samples = (1..=last_s).map(|n| NodeSample { at_s: f64::from(n), ..NodeSample::default() }).collect();
            let report = RunReport { phases: vec![Phase { to_s: 20.0, ..Phase::default() }], ..RunReport::default() };
            Diagnosis::new(&report, vec![NodeMetrics { samples, ..NodeMetrics::new(([127, 0, 0, 1], 9090).into()) }], Vec::new()).warnings
        };
        assert!(warnings(19).is_empty());
        assert!(warnings(7)[0].starts_with("127.0.0.1:9090 served no metrics from 7 to 20 s"));
    }

    #[test]
    fn spikes_and_the_audit_are_not_saturation() {
        assert_eq!(saturated(|n, it| it.store_ms = if n % 6 < 2 || n > 20 { 900.0 } else { 1.0 }), []);
    }

    #[test]
    fn slow_appends_on_a_starved_node_are_attributed_to_its_cpu() {
        assert_eq!(saturated(|_, it| (it.store_ms, it.lag_ms) = (120.0, 60.0)), [(Cpu, 1.0)]);
    }
}
