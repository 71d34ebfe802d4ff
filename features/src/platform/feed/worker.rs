//! Runs one consumer: listens for commits and delivers batches.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use metrics::{Histogram, counter, histogram};
use schema::{Event, RoomId, SlotId};
use store::locks::NodeMutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::backlog::{Backlog, Work};
use super::{Consumer, Limits, Refused, handover, stored_cursor};
use crate::platform::host::{BatchListener, Host};
use crate::platform::retry::catch_panic;

const BATCH_EVENTS: u64 = 256;
/// Rooms started between yields, because a message in flight may be waiting for this thread.
const ROOMS_PER_YIELD: usize = 64;

pub(super) struct Feed<C> {
    pub host: Host,
    pub consumer: C,
    pub backlog: NodeMutex<Backlog>,
    pub scan_requested: Notify,
    /// Notified when the next checkpoint is due earlier than before.
    pub checkpoint_moved: Notify,
    work_queued: Notify,
    started: Instant,
    delivery_seconds: Histogram,
}

/// Delivers the events of this node's slots to the consumer until the future is dropped. Every node must run the same consumers.
pub async fn run<C: Consumer>(host: Host, consumer: C, limits: Limits) {
    let backlog = NodeMutex::new(Backlog::new(host.slots(), limits.rooms));
    let delivery_seconds = histogram!(
        description: "Time from a commit until a feed consumer has processed it.",
        "hubbub_feed_delivery_seconds",
        "consumer" => consumer.name()
    );
    let scan_requested = Notify::new();
    let checkpoint_moved = Notify::new();
    let work_queued = Notify::new();
    let started = Instant::now();
    let feed = Arc::new(Feed { host, consumer, backlog, scan_requested, checkpoint_moved, work_queued, started, delivery_seconds });
    // Listening starts before the first scan, so that no commit falls between the two.
    feed.host.listen_batched(Arc::<Feed<C>>::downgrade(&feed));
    (0..feed.host.slots()).for_each(|slot| feed.opened(SlotId(slot)));
    if feed.consumer.rooms().is_none() {
        feed.host.feeds.add(Arc::<Feed<C>>::downgrade(&feed));
    }
    tokio::join!(
        feed.dispatch(limits.concurrency),
        feed.scan_slots(),
        feed.run_checkpoints(),
        feed.answer_barriers(),
        feed.follow_recoveries(),
        handover::follow_moves(&feed.host)
    );
}

impl<C: Consumer> BatchListener for Feed<C> {
    fn committed(&self, since: Instant, events: &[(SlotId, Arc<Event>)]) {
        let since = since.saturating_duration_since(self.started).as_millis() as u64;
        self.update(|backlog| {
            let mut is_queued = false;
            for (slot, event) in events.iter().filter(|(_, event)| self.covers(event.room)) {
                // All consumers share the caller. A panic recurs in the room's own delivery, which reports it.
                let can_skip = catch_unwind(AssertUnwindSafe(|| self.consumer.can_skip(event))).unwrap_or(false);
                is_queued |= backlog.committed(*slot, event, !can_skip, since);
            }
            is_queued
        });
    }

    fn opened(&self, slot: SlotId) {
        // The most recent events are the urgent ones, so they do not wait for the slot's turn to be scanned.
        let recent = self.host.unprojected_heads(slot);
        // Read second, so that `recent` has the rooms of all blocks above it.
        let watermark = self.host.watermark(slot);
        let now = self.now();
        self.update(|backlog| {
            backlog.opened(slot, recent.is_some().then_some(watermark));
            recent.into_iter().flatten().filter(|(room, head)| self.covers(*room) && backlog.found(slot, *room, *head, now)).count() > 0
        });
        self.scan_requested.notify_one();
    }
}

