//! Pure. Detects that this process did not run for a while. Silence during such a pause is no evidence against another process.

/// A gap of more than `GAP_MAX_MS` between two checks is a pause. So is a clock that went backwards. The default starts at time 0.
#[derive(Clone, Copy, Debug, Default)]
pub struct PauseDetector<const GAP_MAX_MS: u64> {
    last_check_ms: u64,
    resumed_ms: u64,
}

impl<const GAP_MAX_MS: u64> PauseDetector<GAP_MAX_MS> {
    pub fn new(now_ms: u64) -> Self {
        Self { last_check_ms: now_ms, resumed_ms: now_ms }
    }

    /// Call it regularly. After a pause, returns the time of the last check before it.
    pub fn check(&mut self, now_ms: u64) -> Option<u64> {
        let previous_ms = std::mem::replace(&mut self.last_check_ms, now_ms);
        if now_ms.checked_sub(previous_ms).is_some_and(|gap_ms| gap_ms <= GAP_MAX_MS) {
            return None;
        }
        self.resumed_ms = now_ms;
        Some(previous_ms)
    }

    /// How long the process had run without a pause at the last check.
    pub fn running_ms(&self) -> u64 {
        self.last_check_ms - self.resumed_ms
    }

    pub fn last_check_ms(&self) -> u64 {
        self.last_check_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_gap_or_a_step_back_is_a_pause() {
        let mut pauses = PauseDetector::<100>::new(1_000);
        let checks = [1_100, 1_201, 1_251, 900].map(|now_ms| (pauses.check(now_ms), pauses.running_ms()));
        assert_eq!(checks, [(None, 100), (Some(1_100), 0), (None, 50), (Some(1_251), 0)]);
    }
}
