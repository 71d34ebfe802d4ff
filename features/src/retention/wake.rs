//! Schedules a sweep for the time when a new message expires, unless an earlier one will find the message.
//!
//! Each sweep schedules the next while messages remain, so a busy room needs no job from here, and a room without a policy none at all.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::record::RetentionRow;
use schema::{Event, EventBody, RoomId};
use store::Expect;
use store::memory::Bounds;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::TryRecvError;
use tokio::sync::watch;
use tokio::time::Instant;

use super::floor_jobs::FloorTask;
use super::sweep::YIELD_MS;
use super::{Retention, Task, plan};
use crate::platform::cache::Expiring;
use crate::platform::host::{CLOCK_TOLERANCE_MS, take_revalidation};
use crate::platform::rows;

/// The topic on which a room's owner hears that the room's policy has changed.
pub(super) const POLICY_CHANGES: &str = "retention.policy";
/// How long a room's policy is cached. A notice, a revalidation or a new tenure of the room's slot evicts it sooner.
const POLICY_LIFETIME: Duration = Duration::from_secs(24 * 3_600);
const POLICY_BOUNDS: Bounds = Bounds::up_to(128 << 20);
/// A change of policy is followed by a second sweep, which finds the messages that were judged by the cached policy. The delay starts when
/// the owner has confirmed the change. It must exceed the clock skew between nodes.
pub(super) const RECHECK_MS: u64 = 300_000;

#[derive(Clone, Copy)]
struct Policy {
    /// How long a new message is kept.
    lifetime_ms: u64,
    /// A sweep is stored with this due time.
    due: u64,
}

impl Policy {
    /// When a sweep should delete a message that was sent at that time.
    fn due_for(self, sent_at: u64, now: u64) -> u64 {
        plan::due(sent_at.min(now), self.lifetime_ms).max(now + YIELD_MS)
    }

    fn is_swept_in_time(self, sent_at: u64, now: u64) -> bool {
        now < self.due && self.due <= self.due_for(sent_at, now)
    }
}

/// The part of a feed consumer that serves retention.
pub struct Waker {
    retention: Retention,
    /// `None` for a room whose messages do not expire. Only the owner gets notices, so each is valid only in the tenure beside it.
    policies: Expiring<RoomId, (u64, Option<Policy>)>,
    /// Applied before each use of `policies`.
    changes: Mutex<Changes>,
    /// The rooms with a stored sweep that no accepted clock has reached.
    backstops: Expiring<RoomId, ()>,
}

struct Changes {
    notices: Receiver<String>,
    revalidations: watch::Receiver<()>,
    count: u64,
}

impl Waker {
    pub fn new(retention: Retention) -> Self {
        Self {
            policies: Expiring::new(POLICY_BOUNDS, POLICY_LIFETIME, |_, _| 0),
            changes: Mutex::new(Changes {
                notices: retention.host.subscribe(POLICY_CHANGES),
                revalidations: retention.host.revalidations(),
                count: 0,
            }),
            backstops: Expiring::new(Bounds::LARGE, Duration::from_millis(CLOCK_TOLERANCE_MS), |_, _| 0),
            retention,
        }
    }

    pub fn wants(&self, event: &Event) -> bool {
        match &event.body {
            EventBody::Created { .. } | EventBody::RoomDeleted { .. } | EventBody::HistoryDropped { .. } => true,
            EventBody::Message(_) => self.may_need_sweep(event),
            _ => false,
        }
    }

