//! Pure. Names what limited an interval of a run. Every command and every output uses this one answer.

use std::fmt;

use super::diagnosis::{self, Saturation, USED_PERCENT_MAX};
use super::{Action, Moment, Phase, RunReport, Threshold, metric, slow_time};
use crate::measure::Samples;

/// A smaller share of temporary refusals is treated as noise.
const SHED_PERCENT_MIN: f64 = 1.0;
/// With a higher median, posts were waiting somewhere, even if no threshold says so.
const QUEUED_LATENCY_US: u64 = 1_000_000;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Culprit {
    /// A threshold names an action that nobody attempted.
    Scenario {
        action: String,
    },
    Generator {
        lag_ms: f64,
        cpu_percent: f64,
    },
    /// The real machine behind slow time. The nodes' metrics are in virtual time, and may not show that it was saturated.
    RealMachine,
    /// The server refused requests permanently.
    Refusals {
        action: String,
        count: u64,
    },
    Fault {
        name: String,
        at_s: f64,
    },
    /// A node served no metrics from `at_s` on.
    NodeDown {
        node: String,
        at_s: f64,
    },
    Resource(Saturation),
    /// The server refused requests temporarily.
    Shedding {
        percent: f64,
    },
    Disconnects(u64),
    /// The CPU of the load generator's machine, which any nodes on it share.
    Machine {
        percent: f64,
    },
    Unknown {
        has_node_metrics: bool,
    },
}

impl Culprit {
    /// What limited a run that passed, or `None` if the nodes handled the offered load with capacity to spare.
    pub fn of_load(report: &RunReport) -> Option<Self> {
        let interval = report.measured();
        let post = report.action("post").and_then(|post| post.from_intended.as_ref());
        let is_queueing = post.is_some_and(|latency| latency.p50_us > QUEUED_LATENCY_US);
        real_machine(report)
            .or_else(|| resource(report, &interval).map(Self::Resource))
            .or_else(|| shedding(report, &interval))
            .or_else(|| machine(report, &interval))
            .or_else(|| is_queueing.then(|| unknown(report)))
    }

    /// Why `interval` failed. `missed` is empty if it failed for another reason than its thresholds.
    pub fn of_failure(report: &RunReport, interval: &Phase, missed: &[Threshold]) -> Self {
        let is_open = !missed.is_empty() && missed.iter().all(Threshold::is_open);
        let generator = Self::Generator { lag_ms: interval.lag_p99_us as f64 / 1000.0, cpu_percent: interval.generator_cpu_percent };
        unused_action(interval, missed)
            .or_else(|| real_machine(report))
            .or_else(|| is_open.then_some(generator))
            .or_else(|| refusals(interval, missed))
            .or_else(|| first_event(report, interval))
            .or_else(|| shedding(report, interval))
            .or_else(|| (interval.disconnects > 0).then_some(Self::Disconnects(interval.disconnects)))
            .or_else(|| machine(report, interval))
            .unwrap_or_else(|| unknown(report))
    }
}

/// Applies if every miss is about such an action. Live deliveries are excluded, because a failed server also leaves none.
fn unused_action(interval: &Phase, missed: &[Threshold]) -> Option<Culprit> {
    let actions: Vec<_> = missed.iter().filter_map(|threshold| threshold.name.split('.').next()).collect();
    let is_used = |name: &&str| {
        ["all", "disconnects", "deliver", "viewer_deliver"].contains(name) || interval.actions.iter().any(|action| action.name == *name)
    };
    let first = actions.first().filter(|_| !actions.iter().any(is_used))?;
    Some(Culprit::Scenario { action: (*first).to_owned() })
}

fn real_machine(report: &RunReport) -> Option<Culprit> {
    (slow_time::saturated_s(&report.metrics) > 0.0).then_some(Culprit::RealMachine)
}

fn unknown(report: &RunReport) -> Culprit {
    Culprit::Unknown { has_node_metrics: report.diagnosis.is_conclusive() }
}

/// Applies if only error rates were missed, and most errors were permanent.
fn refusals(interval: &Phase, missed: &[Threshold]) -> Option<Culprit> {
    let is_about_errors = missed.iter().all(|threshold| threshold.name.ends_with("_percent"));
    let worst = interval.actions.iter().max_by_key(|action| action.errors())?;
    (is_about_errors && worst.refused > worst.deferred).then(|| Culprit::Refusals { action: worst.name.clone(), count: worst.refused })
}

