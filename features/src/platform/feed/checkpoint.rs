//! Stores a consumer's cursors and reports its lag: once a second while it has work, and not at all while it is idle.

use std::time::Duration;

use metrics::gauge;
use schema::record::FeedCursor;
use store::Write;
use tokio::time::sleep;

use super::Consumer;
use super::worker::Feed;

const TICK: Duration = Duration::from_secs(1);
const CURSORS_PER_WRITE: usize = 512;

impl<C: Consumer> Feed<C> {
    pub(super) async fn run_checkpoints(&self) {
        let consumer = self.consumer.name();
        let lag = gauge!(
            description: "Age of the oldest event that a feed consumer has not processed. If it keeps growing, see the log for the consumer's errors.",
            "hubbub_feed_lag_seconds",
            "consumer" => consumer
        );
        let pending_scans = gauge!(
            description: "Slots that a feed consumer has yet to scan for missed events. A backfill or repair is complete when this and the lag are 0.",
            "hubbub_feed_pending_scans",
            "consumer" => consumer
        );
        let failing_rooms = gauge!(
            description: "Rooms whose next event a feed consumer has failed to process. Their later events wait.",
            "hubbub_feed_failing_rooms",
            "consumer" => consumer
        );
        loop {
            pending_scans.set(self.backlog.lock().pending_scans() as f64);
            sleep(TICK).await;
            let status = self.backlog.lock().begin_checkpoint(self.now());
            lag.set(Duration::from_millis(status.lag));
            pending_scans.set(status.pending_scans as f64);
            failing_rooms.set(status.failing_rooms as f64);
            self.consumer.report(status.pending_scans, status.events);
            // Overflows, abandoned rooms and failed scans are picked up at this pace.
            self.scan_requested.notify_one();
            match self.save_cursors().await {
                Ok(true) => self.wait_for_checkpoint().await,
                Ok(false) => {}
                Err(error) => tracing::warn!(consumer, error = format!("{error:#}"), "cannot store feed cursors; retrying"),
            }
        }
    }

    async fn wait_for_checkpoint(&self) {
        loop {
            let due = self.backlog.lock().checkpoint_due();
            if due.is_some_and(|due| due <= self.now()) {
                return;
            }
            tokio::select! {
                () = self.checkpoint_moved.notified() => {}
                () = self.sleep_until(due) => {}
            }
        }
    }

    /// Returns `false` if the consumer still buffers effects.
    async fn save_cursors(&self) -> anyhow::Result<bool> {
        let now = self.now();
        let with_skipped = self.backlog.lock().skipped_due().is_some_and(|due| due <= now);
        let mut cursors = self.backlog.lock().unsaved(with_skipped);
        if !self.consumer.flush().await? {
            return Ok(false);
        }
        cursors.sort_unstable();
        for chunk in cursors.chunks(CURSORS_PER_WRITE) {
            let writes = chunk
                .iter()
                .map(|&(slot, room, seq)| Write::put(&FeedCursor { consumer: self.consumer.cursor_name().into(), slot, room, seq }, seq));
            let writes: Vec<Write> = writes.collect();
            self.host.records().put_many(writes).await?;
            self.backlog.lock().saved(chunk);
        }
        if with_skipped {
            self.backlog.lock().saved_skipped(now);
        }
        Ok(true)
    }
}
