//! Decides how long a slot waits between appends, on a store where each append is expensive.

use std::ops::RangeInclusive;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::time::Duration;

use schema::timing::Batching;
use store::locks::NodeMutex;

/// The store counts as fully busy while this many of the node's appends are in flight on average.
const APPENDS_IN_FLIGHT: u64 = 4;

#[derive(Default)]
pub(crate) struct AppendGap {
    shortest_ms: AtomicU32,
    /// Zero: the store has no gap.
    longest_ms: AtomicU32,
    /// The total duration of the appends that have ended since the last measurement.
    busy_us: AtomicU64,
    batching: NodeMutex<Batching>,
}

impl AppendGap {
    pub fn set_range(&self, gap_ms: RangeInclusive<u32>) {
        self.shortest_ms.store(*gap_ms.start(), Relaxed);
        self.longest_ms.store(*gap_ms.end(), Relaxed);
    }

    pub fn record_append(&self, duration: Duration) {
        if self.longest_ms.load(Relaxed) > 0 {
            self.busy_us.fetch_add(duration.as_micros() as u64, Relaxed);
        }
    }

    /// The gap after an append that starts now.
    pub fn current_ms(&self, now_ms: impl FnOnce() -> u64) -> u64 {
        let longest_ms = self.longest_ms.load(Relaxed);
        if longest_ms == 0 {
            return 0;
        }
        let mut batching = self.batching.lock();
        batching.update(now_ms() * 1_000, || self.busy_us.swap(0, Relaxed) / APPENDS_IN_FLIGHT);
        batching.scale(longest_ms.into()).max(self.shortest_ms.load(Relaxed).into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The gap after two seconds in which an append of `append_ms` started every millisecond.
    fn gap_ms(append_ms: u64) -> u64 {
        let gap = AppendGap::default();
        gap.set_range(0..=50);
        let append = |now_ms| {
            gap.record_append(Duration::from_millis(append_ms));
            gap.current_ms(|| now_ms)
        };
        (1..=2_000).map(append).fold(0, |_, gap_ms| gap_ms)
    }

    #[test]
    fn only_a_busy_store_has_a_gap() {
        assert_eq!([gap_ms(2), gap_ms(8)], [0, 50]);
    }
}
