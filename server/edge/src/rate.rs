//! Pure. A per-second rate limiter that allows a burst of one second's quota. Times are in microseconds.

use schema::timing::RateLimiter;

#[derive(Debug)]
pub struct Rate {
    interval_us: u64,
    limiter: RateLimiter,
}

const SECOND_US: u64 = 1_000_000;

impl Rate {
    pub fn new(per_second: u32) -> Self {
        Self { interval_us: SECOND_US / u64::from(per_second.max(1)), limiter: RateLimiter::default() }
    }
    pub fn admit(&mut self, now_us: u64) -> bool {
        self.limiter.take(self.interval_us, SECOND_US, now_us).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn admits_at_most_the_quota_per_second() {
        let mut rate = Rate::new(10);
        assert_eq!((0..20).filter(|_| rate.admit(5)).count(), 10);
        assert!(rate.admit(100_005) && !rate.admit(100_005));
        assert_eq!((0..20).filter(|_| rate.admit(9_000_000)).count(), 10);
    }
}
