//! Measures the backlog of this node's own rooms: their pending requests, relative to the number that they answer within the target delay.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::Duration;

use parking_lot::Mutex;

use super::overload::{PRESSURE_EXTREME, TARGET_DELAY_MS};
use super::throughput::{STALLED, Throughput};

const WINDOW_MS: u64 = 100;
/// A backlog counts only if most responses take this long. Requests that wait for one slot then do not hold up the other slots.
const SLOW: Duration = Duration::from_millis(25);
/// How long it counts after such a window.
const SLOW_HOLD_MS: u64 = 1_000;
/// Keeps a store with a long round trip from being throttled to nothing.
const LIMIT_MIN: usize = 1_024;

#[derive(Debug, Default)]
pub(crate) struct CommitQueue {
    pending: AtomicUsize,
    window_start_ms: AtomicU64,
    answered: AtomicUsize,
    answered_slowly: AtomicUsize,
    /// Those that missed the target delay.
    answered_late: AtomicUsize,
    answered_stalled: AtomicUsize,
    limit: AtomicUsize,
    slow_until_ms: AtomicU64,
    throughput: Mutex<Throughput>,
}

impl CommitQueue {
    pub fn enter(&self) {
        self.pending.fetch_add(1, Relaxed);
    }

    /// Must follow each `enter` once.
    pub fn leave(&self, waited: Duration, now_ms: u64) {
        self.pending.fetch_sub(1, Relaxed);
        self.answered.fetch_add(1, Relaxed);
        if waited >= SLOW {
            self.answered_slowly.fetch_add(1, Relaxed);
            self.answered_late.fetch_add(usize::from(waited >= Duration::from_millis(TARGET_DELAY_MS.into())), Relaxed);
            self.answered_stalled.fetch_add(usize::from(waited >= STALLED), Relaxed);
        }
        let start_ms = self.window_start_ms.load(Relaxed);
        if now_ms < start_ms + WINDOW_MS || self.window_start_ms.compare_exchange(start_ms, now_ms, Relaxed, Relaxed).is_err() {
            return;
        }
        let answered = self.answered.swap(0, Relaxed);
        self.throughput.lock().record(answered, self.answered_stalled.swap(0, Relaxed), now_ms);
        self.limit.store(answered * TARGET_DELAY_MS as usize / (now_ms - start_ms) as usize, Relaxed);
        let is_mostly_slow = self.answered_slowly.swap(0, Relaxed) * 4 >= answered * 3;
        let is_mostly_late = self.answered_late.swap(0, Relaxed) * 2 >= answered;
        if self.backlog() > PRESSURE_EXTREME && !is_mostly_late {
            // Most requests pass this backlog, so it belongs to slots whose partitions are slow.
            self.slow_until_ms.store(0, Relaxed);
        } else if is_mostly_slow {
            self.slow_until_ms.store(now_ms + SLOW_HOLD_MS, Relaxed);
        }
    }

    /// 1 means that a new request would wait for the target delay.
    pub fn pressure(&self, now_ms: u64) -> f32 {
        if now_ms >= self.slow_until_ms.load(Relaxed) {
            return 0.0;
        }
        self.backlog()
    }

    /// See [`Throughput`]. It is a measure of overload only while the runtime is late.
    pub fn backlog_seconds(&self, now_ms: u64) -> f32 {
        self.throughput.lock().backlog_seconds(self.pending.load(Relaxed), now_ms)
    }

    fn backlog(&self) -> f32 {
        self.pending.load(Relaxed) as f32 / self.limit.load(Relaxed).max(LIMIT_MIN) as f32
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use schema::RoomId;

    use super::super::overload::{Overload, Request};
    use super::*;

    /// `pending` requests remain after `answered` others were answered in the first window.
    fn queue(pending: usize, answered: usize, waited_ms: u64) -> CommitQueue {
        let queue = CommitQueue::default();
        (0..pending + answered).for_each(|_| queue.enter());
        (1..=answered).for_each(|n| queue.leave(Duration::from_millis(waited_ms), if n == answered { WINDOW_MS } else { 0 }));
        queue
    }

    /// A node runs once a second for a minute. It then answers `capacity` posts, and receives `offered` more. Returns the number of
    /// refusals, and the longest wait in the second half.
    fn starve(capacity: usize, offered: u8) -> (usize, u64) {
        let queue = CommitQueue::default();
        let mut overload = Overload::default();
        let mut pending = VecDeque::new();
        let mut refusals = 0;
        let mut longest_ms = 0;
        for now_ms in (0..60_000).step_by(1_000) {
            for since_ms in pending.drain(..capacity.min(pending.len())) {
                queue.leave(Duration::from_millis(now_ms - since_ms), now_ms);
                if now_ms >= 30_000 {
                    longest_ms = longest_ms.max(now_ms - since_ms);
                }
            }
            for room in (0..offered).map(|n| RoomId::from_bytes([n; 16])) {
                let cpu_pressure = queue.backlog_seconds(now_ms);
                let request = Request { room, tenant: None, audience: 3, has_priority: false, cpu_pressure };
                // Such a node's output is late too.
                if overload.admit(request, cpu_pressure.max(9.0), now_ms).is_ok() {
                    queue.enter();
                    pending.push_back(now_ms);
                } else {
                    refusals += 1;
                }
            }
        }
        (refusals, longest_ms)
    }

    #[test]
    fn a_starved_node_refuses_only_its_excess_and_keeps_the_wait_short() {
        assert_eq!(starve(5, 5), (0, 1_000));
        for (capacity, offered) in [(5, 30), (20, 30), (40, 60)] {
            let (refusals, longest_ms) = starve(capacity, offered);
            let excess = 60 * (usize::from(offered) - capacity);
            assert!(refusals <= excess * 5 / 4 && longest_ms <= 4_000, "capacity {capacity}: {refusals} refusals, {longest_ms} ms");
        }
    }

    #[test]
    fn pressure_is_the_expected_wait_over_the_target() {
        assert_eq!(queue(6_000, 2_000, 80).pressure(WINDOW_MS), 3.0);
        assert_eq!(queue(512, 10, 80).pressure(WINDOW_MS), 0.5, "a slow store keeps the minimum limit");
    }

    #[test]
    fn a_long_backlog_is_pressure_only_while_most_requests_wait_behind_it() {
        assert_eq!(queue(20_000, 2_000, 40).pressure(WINDOW_MS), 0.0);
        let queue = queue(22_000, 2_000, 3_000);
        assert_eq!(queue.pressure(WINDOW_MS), 11.0);
        (1..=2_000).for_each(|n| queue.leave(Duration::from_millis(40), if n == 2_000 { 2 * WINDOW_MS } else { WINDOW_MS }));
        assert_eq!(queue.pressure(2 * WINDOW_MS), 0.0);
    }

    #[test]
    fn requests_that_wait_for_one_slot_or_a_stopped_store_are_no_pressure() {
        assert_eq!(queue(6_000, 2_000, 2).pressure(WINDOW_MS), 0.0);
        assert_eq!(queue(6_000, 2_000, 80).pressure(WINDOW_MS + SLOW_HOLD_MS), 0.0);
    }
}
