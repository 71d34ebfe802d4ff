//! The hold of `user-memory --failover`: a measured phase with all users connected, before the node is killed.

use std::time::Duration;

use tokio::time::sleep;

use crate::measure::Latencies;
use crate::report::RunReport;
use crate::run::MonitoredNode;
use crate::scenario::{Phase, Scenario, Span};

const PHASE: &str = "hold";

/// Inserts the phase before the last one, and delays the faults, which all fall in that.
pub fn insert_phase(scenario: &mut Scenario, duration: Span) {
    let phase = Phase { name: PHASE.to_owned(), lasts: duration, load: 1.0, load_to: None, measured: true };
    scenario.phase.insert(scenario.phase.len().saturating_sub(1), phase);
    for fault in &mut scenario.fault {
        fault.at = Span::from_us(fault.at.us() + duration.us());
    }
}

/// Waits for `duration`, and returns how far the Raft term that `node` knows has risen meanwhile. `None` if the node did not respond.
pub async fn count_elections(node: &MonitoredNode, duration: Duration) -> Option<f64> {
    let term = async || node.process().await.ok()?.metric("hubbub_cluster_group_term").await.ok();
    let (before, ()) = tokio::join!(term(), sleep(duration));
    Some(term().await? - before?)
}

/// The latencies of the deliveries during the hold, over all batches.
pub fn deliveries(reports: &[RunReport]) -> Latencies {
    let phases = reports.iter().flat_map(|report| &report.phases).filter(|phase| phase.name == PHASE);
    let actions = phases.flat_map(|phase| &phase.actions).filter(|action| action.name == "deliver");
    let mut all = Latencies::default();
    for latencies in actions.filter_map(|action| Latencies::from_hdr(&action.from_intended.as_ref()?.hdr)) {
        all.merge(&latencies);
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report;
    use crate::scenario::built_in;

    #[test]
    fn the_kill_follows_the_hold() {
        let mut scenario = built_in("crowd").unwrap();
        insert_phase(&mut scenario, "10m".parse().unwrap());
        assert_eq!(scenario.phase.iter().map(|phase| phase.name.as_str()).collect::<Vec<_>>(), ["idle", "hold", "talk"]);
        assert_eq!(scenario.fault[0].at.seconds(), 661.0);
    }

    #[test]
    fn only_the_holds_deliveries_are_merged() {
        let phase = |name: &str, action: &str, us| {
            let mut latencies = Latencies::default();
            latencies.record(us);
            let action = report::Action { name: action.to_owned(), from_intended: latencies.summary(), ..report::Action::default() };
            report::Phase { name: name.to_owned(), actions: vec![action], ..report::Phase::default() }
        };
        let batch = |us| {
            let phases = vec![phase("hold", "deliver", us), phase("hold", "post", 900), phase("talk", "deliver", 900)];
            RunReport { phases, ..RunReport::default() }
        };
        let merged = deliveries(&[batch(100), batch(200)]);
        assert_eq!((merged.count(), merged.max()), (2, 200));
    }
}
