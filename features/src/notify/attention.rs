//! Attention reports, and this node's copy of those that it has read or that the `relay` has brought.
//!
//! The copy is used only to hold a push. A push is sent or refused only after a read of the store, so a lost notice can delay it until
//! the last known report lapses, but cannot lose it.

use std::time::Duration;

use parking_lot::Mutex;
use schema::error::RequestError;
use schema::record::Attention;
use schema::{LoginId, UserId};
use serde::{Deserialize, Serialize};
use store::memory::Bounds;
use store::records::decode;
use store::{Range, Write};
use tokio::sync::watch;
use tokio::time::Instant;

use super::Notifier;
use crate::platform::cache::Expiring;
use crate::platform::host::take_revalidation;
use crate::{Host, now_ms};

/// How long a report of attention lasts, and how long a node keeps its copy.
pub(crate) const ATTENTION_MS: u64 = 90_000;
/// After this long without an attention report, presence decides whether a user is active.
const REPORTS_TRUSTED_MS: u64 = 24 * 3600 * 1000;
/// For a small entry per active user.
pub const BOUNDS: Bounds = Bounds::up_to(128 << 20);

/// A user's last attention report and profile revision, which share a partition. Notices carry it between nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AttentionState {
    /// The stamp of the report, or 0.
    pub stamp: u64,
    pub until: u64,
    /// A report that was stored without a read has none.
    pub revision: Option<u64>,
    /// When the store was read or written.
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

pub(crate) struct AttentionCache {
    known: Mutex<Known>,
}

impl AttentionCache {
    pub fn new(host: &Host) -> Self {
        let states = Expiring::new(BOUNDS, Duration::from_millis(ATTENTION_MS), |_, _| 0);
        let known = Known { states, revalidations: host.revalidations() };
        Self { known: Mutex::new(known) }
    }

    pub fn get(&self, user: UserId) -> Option<AttentionState> {
        self.with_states(|states| states.get(&user))
    }

    pub fn clear(&self) {
        self.with_states(|states| states.clear());
    }

    pub fn forget(&self, user: UserId) {
        self.with_states(|states| states.remove(&user));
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
    pub async fn report_attention(&self, user: UserId, login: LoginId, active: bool) -> Result<(), RequestError> {
        // Only leaving depends on the last report. If a skewed clock hides a report of activity, pushes are sent until the next one.
        let (last, known_stamp) = if active {
            (None, self.attention.get(user).map_or(0, |state| state.stamp))
        } else {
            self.stored_attention(user).await.map(|(last, state)| (last, state.stamp))?
        };
        let now = now_ms();
        if !active && last.is_some_and(|last| last.login != login && now < last.until) {
            return Ok(());
        }
        let until = if active { now + ATTENTION_MS } else { now };
        let stamp = now.max(known_stamp + 1);
        self.host.records().put_many(vec![Write::put(&Attention { user, login, until }, stamp)]).await?;
        self.announce_report(user, AttentionState { stamp, until, revision: None, read_at: now });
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

    pub(super) fn apply_attention(&self, user: UserId, state: AttentionState) {
        self.attention.merge(user, state);
        self.holds.check_at(user, 0);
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
