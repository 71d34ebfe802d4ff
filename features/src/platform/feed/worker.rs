//! Runs one consumer: listens for commits, delivers batches and stores cursors.

use std::sync::Arc;
use std::time::Duration;

use metrics::{Histogram, counter, gauge, histogram};
use parking_lot::Mutex;
use schema::level::FeatureLevel;
use schema::record::FeedCursor;
use schema::{Event, RoomId, SlotId};
use store::{RecordsExt, Write};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::backlog::{Backlog, Work};
use super::{Consumer, Limits};
use crate::platform::host::{CommitListener, Host};
use crate::platform::retry::catch_panic;

const BATCH_EVENTS: u64 = 256;
const TICK: Duration = Duration::from_secs(1);
/// Cursors that only skipped events are stored once in this many ticks: losing one costs a read, not a repeated effect.
const SKIPPED_EVERY: u64 = 30;
const CURSORS_PER_WRITE: usize = 512;

pub(super) struct Feed<C> {
    pub host: Host,
    pub consumer: C,
    pub backlog: Mutex<Backlog>,
    pub work_queued: Notify,
    pub scan_requested: Notify,
    started: Instant,
    delivery_seconds: Histogram,
}

/// Delivers the events of this node's slots to the consumer until the future is dropped. Every node must run the same consumers.
pub async fn run<C: Consumer>(host: Host, consumer: C, limits: Limits) {
    host.until_level(FeatureLevel::WORKSPACES).await;
    let backlog = Mutex::new(Backlog::new(host.slots(), limits.rooms));
    let delivery_seconds = histogram!(
        description: "Time from a commit until a feed consumer has processed it.",
        "hubbub_feed_delivery_seconds",
        "consumer" => consumer.name()
    );
    let (work_queued, scan_requested) = (Notify::new(), Notify::new());
    let feed = Arc::new(Feed { host, consumer, backlog, work_queued, scan_requested, started: Instant::now(), delivery_seconds });
    // Listening starts before the first scan, so that no commit falls between the two.
    feed.host.listen(Arc::<Feed<C>>::downgrade(&feed));
    (0..feed.host.slots()).for_each(|slot| feed.opened(SlotId(slot)));
    tokio::join!(feed.dispatch(limits.concurrency), feed.scan_slots(), feed.checkpoint(), feed.answer_barriers());
}

impl<C: Consumer> CommitListener for Feed<C> {
    fn committed(&self, slot: SlotId, events: &[Arc<Event>]) {
        let (now, mut backlog) = (self.now(), self.backlog.lock());
        for event in events {
            if backlog.committed(slot, event.room, event.seq, !self.consumer.can_skip(event), now) {
                self.work_queued.notify_one();
            }
        }
    }

    fn opened(&self, slot: SlotId) {
        self.backlog.lock().request_scan(slot);
        // The most recent events are the urgent ones, so they do not wait for the slot's turn to be scanned.
        for (room, head) in self.host.unprojected_heads(slot).unwrap_or_default() {
            self.enqueue(slot, room, head);
        }
        self.scan_requested.notify_one();
    }
}

impl<C: Consumer> Feed<C> {
    pub fn now(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    pub fn enqueue(&self, slot: SlotId, room: RoomId, head: u64) {
        if self.backlog.lock().found(slot, room, head, self.now()) {
            self.work_queued.notify_one();
        }
    }

    async fn dispatch(self: &Arc<Self>, concurrency: usize) {
        let mut workers = JoinSet::new();
        loop {
            while workers.len() < concurrency {
                let Some(work) = self.backlog.lock().take(self.now()) else { break };
                workers.spawn(self.clone().process(work));
            }
            let due = self.backlog.lock().next_due().filter(|_| workers.len() < concurrency);
            tokio::select! {
                Some(_) = workers.join_next() => {}
                () = self.work_queued.notified() => {}
                () = sleep_until(self.started + Duration::from_millis(due.unwrap_or(0))), if due.is_some() => {}
            }
        }
    }

    async fn process(self: Arc<Self>, work: Work) {
        if !self.host.serves(work.slot) {
            return self.backlog.lock().abandoned(work);
        }
        let consumer = self.consumer.name();
        match catch_panic(self.deliver(work)).await {
            Ok(cursor) => {
                let waited = self.backlog.lock().processed(work, cursor, self.now());
                self.delivery_seconds.record(Duration::from_millis(waited));
            }
            Err(error) => {
                tracing::warn!(consumer, room = %work.room, error = format!("{error:#}"), "feed consumer failed; retrying");
                counter!(description: "Feed batches that failed and will be retried.", "hubbub_feed_failures_total", "consumer" => consumer)
                    .increment(1);
                self.backlog.lock().failed(work, self.now());
            }
        }
    }

    /// Delivers one batch and returns the new cursor.
    async fn deliver(&self, Work { slot, room, cursor, head }: Work) -> anyhow::Result<u64> {
        let cursor = match cursor {
            Some(cursor) => cursor,
            None => match self.host.records().fetch::<FeedCursor>(FeedCursor::key_of(self.consumer.cursor_name(), slot, room)).await? {
                Some((stored, _)) => stored.seq,
                None => self.consumer.bootstrap(room, head).await?.min(head),
            },
        };
        if cursor >= head {
            return Ok(cursor);
        }
        let last = head.min(cursor + BATCH_EVENTS);
        let mut events = self.host.events(room, cursor + 1, last).await?;
        events.retain(|event| self.consumer.wants(event));
        if !events.is_empty() {
            self.consumer.handle(room, &events).await?;
        }
        Ok(last)
    }

    async fn checkpoint(&self) {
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
        for tick in 1_u64.. {
            pending_scans.set(self.backlog.lock().pending_scans() as f64);
            sleep(TICK).await;
            lag.set(Duration::from_millis(self.backlog.lock().lag(self.now())));
            let (unscanned_slots, events) = self.backlog.lock().remaining();
            self.consumer.report(unscanned_slots, events);
            if let Err(error) = self.save_cursors(tick % SKIPPED_EVERY == 0).await {
                tracing::warn!(consumer, error = format!("{error:#}"), "cannot store feed cursors; retrying");
            }
            // Overflows, abandoned rooms and failed scans are picked up at this pace.
            self.scan_requested.notify_one();
        }
    }

    async fn save_cursors(&self, with_skipped: bool) -> anyhow::Result<()> {
        let mut cursors = self.backlog.lock().unsaved(with_skipped);
        if !self.consumer.flush().await? {
            return Ok(());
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
        Ok(())
    }
}
