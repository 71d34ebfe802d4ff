//! Compares the node's clock with the time of the cluster's majority.

use std::time::Duration;

use actors::Node;
use actors::clock::Verdict;
use cluster::Membership;
use cluster::fitness::CLOCK_SKEW_MS_MAX;
use tokio::time::Instant;

const COMPARE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a starting node holds its time-driven work if it gets no time from the cluster.
const FIRST_COMPARISON_TIMEOUT: Duration = Duration::from_secs(3);

/// Compares at once, so it must be called before any time-driven work starts, and then regularly while the node has peers.
pub(crate) fn compare_with_cluster(membership: Membership, node: Node) {
    let mut state = membership.watch();
    let has_peers = state.borrow().nodes.len() > 1;
    let pending_until = Instant::now() + if has_peers { FIRST_COMPARISON_TIMEOUT } else { Duration::ZERO };
    compare(&membership, &node, pending_until);
    features::task::spawn(async move {
        let mut ticks = actors::tick::interval(COMPARE_INTERVAL);
        while state.has_changed().is_ok() {
            ticks.tick().await;
            if compare(&membership, &node, pending_until) == Verdict::Unknown {
                // This fails only once the membership has stopped.
                _ = state.wait_for(|state| state.nodes.len() > 1).await;
            }
        }
    });
}

fn compare(membership: &Membership, node: &Node, pending_until: Instant) -> Verdict {
    let clock = node.clock();
    let verdict = match membership.cluster_time_ms() {
        Some(cluster_ms) if cluster_ms.abs_diff(clock.wall_ms()) <= CLOCK_SKEW_MS_MAX => Verdict::Agrees,
        Some(_) => Verdict::Disagrees,
        None if membership.is_clock_disputed() => Verdict::Disagrees,
        None if Instant::now() < pending_until => Verdict::Pending,
        None => Verdict::Unknown,
    };
    clock.set_cluster_verdict(verdict);
    verdict
}
