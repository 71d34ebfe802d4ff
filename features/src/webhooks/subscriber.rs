//! The change feed consumer of one webhook.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::record::StoredWebhook;
use schema::{Event, EventBody, RoomId};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

use super::Webhooks;
use super::coverage::starts_at;
use super::delivery::matches_filters;
use crate::feed::{Consumer, last_seq_before};

const BACK_OFF_MAX: Duration = Duration::from_secs(60);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);

pub struct Subscriber {
    name: &'static str,
    webhooks: Webhooks,
    record: watch::Receiver<Arc<StoredWebhook>>,
    /// The `rooms` filter when the consumer started, sorted.
    rooms: Vec<RoomId>,
    /// The seq and part at which a room's batch failed. The feed repeats the whole batch, and everything before it is skipped.
    resume_at: Mutex<HashMap<RoomId, (u64, Option<u64>)>>,
    /// Set while no attempt of any room succeeds.
    failing_since: Mutex<Option<Instant>>,
    recovered: Notify,
}

impl Subscriber {
    pub fn new(name: &'static str, webhooks: Webhooks, record: watch::Receiver<Arc<StoredWebhook>>, mut rooms: Vec<RoomId>) -> Self {
        rooms.sort_unstable();
        Self { name, webhooks, record, rooms, resume_at: Mutex::default(), failing_since: Mutex::default(), recovered: Notify::new() }
    }

    /// Waits for half the length of the outage. It occupies a feed worker, which bounds the load on a dead endpoint however many rooms
    /// are waiting.
    async fn back_off(&self, retry_after: Option<Duration>) {
        let outage = self.failing_since.lock().get_or_insert_with(Instant::now).elapsed();
        let delay = (outage / 2).min(BACK_OFF_MAX).mul_f64(rand::random_range(0.75..1.0));
        tokio::select! {
            () = sleep(delay.max(retry_after.unwrap_or_default().min(RETRY_AFTER_MAX))) => {}
            () = self.recovered.notified(), if retry_after.is_none() => {}
        }
    }

    async fn deliver(&self, event: &Event, part: Option<u64>) -> anyhow::Result<()> {
        let mut changes = self.record.clone();
        let stored = changes.borrow_and_update().clone();
        let record = &stored.record;
        if record.webhook.paused {
            changes.changed().await?;
            // The feed reads the batch again, because messages may have been deleted meanwhile.
            anyhow::bail!("the webhook was paused");
        }
        if let Err(failure) = self.webhooks.deliver(record, event, part, false).await {
            tokio::select! {
                () = self.back_off(failure.retry_after) => {}
                _ = changes.changed() => {}
            }
            return Err(failure.into());
        }
        if self.failing_since.lock().take().is_some() {
            self.recovered.notify_waiters();
        }
        Ok(())
    }
}

impl Consumer for Subscriber {
    fn name(&self) -> &'static str {
        self.name
    }

    fn wants(&self, event: &Event) -> bool {
        let stored = self.record.borrow();
        let is_imported = matches!(&event.body, EventBody::Message(message) if message.origin.is_some());
        !is_imported && matches_filters(&stored.record.webhook, event) && event.at >= starts_at(&stored, event.room)
    }

    fn rooms(&self) -> Option<&[RoomId]> {
        (!self.rooms.is_empty()).then_some(&self.rooms[..])
    }

    fn starts_at(&self, room: RoomId) -> u64 {
        starts_at(&self.record.borrow(), room)
    }

    async fn bootstrap(&self, room: RoomId, head: u64) -> anyhow::Result<u64> {
        last_seq_before(&self.webhooks.registry.host, room, head, self.starts_at(room)).await
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let first = self.resume_at.lock().get(&room).copied().unwrap_or_default();
        for event in events.iter().skip(events.partition_point(|event| event.seq < first.0)) {
            let mut parts = self.webhooks.parts(event).await?;
            parts.retain(|part| (event.seq, *part) >= first);
            for part in parts {
                if let Err(error) = self.deliver(event, part).await {
                    self.resume_at.lock().insert(room, (event.seq, part));
                    return Err(error);
                }
            }
        }
        self.resume_at.lock().remove(&room);
        Ok(())
    }
}
