//! Pure. Limits attempts per key, such as an account or an address: a burst, then one per interval.
//!
//! Keys map to a fixed table of slots by a keyed hash, so memory use is constant. Keys in the same slot share its budget, but an attacker
//! cannot choose which keys collide.

use schema::timing::RateLimiter;
use xxhash_rust::xxh3::xxh3_64_with_seed;

const SLOTS: usize = 1 << 14;

#[derive(Debug)]
pub struct Throttle {
    slots: Box<[RateLimiter]>,
    seed: u64,
    interval_ms: u64,
    burst: u64,
}

impl Throttle {
    pub fn new(seed: u64, burst: u32, interval_ms: u64) -> Self {
        Self { slots: vec![RateLimiter::default(); SLOTS].into(), seed, interval_ms, burst: u64::from(burst.max(1)) }
    }

    /// Counts an attempt. `Err(ms)` rejects it without counting it: the next attempt is allowed in `ms` milliseconds.
    pub fn take(&mut self, key: &[u8], now: u64) -> Result<(), u32> {
        let interval = self.interval_ms;
        let debt_max = self.burst * self.interval_ms;
        let slot = self.slot(key);
        // Debt above the maximum means that the clock was set back. Clamping it avoids a lockout until the clock catches up.
        slot.cap(debt_max, now);
        slot.take(interval, debt_max, now).map_err(|wait_ms| u32::try_from(wait_ms).unwrap_or(u32::MAX))
    }

    /// Refunds one attempt that turned out to be legitimate.
    pub fn refund(&mut self, key: &[u8]) {
        let interval = self.interval_ms;
        self.slot(key).refund(interval);
    }

    fn slot(&mut self, key: &[u8]) -> &mut RateLimiter {
        &mut self.slots[xxh3_64_with_seed(key, self.seed) as usize % SLOTS]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_attempt_per_interval_is_allowed_after_the_burst() {
        let mut throttle = Throttle::new(7, 3, 1000);
        let now = 1_000_000;
        assert!((0..3).all(|_| throttle.take(b"ada", now).is_ok()));
        assert_eq!(throttle.take(b"ada", now), Err(1000));
        assert_eq!(throttle.take(b"ada", now + 400), Err(600));
        assert_eq!(throttle.take(b"ada", now + 1000), Ok(()));
        assert_eq!(throttle.take(b"bob", now), Ok(()), "another key has its own budget");
    }

    #[test]
    fn a_refunded_attempt_costs_nothing() {
        let mut throttle = Throttle::new(7, 1, 1000);
        for _ in 0..100 {
            throttle.take(b"ada", 5_000_000).unwrap();
            throttle.refund(b"ada");
        }
    }

    #[test]
    fn a_clock_set_back_blocks_for_at_most_one_interval() {
        let mut throttle = Throttle::new(7, 2, 1000);
        throttle.take(b"ada", 10_000_000).unwrap();
        let back = 10_000_000 - 3_600_000;
        assert_eq!(throttle.take(b"ada", back), Err(1000));
        assert_eq!(throttle.take(b"ada", back + 1000), Ok(()));
    }
}
