//! Pure. Decides when a device reconnects or retries, and from which time its resume latency counts.

use std::time::Duration;

use schema::timing::{Backoff, jitter};

const BACKOFF_MIN: Duration = Duration::from_millis(250);

/// The SDK's back-off: steps double up to `max`, and `random`, from 0 to 1, selects between a quarter of the step and all of it.
pub fn backoff(attempt: u32, max: Duration, random: f64) -> Duration {
    jitter(Backoff::new(BACKOFF_MIN, max).delay(attempt), 0.25, random)
}

#[derive(Debug)]
pub(crate) struct ReconnectBackoff {
    /// The run time from which the current connection attempt is measured, in microseconds.
    pub intended_us: u64,
    failures: u32,
    max: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttemptOutcome {
    /// The connection had received `ready`. `requested_delay` is how long the node asked the device to wait.
    Established { requested_delay: Option<Duration> },
    /// The connection never became ready. The node asked the device to wait for at least `retry_after`.
    Failed { retry_after: Duration },
}

impl ReconnectBackoff {
    pub fn new(intended_us: u64, max: Duration) -> Self {
        Self { intended_us, failures: 0, max }
    }

    /// Restarts the measurement after a deliberate offline period.
    pub fn back_online(&mut self, now_us: u64) {
        self.intended_us = now_us;
    }

    /// Returns the delay before the next attempt. Resume latency counts from the loss, across all failed attempts.
    pub fn next_delay(&mut self, now_us: u64, outcome: AttemptOutcome, random: f64) -> Duration {
        match outcome {
            AttemptOutcome::Established { requested_delay } => {
                *self = Self::new(now_us, self.max);
                requested_delay.unwrap_or_else(|| backoff(0, self.max, random))
            }
            AttemptOutcome::Failed { retry_after } => {
                self.failures += 1;
                retry_after + backoff(self.failures - 1, self.max, random)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAX: Duration = Duration::from_secs(15);
    const FAILED: AttemptOutcome = AttemptOutcome::Failed { retry_after: Duration::ZERO };
    const LOST: AttemptOutcome = AttemptOutcome::Established { requested_delay: None };

    #[test]
    fn resume_latency_counts_from_the_disconnect() {
        let mut backoff = ReconnectBackoff::new(5, MAX);
        backoff.next_delay(1_000, LOST, 0.0);
        backoff.next_delay(2_000, FAILED, 0.0);
        assert_eq!(backoff.intended_us, 1_000, "failed attempts must not restart the measurement");
        backoff.back_online(70_000);
        assert_eq!(backoff.intended_us, 70_000);
    }

    #[test]
    fn delays_double_with_jitter_and_follow_the_nodes_hints() {
        let ms = Duration::from_millis;
        let mut backoff = ReconnectBackoff::new(0, MAX);
        assert_eq!([1.0, 1.0, 0.0].map(|random| backoff.next_delay(0, FAILED, random)), [ms(250), ms(500), ms(250)]);
        assert_eq!(backoff.next_delay(0, AttemptOutcome::Failed { retry_after: ms(3_000) }, 1.0), ms(5_000));
        assert_eq!((0..40).map(|_| backoff.next_delay(0, FAILED, 1.0)).max(), Some(MAX));
        assert_eq!(backoff.next_delay(0, AttemptOutcome::Established { requested_delay: Some(ms(40)) }, 1.0), ms(40));
        assert_eq!([LOST, FAILED].map(|outcome| backoff.next_delay(0, outcome, 1.0)), [ms(250); 2]);
    }
}
