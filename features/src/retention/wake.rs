//! Starts a sweep when a room needs one, so that a room without messages to expire costs nothing.

use std::sync::Arc;
use std::time::Duration;

use schema::{Event, EventBody, RoomId};
use store::Expect;
use tokio::time::Instant;

use super::floor_jobs::FloorTask;
use super::{Retention, Task};
use crate::platform::cache::Expiring;

/// A room's policy is read at most this often. Messages in between wake nothing.
const CHECK_EVERY: Duration = Duration::from_secs(120);
/// How long a woken room is polled. It must exceed `CHECK_EVERY` plus clock skew, so that polling finds those messages.
pub(super) const POLL_FOR_MS: u64 = 300_000;
const ROOMS_CACHED: usize = 100_000;

/// The part of a feed consumer that serves retention.
pub struct Waker {
    retention: Retention,
    checked: Expiring<RoomId, ()>,
}

impl Waker {
    pub fn new(retention: Retention) -> Self {
        Self { retention, checked: Expiring::new(ROOMS_CACHED, CHECK_EVERY) }
    }

    pub fn wants(&self, event: &Event) -> bool {
        match &event.body {
            EventBody::Created { .. } | EventBody::RoomDeleted { .. } | EventBody::HistoryDropped { .. } => true,
            EventBody::Message(_) => self.checked.get(&event.room).is_none(),
            _ => false,
        }
    }

    pub async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> Result<(), store::Error> {
        for event in events {
            let started = Instant::now();
            if !self.wants(event) {
                continue;
            }
            let wakes = match &event.body {
                EventBody::Created { kind, settings, .. } => self.retention.workspace_max_age(room, *kind, settings).await?.is_some(),
                EventBody::RoomDeleted { .. } => {
                    super::purge::schedule(&self.retention.host, room, 1).await?;
                    true
                }
                &EventBody::HistoryDropped { after, through, .. } => {
                    let purge = FloorTask::Purge { room, seq: event.seq, after, through, is_repeat: false };
                    self.retention.schedule_floor_task(0, purge).await?;
                    false
                }
                // Every wake stores the row, also in a room that only inherits its policy.
                _ => self.retention.load(room).await?.1 != Expect::Absent,
            };
            if wakes {
                self.retention.schedule(0, Task::Wake(room)).await?;
            }
            if event.body.is_message() {
                self.checked.insert(room, (), started);
            }
        }
        Ok(())
    }
}
