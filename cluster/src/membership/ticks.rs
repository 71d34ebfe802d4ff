//! The timers of the membership tasks. They pause while this node is the cluster's only member and has nothing to do, and slow
//! down while it is a quiet learner.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Interval, MissedTickBehavior, interval_at};

use super::Membership;
use crate::detector::{QUIET_HEARTBEAT_MS, TIMEOUT_MS};
use crate::state::{State, Status};

pub struct Ticks {
    interval: Interval,
    quiet_interval: Interval,
    is_dormant: watch::Receiver<bool>,
    is_quiet: watch::Receiver<bool>,
}

impl Ticks {
    pub async fn tick(&mut self) {
        // The caller's `Membership` holds the sender.
        _ = self.is_dormant.wait_for(|is_dormant| !is_dormant).await;
        tokio::select! {
            biased;
            _ = self.is_quiet.wait_for(|is_quiet| !is_quiet) => {}
            _ = self.quiet_interval.tick() => return,
        }
        self.interval.tick().await;
    }
}

impl Membership {
    /// Returns a timer aligned with all others, so that the thread wakes once for everything that is due.
    pub(super) fn ticks(&self, period: Duration) -> Ticks {
        let aligned = |period| {
            let mut interval = interval_at(self.inner.started, period);
            interval.set_missed_tick_behavior(MissedTickBehavior::Skip);
            interval
        };
        Ticks {
            interval: aligned(period),
            quiet_interval: aligned(Duration::from_millis(QUIET_HEARTBEAT_MS)),
            is_dormant: self.inner.is_dormant.subscribe(),
            is_quiet: self.inner.is_quiet.subscribe(),
        }
    }

    /// If no timer can have any effect, pauses them all until the state or this node's role in Raft changes.
    pub(super) async fn sleep_while_alone(&self) {
        if self.inner.state.borrow().nodes.len() > 1 {
            return;
        }
        let mut state = self.watch();
        let mut raft = self.inner.raft.server_metrics();
        let is_sole_leader = {
            let raft = raft.borrow_and_update();
            raft.state.is_leader() && raft.membership_config.nodes().count() == 1
        };
        let current = state.borrow_and_update().clone();
        if !is_sole_leader || !self.is_settled(&current) {
            return;
        }
        self.inner.is_dormant.send_replace(true);
        tokio::select! {
            _ = state.changed() => {}
            _ = raft.changed() => {}
        }
        self.inner.is_dormant.send_replace(false);
    }

    /// Whether this node is the only member, has no slot to move, and has no raised timeout or lost quorum to recover from.
    fn is_settled(&self, state: &State) -> bool {
        state.nodes.len() == 1
            && state.has_status(self.node(), Status::Active)
            && state.slots.iter().all(|slot| slot.owner == self.node() && slot.moving.is_none())
            && self.no_quorum_since().is_none()
            && self.inner.detector.lock().timeout_ms() == TIMEOUT_MS
            && !self.inner.election_backoff.lock().is_raised()
    }
}
