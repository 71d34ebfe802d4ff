//! Pure. Decides when slot moves may start. Moves are batched because every new table is work for all nodes. The pause after a batch is
//! three times its duration, so moves slow down automatically when CPU is scarce.

/// The pause as a multiple of the last batch's duration.
const PAUSE_FACTOR: u64 = 3;
/// Limits the pause, because a draining node is waiting for its slots to move.
const PAUSE_MS_MAX: u64 = 200;
/// A batch that takes longer no longer blocks further moves.
const BATCH_MS_MAX: u64 = 1_000;

#[derive(Debug, Default)]
pub(crate) struct MovePacer {
    /// `None` while no batch is in flight.
    batch_started_ms: Option<u64>,
    paused_until_ms: u64,
}

impl MovePacer {
    /// Records the start of a batch, which may finish before the next check.
    pub fn on_batch_started(&mut self, now_ms: u64) {
        self.batch_started_ms.get_or_insert(now_ms);
    }

    /// Whether more moves may start, given the number in flight.
    pub fn may_start(&mut self, in_flight: usize, now_ms: u64) -> bool {
        if in_flight > 0 {
            return now_ms - *self.batch_started_ms.get_or_insert(now_ms) > BATCH_MS_MAX;
        }
        if let Some(batch_started_ms) = self.batch_started_ms.take() {
            self.paused_until_ms = now_ms + (PAUSE_FACTOR * now_ms.saturating_sub(batch_started_ms)).min(PAUSE_MS_MAX);
        }
        now_ms >= self.paused_until_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_batch_waits_three_times_the_last_up_to_a_limit() {
        let mut pacer = MovePacer::default();
        assert!(pacer.may_start(0, 1_000));
        assert!(!pacer.may_start(4, 1_020) && !pacer.may_start(1, 1_050));
        assert!(!pacer.may_start(0, 1_060) && !pacer.may_start(0, 1_179));
        assert!(pacer.may_start(0, 1_180));
        assert!(!pacer.may_start(1, 2_000) && pacer.may_start(1, 2_001 + BATCH_MS_MAX) && !pacer.may_start(0, 9_000));
        assert!(pacer.may_start(0, 9_000 + PAUSE_MS_MAX));
        pacer.on_batch_started(10_000);
        assert!(!pacer.may_start(0, 10_020) && pacer.may_start(0, 10_080), "a batch that finished between two checks also causes a pause");
    }
}
