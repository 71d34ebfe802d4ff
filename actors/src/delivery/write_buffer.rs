//! Collects positions that only rise, such as receipts and read markers, so that many of them share one store call.
//!
//! A position stays until the store has accepted it, so a save may fail, be cancelled or overlap with another.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use store::locks::Sharded;
use store::{Records, Write};
use tokio::sync::Notify;
use tokio::time::Instant;

/// Calls grow beyond this many positions if a save would otherwise need more than `CALLS_MAX`.
const POSITIONS_PER_CALL: usize = 256;
const CALLS_MAX: usize = 128;
const POSITIONS_PER_CALL_MAX: usize = 2_048;
/// A database writes few partitions of one call at a time, so a busy node's calls must overlap to finish within the interval.
const CALLS_IN_FLIGHT_MAX: usize = 8;
/// Between the starts of a save's calls, so that appends do not queue behind a burst.
const PAUSE: Duration = Duration::from_millis(5);
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// How long the task may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);

pub(crate) trait Position: Copy + PartialEq {
    /// Ordered by partition first, so that a partition's rows share a call.
    type Key: Copy + Ord;
    /// In the plural, for the log.
    const NAME: &'static str;
    const SAVE_INTERVAL: Duration;

    fn partition(key: &Self::Key) -> &[u8; 16];
    fn merge(&mut self, later: Self);
    /// The position has risen after a successful save selected it.
    fn on_earlier_stored(&mut self, _selected_at: Instant) {}
    fn rows(self, key: Self::Key) -> impl Iterator<Item = Write>;
}

pub(crate) struct WriteBuffer<P: Position> {
    shards: Sharded<BTreeMap<P::Key, P>>,
    /// Changes under the lock of the shard concerned.
    len: AtomicUsize,
    first_added: Notify,
}

impl<P: Position> Default for WriteBuffer<P> {
    fn default() -> Self {
        Self { shards: Sharded::default(), len: AtomicUsize::new(0), first_added: Notify::new() }
    }
}

impl<P: Position> WriteBuffer<P> {
    pub fn len(&self) -> usize {
        self.len.load(SeqCst)
    }

    /// Returns false if the key is new and the buffer already holds `len_max` positions.
    pub fn add(&self, key: P::Key, position: P, len_max: usize) -> bool {
        match self.shards.lock(P::partition(&key)).entry(key) {
            Entry::Occupied(entry) => entry.into_mut().merge(position),
            Entry::Vacant(_) if self.len() >= len_max => return false,
            Entry::Vacant(entry) => {
                entry.insert(position);
                if self.len.fetch_add(1, SeqCst) == 0 {
                    self.first_added.notify_one();
                }
            }
        }
        true
    }

    pub(crate) fn count_partitions(&self) -> usize {
        let count = |shard: &BTreeMap<P::Key, P>| {
            let mut previous = None;
            shard.keys().map(P::partition).filter(|partition| previous.replace(*partition) != Some(*partition)).count()
        };
        self.shards.each().map(|shard| count(&shard)).sum()
    }

    /// The keys must be of one partition.
    pub fn range(&self, keys: RangeInclusive<P::Key>) -> Vec<(P::Key, P)> {
        let shard = self.shards.lock(P::partition(keys.start()));
        shard.range(keys).map(|(key, position)| (*key, *position)).collect()
    }

    /// Makes one attempt to store the selected positions, and returns whether it succeeded. `on_stored` gets those of each successful call,
    /// and returns false to keep them for the next save.
    pub async fn save(
        &self,
        records: &dyn Records,
        is_selected: impl Fn(P::Key) -> bool,
        on_stored: impl Fn(&[(P::Key, P)]) -> bool,
    ) -> bool {
        let selected_at = Instant::now();
        let mut selected = Vec::new();
        for shard in self.shards.each() {
            selected.extend(shard.iter().map(|(key, position)| (*key, *position)).filter(|(key, _)| is_selected(*key)));
        }
        let per_call = selected.len().div_ceil(CALLS_MAX).clamp(POSITIONS_PER_CALL, POSITIONS_PER_CALL_MAX);
        let selected = &selected;
        let positions_of = move |call: usize| &selected[call * per_call..selected.len().min((call + 1) * per_call)];
        let store = move |call: usize| async move {
            if call > 0 {
                tokio::time::sleep_until(selected_at + PAUSE * call as u32).await;
            }
            let rows = positions_of(call).iter().flat_map(|(key, position)| position.rows(*key)).collect();
            (call, records.put_max_many(rows).await)
        };
        let mut calls = stream::iter(0..selected.len().div_ceil(per_call)).map(store).buffer_unordered(CALLS_IN_FLIGHT_MAX);
        let mut is_saved = true;
        while let Some((call, result)) = calls.next().await {
            match result {
                Ok(()) if on_stored(positions_of(call)) => self.remove_unchanged(positions_of(call), selected_at),
                Err(error) if std::mem::take(&mut is_saved) => tracing::warn!(%error, "failed to save {}; retrying", P::NAME),
                Ok(()) | Err(_) => is_saved = false,
            }
        }
        is_saved
    }

