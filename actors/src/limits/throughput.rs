//! Pure. Estimates how long a new request would wait on a node that is short of CPU time.
//!
//! The commit queue allows every node a long backlog, because a distant store needs one. Under a small CPU limit that backlog is many
//! seconds of work, so here it is compared with the rate at which the node really responds.

use std::time::Duration;

/// Long enough to contain responses even if a CPU quota lets the node run only in bursts.
const WINDOW_MS: u64 = 1_000;
/// A backlog counts only if most responses take this long. Requests that wait for a slot's takeover then do not hold up the other slots.
pub(crate) const STALLED: Duration = Duration::from_millis(500);
/// Refusals shorten the wait, and must not end for that reason alone.
const STALLED_HOLD_MS: u64 = 5_000;
/// A backlog that gets no response at all for this long counts too, because the first slow responses could take many seconds.
const SILENCE_MS: u64 = 2_000;
/// Fewer pending requests than this are light traffic. Something else delays the runtime, and refusing them would not help.
const PER_SECOND_MIN: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct Throughput {
    window_start_ms: u64,
    answered: usize,
    stalled: usize,
    per_second: usize,
    stalled_until_ms: u64,
    /// When a backlog was first seen after the latest response.
    silent_since_ms: Option<u64>,
}

impl Throughput {
    /// Records responses, of which `stalled` took at least [`STALLED`].
    pub fn record(&mut self, answered: usize, stalled: usize, now_ms: u64) {
        self.silent_since_ms = None;
        self.answered += answered;
        self.stalled += stalled;
        let elapsed_ms = now_ms.saturating_sub(self.window_start_ms);
        if elapsed_ms < WINDOW_MS {
            return;
        }
        if 2 * self.stalled > self.answered {
            self.stalled_until_ms = now_ms + STALLED_HOLD_MS;
        }
        self.per_second = self.answered * 1_000 / elapsed_ms as usize;
        self.window_start_ms = now_ms;
        self.answered = 0;
        self.stalled = 0;
    }

    /// The seconds of work in `pending` requests, or 0 while responses are prompt.
    pub fn backlog_seconds(&mut self, pending: usize, now_ms: u64) -> f32 {
        self.silent_since_ms = (pending >= PER_SECOND_MIN).then(|| self.silent_since_ms.unwrap_or(now_ms));
        if self.silent_since_ms.is_some_and(|since_ms| now_ms >= since_ms + SILENCE_MS) {
            return pending as f32 / PER_SECOND_MIN as f32;
        }
        if now_ms >= self.stalled_until_ms {
            return 0.0;
        }
        pending as f32 / self.per_second.max(PER_SECOND_MIN) as f32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_one_second(answered: usize, stalled: usize) -> Throughput {
        let mut throughput = Throughput::default();
        throughput.record(answered, stalled, WINDOW_MS);
        throughput
    }

    #[test]
    fn backlog_is_measured_against_the_nodes_own_rate() {
        assert_eq!(after_one_second(20, 20).backlog_seconds(60, WINDOW_MS), 3.0);
        assert_eq!(after_one_second(600, 600).backlog_seconds(60, WINDOW_MS), 0.1);
        assert_eq!(after_one_second(1, 1).backlog_seconds(2, WINDOW_MS), 0.25, "light traffic");
    }

    #[test]
    fn backlog_without_any_response_counts_until_the_next_one() {
        let mut throughput = after_one_second(600, 0);
        assert_eq!([5_000, 6_999, 7_000].map(|now_ms| throughput.backlog_seconds(80, now_ms)), [0.0, 0.0, 10.0]);
        throughput.record(1, 0, 7_000);
        assert_eq!(throughput.backlog_seconds(80, 7_000), 0.0);
    }

    #[test]
    fn backlog_that_most_requests_pass_does_not_count() {
        assert_eq!(after_one_second(20, 10).backlog_seconds(500, WINDOW_MS), 0.0);
    }

    #[test]
    fn backlog_still_counts_for_a_while_after_refusals_have_shortened_the_wait() {
        let mut throughput = after_one_second(20, 20);
        throughput.record(20, 0, 2 * WINDOW_MS);
        assert_eq!(throughput.backlog_seconds(20, 2 * WINDOW_MS), 1.0);
        throughput.record(80, 0, WINDOW_MS + STALLED_HOLD_MS);
        assert_eq!(throughput.backlog_seconds(20, WINDOW_MS + STALLED_HOLD_MS), 0.0);
    }
}
