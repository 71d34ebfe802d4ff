//! Pure. A run's metrics in the Prometheus text format (version 0.0.4): counts and latencies by action, harness lag and node resource use.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use jiff::Timestamp;

use crate::measure::{ActionStats, Latencies, Tally};
use crate::report::Moment;
use crate::run::RunEvent;

/// Upper bounds of the histograms' buckets, in seconds. A quantile beyond the last bound would be shown as that bound, and an outage
/// delays posts for as long as it lasts.
const BUCKETS_S: &[f64] = &[
    0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 15.0, 20.0, 30.0, 45.0, 60.0, 120.0,
    300.0, 600.0, 1_800.0, 3_600.0,
];

type Count = fn(&ActionStats) -> u64;

/// Displays as the metrics page.
#[derive(Debug, Default)]
pub(crate) struct Exposition {
    /// The label that tells this run's series from those of other runs at the same address.
    run_label: String,
    /// Each phase's name and start, in seconds after `started_s`.
    phases: Vec<(String, f64)>,
    /// Unix time.
    started_s: f64,
    totals: Tally,
    latest: Moment,
    faults: BTreeMap<String, u64>,
    is_running: bool,
}

impl Exposition {
    pub fn new(scenario: &str, now: Timestamp) -> Self {
        Self { run_label: label("run", &format!("{} {scenario}", now.strftime("%Y-%m-%dT%H:%M:%SZ"))), ..Self::default() }
    }

    pub fn on_event(&mut self, event: &RunEvent, now: Timestamp) {
        match event {
            // A search starts once for each of its steps.
            RunEvent::Started { phases, .. } => {
                self.is_running = true;
                self.phases.clone_from(phases);
                self.started_s = now.as_millisecond() as f64 / 1e3;
                self.latest.at_s = 0.0;
            }
            RunEvent::Second(second) => {
                self.totals.merge(&second.1);
                self.latest = second.0.clone();
            }
            // A fault is counted when it starts, not again on recovery.
            RunEvent::Fault(fault) if fault.until_s.is_none() => *self.faults.entry(fault.name.clone()).or_default() += 1,
            RunEvent::Converging => self.is_running = false,
            _ => {}
        }
    }

    /// `labels` is empty or a comma-separated list.
    fn sample(&self, out: &mut Formatter<'_>, name: &str, labels: &str, value: impl Display) -> fmt::Result {
        let comma = if labels.is_empty() { "" } else { "," };
        writeln!(out, "{name}{{{}{comma}{labels}}} {value}", self.run_label)
    }

    fn write_actions(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let counters: [(&str, &str, Count); 4] = [
            ("hubbub_bench_actions_begun_total", "Actions sent or deliveries received.", |stats| stats.started),
            ("hubbub_bench_actions_done_total", "Actions completed or deliveries received.", |stats| stats.done),
            ("hubbub_bench_actions_refused_total", "Actions rejected permanently.", |stats| stats.refused),
            ("hubbub_bench_actions_put_off_total", "Actions rejected temporarily and retried.", |stats| stats.deferred),
        ];
        for (name, help, value) in counters {
            family_header(out, name, "counter", help)?;
            for (action, stats) in self.totals.named() {
                self.sample(out, name, &label("action", action), value(stats))?;
            }
        }
        family_header(out, "hubbub_bench_latency_seconds", "histogram", "Latency from an action's intended time to its completion.")?;
        for (action, stats) in self.totals.named().filter(|(_, stats)| stats.done > 0) {
            self.write_histogram(out, "hubbub_bench_latency_seconds", &label("action", action), &stats.from_intended)?;
        }
        family_header(out, "hubbub_bench_lag_seconds", "histogram", "Delay between an action's intended and actual send time.")?;
        self.write_histogram(out, "hubbub_bench_lag_seconds", "", &self.totals.lag)
    }

    fn write_histogram(&self, out: &mut Formatter<'_>, name: &str, labels: &str, latencies: &Latencies) -> fmt::Result {
        let comma = if labels.is_empty() { "" } else { "," };
        let bucket = format!("{name}_bucket");
        for bound in BUCKETS_S {
            self.sample(out, &bucket, &format!("{labels}{comma}le=\"{bound}\""), latencies.count_up_to((bound * 1e6).round() as u64))?;
        }
        let count = latencies.count();
        let sum = if latencies.is_empty() { 0.0 } else { latencies.mean() * count as f64 / 1e6 };
        self.sample(out, &bucket, &format!("{labels}{comma}le=\"+Inf\""), count)?;
        self.sample(out, &format!("{name}_sum"), labels, sum)?;
        self.sample(out, &format!("{name}_count"), labels, count)
    }

    fn write_progress(&self, out: &mut Formatter<'_>) -> fmt::Result {
        family_header(out, "hubbub_bench_faults_total", "counter", "Faults injected.")?;
        for (name, count) in &self.faults {
            self.sample(out, "hubbub_bench_faults_total", &label("fault", name), count)?;
        }
        let latest = &self.latest;
        // Earlier phases stay, so that one between two scrapes is seen. Of phases with one name, the latest counts.
        let begun: BTreeMap<_, _> = self.phases.iter().filter(|(_, start_s)| *start_s <= latest.at_s).cloned().collect();
        family_header(out, "hubbub_bench_phase_start_time_seconds", "gauge", "When each phase began, as Unix time.")?;
        for (name, start_s) in begun {
            self.sample(out, "hubbub_bench_phase_start_time_seconds", &label("phase", &name), self.started_s + start_s)?;
        }
        let gauges = [
            ("running", "1 while a phase is running.", f64::from(u8::from(self.is_running))),
            ("run_seconds", "Progress of the run.", latest.at_s),
            ("connections", "Open connections.", latest.connections as f64),
            ("unanswered", "Ordered requests in flight.", latest.unanswered as f64),
            ("broken_promises", "Integrity violations: lost, duplicated, reordered, unauthorised or other.", latest.violations as f64),
            ("processor_ratio", "CPU use of the busiest worker, as a fraction of one core.", latest.generator_cpu_percent / 100.0),
        ];
        for (name, help, value) in gauges {
            let name = format!("hubbub_bench_{name}");
            family_header(out, &name, "gauge", help)?;
            self.sample(out, &name, "", value)?;
        }
        Ok(())
    }

    fn write_nodes(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let nodes = || self.latest.nodes.iter().enumerate().map(|(index, node)| (label("node", &index.to_string()), node));
        family_header(out, "hubbub_bench_node_processor_ratio", "gauge", "CPU use per node, as a fraction of one core.")?;
        nodes().try_for_each(|(labels, node)| self.sample(out, "hubbub_bench_node_processor_ratio", &labels, node.cpu_percent / 100.0))?;
        family_header(out, "hubbub_bench_node_memory_bytes", "gauge", "Private memory, by node.")?;
        nodes().try_for_each(|(labels, node)| self.sample(out, "hubbub_bench_node_memory_bytes", &labels, node.memory_bytes))
    }
}

impl Display for Exposition {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        self.write_actions(out)?;
        self.write_progress(out)?;
        self.write_nodes(out)
    }
}

fn family_header(out: &mut Formatter<'_>, name: &str, kind: &str, help: &str) -> fmt::Result {
    writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}")
}

fn label(key: &str, value: &str) -> String {
    format!("{key}=\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

#[cfg(test)]
#[path = "exposition_tests.rs"]
mod tests;
