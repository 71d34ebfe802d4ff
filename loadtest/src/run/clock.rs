//! The clock that all workers of a run share: microseconds since the run's epoch. It reads the system time once and then follows the
//! monotonic clock, so a system time step cannot distort latencies.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

#[derive(Clone, Copy, Debug)]
pub struct RunClock {
    /// An instant, and the run time at that instant.
    anchor: Instant,
    anchor_us: u64,
}

impl RunClock {
    /// `epoch_us` is Unix time in microseconds and must not be in the future.
    pub fn since(epoch_us: u64) -> Self {
        Self { anchor: Instant::now(), anchor_us: unix_us().saturating_sub(epoch_us) }
    }

    pub fn now_us(&self) -> u64 {
        self.anchor_us + self.anchor.elapsed().as_micros() as u64
    }

    pub fn at(&self, us: u64) -> Instant {
        if us >= self.anchor_us {
            self.anchor + Duration::from_micros(us - self.anchor_us)
        } else {
            self.anchor.checked_sub(Duration::from_micros(self.anchor_us - us)).unwrap_or(self.anchor)
        }
    }
}

pub(crate) fn unix_us() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_micros() as u64)
}
