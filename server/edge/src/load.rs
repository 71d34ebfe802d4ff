//! Measures how busy an I/O worker's core is, and derives from that how long its reads and writes wait.
//!
//! A node has one worker and one runtime thread per core, so their busy times add up. Both are wall-clock times, which include waiting for
//! the CPU, so the rule also holds under a CPU limit or beside other processes.

use std::time::Duration;

use hubbub_config::limits::Limits;
use schema::timing::Batching;
use tokio::runtime::RuntimeMetrics;

/// The runtime's work counts up to this multiple of the worker's own. More than that, such as an import, is not caused by the worker's
/// traffic, and delaying that traffic would save nothing.
const RUNTIME_PER_WORKER_MAX: u64 = 4;
/// The longest that output waits for more output to the same connection, unless `limits.tick_ms` is lower.
const WRITE_DELAY_MAX_MS: u32 = 150;
/// A shorter wait would gather nothing, and the poll's timeout is in milliseconds.
pub(crate) const WRITE_DELAY_MIN_US: u64 = 2_000;

#[derive(Clone)]
pub(crate) enum LoadSource {
    /// The worker's busy time, and that of the runtime if there is one.
    Measured(Option<RuntimeMetrics>),
    Full,
}

impl LoadSource {
    /// The mean busy time of the runtime's threads.
    fn runtime_busy(&self) -> Duration {
        let Self::Measured(Some(runtime)) = self else { return Duration::ZERO };
        let threads = runtime.num_workers();
        let total: Duration = (0..threads).map(|thread| runtime.worker_total_busy_duration(thread)).sum();
        total / threads as u32
    }
}

pub(crate) struct Load {
    batching: Batching,
    source: LoadSource,
    /// The runtime's busy time at the last measurement.
    runtime_busy: Duration,
    /// The worker's busy time since the last measurement.
    worker_busy: Duration,
    read_window_max_us: u64,
    write_delay_max_us: u64,
}

impl Load {
    pub fn new(limits: &Limits, source: LoadSource) -> Self {
        Self {
            batching: if matches!(source, LoadSource::Full) { Batching::FULL } else { Batching::default() },
            runtime_busy: source.runtime_busy(),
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
        if matches!(self.source, LoadSource::Full) {
            return;
        }
        self.batching.update(now_us, || {
            let worker_us = std::mem::take(&mut self.worker_busy).as_micros() as u64;
            let total = self.source.runtime_busy();
            let runtime_us = total.saturating_sub(std::mem::replace(&mut self.runtime_busy, total)).as_micros() as u64;
            worker_us + runtime_us.min(worker_us * RUNTIME_PER_WORKER_MAX)
        });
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

    /// How late a write is that has been held for this long. A node refuses posts only once batching has no more to give.
    pub fn lateness(&self, held_us: u64) -> Duration {
        Duration::from_micros(held_us.saturating_sub(self.write_delay_max_us))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn under_load(limits: &Limits, busy_percent: u64) -> (u64, u64) {
        let mut load = Load::new(limits, LoadSource::Measured(None));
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
        let load = Load::new(&Limits::default(), LoadSource::Measured(None));
        assert_eq!([false, true].map(|is_behind| load.write_delay_us(is_behind)), [0, WRITE_DELAY_MIN_US]);
        assert_eq!([140_000, 180_000].map(|held_us| load.lateness(held_us).as_millis()), [0, 30]);

        let unbatched = Load::new(&Limits { tick_ms: 0, ..Limits::default() }, LoadSource::Measured(None));
        assert_eq!(unbatched.write_delay_us(true), 0);
    }
}
