//! Pure. Exponential back-off, with optional jitter so that callers which failed together do not retry together.

use std::time::Duration;

/// A `Duration`, or a count in the caller's unit, such as milliseconds or ticks.
pub trait Delay: Copy + Ord {
    /// Saturates instead of overflowing.
    fn times(self, factor: u32) -> Self;
}

impl Delay for Duration {
    fn times(self, factor: u32) -> Self {
        self.saturating_mul(factor)
    }
}

impl Delay for u64 {
    fn times(self, factor: u32) -> Self {
        self.saturating_mul(factor.into())
    }
}

/// Delays that start at `first` and double up to `max`. Declare one as a constant, and copy it for a retry loop.
#[derive(Clone, Copy, Debug)]
pub struct Backoff<T = Duration> {
    pub first: T,
    pub max: T,
    factor: u32,
    /// The delays that `next_delay` has returned since the last reset.
    failures: u32,
}

impl<T: Delay> Backoff<T> {
    pub const fn new(first: T, max: T) -> Self {
        Self { first, max, factor: 2, failures: 0 }
    }

    /// Multiplies each delay by `factor` instead of doubling it.
    pub const fn with_factor(self, factor: u32) -> Self {
        Self { factor, ..self }
    }

    /// For a caller that counts its failures.
    pub fn delay(self, earlier_failures: u32) -> T {
        self.first.times(self.factor.saturating_pow(earlier_failures)).min(self.max)
    }

    /// For a caller that stores its last delay.
    pub fn after(self, last_delay: T) -> T {
        last_delay.times(self.factor).max(self.first).min(self.max)
    }

    /// For a caller with a fixed number of retries.
    pub fn delays(self, retries: u32) -> impl Iterator<Item = T> {
        (0..retries).map(move |failures| self.delay(failures))
    }

    /// Counts a failure and returns the delay after it.
    pub fn next_delay(&mut self) -> T {
        let delay = self.delay(self.failures);
        self.failures = self.failures.saturating_add(1);
        delay
    }

    pub fn reset(&mut self) {
        self.failures = 0;
    }
}

impl Backoff {
    /// Between half and all of [`Self::next_delay`]. `random` is from 0 to 1.
    pub fn next_jittered(&mut self, random: f64) -> Duration {
        jitter(self.next_delay(), 0.5, random)
    }
}

/// Selects between `fraction_min` of the delay and all of it. `random` is from 0 to 1.
pub fn jitter(delay: Duration, fraction_min: f64, random: f64) -> Duration {
    delay.mul_f64(fraction_min + (1.0 - fraction_min) * random)
}

#[cfg(test)]
mod tests {
    use super::*;

    const BACKOFF: Backoff<u64> = Backoff::new(10, 100);

    #[test]
    fn delays_grow_to_the_limit_and_never_overflow() {
        assert!(BACKOFF.delays(6).eq([10, 20, 40, 80, 100, 100]));
        assert!(BACKOFF.with_factor(4).delays(3).eq([10, 40, 100]));
        assert_eq!([0, 30, u64::MAX].map(|last| BACKOFF.after(last)), [10, 60, 100]);
        assert_eq!(BACKOFF.delay(u32::MAX), 100);
        assert_eq!(Backoff::new(Duration::MAX, Duration::MAX).delay(u32::MAX), Duration::MAX);
    }

    #[test]
    fn jitter_keeps_at_least_half_and_a_reset_starts_over() {
        let mut backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(60));
        assert_eq!([0.0, 0.5, 1.0].map(|random| backoff.next_jittered(random)), [1, 3, 8].map(Duration::from_secs));
        backoff.reset();
        assert_eq!(backoff.next_delay(), Duration::from_secs(2));
    }
}
