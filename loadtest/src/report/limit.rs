//! Pure. Determines whether a run reached the node's limit or only its offered load. `capacity` searches for the limit.

use super::{Action, Phase, RunReport, slow_time};
use crate::measure::DELIVERY_ACTIONS;

/// A percentage of all the machine's cores.
const SATURATED_CPU_PERCENT: f64 = 90.0;
/// A smaller share of deferred requests is treated as noise.
const DEFERRED_PERCENT_MIN: f64 = 1.0;
/// A median post latency above this means that requests were queueing.
const QUEUED_LATENCY_US: u64 = 1_000_000;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Limit {
    /// The node handled the offered load with capacity to spare.
    NotReached,
    /// The node deferred requests because of its configured limits or because of overload.
    Deferred { percent: f64 },
    /// The node and the load generator together saturated all cores.
    Full,
    /// Requests queued up faster than the node handled them.
    Behind,
}

impl Limit {
    pub fn of(report: &RunReport) -> Self {
        let post = report.action("post");
        let percent = deferred_percent(&report.actions);
        // A lost connection also defers requests, which says nothing about a limit.
        if percent >= DEFERRED_PERCENT_MIN && !has_measured_fault(report) {
            Self::Deferred { percent }
        } else if busy_percent(report) >= SATURATED_CPU_PERCENT || slow_time::saturated_s(&report.metrics) > 0.0 {
            Self::Full
        } else if post.and_then(|post| post.from_intended.as_ref()).is_some_and(|latency| latency.p50_us > QUEUED_LATENCY_US) {
            Self::Behind
        } else {
            Self::NotReached
        }
    }

    /// Returns the clause that ends the summary sentence.
    pub fn text(self) -> String {
        match self {
            Self::NotReached => "this is the offered load, not the node's limit".to_owned(),
            Self::Deferred { percent } => format!("the node was saturated and deferred {percent:.0} % of requests"),
            Self::Full => "this is near the limit on this machine: all cores were busy".to_owned(),
            Self::Behind => "this is the node's limit: further requests were queued".to_owned(),
        }
    }
}

fn deferred_percent(actions: &[Action]) -> f64 {
    // Connection attempts are not requests.
    let (deferred, total) =
        actions.iter().filter(|it| it.name != "connect").fold((0, 0), |(deferred, total), it| (deferred + it.deferred, total + it.count));
    // Deliveries are not requests either.
    let delivered: u64 = actions.iter().filter(|it| DELIVERY_ACTIONS.contains(&it.name.as_str())).map(|it| it.count).sum();
    deferred as f64 * 100.0 / (total - delivered).max(1) as f64
}

fn is_measured(phases: &[Phase], at_s: f64) -> bool {
    phases.iter().any(|phase| phase.measured && (phase.from_s..phase.to_s).contains(&at_s))
}

fn has_measured_fault(report: &RunReport) -> bool {
    report.faults.iter().any(|fault| is_measured(&report.phases, fault.at_s))
}

/// The mean CPU use of the nodes and the busiest worker over the measured phases, as a percentage of all cores.
fn busy_percent(report: &RunReport) -> f64 {
    // A sample covers the second that ends at `at_s`.
    let measured = report.timeline.iter().filter(|it| !it.nodes.is_empty() && is_measured(&report.phases, it.at_s - 0.5));
    let used = measured.map(|it| it.generator_cpu_percent + it.nodes.iter().map(|node| node.cpu_percent).sum::<f64>());
    let (sum, count) = used.fold((0.0, 0u32), |(sum, count), percent| (sum + percent, count + 1));
    sum / f64::from(count.max(1) * report.machine.processors.max(1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::{ActionKind, Tally};
    use crate::report::{Fault, Machine, Moment, NodeMoment};

    /// Builds a report that is measured from 1 to 3 s on two cores.
    fn report(post_us: u64, deferred: u64, cpu_percent: f64) -> RunReport {
        let mut tally = Tally::default();
        for _ in 0..100 {
            tally.record_start(ActionKind::Post);
            tally.record_done(ActionKind::Post, post_us, post_us);
            tally.record_done(ActionKind::Deliver, post_us, post_us);
        }
        tally.of_mut(ActionKind::Post).deferred = deferred;
        let phase = |from_s, to_s, measured| Phase { from_s, to_s, measured, ..Phase::default() };
        let moment = |at_s, cpu_percent| Moment { at_s, nodes: vec![NodeMoment { cpu_percent, memory_bytes: 0 }], ..Moment::default() };
        RunReport {
            machine: Machine { processors: 2, ..Machine::default() },
            phases: vec![phase(0.0, 1.0, false), phase(1.0, 3.0, true)],
            timeline: vec![moment(1.0, 200.0), moment(2.0, cpu_percent), moment(3.0, cpu_percent), moment(4.0, 200.0)],
            actions: tally.actions(2.0),
            ..RunReport::default()
        }
    }

    #[test]
    fn limit_is_reported_only_when_the_node_cannot_keep_up() {
        assert_eq!(Limit::of(&report(1_000, 0, 60.0)), Limit::NotReached);
        assert_eq!(Limit::of(&report(1_000, 20, 60.0)), Limit::Deferred { percent: 20.0 });
        assert_eq!(Limit::of(&report(1_000, 0, 190.0)), Limit::Full);
        assert_eq!(Limit::of(&report(2_000_000, 0, 60.0)), Limit::Behind);
    }

    #[test]
    fn deferrals_during_a_fault_do_not_indicate_a_limit() {
        let mut with_fault = report(1_000, 20, 60.0);
        with_fault.faults = vec![Fault { at_s: 2.0, ..Fault::default() }];
        assert_eq!(Limit::of(&with_fault), Limit::NotReached);
    }
}