    fn remove_unchanged(&self, stored: &[(P::Key, P)], selected_at: Instant) {
        for (key, position) in stored {
            match self.shards.lock(P::partition(key)).entry(*key) {
                Entry::Occupied(entry) if entry.get() == position => {
                    entry.remove();
                    self.len.fetch_sub(1, SeqCst);
                }
                Entry::Occupied(entry) => entry.into_mut().on_earlier_stored(selected_at),
                Entry::Vacant(_) => {}
            }
        }
    }

    /// Calls `save` regularly while anything is unsaved. It returns `None` once the node has been dropped.
    pub async fn run<F: Future<Output = bool>>(self: Arc<Self>, save: impl Fn() -> Option<F>) {
        let mut is_saved = true;
        while Arc::strong_count(&self) > 1 {
            if self.len() == 0 {
                let _ = tokio::time::timeout_at(crate::tick::next(SLEEP_MAX), self.first_added.notified()).await;
                continue;
            }
            let delay = if is_saved { crate::tick::sleep(P::SAVE_INTERVAL) } else { tokio::time::sleep(RETRY_DELAY) };
            delay.await;
            let Some(save) = save() else { return };
            is_saved = save.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use schema::{RoomId, UserId};
    use store::SimStore;
    use store::sim::Fault;

    use super::*;
    use crate::delivery::stored_receipts::UnsavedReceipt;

    #[tokio::test]
    async fn position_that_rises_during_a_save_stays_unsaved() {
        let [ann, bob] = [1, 2].map(|n| (RoomId::default(), UserId::from_bytes([n; 16])));
        let receipt = |read, delivered| UnsavedReceipt { read, delivered };
        let (buffer, store) = (WriteBuffer::default(), SimStore::default());
        [(ann, receipt(0, 5)), (bob, receipt(0, 5)), (ann, receipt(4, 4))]
            .into_iter()
            .for_each(|(key, it)| assert!(buffer.add(key, it, 2)));
        assert!(!buffer.add(Default::default(), receipt(0, 5), 2), "only a new key is refused at the limit");
        assert!(!buffer.save(&store, |_| true, |_| false).await);
        assert_eq!(buffer.range(ann..=bob), [(ann, receipt(4, 5)), (bob, receipt(0, 5))]);
        let rise = |_: &[_]| buffer.add(bob, receipt(0, 6), 2);
        assert!(buffer.save(&store, |_| true, rise).await);
        assert_eq!((buffer.range(ann..=bob), buffer.len()), (vec![(bob, receipt(0, 6))], 1));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_calls_overlap_up_to_the_limit() {
        let buffer = WriteBuffer::default();
        let rooms = (CALLS_IN_FLIGHT_MAX + 2) * POSITIONS_PER_CALL / 2;
        for n in 0..2 * rooms as u128 {
            let key = (RoomId::from_bytes((n / 2).to_be_bytes()), UserId::from_bytes(n.to_be_bytes()));
            buffer.add(key, UnsavedReceipt { read: 1, delivered: 1 }, usize::MAX);
        }
        assert_eq!(buffer.count_partitions(), rooms);
        let store = SimStore::default();
        let rows = Arc::new(AtomicUsize::new(0));
        let started = rows.clone();
        store.set_faults(move |_| {
            started.fetch_add(1, SeqCst);
            Fault::Slow
        });
        let mut save = std::pin::pin!(buffer.save(&store, |_| true, |_| true));
        assert!(tokio::time::timeout(Duration::from_secs(1), &mut save).await.is_err());
        assert_eq!(rows.load(SeqCst), CALLS_IN_FLIGHT_MAX * POSITIONS_PER_CALL);
        store.set_faults(|_| Fault::None);
        store.release_all();
        assert!(save.await);
        assert_eq!(buffer.len(), 0);
    }
}
