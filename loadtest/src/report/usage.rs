//! Pure. The work that the nodes did and what it cost them. The figures are the same for one node, a cluster and a running deployment.

use super::diagnosis::{NodeMetrics, SAMPLE_GAP_S_MAX};
use super::{Moment, Node, NodeMoment, RunReport};
use crate::measure::DELIVERY_ACTIONS;

/// The actions that post one message each.
const MESSAGE_ACTIONS: [&str; 6] = ["post", "server_post", "thread", "upload", "view", "viewer_post"];
const CONNECT_ACTIONS: [&str; 3] = ["connect", "resume", "viewer_resume"];

/// The totals of all nodes over some seconds of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Usage {
    pub seconds: f64,
    pub cpu_s: f64,
    /// The mean over the seconds, like `connections`.
    pub memory_bytes: f64,
    pub connections: f64,
    pub messages: u64,
    pub deliveries: u64,
    pub connects: u64,
}

impl Usage {
    pub fn of<'a>(seconds: impl IntoIterator<Item = &'a Moment>) -> Self {
        let mut usage = Self::default();
        for second in seconds {
            let count = |names: &[&str]| names.iter().filter_map(|name| second.actions.get(*name)).map(|it| it.count).sum::<u64>();
            usage.seconds += 1.0;
            usage.cpu_s += second.nodes.iter().map(|node| node.cpu_percent / 100.0).sum::<f64>();
            usage.memory_bytes += second.nodes.iter().map(|node| node.memory_bytes as f64).sum::<f64>();
            usage.connections += second.connections as f64;
            usage.messages += count(&MESSAGE_ACTIONS);
            usage.deliveries += count(&DELIVERY_ACTIONS);
            usage.connects += count(&CONNECT_ACTIONS);
        }
        usage.memory_bytes /= usage.seconds.max(1.0);
        usage.connections /= usage.seconds.max(1.0);
        usage
    }

    pub fn cpu_us_per_delivery(&self) -> Option<f64> {
        (self.deliveries > 0).then(|| self.cpu_s * 1e6 / self.deliveries as f64)
    }
}

impl RunReport {
    /// The seconds of the measured phases, or of all phases, in which the nodes were monitored.
    pub fn monitored_seconds(&self, all_phases: bool) -> Vec<&Moment> {
        let is_included = |second: &Moment| self.phases.iter().any(|phase| (all_phases || phase.measured) && phase.contains(second.at_s));
        self.timeline.iter().filter(|second| !second.nodes.is_empty() && is_included(second)).collect()
    }

    /// The totals of the measured phases.
    pub fn usage(&self) -> Usage {
        Usage::of(self.monitored_seconds(false))
    }

    /// Whether `server.nodes` describes processes on the load generator's machine, rather than what admin ports reported.
    pub(crate) fn has_local_nodes(&self) -> bool {
        self.server.nodes.iter().all(|node| node.cores.is_none())
    }

    /// Makes `server.nodes` and the timeline describe all monitored nodes, so that no reader depends on how they were monitored.
    pub(crate) fn complete_usage(&mut self) {
        if self.diagnosis.nodes.len() > self.server.nodes.len() {
            let nodes = &self.diagnosis.nodes;
            for second in &mut self.timeline {
                second.nodes = nodes.iter().map(|node| node.usage_at(second.at_s)).collect();
            }
            let seconds = self.monitored_seconds(true);
            let summaries = nodes.iter().enumerate().map(|(index, node)| node.summary(cpu_us(&seconds, index)));
            self.server.nodes = summaries.collect();
        }
        let deliveries = self.usage().deliveries;
        if deliveries > 0 {
            let seconds = self.monitored_seconds(false);
            let shares: Vec<_> = (0..self.server.nodes.len()).map(|index| cpu_us(&seconds, index) / deliveries as f64).collect();
            for (node, share) in self.server.nodes.iter_mut().zip(shares) {
                node.cpu_us_per_delivery = Some(share);
            }
        }
    }
}

fn cpu_us(seconds: &[&Moment], node: usize) -> f64 {
    seconds.iter().filter_map(|second| second.nodes.get(node)).map(|node| node.cpu_percent * 10_000.0).sum()
}

