//! Connects the cluster's fitness decisions to the node: supplies its store access, and turns clients away while it is unfit.

use std::sync::{Arc, Weak};
use std::time::Duration;

use actors::Node;
use actors::worker_queue::Drain;
use cluster::Membership;
use cluster::fitness::Environment;
use cluster::recovery::Recovery;
use hubbub_edge::{IoWorkers, Listener};
use hubbub_telemetry::health::Health;
use parking_lot::Mutex;
use schema::record::{Key, Table};
use store::Records;
use tokio::time::{Instant, timeout};

/// Requests in flight are unlikely to succeed, and the node may be fit again after a second.
const CLOSE_TIMEOUT_MS: u32 = 500;
/// Clients reconnect after a random delay, up to this much per connection and `SPREAD_MS_MAX` in all.
const SPREAD_MS_PER_CONNECTION: usize = 1;
const SPREAD_MS_MAX: usize = 5_000;
/// A node that keeps stalling may also have lost its store.
const STALL_GRACE: Duration = Duration::from_secs(30);
const STORE_PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Twice the latency that makes a node unfit. A longer wait would only postpone that verdict.
const STORE_PROBE_TIMEOUT: Duration = Duration::from_secs(2);

struct StoreCheck<F> {
    is_healthy: F,
    recovery: Arc<Recovery>,
    /// `None` once a failure has counted.
    healthy_at: Mutex<Option<Instant>>,
}

impl<F: Fn() -> bool + Send + Sync + 'static> Environment for StoreCheck<F> {
    /// A failure does not count while this node's own delay can explain it. Expelling a late node would make the others later.
    fn reaches_store(&self) -> bool {
        let mut healthy_at = self.healthy_at.lock();
        let is_in_grace = |at: &Instant| at.elapsed() < STALL_GRACE && self.recovery.has_stalled();
        *healthy_at = if (self.is_healthy)() { Some(Instant::now()) } else { healthy_at.filter(is_in_grace) };
        healthy_at.is_some()
    }

    fn wall_ms(&self) -> u64 {
        actors::now_ms()
    }
}

/// Makes the store's health count towards fitness, and fitness towards readiness.
pub fn connect(membership: &Membership, health: &Health, recovery: Arc<Recovery>) {
    membership.set_environment(Arc::new(StoreCheck { is_healthy: health.readiness_of("store"), recovery, healthy_at: Mutex::default() }));
    let unfit = membership.watch_fitness();
    health.ready_while("fitness", move || unfit.borrow().map_or(Ok(()), |fault| Err(fault.to_string())));
    let membership = membership.clone();
    health.live_while("membership", move || membership.check_running().map_err(|error| error.to_string()));
}

/// Measures the store's latency for the leader to compare, until the membership stops. The node's own calls cannot show it, because a
/// node that is down makes almost none. `records` must not queue behind them.
pub async fn probe_store(membership: Membership, records: Arc<dyn Records>) {
    let mut ticks = actors::tick::interval(STORE_PROBE_INTERVAL);
    let probe = async {
        loop {
            ticks.tick().await;
            // The row does not exist. All nodes read the same one, so that a slow partition affects them equally. Idle nodes already
            // poll this table, so measurements of reads leave it out.
            let key = Key::new(Table::JobIndexes, &[b"store probe"], &[]);
            let started = Instant::now();
            // `StoreCheck` reports a store that fails.
            _ = timeout(STORE_PROBE_TIMEOUT, records.get(key)).await;
            membership.on_store_probe(started.elapsed());
        }
    };
    tokio::select! {
        () = probe => {}
        _ = membership.stopped() => {}
    }
}

/// Sends all clients to other nodes whenever this one becomes unfit, and refuses new ones until it is fit.
pub(crate) async fn redirect_clients(membership: Membership, node: Node, listener: Weak<Listener>, workers: Weak<IoWorkers>) {
    let mut unfit = membership.watch_fitness();
    while let (Some(listener), Some(workers)) = (listener.upgrade(), workers.upgrade()) {
        let is_unfit = unfit.borrow_and_update().is_some();
        listener.set_unfit(is_unfit);
        if is_unfit {
            let spread_ms = (workers.connections() * SPREAD_MS_PER_CONNECTION).min(SPREAD_MS_MAX) as u32;
            node.drain_connections(Drain { timeout_ms: CLOSE_TIMEOUT_MS, spread_ms, is_staggered: false });
        }
        drop((listener, workers));
        tokio::select! {
            _ = unfit.changed() => {}
            _ = membership.stopped() => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn stalls_postpone_the_verdict_on_the_store_for_a_while_and_never_reverse_it() {
        for steps in [[(20, true), (20, false)], [(0, false), (2, false)]] {
            let check = StoreCheck { is_healthy: || false, recovery: Arc::default(), healthy_at: Mutex::new(Some(Instant::now())) };
            for (stall_seconds, expected) in steps {
                let due = Instant::now();
                advance(Duration::from_secs(stall_seconds)).await;
                check.recovery.sample(due).await;
                assert_eq!(check.reaches_store(), expected);
            }
        }
    }
}
