//! Exponential backoff with jitter, so that callers which failed together do not retry together.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

pub(crate) struct Backoff {
    delay: Duration,
    delay_max: Duration,
}

impl Backoff {
    pub fn new(delay_min: Duration, delay_max: Duration) -> Self {
        Self { delay: delay_min, delay_max }
    }

    /// Sleeps for between half and all of the current delay, and doubles it.
    pub async fn wait(&mut self) {
        let random = RandomState::new().hash_one(0_u8) as u8;
        tokio::time::sleep(self.delay.mul_f64(0.5 + f64::from(random) / 512.0)).await;
        self.delay = (self.delay * 2).min(self.delay_max);
    }
}