fn resource(report: &RunReport, interval: &Phase) -> Option<Saturation> {
    diagnosis::saturations(&report.diagnosis.nodes, &report.timeline, interval).into_iter().next()
}

/// The earliest of a node fault, a node that disappeared and a saturated resource, because each of them can cause the later ones.
fn first_event(report: &RunReport, interval: &Phase) -> Option<Culprit> {
    let fault = report.faults.iter().find(|fault| fault.until_s.is_some_and(|until_s| interval.overlaps(fault.at_s, until_s)));
    let saturation = resource(report, interval);
    // A gap starts at the last sample before it, so it must not outrank the fault that caused it.
    let nodes = report.diagnosis.nodes.iter().filter(|_| fault.is_none());
    let gaps = nodes.filter_map(|node| {
        let (at_s, _) = node.gaps(report.duration_s()).find(|(from_s, to_s)| interval.overlaps(*from_s, *to_s))?;
        Some((at_s + 1.0, Culprit::NodeDown { node: node.name(), at_s }))
    });
    let faults = fault.into_iter().map(|fault| (fault.at_s, Culprit::Fault { name: fault.name.clone(), at_s: fault.at_s }));
    let events = faults.chain(gaps).chain(saturation.map(|it| (it.at_s, Culprit::Resource(it))));
    events.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, culprit)| culprit)
}

fn shedding(report: &RunReport, interval: &Phase) -> Option<Culprit> {
    let percent = metric::percent("all", &interval.actions, Action::shed)?;
    // During a fault, a node refuses requests without being at a limit.
    let has_fault = report.faults.iter().any(|fault| interval.overlaps(fault.at_s, fault.until_s.unwrap_or(fault.at_s)));
    (percent >= SHED_PERCENT_MIN && !has_fault && interval.disconnects == 0).then_some(Culprit::Shedding { percent })
}

fn machine(report: &RunReport, interval: &Phase) -> Option<Culprit> {
    let has_local_nodes = report.has_local_nodes();
    // In a container, the machine's own figure includes cores that the run cannot use.
    let used_percent = |second: &Moment| {
        let nodes: f64 = second.nodes.iter().filter(|_| has_local_nodes).map(|node| node.cpu_percent).sum();
        ((nodes + second.generator_cpu_percent) / f64::from(report.machine.processors.max(1))).max(second.machine_cpu_percent)
    };
    let used: Samples = report.timeline.iter().filter(|second| interval.contains(second.at_s)).map(used_percent).collect();
    (!used.is_empty() && used.mean() >= USED_PERCENT_MAX).then(|| Culprit::Machine { percent: used.mean().min(100.0) })
}

/// A clause that can end a sentence.
impl fmt::Display for Culprit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Scenario { action } => write!(f, "no `{action}` was attempted, so check the scenario"),
            Self::Generator { lag_ms, cpu_percent } => write!(
                f,
                "the load generator fell behind (lag p99 {lag_ms:.1} ms, {cpu_percent:.0} % of a core), so give it more workers or cores"
            ),
            Self::RealMachine => f.write_str("the real machine behind slow time was saturated"),
            Self::Refusals { action, count } => write!(f, "the server permanently refused {count} `{action}` requests"),
            Self::Fault { name, at_s } => write!(f, "the fault `{name}` was injected at {at_s:.0} s"),
            Self::NodeDown { node, at_s } => write!(f, "{node} stopped responding at {at_s:.0} s"),
            Self::Resource(saturation) => write!(f, "the first to saturate was {saturation}"),
            Self::Shedding { percent } => write!(f, "the server temporarily refused {percent:.0} % of requests"),
            Self::Disconnects(count) => write!(f, "{count} connections were lost without a planned cause"),
            Self::Machine { percent } => write!(f, "the CPU of the load generator's machine was {percent:.0} % busy, with any nodes on it"),
            Self::Unknown { has_node_metrics: true } => f.write_str("no monitored resource saturated, so check the network and any proxy"),
            Self::Unknown { has_node_metrics: false } => f.write_str("the cause is unknown without the nodes' metrics (--admin)"),
        }
    }
}
