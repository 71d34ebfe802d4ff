//! Makes a leader give way when it is unfit, or when the other nodes cannot connect to it.
//!
//! openraft cannot transfer leadership. The leader therefore stops sending appends until the other voters have held an election.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::Membership;
use crate::detector::CHECK_INTERVAL_MS;
use crate::state::Status;

/// How long a majority must acknowledge appends while its heartbeats do not arrive.
const UNREACHABLE_FOR: Duration = Duration::from_secs(1);
/// An acknowledgement that is this recent shows that the majority is running.
const ACKNOWLEDGED_MS: u64 = 300;
/// The leader resumes if no election has started by then.
const SILENCE: Duration = Duration::from_secs(2);
/// The time after resigning in which this node neither stands for election nor resigns again.
const ABSTENTION: Duration = Duration::from_secs(5);

impl Membership {
    pub(super) async fn resign_when_unfit(self) {
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        // Counted in ticks, so that a pause of this node adds nothing.
        let mut unreachable_for = Duration::ZERO;
        loop {
            ticks.tick().await;
            let is_acknowledged = self.is_leader() && self.inner.quorum.age_ms() <= ACKNOWLEDGED_MS;
            let is_unreachable = is_acknowledged && self.is_unreachable();
            unreachable_for = if is_unreachable { unreachable_for + Duration::from_millis(CHECK_INTERVAL_MS) } else { Duration::ZERO };
            if unreachable_for >= UNREACHABLE_FOR {
                tracing::warn!("the other nodes cannot connect to this leader, which resigns; check the peer port");
            } else if is_acknowledged && self.has_fit_successor() {
                tracing::warn!("this leader is unfit and resigns");
            } else {
                continue;
            }
            unreachable_for = Duration::ZERO;
            self.resign().await;
        }
    }

    /// Whether the heartbeats of too many voters are missing, although this node reaches enough of them to elect another leader. The
    /// fault is then this node's, and it must not mark others as down.
    pub(super) fn is_unreachable(&self) -> bool {
        // Shorter than the timeout, because heartbeats that stop together do not time out in the same check.
        let within_ms = self.inner.detector.lock().timeout_ms() * 3 / 5;
        let others = self.other_voters();
        let voters = others.len() + 1;
        let heard = 1 + others.iter().filter(|node| self.inner.fitness.has_heard(**node, within_ms)).count();
        2 * heard <= voters && 2 * others.iter().filter(|node| self.is_connected_to(**node)).count() > voters
    }

    /// Whether this node is unfit, has reassigned its slots, and another voter is active.
    fn has_fit_successor(&self) -> bool {
        let state = self.state();
        self.watch_fitness().borrow().is_some()
            && state.slot_count_of(self.node()) == 0
            && self.other_voters().into_iter().any(|node| state.has_status(node, Status::Active))
    }

    async fn resign(&self) {
        let mut leader = self.inner.leader.subscribe();
        let until = Instant::now() + ABSTENTION;
        self.inner.is_abstaining.store(true, Ordering::Relaxed);
        self.inner.is_resigning.store(true, Ordering::Relaxed);
        _ = tokio::time::timeout(SILENCE, leader.wait_for(|leader| *leader != Some(self.node()))).await;
        self.inner.is_resigning.store(false, Ordering::Relaxed);
        sleep(until - Instant::now()).await;
        self.inner.is_abstaining.store(false, Ordering::Relaxed);
    }
}
