//! The change feed consumer of one webhook.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::record::WebhookRecord;
use schema::{Event, EventBody, RoomId};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

use super::Webhooks;
use super::delivery::matches_filters;
use crate::feed::{Consumer, last_seq_before};

const BACK_OFF_MAX: Duration = Duration::from_secs(60);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);

pub struct Subscriber {
    name: &'static str,
    webhooks: Webhooks,
    record: watch::Receiver<Arc<WebhookRecord>>,
    /// The seq at which a room's batch failed. The feed repeats the whole batch, and the events before it are skipped.
    resume_at: Mutex<HashMap<RoomId, u64>>,
    /// Set while no attempt of any room succeeds.
    failing_since: Mutex<Option<Instant>>,
    recovered: Notify,
}

impl Subscriber {
    pub fn new(name: &'static str, webhooks: Webhooks, record: watch::Receiver<Arc<WebhookRecord>>) -> Self {
        Self { name, webhooks, record, resume_at: Mutex::default(), failing_since: Mutex::default(), recovered: Notify::new() }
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

    async fn deliver(&self, event: &Event) -> anyhow::Result<()> {
        let mut changes = self.record.clone();
        let record = changes.borrow_and_update().clone();
        if record.webhook.paused {
            changes.changed().await?;
            // The feed reads the batch again, because messages may have been deleted meanwhile.
            anyhow::bail!("the webhook was paused");
        }
        if let Err(failure) = self.webhooks.deliver(&record, event, false).await {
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
        let record = self.record.borrow();
        let is_imported = matches!(&event.body, EventBody::Message(message) if message.origin.is_some());
        event.at >= record.webhook.created_at && !is_imported && matches_filters(&record.webhook, event)
    }

    async fn bootstrap(&self, room: RoomId, head: u64) -> anyhow::Result<u64> {
        let created_at = self.record.borrow().webhook.created_at;
        last_seq_before(&self.webhooks.registry.host, room, head, created_at).await
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let first = self.resume_at.lock().remove(&room).unwrap_or(0);
        let delivered = events.partition_point(|event| event.seq < first);
        for event in &events[delivered..] {
            if let Err(error) = self.deliver(event).await {
                self.resume_at.lock().insert(room, event.seq);
                return Err(error);
            }
        }
        Ok(())
    }
}
