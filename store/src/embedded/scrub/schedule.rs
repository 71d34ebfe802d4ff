//! Runs scrubs periodically. The start of the last complete scrub is stored, so a restart neither postpones nor repeats one.

use std::time::Duration;

use fjall::PersistMode;
use metrics::gauge;

use super::Scrubber;
use crate::Error;
use crate::clock::now_ms;
use crate::embedded::open::storage_error;

/// Milliseconds since 1970.
const LAST_SCRUB: &str = "scrubbed";
/// The wall clock is read this often, because it can jump.
const CLOCK_POLL: Duration = Duration::from_secs(60);
const LOW_SPACE_RETRY: Duration = Duration::from_secs(600);

impl Scrubber {
    /// The first interval of a store that was never scrubbed starts now.
    pub fn init_schedule(&self, interval: Duration) -> Result<(), Error> {
        gauge!(
            description: "The configured time between scrubs of the embedded store. Absent if scrubs are turned off.",
            "hubbub_store_scrub_interval_seconds"
        )
        .set(interval);
        match self.tables.counter(LAST_SCRUB)? {
            0 => self.record_scrub(now_ms())?,
            started_ms => report_scrub(started_ms),
        }
        Ok(())
    }

    /// Returns when the store closes.
    pub fn run_schedule(&self, interval: Duration) {
        loop {
            let delay = match self.scrub_if_due(interval) {
                Ok(delay) => delay,
                Err(_) if self.is_closing() => return tracing::info!("store scrub cancelled; it runs again at the next start"),
                Err(error) => {
                    // A failed compaction leaves its partial output until a restart, so it is not retried early.
                    let delay = if matches!(error, Error::ReadOnly(_)) { interval.min(LOW_SPACE_RETRY) } else { interval };
                    tracing::warn!(%error, retry_in_s = delay.as_secs(), "store scrub failed; deleted data remains on disk");
                    delay
                }
            };
            if self.pause(delay).is_err() {
                return;
            }
        }
    }

    /// Returns the time until the next check.
    fn scrub_if_due(&self, interval: Duration) -> Result<Duration, Error> {
        // A last scrub in the future means that the clock was set back. Its age is unknown, so a scrub is due.
        let age = now_ms().checked_sub(self.tables.counter(LAST_SCRUB)?).map(Duration::from_millis);
        match age {
            Some(age) if age < interval => Ok((interval - age).min(CLOCK_POLL)),
            _ => self.scrub().map(|()| Duration::ZERO),
        }
    }

    pub(super) fn record_scrub(&self, started_ms: u64) -> Result<(), Error> {
        let mut batch = self.tables.db.batch().durability(Some(PersistMode::SyncData));
        self.tables.set_counter(&mut batch, LAST_SCRUB, started_ms);
        batch.commit().map_err(|error| storage_error("recording the time of the scrub", error))?;
        report_scrub(started_ms);
        Ok(())
    }
}

fn report_scrub(started_ms: u64) {
    gauge!(
        description: "Unix time at which the last complete scrub started, or else the schedule. Text that was deleted later may still be on disk.",
        "hubbub_store_last_scrub_seconds"
    )
    .set(Duration::from_millis(started_ms));
}
