//! Registers this process with the cluster, and again after it was marked down.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{Error, Membership};
use crate::detector::CHECK_INTERVAL_MS;
use crate::state::{Command, Outcome, Spec, State};

impl Membership {
    /// Commits `Activate` for this process, which ends a drain.
    pub(super) async fn commit_activation(&self) -> Result<(), Error> {
        let spec = self.inner.spec.lock().clone();
        let incarnation = self.activate_as(spec).await?;
        self.inner.undrained_at.fetch_max(incarnation, Ordering::AcqRel);
        Ok(())
    }

    /// Returns the new incarnation.
    async fn activate_as(&self, spec: Spec) -> Result<u64, Error> {
        match self.propose(Command::Activate { node: self.node(), spec, above: self.inner.grant_floor }).await? {
            Outcome::Active { incarnation } => {
                self.inner.incarnation.fetch_max(incarnation, Ordering::AcqRel);
                Ok(incarnation)
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(Error::Stopped(format!("unexpected response: {other:?}"))),
        }
    }

    /// To the other nodes, a pause or a temporary partition looks like a crash.
    pub(super) async fn reactivate_when_marked_down(self) {
        let mut state = self.watch();
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        loop {
            let current = state.borrow_and_update().clone();
            self.adopt_incarnation(&current);
            if !self.is_marked_down(&current) {
                if state.changed().await.is_err() {
                    return;
                }
            } else if !self.check_standing() {
                ticks.tick().await;
            } else {
                match self.reactivate().await {
                    Ok(()) => {}
                    Err(Error::Unavailable) => tracing::warn!("this node is marked down and cannot reach the cluster"),
                    Err(error) => return tracing::warn!(%error, "this node is no longer a cluster member"),
                }
            }
        }
    }

    /// `Down` overwrites `Draining`, and released nodes could not apply a new kind of entry. A drained node therefore returns with a
    /// weight of 0, so that it gets no slot, and repeats the drain.
    async fn reactivate(&self) -> Result<(), Error> {
        let is_drained = || self.inner.drains.last_of(self.node()) > self.inner.undrained_at.load(Ordering::Acquire);
        if !is_drained() {
            return self.commit_activation().await;
        }
        let spec = Spec { weight: 0, ..self.inner.spec.lock().clone() };
        self.activate_as(spec).await?;
        // A rejection means that the node is marked down again, or was removed.
        while is_drained() && matches!(self.drain(self.node()).await, Err(Error::Unavailable)) {}
        // The operator may have ended the drain meanwhile, and the weight of 0 must not outlast it.
        if is_drained() { Ok(()) } else { self.commit_activation().await }
    }

    /// Adopts a higher incarnation from the state. Once this process has activated, only its own repeated `Activate`, retried after a lost
    /// response, can have raised it.
    fn adopt_incarnation(&self, state: &State) {
        if let Some(local) = state.nodes.get(&self.node()).filter(|_| self.incarnation() > 0) {
            self.inner.incarnation.fetch_max(local.incarnation, Ordering::AcqRel);
        }
    }
}