    pub async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> Result<(), store::Error> {
        for event in events {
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
                _ => false,
            };
            if wakes {
                self.retention.schedule(0, Task::Wake(room)).await?;
            }
        }
        let messages = events.iter().filter(|event| event.body.is_message() && self.may_need_sweep(event));
        let oldest = messages.map(|message| plan::sent_at(message)).min();
        match oldest {
            Some(sent_at) => self.ensure_sweep(room, sent_at).await,
            None => Ok(()),
        }
    }

    fn may_need_sweep(&self, message: &Event) -> bool {
        self.evict_changed(&mut self.changes.lock());
        let tenure = self.tenure(message.room);
        let Some((_, cached)) = self.policies.get(&message.room).filter(|(read_in, _)| Some(*read_in) == tenure) else { return true };
        let Some(policy) = cached else { return false };
        let Some(now) = self.retention.host.try_checked_ms() else { return true };
        !policy.is_swept_in_time(plan::sent_at(message), now) || self.needs_backstop(message.room, policy, now)
    }

    fn tenure(&self, room: RoomId) -> Option<u64> {
        self.retention.host.node.reader().tenure(room)
    }

    /// A sweep that is due soon may have run already, before the message was posted, on a node whose clock is ahead.
    fn needs_backstop(&self, room: RoomId, policy: Policy, now: u64) -> bool {
        policy.due <= now + CLOCK_TOLERANCE_MS && self.backstops.get(&room).is_none()
    }

    async fn ensure_sweep(&self, room: RoomId, sent_at: u64) -> Result<(), store::Error> {
        let started = Instant::now();
        let changes_before = self.changes.lock().count;
        let tenure = self.tenure(room);
        let mut policy = self.load(room).await?;
        if let Some(policy) = &mut policy {
            match self.retention.host.try_checked_ms().filter(|now| policy.is_swept_in_time(sent_at, *now)) {
                Some(now) if self.needs_backstop(room, *policy, now) => {
                    self.retention.schedule(now + 2 * CLOCK_TOLERANCE_MS, Task::Sweep(room)).await?;
                    self.backstops.insert(room, (), started);
                }
                Some(_) => {}
                None => {
                    let now = self.retention.host.steady_ms();
                    let remaining = if (1..=now).contains(&policy.due) { self.due_of_remaining(room, now).await } else { None };
                    policy.due = policy.due_for(sent_at, now).min(remaining.unwrap_or(u64::MAX).max(now + YIELD_MS));
                    self.schedule_sweep(room, policy.due).await?;
                }
            }
        }
        let mut changes = self.changes.lock();
        self.evict_changed(&mut changes);
        if let Some(tenure) = tenure.filter(|_| changes.count == changes_before) {
            self.policies.insert(room, (tenure, policy), started);
        }
        Ok(())
    }

    /// When the room's oldest remaining message expires. A restore can lose the job that would have deleted it.
    async fn due_of_remaining(&self, room: RoomId, now: u64) -> Option<u64> {
        let planned = async { self.retention.plan(&mut self.retention.load(room).await?.0, now).await };
        // After an error, a sweep finds out.
        planned.await.unwrap_or(Some(now))
    }

    async fn schedule_sweep(&self, room: RoomId, due: u64) -> Result<(), store::Error> {
        let host = &self.retention.host;
        self.retention.schedule(due, Task::Sweep(room)).await?;
        let record_due = |row: &mut RetentionRow| {
            if row.due <= host.steady_ms() || row.due > due {
                row.due = due;
            }
        };
        rows::edit(host, RetentionRow { room, ..RetentionRow::default() }, record_due).await.map(drop)
    }

    async fn load(&self, room: RoomId) -> Result<Option<Policy>, store::Error> {
        let (row, expect) = self.retention.load(room).await?;
        // Every wake stores the row, also in a room that only inherits its policy.
        if expect == Expect::Absent {
            return Ok(None);
        }
        let max_age = match self.retention.max_age(&row).await {
            // Left to a sweep, which is retried until the repair. An error here would stop the author index of the room.
            Err(store::Error::Corrupt(_)) => Some(0),
            max_age => max_age?,
        };
        let seconds = max_age.into_iter().chain(plan::current_timer(&row)).min();
        Ok(seconds.map(|seconds| Policy { lifetime_ms: u64::from(seconds) * 1_000, due: row.due }))
    }

    fn evict_changed(&self, changes: &mut Changes) {
        if take_revalidation(&mut changes.revalidations) {
            self.policies.clear();
            changes.count += 1;
        }
        loop {
            match changes.notices.try_recv().map(|room| uuid::Uuid::try_parse(&room)) {
                Ok(Ok(room)) => _ = self.policies.remove(&RoomId(room)),
                Ok(Err(_)) | Err(TryRecvError::Lagged(_)) => self.policies.clear(),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
            changes.count += 1;
        }
    }
}
