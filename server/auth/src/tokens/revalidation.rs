//! The one rule for missed notices: a node that may have missed one revalidates its sockets and its caches.
//!
//! A revalidation starts only after a successful reload of the revocations, so it adds no work while the store is unavailable. That
//! reload has already closed the sockets of ended logins, unless the gap was longer than a revocation is stored.

use std::collections::VecDeque;
use std::time::Duration;

use futures_util::future::join_all;
use schema::timing::Backoff;
use schema::{LoginId, UserId};
use tokio::time::{Instant, sleep, sleep_until};

use super::Tokens;
use super::gaps::{Checkpoint, Gap};
use crate::Error;

const RELOAD_INTERVAL: Duration = Duration::from_secs(30);
const RELOAD_BACKOFF: Backoff = Backoff::new(Duration::from_secs(5), RELOAD_INTERVAL);
/// A reload follows a link change after one to two times this, so that a failover ends first and the nodes do not read at once.
const LINK_DELAY: Duration = Duration::from_secs(2);
/// However often links are reset, they cause at most one reload in this time.
const LINK_INTERVAL: Duration = Duration::from_secs(10);
const LOGINS_AT_ONCE: usize = 64;
const LOGINS_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));

impl Tokens {
    /// Calls `maintain` periodically, and soon after a link has changed.
    pub(super) async fn keep_reloading(&self) {
        let mut links = self.env.host.link_changes();
        // Links begin while the node starts, and a new subscription reports only later changes.
        if *links.borrow() != self.checkpoint.lock().link_changes {
            links.mark_changed();
        }
        let mut backoff = RELOAD_BACKOFF;
        let mut reload_at = actors::tick::next(RELOAD_INTERVAL);
        let mut link_reload_at = Instant::now();
        loop {
            let link_changed = async { links.changed().await.ok() };
            tokio::select! {
                () = sleep_until(reload_at) => {}
                Some(()) = link_changed => {
                    let delay = LINK_DELAY.mul_f64(1.0 + rand::random::<f64>());
                    sleep_until(link_reload_at.max(Instant::now() + delay)).await;
                    link_reload_at = Instant::now() + LINK_INTERVAL;
                }
            }
            links.mark_unchanged();
            let loaded_before = self.checkpoint.lock().at;
            let result = self.maintain().await;
            if let Err(error) = &result {
                tracing::warn!(%error, "failed to reload signing keys and revocations; using cached values");
            }
            // If the checkpoint has advanced, only the deletion of expired revocations has failed.
            if result.is_err() && self.checkpoint.lock().at == loaded_before {
                reload_at = Instant::now() + backoff.next_jittered(rand::random());
            } else {
                backoff.reset();
                reload_at = actors::tick::next(RELOAD_INTERVAL);
            }
        }
    }

    /// Must be taken before a reload of the revocations.
    pub(super) fn checkpoint(&self) -> Checkpoint {
        let link_changes = *self.env.host.link_changes().borrow();
        Checkpoint { at: self.env.now(), link_changes }
    }

    /// Must follow each successful reload of the revocations.
    pub(super) fn revalidate_after_gap(&self, started: Checkpoint) {
        let gap = self.checkpoint.lock().advance(started, self.env.now());
        let Some(gap) = gap else { return };
        self.env.host.start_revalidation();
        if gap == Gap::Long {
            tracing::warn!("revocations were out of date for longer than they are stored; checking the login of every socket");
            self.logins_due.notify_one();
        }
    }

    /// Reads the login of every socket after each long gap. A new gap restarts the work, because it also covers the logins that passed.
    pub(super) async fn keep_revalidating_logins(&self) {
        loop {
            self.logins_due.notified().await;
            tokio::select! {
                () = self.revalidate_logins() => {}
                () = self.logins_due.notified() => self.logins_due.notify_one(),
            }
        }
    }

    /// A login that cannot be read stays connected, and is read again after the others.
    async fn revalidate_logins(&self) {
        let host = &self.env.host;
        let mut logins = VecDeque::from(host.local_logins());
        let mut backoff = LOGINS_BACKOFF;
        while !logins.is_empty() {
            let batch: Vec<_> = logins.drain(..logins.len().min(LOGINS_AT_ONCE)).collect();
            let checks: Vec<_> = batch.iter().map(|(user, login)| host.revalidate(self.has_ended(*user, *login))).collect();
            let results = join_all(checks).await;
            let is_store_failing = results.iter().all(Result::is_err);
            let mut failure = None;
            for ((user, login), result) in batch.into_iter().zip(results) {
                match result {
                    Ok(true) => host.close_local_login(user, login),
                    Ok(false) => {}
                    Err(error) => {
                        logins.push_back((user, login));
                        failure = Some(error);
                    }
                }
            }
            if let Some(error) = failure.filter(|_| is_store_failing) {
                tracing::warn!(%error, remaining = logins.len(), "failed to check the logins of open sockets; retrying");
                sleep(backoff.next_jittered(rand::random())).await;
            } else {
                backoff.reset();
            }
        }
    }

    /// Whether a node that missed no notice would have closed the login's sockets. The grant is not checked, because reloading the API keys
    /// closes the sockets of revoked ones.
    async fn has_ended(&self, user: UserId, login: LoginId) -> Result<bool, Error> {
        match self.login(user, login).await? {
            Some((session, _)) => {
                Ok(session.record.revoked || self.accounts.is_disabled(user).await? || self.accounts.is_suspended(user).await?)
            }
            // An ended login's row is deleted later. An internal user, such as the canary, has neither a login nor an account.
            None => Ok(self.accounts.user(user).await?.is_some() || self.accounts.is_erased(user).await?),
        }
    }
}
