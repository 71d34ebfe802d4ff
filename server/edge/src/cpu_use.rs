//! Measures the CPU use of the threads that share an I/O worker's core.
//!
//! A node has one worker and one runtime thread per core, so their busy times add up. Both are wall-clock times, which include waiting
//! for the CPU beside other threads and processes. They do not show how much of a CPU quota is left, because the kernel lets a process run
//! at full speed until the quota is used up. The process's share of its quota is therefore a second measure, and the higher one counts.

use std::time::{Duration, Instant};

use actors::work;
use hubbub_telemetry::cpu;
use tokio::runtime::{Handle, RuntimeMetrics};

/// Other work counts up to this multiple of the worker's own. More than that, such as an import, is not caused by the worker's traffic,
/// and delaying that traffic would save nothing.
const OTHER_WORK_MAX: u32 = 4;
/// A container can be resized while it runs.
const QUOTA_REFRESH: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(crate) struct CpuMeter {
    runtime: Option<RuntimeMetrics>,
    workers: u16,
    read_quota: fn() -> Option<f64>,
    quota_cores: Option<f64>,
    quota_read_at: Instant,
    /// The totals at the last measurement.
    runtime_busy: Duration,
    process_time: Duration,
    worker_time: Duration,
}

impl CpuMeter {
    /// Measures the current runtime, if there is one.
    pub fn new(workers: u16, read_quota: fn() -> Option<f64>) -> Self {
        let runtime = Handle::try_current().ok().map(|runtime| runtime.metrics());
        Self {
            runtime_busy: runtime.as_ref().map_or(Duration::ZERO, mean_busy_time),
            runtime,
            workers,
            read_quota,
            quota_cores: read_quota(),
            quota_read_at: Instant::now(),
            process_time: cpu::process_time(),
            worker_time: Duration::ZERO,
        }
    }

    /// How long the worker's core was busy since the last call, if the worker itself was busy for `worker`. It must be called on
    /// the worker's thread.
    pub fn take_busy_time(&mut self, worker: Duration) -> Duration {
        if self.quota_read_at.elapsed() >= QUOTA_REFRESH {
            self.quota_cores = (self.read_quota)();
            self.quota_read_at = Instant::now();
        }
        let runtime_busy = self.runtime.as_ref().map_or(Duration::ZERO, mean_busy_time);
        let runtime = advance(&mut self.runtime_busy, runtime_busy);
        let process = advance(&mut self.process_time, cpu::process_time());
        let worker_cpu = advance(&mut self.worker_time, work::thread_time());
        Sample { worker, runtime, worker_cpu, process }.busy_time(self.workers, self.quota_cores)
    }
}

fn mean_busy_time(runtime: &RuntimeMetrics) -> Duration {
    let threads = runtime.num_workers();
    let total: Duration = (0..threads).map(|thread| runtime.worker_total_busy_duration(thread)).sum();
    total / threads as u32
}

/// Stores the new total, and returns its increase.
fn advance(last: &mut Duration, total: Duration) -> Duration {
    total.saturating_sub(std::mem::replace(last, total))
}

/// The times of one period.
struct Sample {
    worker: Duration,
    /// The mean of the runtime's threads.
    runtime: Duration,
    /// The worker's CPU time, which leaves out its waits for a core or for the next period of the quota.
    worker_cpu: Duration,
    /// The CPU time of all threads.
    process: Duration,
}

impl Sample {
    fn busy_time(&self, workers: u16, quota_cores: Option<f64>) -> Duration {
        let on_core = self.worker + self.runtime.min(self.worker * OTHER_WORK_MAX);
        let caused_by_traffic = self.process.min(self.worker_cpu * (1 + OTHER_WORK_MAX) * workers.into());
        let of_quota = quota_cores.map_or(Duration::ZERO, |cores| caused_by_traffic.div_f64(cores));
        on_core.max(of_quota)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn busy_ms([worker, runtime, process]: [u64; 3], workers: u16, quota_cores: Option<f64>) -> u128 {
        let [worker, runtime, process] = [worker, runtime, process].map(Duration::from_millis);
        Sample { worker, runtime, worker_cpu: worker, process }.busy_time(workers, quota_cores).as_millis()
    }

    #[test]
    fn a_process_that_uses_up_its_quota_is_busy_although_its_threads_mostly_sleep() {
        assert_eq!(busy_ms([20, 20, 50], 1, Some(0.5)), 100);
        assert_eq!(busy_ms([20, 20, 200], 4, Some(2.0)), 100);
        assert_eq!(busy_ms([20, 20, 50], 1, Some(8.0)), 40);
        assert_eq!(busy_ms([20, 20, 50], 1, None), 40);
    }

    #[test]
    fn the_share_of_a_quota_depends_only_on_cpu_times() {
        let [worker, worker_cpu, process] = [1, 20, 50].map(Duration::from_millis);
        assert_eq!(Sample { worker, runtime: worker, worker_cpu, process }.busy_time(1, Some(0.5)).as_millis(), 100);
    }

    #[test]
    fn work_that_the_workers_traffic_does_not_cause_is_left_out() {
        assert_eq!(busy_ms([1, 99, 100], 1, None), 5);
        assert_eq!(busy_ms([1, 49, 50], 1, Some(0.5)), 10);
    }
}
