//! Pure. A circuit breaker. After enough consecutive failures it rejects all calls except a periodic probe.

/// Consecutive failures that open the breaker.
pub(crate) const FAILURES_MAX: u32 = 32;
/// The interval between probes while the breaker is open.
pub const PROBE_INTERVAL_MS: u64 = 1_000;

#[derive(Debug)]
pub(crate) struct Breaker {
    failures: u32,
    failures_max: u32,
    /// While the breaker is open, the time of the next probe.
    open_until_ms: Option<u64>,
}

impl Default for Breaker {
    fn default() -> Self {
        Self::with_failures_max(FAILURES_MAX)
    }
}

impl Breaker {
    pub fn with_failures_max(failures_max: u32) -> Self {
        Self { failures: 0, failures_max, open_until_ms: None }
    }

    pub fn is_open(&self) -> bool {
        self.open_until_ms.is_some()
    }

    /// Returns whether a call may proceed. An open breaker admits one probe per interval, even if the last probe's outcome is unrecorded.
    pub fn admits(&mut self, now_ms: u64) -> bool {
        match self.open_until_ms {
            None => true,
            Some(until_ms) if now_ms < until_ms => false,
            Some(_) => {
                self.open_until_ms = Some(now_ms + PROBE_INTERVAL_MS);
                true
            }
        }
    }

    pub fn record_success(&mut self) {
        *self = Self::with_failures_max(self.failures_max);
    }

    pub fn record_failure(&mut self, now_ms: u64) {
        self.failures = self.failures.saturating_add(1);
        if self.failures >= self.failures_max {
            self.open_until_ms = Some(now_ms + PROBE_INTERVAL_MS);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open_at(now_ms: u64) -> Breaker {
        let mut breaker = Breaker::default();
        (0..FAILURES_MAX).for_each(|_| breaker.record_failure(now_ms));
        breaker
    }

    #[test]
    fn a_success_resets_the_failure_count() {
        let mut breaker = Breaker::default();
        for _ in 0..3 {
            (1..FAILURES_MAX).for_each(|_| breaker.record_failure(0));
            assert!(breaker.admits(0));
            breaker.record_success();
        }
    }

    #[test]
    fn open_breaker_admits_one_probe_per_interval_until_a_success() {
        let mut breaker = open_at(0);
        assert!(!breaker.admits(0) && !breaker.admits(PROBE_INTERVAL_MS - 1));
        assert!(breaker.admits(PROBE_INTERVAL_MS) && !breaker.admits(PROBE_INTERVAL_MS), "only one probe is admitted");
        breaker.record_failure(PROBE_INTERVAL_MS + 5);
        assert!(!breaker.admits(2 * PROBE_INTERVAL_MS) && breaker.admits(2 * PROBE_INTERVAL_MS + 5));
        breaker.record_success();
        assert!(breaker.admits(2 * PROBE_INTERVAL_MS + 6) && breaker.admits(2 * PROBE_INTERVAL_MS + 6) && !breaker.is_open());
    }

    #[test]
    fn an_abandoned_probe_does_not_block_the_next() {
        let mut breaker = open_at(0);
        assert!(breaker.admits(PROBE_INTERVAL_MS));
        assert!(breaker.admits(2 * PROBE_INTERVAL_MS));
    }
}
