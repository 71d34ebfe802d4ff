//! Pure. Decides when a device reconnects, and from which time its resume latency counts.

use std::time::Duration;

/// The delay before jitter is `BACKOFF_MIN` doubled for each consecutive failure, up to `BACKOFF_MAX`.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct ReconnectBackoff {
    /// The run time from which the current connection attempt is measured, in microseconds.
    pub intended_us: u64,
    failures: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttemptOutcome {
    /// The connection had received `ready` or `reconnect`. `requested_delay` is how long the node asked the device to wait.
    Established { requested_delay: Option<Duration> },
    /// The connection never became ready.
    Failed,
}

impl ReconnectBackoff {
    pub fn new(intended_us: u64) -> Self {
        Self { intended_us, failures: 0 }
    }

    /// Restarts the measurement after a deliberate offline period.
    pub fn back_online(&mut self, now_us: u64) {
        self.intended_us = now_us;
    }

    /// Returns the delay before the next attempt, before jitter. A lost connection is retried at once unless the node requested a delay.
    /// Resume latency counts from the loss, across all failed attempts.
    pub fn next_delay(&mut self, now_us: u64, outcome: AttemptOutcome) -> Duration {
        match outcome {
            AttemptOutcome::Established { requested_delay } => {
                *self = Self::new(now_us);
                requested_delay.unwrap_or_default()
            }
            AttemptOutcome::Failed => {
                self.failures += 1;
                BACKOFF_MAX.min(BACKOFF_MIN * (1 << self.failures.min(5)))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resume_latency_counts_from_the_disconnect() {
        let ms = Duration::from_millis;
        let mut backoff = ReconnectBackoff::new(5);
        assert_eq!(backoff.next_delay(1_000, AttemptOutcome::Established { requested_delay: Some(ms(40)) }), ms(40));
        assert_eq!(backoff.intended_us, 1_000, "latency must count from the disconnect");
        assert_eq!([2_000, 3_000].map(|now_us| backoff.next_delay(now_us, AttemptOutcome::Failed)), [ms(200), ms(400)]);
        assert_eq!(backoff.intended_us, 1_000, "failed attempts must not restart the measurement");
        assert_eq!((0..9).map(|_| backoff.next_delay(4_000, AttemptOutcome::Failed)).max(), Some(BACKOFF_MAX));
        assert_eq!((backoff.next_delay(9_000, AttemptOutcome::Established { requested_delay: None }), backoff.intended_us), (ms(0), 9_000));
        backoff.back_online(70_000);
        assert_eq!(backoff.intended_us, 70_000);
    }
}
