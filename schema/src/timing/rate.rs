//! Pure. The generic cell rate algorithm (GCRA, ITU-T I.371): a token bucket that is stored as one timestamp.
//!
//! A request costs the time in which the rate earns it, and the limiter's debt is the cost that time has not paid off yet. For one request
//! per `interval` with a burst of `n`, the cost is `interval` and the capacity is `n * interval`. All arguments share the caller's unit of
//! time. The limits are arguments so that a table of limiters takes eight bytes per entry.

#[derive(Clone, Copy, Debug, Default)]
pub struct RateLimiter {
    idle_at: u64,
}

impl RateLimiter {
    /// Charges `cost` if the debt then stays within `capacity`. Otherwise returns the time until it would.
    #[inline]
    pub fn take(&mut self, cost: u64, capacity: u64, now: u64) -> Result<(), u64> {
        let mut charged = *self;
        charged.charge(cost, now);
        match charged.wait(capacity, now) {
            0 => *self = charged,
            wait => return Err(wait),
        }
        Ok(())
    }

    /// Adds `cost` to the debt, whatever the limit.
    #[inline]
    pub fn charge(&mut self, cost: u64, now: u64) {
        self.idle_at = self.idle_at.max(now) + cost;
    }

    pub fn refund(&mut self, cost: u64) {
        self.idle_at = self.idle_at.saturating_sub(cost);
    }

    /// Forgives any debt above `capacity`.
    #[inline]
    pub fn cap(&mut self, capacity: u64, now: u64) {
        self.idle_at = self.idle_at.min(now + capacity);
    }

    /// The time until the debt is at most `debt_max`.
    #[inline]
    pub fn wait(self, debt_max: u64, now: u64) -> u64 {
        self.idle_at.saturating_sub(now + debt_max)
    }

    /// When the debt is paid off. From then on the limiter behaves like a new one, so it can be dropped.
    #[inline]
    pub fn idle_at(self) -> u64 {
        self.idle_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_followed_by_one_request_per_interval() {
        let mut limiter = RateLimiter::default();
        let results = [100, 100, 100, 104, 110, 110].map(|now| limiter.take(10, 20, now));
        assert_eq!(results, [Ok(()), Ok(()), Err(10), Err(6), Ok(()), Err(10)]);
        assert_eq!((0..9).filter(|_| limiter.take(10, 20, 9_000).is_ok()).count(), 2, "idle time earns only the burst");
    }

    #[test]
    fn debt_can_exceed_the_limit_and_be_reduced() {
        let mut limiter = RateLimiter::default();
        limiter.charge(500, 100);
        assert_eq!(limiter.wait(20, 100), 480);
        limiter.cap(50, 100);
        limiter.refund(10);
        assert_eq!(limiter.idle_at(), 140);
    }
}
