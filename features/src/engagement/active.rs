//! Counts the daily, weekly and monthly active users of the whole cluster. A user is active after connecting a socket or making a room
//! request. Each node records its users in a sketch (`sketch.rs`) and merges it into the stored one once a minute (`days.rs`). A merge
//! takes each register's maximum, so nodes need no coordination.
//!
//! Invariant: no user can be identified in the stored data, or tested for, without the key that only nodes have.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metrics::{Gauge, gauge};
use schema::UserId;
use schema::id::is_canary_id;
use schema::record::ActiveDay;
use sha2::{Digest, Sha256};
use store::locks::NodeMutex;
use store::{Put, Range, Records, RecordsExt};

use super::days::{Merged, Seen, WINDOWS, day_of, merge};
use super::sketch::Sketch;
use crate::platform::host::tick;
use crate::{Host, now_ms};

/// A killed node loses at most this much activity. Its users reconnect to other nodes and are counted there.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);
/// Writes can conflict, because other nodes update the same row.
const ATTEMPTS_MAX: usize = 8;
/// Far more than thirty days of rows under several keys.
const ROWS_MAX: usize = 512;

/// Estimated numbers of distinct users.
pub(super) struct ActiveCounts {
    /// By UTC day, counted from 1970.
    pub days: BTreeMap<u32, u64>,
    pub week: u64,
    pub month: u64,
}

/// One node's active-user tracker. Clones share their state.
#[derive(Clone)]
pub struct ActiveUserTracker(Arc<Inner>);

struct Inner {
    key: [u8; 32],
    records: Arc<dyn Records>,
    seen: NodeMutex<Seen>,
    gauges: [Gauge; WINDOWS.len()],
}

impl ActiveUserTracker {
    /// `key` must be the same on all nodes that share the records.
    pub fn new(key: [u8; 32], records: Arc<dyn Records>) -> Self {
        let gauges = WINDOWS.map(|(window, _)| {
            gauge!(
                description: "Estimated active users today (UTC), in 7 and in 30 days. Cluster-wide: aggregate with max, not sum.",
                "hubbub_users_active", "window" => window
            )
        });
        Self(Arc::new(Inner { key, records, seen: NodeMutex::default(), gauges }))
    }

    /// Costs one short hash and one register update per user, so callers need not deduplicate.
    pub fn record(&self, users: impl IntoIterator<Item = UserId>) {
        let hashes: Vec<u64> = users.into_iter().filter(|user| !is_canary_id(user.0)).map(|user| self.hash(user)).collect();
        if !hashes.is_empty() {
            let today = day_of(now_ms());
            let mut seen = self.0.seen.lock();
            hashes.into_iter().for_each(|hash| seen.add(today, hash));
        }
    }

    /// Keeps the store and the metrics up to date until it is dropped.
    pub async fn run(self, host: Host) {
        let mut ticks = tick::interval(SAVE_INTERVAL);
        loop {
            ticks.tick().await;
            self.save_and_expire(host.try_checked_ms().map_or(0, day_of)).await;
        }
    }

    /// After a failure, the next call writes the unsaved counts.
    pub async fn save(&self) {
        self.save_and_expire(0).await;
    }

    pub(super) async fn counts(&self) -> Result<ActiveCounts, store::Error> {
        self.save().await;
        let rows = self.0.records.list::<ActiveDay>(Range::all(ActiveDay::partition(), ROWS_MAX)).await?;
        let hashed_by = self.hash(UserId::default());
        let own_rows = rows.iter().filter(|(row, _)| row.hashed_by == hashed_by);
        let days = own_rows.filter_map(|(row, _)| Some((row.day, Sketch::read(&row.registers)?.count()))).collect();
        let [_, week, month] = merge(&Seen::default(), rows, hashed_by, day_of(now_ms()))?.counts;
        Ok(ActiveCounts { days, week, month })
    }

