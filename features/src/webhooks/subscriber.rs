//! The change feed consumer of one webhook.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::record::WebhookRecord;
use schema::timing::jitter;
use schema::{Event, RoomId};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

use super::Webhooks;
use super::coverage::starts_at;
use super::dead_letters::refusal;
use super::delivery::{Outcome, Position, Report, matches_filters};
use crate::feed::{Consumer, Refused, last_seq_before};

const BACK_OFF_MAX: Duration = Duration::from_secs(60);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(600);
/// The end of a shorter outage leaves the other rooms to their own back-off.
const OUTAGE_MIN: Duration = Duration::from_secs(5);
const TOO_MANY_REQUESTS: u16 = 429;

/// How far the events from the feed have been delivered.
#[derive(Clone, Copy, Default)]
struct Progress {
    /// The first report of the latest request.
    at: Position,
    /// How often that report was refused in a request of its own.
    refusals: u32,
    /// The end of a refused batch. Its reports are sent one at a time, so that only the one at fault can become a dead letter.
    singly_through: Position,
}

pub struct Subscriber {
    name: &'static str,
    webhooks: Webhooks,
    record: watch::Receiver<Arc<WebhookRecord>>,
    /// The `rooms` filter when the consumer started, sorted.
    rooms: Vec<RoomId>,
    /// The feed repeats all of a room's events after a failure, and everything before the failed request is skipped.
    resume_at: Mutex<HashMap<RoomId, Progress>>,
    /// Set while the endpoint takes no events at all.
    failing_since: Mutex<Option<Instant>>,
    recovered: Notify,
    /// Keeps this node's workers from competing for the one row of dead letters.
    dead_letter_lock: tokio::sync::Mutex<()>,
}

impl Subscriber {
    pub fn new(name: &'static str, webhooks: Webhooks, record: watch::Receiver<Arc<WebhookRecord>>, mut rooms: Vec<RoomId>) -> Self {
        rooms.sort_unstable();
        let (resume_at, failing_since, recovered, dead_letter_lock) = Default::default();
        Self { name, webhooks, record, rooms, resume_at, failing_since, recovered, dead_letter_lock }
    }

    /// Waits for half the length of the outage. It occupies a feed worker, which bounds the load on a dead endpoint however many rooms
    /// are waiting.
    async fn back_off(&self, outage: Duration, retry_after: Option<Duration>) {
        let delay = jitter((outage / 2).min(BACK_OFF_MAX), 0.75, rand::random());
        tokio::select! {
            () = sleep(delay.max(retry_after.unwrap_or_default().min(RETRY_AFTER_MAX))) => {}
            () = self.recovered.notified(), if retry_after.is_none() => {}
        }
    }

    /// Sends one request. Returns how many of the `pending` reports are done with.
    async fn deliver(&self, pending: &[Report<'_>], progress: &mut Progress) -> anyhow::Result<usize> {
        let first = pending[0];
        if progress.at != first.position() {
            progress.at = first.position();
            progress.refusals = 0;
        }
        let mut changes = self.record.clone();
        let stored = changes.borrow_and_update().clone();
        let record = &*stored;
        if record.webhook.paused {
            changes.changed().await?;
            // The feed reads the events again, because messages may have been deleted meanwhile.
            anyhow::bail!("the webhook was paused");
        }
        if self.webhooks.outbound.is_paused() {
            tokio::select! {
                () = self.webhooks.outbound.resumed() => {}
                changed = changes.changed() => changed?,
            }
            anyhow::bail!(crate::outbound::PAUSED);
        }
        let offered = if progress.at <= progress.singly_through { &pending[..1] } else { pending };
        let Outcome { count, result } = self.webhooks.deliver(&stored, offered, false).await;
        let Err(failure) = result else {
            if self.failing_since.lock().take().is_some_and(|since| since.elapsed() >= OUTAGE_MIN) {
                self.recovered.notify_waiters();
            }
            return Ok(count);
        };
        if count > 1 && refusal(&failure).is_some() {
            progress.singly_through = pending[count - 1].position();
        } else if let Some(status) = refusal(&failure) {
            progress.refusals += 1;
            if stored.dead_letter_after.is_some_and(|attempts| progress.refusals >= attempts) {
                let _writing = self.dead_letter_lock.lock().await;
                if self.webhooks.add_dead_letter(record.webhook.id, first.event, first.part, status).await? {
                    return Ok(1);
                }
            }
        } else {
            let outage = self.failing_since.lock().get_or_insert_with(Instant::now).elapsed();
            if matches!(failure.status, None | Some(TOO_MANY_REQUESTS)) || failure.retry_after.is_some() {
                tokio::select! {
                    () = self.back_off(outage, failure.retry_after) => {}
                    _ = changes.changed() => {}
                }
                return Err(failure.into());
            }
        }
        Err(Refused { retry_after: failure.retry_after.unwrap_or_default().min(RETRY_AFTER_MAX), reason: failure.reason }.into())
    }
}

impl Consumer for Subscriber {
    fn name(&self) -> &'static str {
        self.name
    }

    fn wants(&self, event: &Event) -> bool {
        let stored = self.record.borrow();
        let is_imported = event.origin().is_some() || event.is_imported_edit();
        !is_imported
            && !(self.webhooks.is_internal)(event)
            && matches_filters(&stored.webhook, event)
            && event.at >= starts_at(&stored, event.room)
    }

    fn rooms(&self) -> Option<&[RoomId]> {
        (!self.rooms.is_empty()).then_some(&self.rooms[..])
    }

    fn shares_cursors(&self) -> bool {
        false
    }

    fn starts_at(&self, room: RoomId) -> u64 {
        starts_at(&self.record.borrow(), room)
    }

    async fn bootstrap(&self, room: RoomId, head: u64) -> anyhow::Result<u64> {
        last_seq_before(&self.webhooks.registry.host, room, head, self.starts_at(room)).await
    }

    async fn recovered(&self) {
        let mut changes = self.record.clone();
        changes.mark_unchanged();
        tokio::select! {
            () = self.recovered.notified() => {}
            Ok(()) = changes.changed() => {}
        }
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let mut progress = self.resume_at.lock().get(&room).copied().unwrap_or_default();
        let unsent: Vec<&Event> = events.iter().map(Arc::as_ref).filter(|event| event.seq >= progress.at.0).collect();
        let reports = self.webhooks.reports(unsent).await?;
        let mut done = reports.partition_point(|report| report.position() < progress.at);
        while done < reports.len() {
            match self.deliver(&reports[done..], &mut progress).await {
                Ok(count) => done += count,
                Err(error) => {
                    self.resume_at.lock().insert(room, progress);
                    return Err(error);
                }
            }
        }
        self.resume_at.lock().remove(&room);
        Ok(())
    }
}
