//! The CPU time of the harness's own process.

use rustix::time::{ClockId, clock_gettime};

/// Returns the user and system CPU time of all threads, in microseconds.
pub fn cpu_us() -> u64 {
    read_us(ClockId::ProcessCPUTime)
}

/// The same for the calling thread.
pub(crate) fn thread_cpu_us() -> u64 {
    read_us(ClockId::ThreadCPUTime)
}

fn read_us(clock: ClockId) -> u64 {
    let time = clock_gettime(clock);
    time.tv_sec as u64 * 1_000_000 + time.tv_nsec as u64 / 1000
}
