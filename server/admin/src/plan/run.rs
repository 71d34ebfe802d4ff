//! Pure. Converts a `hubbub-bench --json` report to per-node measurements. Only the fields needed for that are parsed.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::core::{Interval, Machine, Measurements};

/// The kernel counts CPU time in hundredths of a second, which is negligible over this many seconds.
const INTERVAL_S: usize = 5;
/// The actions that each store one message, those that each deliver one, and those that each complete an initial sync.
const MESSAGES: &[&str] = &["post", "server_post", "thread", "upload", "view", "viewer_post"];
const DELIVERIES: &[&str] = &["deliver", "replay", "viewer_deliver", "viewer_replay"];
const CONNECTS: &[&str] = &["connect", "resume", "viewer_resume"];

#[derive(Deserialize)]
struct Report {
    machine: ReportMachine,
    server: Server,
    phases: Vec<Phase>,
    timeline: Vec<Sample>,
    #[serde(default)]
    diagnosis: Diagnosis,
}

#[derive(Default, Deserialize)]
struct Diagnosis {
    nodes: Vec<NodeMetrics>,
}

#[derive(Deserialize)]
struct NodeMetrics {
    samples: Vec<NodeSize>,
}

/// What a node reports about its own resources, or 0.
#[derive(Deserialize)]
struct NodeSize {
    io_workers: u32,
    #[serde(default)]
    memory_limit_bytes: u64,
}

impl Report {
    /// Returns the size of the smallest node. The harness's machine stands in for what the nodes did not report.
    fn node_machine(&self) -> Machine {
        let sizes = || self.diagnosis.nodes.iter().flat_map(|node| &node.samples);
        let processors = sizes().map(|size| size.io_workers).filter(|count| *count > 0).min();
        let memory_bytes = sizes().map(|size| size.memory_limit_bytes).filter(|bytes| *bytes > 0).min();
        Machine {
            processors: processors.unwrap_or(self.machine.processors).into(),
            memory_bytes: memory_bytes.unwrap_or(self.machine.memory_bytes) as f64,
        }
    }
}

#[derive(Deserialize)]
struct ReportMachine {
    processors: u32,
    memory_bytes: u64,
}

#[derive(Deserialize)]
struct Server {
    nodes: Vec<Node>,
}

#[derive(Deserialize)]
struct Node {
    #[serde(default)]
    memory_bytes_before: u64,
}

#[derive(Deserialize)]
struct Phase {
    from_s: f64,
    to_s: f64,
    measured: bool,
}

/// One second of the run, ending at `at_s`.
#[derive(Deserialize)]
struct Sample {
    at_s: f64,
    actions: BTreeMap<String, ActionCount>,
    connections: u64,
    nodes: Vec<NodeSample>,
}

#[derive(Deserialize)]
struct ActionCount {
    count: u64,
}

#[derive(Deserialize)]
struct NodeSample {
    cpu_percent: f64,
    memory_bytes: u64,
}

/// `all_phases` includes the phases that the run did not measure, which are still useful data.
pub fn read(text: &[u8], all_phases: bool) -> Result<Measurements, String> {
    let report: Report = serde_json::from_slice(text).map_err(|error| format!("not a `hubbub-bench --json` report: {error}"))?;
    let nodes = report.server.nodes.len();
    // Earlier harnesses recorded the usage of local processes only, which may be a proxy or just one of the nodes.
    if report.diagnosis.nodes.len() > nodes {
        return Err("the report lacks the usage of the --admin nodes; repeat the run with this release's hubbub-bench".into());
    }
    if nodes == 0 {
        return Err("the report has no node resource usage; run hubbub-bench with --admin or --start".into());
    }
    let baseline_bytes = report.server.nodes.iter().map(|node| node.memory_bytes_before as f64).sum::<f64>() / nodes as f64;
    let is_included =
        |at_s: f64| report.phases.iter().any(|phase| (all_phases || phase.measured) && at_s > phase.from_s && at_s <= phase.to_s);
    let samples: Vec<&Sample> = report.timeline.iter().filter(|sample| is_included(sample.at_s) && sample.nodes.len() == nodes).collect();
    Ok(Measurements {
        machine: report.node_machine(),
        nodes: nodes as u32,
        baseline_bytes,
        intervals: samples.chunks(INTERVAL_S).map(|samples| interval(samples, baseline_bytes)).collect(),
        stored: None,
    })
}

/// Returns one node's share, assuming that the running nodes share the load evenly.
fn interval(samples: &[&Sample], baseline_bytes: f64) -> Interval {
    let seconds = samples.len() as f64;
    let running = |sample: &Sample| sample.nodes.iter().filter(|node| node.memory_bytes > 0).count().max(1) as f64;
    let sum = |of: &dyn Fn(&Sample) -> f64| samples.iter().map(|sample| of(sample) / running(sample)).sum::<f64>();
    let count = |names: &[&str]| {
        sum(&|sample| names.iter().filter_map(|name| sample.actions.get(*name)).map(|action| action.count as f64).sum::<f64>())
    };
    let memory_bytes = sum(&|sample| sample.nodes.iter().map(|node| node.memory_bytes as f64).sum()) / seconds;
    Interval {
        seconds,
        cpu_s: sum(&|sample| sample.nodes.iter().map(|node| node.cpu_percent / 100.0).sum()),
        messages: count(MESSAGES),
        deliveries: count(DELIVERIES),
        initial_syncs: count(CONNECTS),
        connections: sum(&|sample| sample.connections as f64) / seconds,
        grown_bytes: (memory_bytes - baseline_bytes).max(0.0),
        store_bytes: 0.0,
    }
}

