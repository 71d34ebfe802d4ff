//! Pure. A run's metrics in the Prometheus text format (version 0.0.4): counts and latencies by action, harness lag and node resource use.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use crate::measure::{ActionStats, Latencies, Tally};
use crate::report::Moment;
use crate::run::RunEvent;

/// Upper bounds of the histograms' buckets, in microseconds.
const BUCKETS_US: [u64; 15] =
    [250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000, 2_500_000, 5_000_000, 10_000_000];

type Count = fn(&ActionStats) -> u64;

#[derive(Debug, Default)]
pub(crate) struct Exposition {
    totals: Tally,
    latest: Moment,
    faults: BTreeMap<String, u64>,
    is_running: bool,
}

impl Exposition {
    pub fn on_event(&mut self, event: &RunEvent) {
        match event {
            RunEvent::Started { .. } => self.is_running = true,
            RunEvent::Second(second) => {
                self.totals.merge(&second.1);
                self.latest = second.0.clone();
            }
            // A fault is counted when it starts, not again on recovery.
            RunEvent::Fault(fault) if fault.until_s.is_none() => *self.faults.entry(fault.name.clone()).or_default() += 1,
            RunEvent::Converging => self.is_running = false,
            RunEvent::Fault(_) | RunEvent::Preparing { .. } | RunEvent::Instruction(_) | RunEvent::Auditing => {}
        }
    }

    pub fn text(&self) -> String {
        let mut out = String::new();
        // Writing to a `String` cannot fail.
        self.write(&mut out).ok();
        out
    }

    fn write(&self, out: &mut String) -> fmt::Result {
        let counters: [(&str, &str, Count); 4] = [
            ("begun", "Actions sent or deliveries received.", |stats| stats.started),
            ("done", "Actions completed or deliveries received.", |stats| stats.done),
            ("refused", "Actions rejected permanently.", |stats| stats.refused),
            ("put_off", "Actions rejected temporarily and retried.", |stats| stats.deferred),
        ];
        for (name, help, value) in counters {
            family_header(out, &format!("hubbub_bench_actions_{name}_total"), "counter", help)?;
            for (action, stats) in self.totals.named() {
                writeln!(out, "hubbub_bench_actions_{name}_total{{action=\"{action}\"}} {}", value(stats))?;
            }
        }
        family_header(out, "hubbub_bench_latency_seconds", "histogram", "Latency from an action's intended time to its completion.")?;
        for (action, stats) in self.totals.named().filter(|(_, stats)| stats.done > 0) {
            histogram(out, "hubbub_bench_latency_seconds", &format!("action=\"{action}\""), &stats.from_intended)?;
        }
        family_header(out, "hubbub_bench_lag_seconds", "histogram", "Delay between an action's intended and actual send time.")?;
        histogram(out, "hubbub_bench_lag_seconds", "", &self.totals.lag)?;
        self.write_gauges(out)
    }

    fn write_gauges(&self, out: &mut String) -> fmt::Result {
        family_header(out, "hubbub_bench_faults_total", "counter", "Faults injected.")?;
        for (name, count) in &self.faults {
            writeln!(out, "hubbub_bench_faults_total{{fault=\"{}\"}} {count}", escape_label(name))?;
        }
        let latest = &self.latest;
        let gauges = [
            ("running", "1 while a phase is running.", f64::from(u8::from(self.is_running))),
            ("run_seconds", "Progress of the run.", latest.at_s),
            ("connections", "Open connections.", latest.connections as f64),
            ("unanswered", "Ordered requests in flight.", latest.unanswered as f64),
            ("broken_promises", "Integrity violations: lost, duplicated, reordered, unauthorised or other.", latest.violations as f64),
            ("processor_ratio", "CPU use of the busiest worker, as a fraction of one core.", latest.generator_cpu_percent / 100.0),
        ];
        for (name, help, value) in gauges {
            family_header(out, &format!("hubbub_bench_{name}"), "gauge", help)?;
            writeln!(out, "hubbub_bench_{name} {value}")?;
        }
        family_header(out, "hubbub_bench_node_processor_ratio", "gauge", "CPU use per node, as a fraction of one core.")?;
        for (index, node) in latest.nodes.iter().enumerate() {
            writeln!(out, "hubbub_bench_node_processor_ratio{{node=\"{index}\"}} {}", node.cpu_percent / 100.0)?;
        }
        family_header(out, "hubbub_bench_node_memory_bytes", "gauge", "Private memory, by node.")?;
        for (index, node) in latest.nodes.iter().enumerate() {
            writeln!(out, "hubbub_bench_node_memory_bytes{{node=\"{index}\"}} {}", node.memory_bytes)?;
        }
        Ok(())
    }
}

fn family_header(out: &mut String, name: &str, kind: &str, help: &str) -> fmt::Result {
    writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}")
}

fn histogram(out: &mut String, name: &str, label: &str, latencies: &Latencies) -> fmt::Result {
    let comma = if label.is_empty() { "" } else { "," };
    for us in BUCKETS_US {
        writeln!(out, "{name}_bucket{{{label}{comma}le=\"{}\"}} {}", us as f64 / 1e6, latencies.count_up_to(us))?;
    }
    let count = latencies.count();
    let sum = if latencies.is_empty() { 0.0 } else { latencies.mean() * latencies.count() as f64 / 1e6 };
    writeln!(out, "{name}_bucket{{{label}{comma}le=\"+Inf\"}} {count}")?;
    let labels = if label.is_empty() { String::new() } else { format!("{{{label}}}") };
    writeln!(out, "{name}_sum{labels} {sum}\n{name}_count{labels} {count}")
}

fn escape_label(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

#[cfg(test)]
#[path = "exposition_tests.rs"]
mod tests;
