//! Makes a leader step down when it is unfit.
//!
//! openraft cannot transfer leadership. The leader therefore stops sending appends until the other voters have held an election.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::Membership;
use crate::detector::CHECK_INTERVAL_MS;
use crate::state::Status;

/// The leader resumes if no election has started by then.
const SILENCE: Duration = Duration::from_secs(2);
/// The time after resigning in which this node neither stands for election nor resigns again.
const ABSTENTION: Duration = Duration::from_secs(5);

impl Membership {
    pub(super) async fn resign_when_unfit(self) {
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        loop {
            ticks.tick().await;
            if self.is_leader() && self.has_recent_quorum() && self.has_fit_successor() {
                tracing::warn!("this leader is unfit and resigns");
                self.resign().await;
            }
        }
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
