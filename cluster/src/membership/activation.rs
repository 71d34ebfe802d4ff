//! Registers this process with the cluster, and again when it is ready for slots or was marked down.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{Error, Membership};
use crate::detector::CHECK_INTERVAL_MS;
use crate::state::{Command, Outcome, Spec, State, Status};

/// How long a restarting node waits for the log, to learn whether it still owns slots.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// How long a caller waits for a new weight to be committed. The commit is retried beyond that.
const WEIGHT_TIMEOUT: Duration = Duration::from_secs(5);

impl Membership {
    /// Like [`Self::wait_until_active`], but the node gets no slots before [`Self::accept_slots`], unless no other node can take them.
    /// A node that still owns slots keeps its weight, because they would otherwise move away and back.
    pub(crate) async fn activate_without_slots(&self) -> Result<(), Error> {
        let has_no_slots = || self.state().slot_count_of(self.node()) == 0;
        if !has_no_slots() {
            // They may have been reassigned while this node was down.
            _ = timeout(CATCH_UP_TIMEOUT, self.wait_until_caught_up()).await;
        }
        self.inner.is_starting.send_replace(has_no_slots());
        self.wait_until_active().await?;
        // The state is current only now.
        self.set_starting(has_no_slots()).await;
        Ok(())
    }

    /// Declares that this node serves, so that it gets its share of the slots. A drain stays in force.
    pub async fn accept_slots(&self) {
        self.set_starting(false).await;
    }

    async fn set_starting(&self, is_starting: bool) {
        self.inner.is_starting.send_replace(is_starting);
        let mut state = self.watch();
        _ = timeout(WEIGHT_TIMEOUT, state.wait_for(|state| !self.has_outdated_weight(state))).await;
    }

    async fn wait_until_caught_up(&self) {
        while !self.is_leader() && !self.has_applied_leader_commit() {
            sleep(CATCH_UP_POLL_INTERVAL).await;
        }
    }

    fn has_applied_leader_commit(&self) -> bool {
        let committed = self.inner.leader_commit.load(Ordering::Relaxed);
        let applied = self.inner.raft.metrics().borrow().last_applied;
        committed > 0 && applied.is_some_and(|id| id.index >= committed)
    }

    fn weight(&self) -> u16 {
        if *self.inner.is_starting.borrow() { 0 } else { self.inner.spec.lock().weight }
    }

    fn has_outdated_weight(&self, state: &State) -> bool {
        let local = state.nodes.get(&self.node());
        local.is_some_and(|node| node.status == Status::Active && node.spec.weight != self.weight())
    }

    fn is_drained(&self) -> bool {
        self.inner.drains.last_of(self.node()) > self.inner.undrained_at.load(Ordering::Acquire)
    }

    /// Commits `Activate` for this process, which ends a drain.
    pub(super) async fn commit_activation(&self) -> Result<(), Error> {
        let incarnation = self.activate_with(self.weight()).await?;
        self.inner.undrained_at.fetch_max(incarnation, Ordering::AcqRel);
        Ok(())
    }

    /// Returns the new incarnation.
    async fn activate_with(&self, weight: u16) -> Result<u64, Error> {
        let spec = Spec { weight, ..self.inner.spec.lock().clone() };
        match self.propose(Command::Activate { node: self.node(), spec, above: self.inner.grant_floor }).await? {
            Outcome::Active { incarnation } => {
                self.inner.incarnation.fetch_max(incarnation, Ordering::AcqRel);
                Ok(incarnation)
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(Error::Stopped(format!("unexpected response: {other:?}"))),
        }
    }

    /// Activates again when this node's weight has changed, or when it is marked down: to the other nodes, a pause or a temporary
    /// partition looks like a crash.
    pub(super) async fn maintain_activation(self) {
        let mut state = self.watch();
        let mut is_starting = self.inner.is_starting.subscribe();
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        loop {
            let current = state.borrow_and_update().clone();
            self.adopt_incarnation(&current);
            let is_down = self.is_marked_down(&current);
            let is_registered = current.nodes.get(&self.node()).is_some_and(|node| node.incarnation == self.incarnation());
            let needs_weight = is_registered && self.has_outdated_weight(&current) && !self.is_drained();
            if (!is_down && !needs_weight) || self.inner.is_retiring.load(Ordering::Relaxed) {
                tokio::select! {
                    changed = state.changed() => if changed.is_err() { return },
                    _ = is_starting.changed() => {}
                }
            } else if is_down && !self.check_standing() {
                ticks.tick().await;
            } else {
                match self.reactivate().await {
                    Ok(()) => {}
                    Err(Error::Unavailable) => tracing::warn!("this node cannot reach the cluster to activate again"),
                    Err(error) => return tracing::warn!(%error, "this node is no longer a cluster member"),
                }
            }
        }
    }

    /// `Down` overwrites `Draining`, and released nodes could not apply a new kind of entry. A drained node therefore returns with a
    /// weight of 0, so that it gets no slot, and repeats the drain.
    async fn reactivate(&self) -> Result<(), Error> {
        if !self.is_drained() {
            return self.commit_activation().await;
        }
        self.activate_with(0).await?;
        // A rejection means that the node is marked down again, or was removed.
        while self.is_drained() && matches!(self.drain(self.node()).await, Err(Error::Unavailable)) {}
        // The operator may have ended the drain meanwhile, and the weight of 0 must not outlast it.
        if self.is_drained() { Ok(()) } else { self.commit_activation().await }
    }

    /// Adopts a higher incarnation from the state. Once this process has activated, only its own repeated `Activate`, retried after a lost
    /// response, can have raised it.
    fn adopt_incarnation(&self, state: &State) {
        if let Some(local) = state.nodes.get(&self.node()).filter(|_| self.incarnation() > 0) {
            self.inner.incarnation.fetch_max(local.incarnation, Ordering::AcqRel);
        }
    }
}
