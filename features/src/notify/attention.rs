//! Attention reports, and each node's copy of the recent ones.
//!
//! The copy is used only to hold a push. A push is sent or refused only after a read of the store, so a lost notice can delay it until
//! the last known report lapses, but cannot lose it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::record::Attention;
use schema::{LoginId, UserId};
use serde::{Deserialize, Serialize};
use store::memory::Bounds;
use store::records::decode;
use store::{Range, Write};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

use super::Notifier;
use crate::platform::cache::Expiring;
use crate::platform::host::take_revalidation;
use crate::{Error, Host, now_ms};

pub const TOPIC: &str = "notify.attention";
/// How long a report of attention lasts, and how long a node keeps its copy.
pub const ATTENTION_MS: u64 = 90_000;
/// After this long without an attention report, presence decides whether a user is active.
const REPORTS_TRUSTED_MS: u64 = 24 * 3600 * 1000;
/// Every active user reports once a minute, so reports share their notices.
const ANNOUNCE_EVERY: Duration = Duration::from_secs(1);
const STATES_PER_NOTICE: usize = 256;

/// A user's last attention report and profile revision, which share a partition. Notices carry it between nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttentionState {
    /// The stamp of the report, or 0.
    stamp: u64,
    pub until: u64,
    pub revision: Option<u64>,
    /// When the store was read.
    read_at: u64,
}

impl AttentionState {
    pub fn is_active(&self, now: u64) -> bool {
        now < self.until
    }

    /// Whether the user's clients report attention. Otherwise presence decides.
    pub fn is_reported(&self, now: u64) -> bool {
        now < self.until + REPORTS_TRUSTED_MS
    }

    /// The latest time at which the user is known to have been active.
    pub fn last_active(&self) -> u64 {
        self.until.min(self.read_at)
    }

    /// Notices and reads can arrive in any order.
    fn merge(self, other: Self) -> Self {
        let newer = if (other.stamp, other.read_at) > (self.stamp, self.read_at) { other } else { self };
        Self { revision: self.revision.max(other.revision), ..newer }
    }
}

struct Known {
    states: Expiring<UserId, AttentionState>,
    revalidations: watch::Receiver<()>,
}

pub struct AttentionCache {
    known: Mutex<Known>,
    unannounced: Mutex<Vec<(UserId, AttentionState)>>,
    reported: Notify,
}

impl AttentionCache {
    pub fn new(host: &Host) -> Self {
        let states = Expiring::new(Bounds::LARGE, Duration::from_millis(ATTENTION_MS), |_, _| 0);
        let known = Known { states, revalidations: host.revalidations() };
        Self { known: Mutex::new(known), unannounced: Mutex::default(), reported: Notify::new() }
    }

    pub fn get(&self, user: UserId) -> Option<AttentionState> {
        self.with_states(|states| states.get(&user))
    }

    fn merge(&self, user: UserId, state: AttentionState) {
        self.with_states(|states| {
            let merged = states.get(&user).map_or(state, |known| known.merge(state));
            states.insert(user, merged, Instant::now());
        });
    }

    fn with_states<T>(&self, apply: impl FnOnce(&Expiring<UserId, AttentionState>) -> T) -> T {
        let mut known = self.known.lock();
        if take_revalidation(&mut known.revalidations) {
            known.states.clear();
        }
        apply(&known.states)
    }
}

impl Notifier {
    pub async fn report_attention(&self, user: UserId, login: LoginId, active: bool) -> Result<(), Error> {
        let (last, state) = self.stored_attention(user).await?;
        let now = now_ms();
        if !active && last.is_some_and(|last| last.login != login && now < last.until) {
            return Ok(());
        }
        let until = if active { now + ATTENTION_MS } else { now };
        let stamp = now.max(state.stamp + 1);
        self.host.records().put_many(vec![Write::put(&Attention { user, login, until }, stamp)]).await?;
        let state = AttentionState { stamp, until, read_at: now, ..state };
        self.apply_attention(user, state);
        self.attention.unannounced.lock().push((user, state));
        self.attention.reported.notify_one();
        Ok(())
    }

    /// Reads the store, and updates this node's copy.
    pub(super) async fn read_attention(&self, user: UserId) -> Result<AttentionState, store::Error> {
        let (_, state) = self.stored_attention(user).await?;
        self.attention.merge(user, state);
        Ok(state)
    }

    async fn stored_attention(&self, user: UserId) -> Result<(Option<Attention>, AttentionState), store::Error> {
        let mut state = AttentionState { read_at: now_ms(), ..AttentionState::default() };
        let mut report = None;
        for row in self.host.records().scan(Range::all(Attention::key_of(user), 2)).await? {
            if row.key.sort.is_empty() {
                let attention = decode::<Attention>(&row)?;
                state.stamp = row.stamp;
                state.until = attention.until;
                report = Some(attention);
            } else {
                state.revision = Some(row.stamp);
            }
        }
        Ok((report, state))
    }

    /// Tells every node at once, because the change applies to the next message.
    pub(super) fn announce_revision(&self, user: UserId, state: AttentionState) {
        self.apply_attention(user, state);
        self.broadcast_attention(&[(user, state)]);
    }

    fn broadcast_attention(&self, states: &[(UserId, AttentionState)]) {
        self.host.broadcast(TOPIC, serde_json::json!(states).to_string());
    }

    fn apply_attention(&self, user: UserId, state: AttentionState) {
        self.attention.merge(user, state);
        self.holds.check_at(user, 0);
    }

    pub(super) async fn announce_attention(self: Arc<Self>) {
        loop {
            self.attention.reported.notified().await;
            let states = std::mem::take(&mut *self.attention.unannounced.lock());
            states.chunks(STATES_PER_NOTICE).for_each(|chunk| self.broadcast_attention(chunk));
            sleep(ANNOUNCE_EVERY).await;
        }
    }

    pub(super) async fn follow_attention(self: Arc<Self>, mut notices: Receiver<String>) {
        loop {
            match notices.recv().await {
                Ok(notice) => {
                    for (user, state) in serde_json::from_str::<Vec<(UserId, AttentionState)>>(&notice).unwrap_or_default() {
                        self.apply_attention(user, state);
                    }
                }
                Err(RecvError::Lagged(_)) => self.attention.with_states(|states| states.clear()),
                Err(RecvError::Closed) => return,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_notice_revives_neither_an_ended_report_nor_an_old_revision() {
        let active = AttentionState { stamp: 10, until: 90_010, revision: Some(7), read_at: 30 };
        let left = AttentionState { stamp: 20, until: 20, revision: Some(5), read_at: 20 };
        let expected = AttentionState { revision: Some(7), ..left };
        assert_eq!([active.merge(left), left.merge(active)], [expected; 2]);
        assert_eq!([active.last_active(), expected.last_active()], [30, 20]);
    }
}