#[cfg(test)]
mod tests {
    use loadtest::report::{self, RunReport};

    use super::*;

    /// Builds a report with the harness's own types: two seconds of warm-up, then six measured seconds.
    fn report(nodes: usize) -> Vec<u8> {
        let action = |count| report::SecondLatency { count, ..report::SecondLatency::default() };
        let sample = |at: u32| report::Moment {
            at_s: at.into(),
            actions: [("post", 8), ("server_post", 6), ("thread", 4), ("upload", 2), ("deliver", 180), ("replay", 20), ("connect", 2)]
                .map(|(name, count)| (name.into(), action(count)))
                .into(),
            connections: 100,
            nodes: vec![report::NodeMoment { cpu_percent: 50.0, memory_bytes: 3_000 }; nodes],
            ..report::Moment::default()
        };
        let phase = |from_s, to_s, measured| report::Phase { from_s, to_s, measured, ..report::Phase::default() };
        let report = RunReport {
            machine: report::Machine { processors: 4, memory_bytes: 1 << 30, ..report::Machine::default() },
            server: report::Server {
                nodes: vec![report::Node { memory_bytes_before: 1_000, ..report::Node::default() }; nodes],
                ..report::Server::default()
            },
            phases: vec![phase(0.0, 2.0, false), phase(2.0, 8.0, true)],
            timeline: (1..=9).map(sample).collect(),
            ..RunReport::default()
        };
        serde_json::to_vec(&report).unwrap()
    }

    #[test]
    fn harness_report_converts_to_per_node_intervals() {
        let measured = read(&report(2), true).unwrap();
        let seconds: Vec<_> = measured.intervals.iter().map(|it| it.seconds).collect();
        assert_eq!((measured.nodes, measured.machine.processors, seconds), (2, 4.0, vec![5.0, 3.0]));
        let first = Interval {
            seconds: 5.0,
            cpu_s: 2.5,
            messages: 50.0,
            deliveries: 500.0,
            initial_syncs: 5.0,
            connections: 50.0,
            grown_bytes: 2_000.0,
            store_bytes: 0.0,
        };
        assert_eq!(measured.intervals[0], first);
        assert_eq!(read(&report(2), false).unwrap().intervals.iter().map(|it| it.seconds).sum::<f64>(), 6.0);
    }

    #[test]
    fn work_is_counted_as_the_harness_counts_it_and_divided_among_the_running_nodes() {
        let mut run: RunReport = serde_json::from_slice(&report(3)).unwrap();
        let others = ["view", "viewer_post", "viewer_deliver", "viewer_replay", "resume", "viewer_resume", "typing"];
        for second in &mut run.timeline {
            second.actions.extend(others.map(|name| (name.to_owned(), report::SecondLatency { count: 2, ..Default::default() })));
            second.nodes[0] = report::NodeMoment::default();
        }
        let intervals = read(&serde_json::to_vec(&run).unwrap(), false).unwrap().intervals;
        let total = |of: fn(&Interval) -> f64| 2.0 * intervals.iter().map(of).sum::<f64>();
        let usage = run.usage();
        let counted = [total(|it| it.cpu_s), total(|it| it.messages), total(|it| it.deliveries), total(|it| it.initial_syncs)];
        assert_eq!(counted, [usage.cpu_s, usage.messages as f64, usage.deliveries as f64, usage.connects as f64]);
    }

    #[test]
    fn nodes_have_the_size_that_they_report() {
        let sample = serde_json::json!({ "io_workers": 16, "memory_limit_bytes": 1u64 << 35 });
        let mut json: serde_json::Value = serde_json::from_slice(&report(1)).unwrap();
        json["diagnosis"]["nodes"] = serde_json::json!([{ "samples": [sample] }]);
        let machine = read(&serde_json::to_vec(&json).unwrap(), true).unwrap().machine;
        assert_eq!(machine, Machine { processors: 16.0, memory_bytes: (1u64 << 35) as f64 });
    }

    #[test]
    fn report_with_the_usage_of_only_some_nodes_is_refused() {
        for local_nodes in [0, 1] {
            let mut json: serde_json::Value = serde_json::from_slice(&report(local_nodes)).unwrap();
            json["diagnosis"]["nodes"] = serde_json::json!([{ "samples": [] }, { "samples": [] }]);
            assert!(read(&serde_json::to_vec(&json).unwrap(), true).unwrap_err().contains("repeat the run"));
        }
    }

    #[test]
    fn report_without_node_usage_gives_an_actionable_error() {
        assert!(read(&report(0), true).unwrap_err().ends_with("run hubbub-bench with --admin or --start"));
        assert!(read(b"{}", true).is_err());
    }
}
