//! Pure. Summarises samples of how long a runnable task waits for the runtime.

/// A runtime with this delay has no time for more recovery work.
pub(crate) const LATE_MS: u64 = 50;
/// With this delay, a call that takes several turns can time out although the other side answered at once.
const STALL_MS: u64 = 500;
/// How long such timeouts may follow a stall.
const STALL_HOLD_MS: u64 = 5_000;
const SAMPLES: usize = 9;

#[derive(Debug, Default)]
pub struct Delay {
    /// The newest is first.
    samples_ms: [u64; SAMPLES],
    due_ms: Option<u64>,
    stalled_until_ms: u64,
}

impl Delay {
    /// Announces the next sample, so that a stall is visible before it ends.
    pub fn expect(&mut self, due_ms: u64) {
        self.due_ms = Some(due_ms);
    }

    /// Takes the announced sample.
    pub fn record(&mut self, now_ms: u64) {
        self.samples_ms.rotate_right(1);
        self.samples_ms[0] = self.due_ms.take().map_or(0, |due_ms| now_ms.saturating_sub(due_ms));
        if self.latest_ms() >= STALL_MS {
            self.stalled_until_ms = now_ms + STALL_HOLD_MS;
        }
    }

    pub(crate) fn latest_ms(&self) -> u64 {
        self.samples_ms[0]
    }

    pub fn longest_ms(&self) -> u64 {
        self.samples_ms.into_iter().max().unwrap_or(0)
    }

    /// The median of the recent samples, which a single pause does not raise.
    pub(crate) fn standing_ms(&self) -> u64 {
        let mut sorted = self.samples_ms;
        sorted.sort_unstable();
        sorted[SAMPLES / 2]
    }

    pub fn has_stalled(&self, now_ms: u64) -> bool {
        now_ms < self.stalled_until_ms || self.is_stalled(now_ms)
    }

    /// Neither a moderate delay nor a single pause that has ended counts. The median would follow too late, because a starved runtime
    /// takes many seconds for each sample.
    pub fn is_overloaded(&self, now_ms: u64) -> bool {
        self.repeated_ms() > 0 || self.is_stalled(now_ms)
    }

    /// The delay that two recent samples have reached if it is long, and otherwise 0.
    pub(crate) fn repeated_ms(&self) -> u64 {
        let mut sorted = self.samples_ms;
        sorted.sort_unstable();
        Some(sorted[SAMPLES - 2]).filter(|ms| *ms >= STALL_MS / 2).unwrap_or(0)
    }

    fn is_stalled(&self, now_ms: u64) -> bool {
        self.due_ms.is_some_and(|due_ms| now_ms >= due_ms + STALL_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_is_a_stall_before_it_ends_but_no_standing_delay() {
        let mut delay = Delay::default();
        delay.expect(1_000);
        assert!(!delay.has_stalled(1_100) && delay.has_stalled(1_000 + STALL_MS));
        delay.record(9_000);
        assert_eq!((delay.latest_ms(), delay.standing_ms()), (8_000, 0));
        assert!(delay.has_stalled(9_001) && !delay.has_stalled(9_000 + STALL_HOLD_MS));
    }

    #[test]
    fn overload_is_a_repeated_long_delay_or_a_stall_that_has_not_ended() {
        for (samples_ms, expected) in [(&[8_000, 0][..], false), (&[200; SAMPLES], false), (&[300, 0, 300, 0], true)] {
            let mut delay = Delay::default();
            for late_ms in samples_ms {
                delay.expect(0);
                delay.record(*late_ms);
            }
            delay.expect(8_000);
            assert_eq!(delay.is_overloaded(8_000), expected, "{samples_ms:?}");
            assert!(delay.is_overloaded(8_000 + STALL_MS));
        }
    }

    #[test]
    fn standing_delay_follows_the_majority_of_samples() {
        let mut delay = Delay::default();
        for late_ms in [200, 3] {
            for _ in 0..=SAMPLES / 2 {
                assert_ne!(delay.standing_ms(), late_ms);
                delay.expect(0);
                delay.record(late_ms);
            }
            assert_eq!(delay.standing_ms(), late_ms);
        }
    }
}
