//! The hold of `user-memory --failover`: a measured phase with all users connected, before the node is killed.

use std::time::Duration;

use tokio::time::sleep;

use crate::run::MonitoredNode;
use crate::scenario::{Phase, Scenario, Span};

/// A saturated node may miss the timeout of a metrics request.
const METRIC_ATTEMPTS: u32 = 5;
const TERM: &str = "hubbub_cluster_group_term";
/// The kill and the join last as long as the hold, up to these, so that the cluster recovers under traffic.
const KILL_PHASE_MAX: Span = Span::from_us(300_000_000);
const JOIN_PHASE_MAX: Span = Span::from_us(120_000_000);

/// Inserts the hold before the last phase, and delays the faults, which all fall in that. A copy of the last phase covers the added node.
pub(crate) fn insert_phases(scenario: &mut Scenario, duration: Span) {
    let last = scenario.phase.len() - 1;
    let kill = scenario.phase[last].clone();
    scenario.phase[last].duration = kill.duration.max(duration.min(KILL_PHASE_MAX));
    scenario.phase.push(Phase { name: "join".to_owned(), duration: kill.duration.max(duration.min(JOIN_PHASE_MAX)), ..kill });
    scenario.phase.insert(last, Phase { name: "hold".to_owned(), duration, load: 1.0, load_to: None, measured: true, ..kill });
    for fault in &mut scenario.fault {
        fault.at = Span::from_us(fault.at.us() + duration.us());
    }
}

/// Waits for `duration`, and returns how far the Raft term that `node` knows has risen meanwhile. `None` if the node did not respond.
pub(crate) async fn count_elections(node: &MonitoredNode, duration: Duration) -> Option<f64> {
    let (before, ()) = tokio::join!(metric(node, TERM), sleep(duration));
    Some(metric(node, TERM).await? - before?)
}

/// `None` if the node did not respond.
pub async fn metric(node: &MonitoredNode, name: &str) -> Option<f64> {
    for _ in 0..METRIC_ATTEMPTS {
        if let Ok(value) = node.process().await.ok()?.metric(name).await {
            return Some(value);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in;

    #[test]
    fn the_kill_follows_the_hold() {
        let mut scenario = built_in("user-memory").unwrap();
        insert_phases(&mut scenario, "10m".parse().unwrap());
        assert_eq!(scenario.phase.iter().map(|phase| phase.name.as_str()).collect::<Vec<_>>(), ["idle", "hold", "talk", "join"]);
        assert_eq!(scenario.fault[0].at.seconds(), 661.0);
        assert_eq!(scenario.phase.iter().map(|phase| phase.duration.seconds()).collect::<Vec<_>>(), [60.0, 600.0, 300.0, 120.0]);
    }
}