impl<C: Consumer> Feed<C> {
    pub fn now(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    pub fn covers(&self, room: RoomId) -> bool {
        self.consumer.rooms().is_none_or(|rooms| rooms.binary_search(&room).is_ok())
    }

    /// Sleeps until the time, or forever.
    pub async fn sleep_until(&self, time: Option<u64>) {
        match time {
            Some(time) => sleep_until(self.started + Duration::from_millis(time)).await,
            None => std::future::pending().await,
        }
    }

    /// Applies a change that returns whether it queued a room, and wakes the loops that it concerns.
    pub fn update(&self, change: impl FnOnce(&mut Backlog) -> bool) {
        let mut backlog = self.backlog.lock();
        let before = backlog.checkpoint_due().unwrap_or(u64::MAX);
        let is_queued = change(&mut backlog);
        let due = backlog.checkpoint_due();
        drop(backlog);
        if is_queued {
            self.work_queued.notify_one();
        }
        if due.is_some_and(|due| due < before) {
            self.checkpoint_moved.notify_one();
        }
    }

    async fn follow_recoveries(&self) {
        loop {
            self.consumer.recovered().await;
            self.update(|backlog| backlog.retry_now(self.now()));
        }
    }

    async fn dispatch(self: &Arc<Self>, concurrency: usize) {
        let mut workers = JoinSet::new();
        loop {
            if !self.consumer.is_urgent() {
                self.host.yield_to_posts().await;
            }
            let now = self.now();
            let mut started = 0;
            while workers.len() < concurrency && started < ROOMS_PER_YIELD {
                let Some((work, event)) = self.backlog.lock().take(now) else { break };
                // One new event rarely makes a consumer wait, so it gets a task only if it does.
                let is_inline = event.is_some();
                let mut process = self.clone().process(work, event).boxed();
                if !is_inline || (&mut process).now_or_never().is_none() {
                    workers.spawn(process);
                }
                started += 1;
            }
            if started == ROOMS_PER_YIELD {
                tokio::task::yield_now().await;
                continue;
            }
            let due = self.backlog.lock().next_due().filter(|_| workers.len() < concurrency);
            if due.is_some_and(|due| due <= self.now()) {
                continue;
            }
            tokio::select! {
                Some(_) = workers.join_next() => {}
                () = self.work_queued.notified() => {}
                () = self.sleep_until(due) => {}
            }
        }
    }

    async fn process(self: Arc<Self>, work: Work, event: Option<Arc<Event>>) {
        if !self.host.serves(work.slot) {
            return self.backlog.lock().abandoned(work);
        }
        let consumer = self.consumer.name();
        match catch_panic(self.deliver(work, event)).await {
            Ok(cursor) => {
                let waited = self.backlog.lock().processed(work, cursor, self.now());
                self.delivery_seconds.record(Duration::from_millis(waited));
            }
            Err(error) => {
                tracing::warn!(consumer, room = %work.room, error = format!("{error:#}"), "feed consumer failed; retrying");
                counter!(description: "Feed batches that failed and will be retried.", "hubbub_feed_failures_total", "consumer" => consumer)
                    .increment(1);
                match error.downcast_ref::<Refused>() {
                    Some(refused) => self.backlog.lock().refused(work, refused.retry_after, self.now()),
                    None if matches!(error.downcast_ref(), Some(store::Error::Corrupt(_))) => self.backlog.lock().damaged(work, self.now()),
                    None => self.backlog.lock().failed(work, self.now()),
                }
            }
        }
    }

    /// Delivers one batch and returns the new cursor. `event` is the whole batch, if it is known.
    async fn deliver(&self, work: Work, event: Option<Arc<Event>>) -> anyhow::Result<u64> {
        let (cursor, mut events) = match event {
            Some(event) => (event.seq, vec![event]),
            // Boxed, so that the future of the common case is small.
            None => Box::pin(self.read(work)).await?,
        };
        events.retain(|event| self.consumer.wants(event));
        if !events.is_empty() {
            self.consumer.handle(work.room, &events).await?;
        }
        Ok(cursor)
    }

    /// Returns the cursor after the room's next batch, and its events.
    async fn read(&self, Work { room, cursor, head, .. }: Work) -> anyhow::Result<(u64, Vec<Arc<Event>>)> {
        let cursor = match cursor {
            Some(cursor) => cursor,
            None => match stored_cursor(&self.host, self.consumer.cursor_name(), room).await? {
                Some(stored) => stored,
                None => self.consumer.bootstrap(room, head).await?.min(head),
            },
        };
        if cursor >= head {
            return Ok((cursor, Vec::new()));
        }
        let last = head.min(cursor + BATCH_EVENTS);
        let events = self.host.events_unchecked(room, cursor + 1, last).await;
        if matches!(events, Err(store::Error::Corrupt(_))) && self.consumer.peeks_past_damage() {
            for after in (cursor..head).step_by(BATCH_EVENTS as usize) {
                let events = self.host.surviving_events_unchecked(room, after + 1, head.min(after + BATCH_EVENTS)).await?;
                self.consumer.peek(&events);
            }
        }
        Ok((last, events?))
    }
}
