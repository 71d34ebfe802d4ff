//! The one rule that decides how long work may wait so that it can be done in batches.
//!
//! The caller measures how busy a resource is. While it has time to spare, nothing waits. Above the target, the wait grows until larger
//! batches have brought the load back to it. The wait rises quickly and falls slowly, because shortening it releases a burst of work that
//! would otherwise look like more load.

/// The share of the time for which the resource should be busy at most.
const TARGET: f64 = 0.8;
/// The load is measured over at least this period.
const PERIOD_US: u64 = 50_000;
/// Doublings of the wait per period and unit of load above the target.
const RISE: f64 = 3.0;
/// Halvings of the wait per period and unit of load below the target.
const FALL: f64 = 0.5;
/// The shortest wait, as a fraction of the longest.
const LEVEL_MIN: f64 = 1.0 / 256.0;

#[derive(Clone, Copy, Debug, Default)]
pub struct Batching {
    level: f64,
    measured_at_us: u64,
}

impl Batching {
    /// The state under a lasting full load.
    pub const FULL: Self = Self { level: 1.0, measured_at_us: 0 };

    /// How long to wait now, if `longest` is the wait at full load.
    pub fn scale(self, longest: u64) -> u64 {
        (longest as f64 * self.level) as u64
    }

    /// Adjusts the wait if a period has ended. `busy_us` is then called, and returns how long the resource was busy since its last call.
    pub fn update(&mut self, now_us: u64, busy_us: impl FnOnce() -> u64) {
        let elapsed_us = now_us.saturating_sub(self.measured_at_us);
        if elapsed_us < PERIOD_US {
            return;
        }
        self.measured_at_us = now_us;
        let excess = busy_us() as f64 / elapsed_us as f64 - TARGET;
        let level = if excess > 0.0 {
            self.level.max(LEVEL_MIN) * (RISE * excess.min(1.0)).exp2()
        } else {
            self.level * (FALL * excess * elapsed_us as f64 / PERIOD_US as f64).exp2()
        };
        self.level = if level < LEVEL_MIN { 0.0 } else { level.min(1.0) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONGEST_US: u64 = 150_000;

    /// Runs a resource for `periods`, of whose work `fixed` cannot be batched and `shared` can. Returns the wait and load of each period.
    fn run(batching: &mut Batching, periods: u64, fixed: f64, shared: f64) -> Vec<(u64, f64)> {
        let step = |_| {
            let wait_us = batching.scale(LONGEST_US);
            let load = fixed + shared / (1.0 + wait_us as f64 / 10_000.0);
            batching.update(batching.measured_at_us + PERIOD_US, || (load * PERIOD_US as f64) as u64);
            (wait_us, load)
        };
        (0..periods).map(step).collect()
    }

    #[test]
    fn nothing_waits_while_there_is_time_to_spare() {
        assert!(run(&mut Batching::default(), 100, 0.3, 0.45).iter().all(|(wait_us, _)| *wait_us == 0));
    }

    #[test]
    fn the_wait_settles_where_the_load_meets_the_target() {
        for (fixed, shared) in [(0.1, 0.8), (0.1, 6.0), (0.5, 1.0), (0.6, 2.5)] {
            let periods = run(&mut Batching::default(), 200, fixed, shared);
            assert!(periods[5].1 < 1.0, "{fixed} {shared}: {:?}", &periods[..6]);
            assert!(periods[100..].iter().all(|(_, load)| (load - TARGET).abs() < 0.02), "{fixed} {shared}: {:?}", &periods[100..]);
        }
    }

    #[test]
    fn the_wait_has_a_limit_and_ends_with_the_load() {
        let mut batching = Batching::default();
        assert_eq!(run(&mut batching, 20, 2.0, 1.0)[19].0, LONGEST_US);
        let mut after_a_pause = batching;
        after_a_pause.update(batching.measured_at_us + 2_000_000, || 0);
        assert_eq!(after_a_pause.scale(LONGEST_US), 0);
        assert_eq!(run(&mut batching, 40, 0.1, 0.1)[39].0, 0);
    }
}
