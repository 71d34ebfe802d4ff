//! Derives from the load of an I/O worker's core how long its reads and writes wait.

use std::time::Duration;

use hubbub_config::limits::Limits;
use schema::timing::Batching;

use crate::cpu_use::CpuMeter;

/// The longest that output waits for more output to the same connection, unless `limits.tick_ms` is lower.
const WRITE_DELAY_MAX_MS: u32 = 150;
/// A shorter wait would gather nothing, and the poll's timeout is in milliseconds.
pub(crate) const WRITE_DELAY_MIN_US: u64 = 2_000;

/// The time that an event took to reach the worker shortens its write delay by at most this much. The rest keeps writes batched on a late
/// node, and if the owner's clock is behind.
pub(crate) fn absorbed_age_us(write_delay_us: u64) -> u64 {
    write_delay_us * 60 / 100
}

#[derive(Clone)]
pub(crate) enum LoadSource {
    Measured(CpuMeter),
    Full,
}

pub(crate) struct Load {
    batching: Batching,
    source: LoadSource,
    /// The worker's busy time since the last measurement.
    worker_busy: Duration,
    read_window_max_us: u64,
    write_delay_max_us: u64,
}

impl Load {
    pub fn new(limits: &Limits, source: LoadSource) -> Self {
        Self {
            batching: if matches!(source, LoadSource::Full) { Batching::FULL } else { Batching::default() },
            source,
            worker_busy: Duration::ZERO,
            read_window_max_us: limits.read_window_us.into(),
            write_delay_max_us: u64::from(limits.tick_ms.min(WRITE_DELAY_MAX_MS)) * 1_000,
        }
    }

    /// Records an iteration of the worker.
    pub fn record(&mut self, busy: Duration) {
        self.worker_busy += busy;
    }

    /// Must be called before each iteration, so that the first one after a pause does not wait.
    pub fn update(&mut self, now_us: u64) {
        let LoadSource::Measured(meter) = &mut self.source else { return };
        self.batching.update(now_us, || meter.take_busy_time(std::mem::take(&mut self.worker_busy)).as_micros() as u64);
    }

    /// The longest window halved a whole number of times, so that workers under similar loads read together.
    pub fn read_window_us(&self) -> u64 {
        let wanted_us = self.batching.scale(self.read_window_max_us * 2);
        if wanted_us == 0 {
            return 0;
        }
        self.read_window_max_us >> self.read_window_max_us.div_ceil(wanted_us).next_power_of_two().ilog2()
    }

    /// A worker that `is_behind` holds its output at once, because the rule takes most of a second to follow a sudden load. Held output
    /// gathers more frames for as long as the worker has no time to write it.
    pub fn write_delay_us(&self, is_behind: bool) -> u64 {
        let delay_min_us = if is_behind { WRITE_DELAY_MIN_US.min(self.write_delay_max_us) } else { 0 };
        self.batching.scale(self.write_delay_max_us).max(delay_min_us)
    }

    /// How much later the output is than at the longest write delay, given the ages of the oldest queued command and the oldest held write.
    /// A node refuses posts only once batching has no more to give, so a queue does not count while that delay can absorb it.
    pub fn lateness(&self, queued: Duration, held: Duration) -> Duration {
        let absorbed = Duration::from_micros(absorbed_age_us(self.write_delay_max_us));
        queued.saturating_sub(absorbed) + held.saturating_sub(Duration::from_micros(self.write_delay_max_us))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn measured() -> LoadSource {
        LoadSource::Measured(CpuMeter::new(1, || None))
    }

    fn lateness_ms(load: &Load, queued_ms: u64, held_ms: u64) -> u128 {
        load.lateness(Duration::from_millis(queued_ms), Duration::from_millis(held_ms)).as_millis()
    }

    fn under_load(limits: &Limits, busy_percent: u64) -> (u64, u64) {
        let mut load = Load::new(limits, measured());
        for step in 1..=20_000 {
            load.record(Duration::from_micros(busy_percent));
            load.update(step * 100);
        }
        (load.read_window_us(), load.write_delay_us(false))
    }

    #[test]
    fn only_a_full_worker_waits_and_never_beyond_the_configured_limits() {
        let limits = Limits { read_window_us: 8_000, tick_ms: 250, ..Limits::default() };
        assert_eq!(under_load(&limits, 70), (0, 0));
        assert_eq!(under_load(&limits, 100), (8_000, 150_000));
        assert_eq!(under_load(&Limits { read_window_us: 0, tick_ms: 40, ..limits.clone() }, 100), (0, 40_000));
        assert_eq!(under_load(&Limits { tick_ms: 0, ..limits }, 100), (8_000, 0));
    }

    #[test]
    fn a_sudden_backlog_is_batched_before_it_counts_as_late() {
        let load = Load::new(&Limits::default(), measured());
        assert_eq!([false, true].map(|is_behind| load.write_delay_us(is_behind)), [0, WRITE_DELAY_MIN_US]);
        assert_eq!([lateness_ms(&load, 0, 140), lateness_ms(&load, 0, 180)], [0, 30]);
        assert_eq!([lateness_ms(&load, 80, 150), lateness_ms(&load, 120, 60), lateness_ms(&load, 120, 180)], [0, 30, 60]);

        let unbatched = Load::new(&Limits { tick_ms: 0, ..Limits::default() }, measured());
        assert_eq!((unbatched.write_delay_us(true), lateness_ms(&unbatched, 120, 0)), (0, 120));
    }
}