    /// Deletes old days only if `checked_day` confirms the wall clock's day.
    async fn save_and_expire(&self, checked_day: u32) {
        if let Err(error) = self.merge(checked_day).await {
            tracing::warn!(%error, "failed to save active-user counts; will retry");
        }
    }

    async fn merge(&self, checked_day: u32) -> Result<(), store::Error> {
        let today = day_of(now_ms());
        self.0.seen.lock().drop_expired(today);
        for _ in 0..ATTEMPTS_MAX {
            let rows = self.0.records.list::<ActiveDay>(Range::all(ActiveDay::partition(), ROWS_MAX)).await?;
            let seen = self.0.seen.lock().clone();
            let Merged { counts, updates, expired } = merge(&seen, rows, self.hash(UserId::default()), today)?;
            self.0.gauges.iter().zip(counts).for_each(|(gauge, count)| gauge.set(count as f64));
            let mut is_saved = true;
            for (day, expect) in updates {
                is_saved &= matches!(self.0.records.store(&day, expect).await?, Put::Done { .. });
            }
            if checked_day >= today {
                for key in expired {
                    self.0.records.delete(key).await?;
                }
            }
            if is_saved {
                self.0.seen.lock().drop_saved(today);
                break;
            }
        }
        Ok(())
    }

    /// SHA-256 over the secret and the ID. Both have a fixed length, so this is a sufficient MAC.
    fn hash(&self, user: UserId) -> u64 {
        let digest = Sha256::new_with_prefix(self.0.key).chain_update(user.as_bytes()).finalize();
        u64::from_be_bytes(digest[..8].try_into().expect("eight of 32 bytes"))
    }
}

#[cfg(test)]
mod tests {
    use store::SimStore;
    use store::sim::Fault;

    use super::*;

    /// Returns an ID with a timestamp, like that of a real account.
    fn user(number: u128) -> UserId {
        UserId::from_bytes((0x0194_0000_0000_u128 << 80 | number).to_be_bytes())
    }

    async fn counts(node: &ActiveUserTracker) -> [u64; 3] {
        let rows = node.0.records.list::<ActiveDay>(Range::all(ActiveDay::partition(), ROWS_MAX)).await.unwrap();
        merge(&Seen::default(), rows, node.hash(UserId::default()), day_of(now_ms())).unwrap().counts
    }

    #[tokio::test]
    async fn concurrent_saves_count_each_user_exactly_once() {
        let store = SimStore::new(|_| Fault::Slow);
        let nodes = [(); 4].map(|()| ActiveUserTracker::new([1; 32], Arc::new(store.clone())));
        for number in 0..100 {
            nodes[number % 4].record([user(number as u128)]);
            nodes[(number + 1) % 4].record([user(number as u128)]);
        }
        let saves: Vec<_> = nodes
            .iter()
            .map(|node| {
                tokio::spawn({
                    let node = node.clone();
                    async move { node.save().await }
                })
            })
            .collect();
        while store.held().len() < 4 {
            tokio::task::yield_now().await;
        }
        store.set_faults(|_| Fault::None);
        store.release_all();
        for save in saves {
            save.await.unwrap();
        }
        let [day, week, month] = counts(&nodes[0]).await;
        assert!(week.abs_diff(100) <= 3 && week == month && day <= week, "{day} {week} {month}");
    }

    #[tokio::test]
    async fn stored_counts_exclude_canaries_and_require_the_key() {
        let store = Arc::new(SimStore::default());
        let (node, other_key) = (ActiveUserTracker::new([1; 32], store.clone()), ActiveUserTracker::new([2; 32], store.clone()));
        node.record([user(5)]);
        node.record([UserId::from_bytes(5_u128.to_be_bytes())]);
        node.save().await;
        assert_ne!(node.hash(user(5)), other_key.hash(user(5)));
        assert_eq!((counts(&node).await[0], counts(&other_key).await[0]), (1, 0));
    }
}
