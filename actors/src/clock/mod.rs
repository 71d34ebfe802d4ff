//! Wall-clock and monotonic time.

mod checked;
mod jump;

use std::time::{SystemTime, UNIX_EPOCH};

use tokio::time::Instant;

pub use checked::CheckedClock;
pub use jump::{HOLD_MS, Hold, JumpCheck, Reading, TOLERANCE_MS, Verdict};

/// Returns the wall-clock time in milliseconds since the Unix epoch, for display. Pure cores must not call this; they take it as a value.
pub fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_millis() as u64)
}

/// A monotonic clock that starts when it is created.
pub struct Uptime(Instant);

impl Default for Uptime {
    fn default() -> Self {
        Self(Instant::now())
    }
}

impl Uptime {
    pub fn elapsed_ms(&self) -> u64 {
        self.0.elapsed().as_millis() as u64
    }
}
