//! Pure. Decides which hellos wait for their turn, and when the others should return.
//!
//! A burst that the node can clear within `WAIT_MAX_MS` is absorbed. Beyond that the node sheds: until all refused clients are due back, it
//! keeps only the hellos that can start within `CLIENT_TIMEOUT_MS`.

use std::collections::{BTreeMap, VecDeque};

/// Released SDKs abandon an attempt after 3 s, which must include the sync.
pub(crate) const CLIENT_TIMEOUT_MS: u64 = 2_000;
const WAIT_MAX_MS: u64 = 8_000;
/// Limits the memory of waiting hellos.
pub const WAITING_MAX: usize = 8_192;
/// This many hellos may wait whatever the recent rate, which says little after an idle period.
const WAITING_MIN: usize = 64;
const WAITING_MIN_WHILE_SHEDDING: usize = 6;
const RETRY_MIN_MS: u64 = 1_000;
/// Bounds of the longest retry delay. Each refusal costs a TLS handshake, so a large backlog gets the longest delay that the SDKs accept.
const SPREAD_MIN_MS: u64 = 5_000;
const SPREAD_MAX_MS: u64 = 60_000;

#[derive(Debug, Default)]
pub struct Backlog {
    /// When the syncs of the last `CLIENT_TIMEOUT_MS` started.
    starts_ms: VecDeque<u64>,
    /// The number of refused clients, by the second in which they are due back.
    returning: BTreeMap<u64, u64>,
    shedding_since_ms: u64,
}

impl Backlog {
    pub fn record_start(&mut self, now_ms: u64) {
        self.expire(now_ms);
        self.starts_ms.push_back(now_ms);
    }

    /// Whether a new hello may queue behind `waiting` others.
    pub fn may_enter(&mut self, waiting: usize, now_ms: u64) -> bool {
        self.expire(now_ms);
        waiting < WAITING_MAX && (self.returning.is_empty() || waiting < WAITING_MIN_WHILE_SHEDDING.max(self.starts_ms.len() * 3 / 4))
    }

    /// Whether a hello may wait for another `CLIENT_TIMEOUT_MS`.
    pub(crate) fn may_stay(&mut self, waiting: usize, waited_ms: u64, now_ms: u64) -> bool {
        self.expire(now_ms);
        let clearable = self.starts_ms.len() * (WAIT_MAX_MS / CLIENT_TIMEOUT_MS) as usize;
        self.returning.is_empty() && waited_ms < WAIT_MAX_MS && waiting <= clearable.max(WAITING_MIN)
    }

    /// Records a refusal and returns its retry delay in milliseconds. `random` is from 0 to 1.
    pub fn refuse(&mut self, waiting: usize, random: f64, now_ms: u64) -> u32 {
        self.expire(now_ms);
        if self.returning.is_empty() {
            self.shedding_since_ms = now_ms;
        }
        let clients = waiting as u64 + self.returning.values().sum::<u64>();
        let clear_ms = clients * CLIENT_TIMEOUT_MS / self.starts_ms.len().max(1) as u64;
        // The rate during a failover is far below the later one, so a long delay also needs a backlog that has lasted.
        let credible_ms = SPREAD_MIN_MS + 2 * now_ms.saturating_sub(self.shedding_since_ms);
        let spread_ms = clear_ms.min(credible_ms).clamp(SPREAD_MIN_MS, SPREAD_MAX_MS);
        let delay_ms = RETRY_MIN_MS + ((spread_ms - RETRY_MIN_MS) as f64 * random) as u64;
        *self.returning.entry((now_ms + delay_ms) / 1_000).or_default() += 1;
        delay_ms as u32
    }

    /// A client that tires of waiting starts the shedding. The queue would otherwise admit each hello just as its client gives up.
    pub(crate) fn record_departure(&mut self, waited_ms: u64, now_ms: u64) {
        if waited_ms >= CLIENT_TIMEOUT_MS {
            self.refuse(0, 0.0, now_ms);
        }
    }

    fn expire(&mut self, now_ms: u64) {
        self.starts_ms.drain(..self.starts_ms.partition_point(|at_ms| at_ms + CLIENT_TIMEOUT_MS < now_ms));
        self.returning.retain(|second, _| *second >= now_ms / 1_000);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 50 syncs a second, until 2,000 ms.
    fn busy() -> Backlog {
        let mut backlog = Backlog::default();
        (1..=100).for_each(|n| backlog.record_start(n * 20));
        backlog
    }

    #[test]
    fn a_burst_waits_if_the_node_can_clear_it() {
        let mut backlog = busy();
        assert!(backlog.may_enter(5_000, 2_000) && !backlog.may_enter(WAITING_MAX, 2_000));
        assert!(backlog.may_stay(400, CLIENT_TIMEOUT_MS, 2_000));
        assert!(!backlog.may_stay(401, CLIENT_TIMEOUT_MS, 2_000) && !backlog.may_stay(1, WAIT_MAX_MS, 2_000));
    }

    #[test]
    fn the_queue_is_short_until_the_refused_clients_are_due_back() {
        let mut backlog = busy();
        assert_eq!(backlog.refuse(500, 1.0, 2_000), 5_000);
        assert!(backlog.may_enter(74, 2_000) && !backlog.may_enter(75, 2_000) && !backlog.may_stay(1, CLIENT_TIMEOUT_MS, 2_000));
        assert!(!backlog.may_enter(500, 7_000) && backlog.may_enter(500, 8_000));
    }

    #[test]
    fn only_a_client_that_has_waited_long_starts_the_shedding_by_leaving() {
        let mut backlog = busy();
        backlog.record_departure(100, 2_000);
        assert!(backlog.may_enter(200, 2_000));
        backlog.record_departure(3_000, 2_000);
        assert!(!backlog.may_enter(200, 2_000));
    }

    #[test]
    fn retry_delays_grow_only_with_a_backlog_that_is_large_and_lasts() {
        let mut backlog = Backlog::default();
        assert_eq!([0, 4_000, 12_000, 30_000].map(|now_ms| backlog.refuse(500, 1.0, now_ms)), [5_000, 13_000, 29_000, 60_000]);
        assert_eq!(backlog.refuse(500, 0.0, 30_000), 1_000);
        (0..1_000).for_each(|_| backlog.record_start(30_000));
        assert_eq!(backlog.refuse(500, 1.0, 30_000), 5_000);
    }
}
