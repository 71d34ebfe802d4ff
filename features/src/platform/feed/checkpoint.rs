//! Stores a consumer's cursors and reports its lag: once a second while it has work, and not at all while it is idle.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use metrics::gauge;
use schema::RoomId;
use tokio::time::sleep;

use super::Consumer;
use super::backlog::Cursor;
use super::members::Member;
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
        // Read after the cursors, so that it covers their events, and before the flush, which covers the work that has left it.
        let deferred = self.consumer.deferred();
        if !deferred.is_empty() {
            self.abandon_moved(&deferred);
            self.backlog.lock().hold_back(&mut cursors, &deferred);
        }
        if !self.consumer.flush().await? {
            return Ok(false);
        }
        cursors.sort_unstable();
        for chunk in cursors.chunks(CURSORS_PER_WRITE) {
            self.store_cursors(chunk).await?;
        }
        if with_skipped {
            self.backlog.lock().saved_skipped(now);
        }
        Ok(true)
    }

    fn abandon_moved(&self, deferred: &HashMap<RoomId, u64>) {
        let slots = deferred.keys().map(|room| (self.host.slot_of(*room), *room));
        let moved: Vec<_> = slots.filter(|(slot, _)| !self.host.serves(*slot)).collect();
        // Both forget under one lock, so that a slot that returns cannot defer new work in between.
        let mut backlog = self.backlog.lock();
        let forgotten: HashSet<RoomId> =
            moved.into_iter().filter(|(slot, room)| backlog.forget(*slot, *room)).map(|(_, room)| room).collect();
        self.consumer.abandon(&forgotten);
    }

    /// Each row also covers the other consumers that have reached the same seq by skipping events, and saves them a write.
    async fn store_cursors(&self, cursors: &[Cursor]) -> Result<(), store::Error> {
        let name = self.consumer.cursor_name();
        let shares = self.consumer.shares_cursors();
        let _saving = if shares { Some(self.host.feeds.saving.lock().await) } else { None };
        let others = self.host.feeds.except(name).into_iter().filter(|other| shares && other.shares_cursors());
        let mut others: Vec<(Arc<dyn Member>, Vec<Cursor>)> = others.map(|other| (other, Vec::new())).collect();
        let mut writes = Vec::new();
        for &(slot, room, seq) in cursors {
            // Another consumer has stored it meanwhile.
            if !self.backlog.lock().is_tracked(room) {
                continue;
            }
            let mut consumers = vec![name.to_owned()];
            for (other, covered) in &mut others {
                if other.backlog().lock().has_skipped_to(room, seq) {
                    consumers.push(other.cursor_name().to_owned());
                    covered.push((slot, room, seq));
                }
            }
            writes.push(super::cursors::write(slot, room, seq, consumers));
        }
        if writes.is_empty() {
            return Ok(());
        }
        self.host.records().put_many(writes).await?;
        self.backlog.lock().saved(cursors);
        others.iter().for_each(|(other, covered)| other.backlog().lock().saved(covered));
        Ok(())
    }
}