impl NodeMetrics {
    /// The usage in the second that ends at `at_s`. It is zero while the node serves no metrics, like that of a process that has exited.
    fn usage_at(&self, at_s: f64) -> NodeMoment {
        // The last second may end before its sample is taken.
        let last_s = self.samples.last().map_or(0.0, |sample| sample.at_s);
        let from_s = if at_s - last_s < 2.0 { last_s.min(at_s - 0.5) } else { at_s - 0.5 };
        let later = &self.samples[self.samples.partition_point(|sample| sample.at_s < from_s)..];
        let Some(sample) = later.first().filter(|sample| sample.at_s - at_s < SAMPLE_GAP_S_MAX) else { return NodeMoment::default() };
        let cpu_percent = later.iter().find_map(|sample| sample.cpu_percent).unwrap_or(0.0);
        NodeMoment { cpu_percent, memory_bytes: sample.memory_bytes }
    }

    fn summary(&self, cpu_us: f64) -> Node {
        let memory = || self.samples.iter().map(|sample| sample.memory_bytes);
        Node {
            name: self.name(),
            cpu_us: cpu_us as u64,
            cpu_us_per_delivery: None,
            memory_bytes_before: self.memory_bytes_before.or_else(|| memory().next()).unwrap_or(0),
            memory_bytes_max: memory().max().unwrap_or(0),
            cores: Some(self.samples.first().map_or(0, |sample| sample.io_workers)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::diagnosis::NodeSample;
    use crate::report::{Phase, SecondLatency};

    /// A run with 2 s of warm-up and 8 measured seconds, whose `nodes` share one core and 6,000 bytes.
    fn run(nodes: u8, is_local: bool) -> RunReport {
        let share = NodeMoment { cpu_percent: 100.0 / f64::from(nodes), memory_bytes: 6_000 / u64::from(nodes) };
        let local = if is_local { usize::from(nodes) } else { 0 };
        let actions = [("post", 5), ("server_post", 5), ("deliver", 90), ("replay", 10), ("resume", 1)];
        let actions = actions.map(|(name, count)| (name.to_owned(), SecondLatency { count, ..SecondLatency::default() }));
        let second =
            |at: u32| Moment { at_s: at.into(), actions: actions.clone().into(), nodes: vec![share.clone(); local], ..Moment::default() };
        let mut report = RunReport {
            phases: vec![Phase { to_s: 2.0, ..Phase::default() }, Phase { from_s: 2.0, to_s: 10.0, measured: true, ..Phase::default() }],
            timeline: (1..=11).map(second).collect(),
            ..RunReport::default()
        };
        report.server.nodes = vec![Node::default(); local];
        let sample = |at: u32| NodeSample {
            at_s: f64::from(at) + 0.02,
            cpu_percent: (at > 4).then_some(share.cpu_percent),
            memory_bytes: share.memory_bytes,
            ..NodeSample::default()
        };
        let sampled = |host| NodeMetrics { samples: (1..10).map(sample).collect(), ..NodeMetrics::new(([127, 0, 0, host], 9090).into()) };
        report.diagnosis.nodes = (0..nodes).map(sampled).collect();
        report
    }

    #[test]
    fn a_node_a_cluster_and_a_deployment_have_the_same_figures() {
        for (nodes, is_local) in [(1, true), (4, true), (1, false), (4, false)] {
            // Earlier releases stored the samples of a deployment like this.
            let report = RunReport::parse(&run(nodes, is_local).to_json().unwrap()).unwrap();
            let expected =
                Usage { seconds: 8.0, cpu_s: 8.0, memory_bytes: 6_000.0, connections: 0.0, messages: 80, deliveries: 800, connects: 8 };
            assert_eq!(report.usage(), expected, "{nodes} nodes, local: {is_local}");
            let shares = report.server.nodes.iter().filter_map(|node| node.cpu_us_per_delivery);
            assert_eq!((shares.sum::<f64>(), report.has_local_nodes()), (10_000.0, is_local));
        }
    }

    #[test]
    fn a_node_uses_nothing_after_its_metrics_have_ended() {
        let mut report = run(1, false);
        report.diagnosis.nodes[0].samples.truncate(5);
        report.complete_usage();
        assert_eq!(report.usage().cpu_s, 5.0);
    }
}
