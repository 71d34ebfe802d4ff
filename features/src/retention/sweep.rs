//! The job that deletes a room's expired messages and schedules its own next run.
//!
//! A range is stored as `pending` before it is deleted. The write is conditional, so it fails if the room's policy has changed meanwhile.

use std::time::Duration;

use anyhow::Context;
use schema::RoomId;
use schema::fate::Removal;
use schema::record::{Channel, ExpiredRanges, MessageTimer, RetentionRow};
use schema::wire::from_msgpack;
use store::{Expect, Put, Range, RecordsExt, Write};
use tokio::time::Instant;

use super::floor_jobs::FloorTask;
use super::owner::Changed;
use super::wake::RECHECK_MS;
use super::{PAGE_EVENTS, Retention, Task, floor, misdated, plan};
use crate::jobs::{Handler, Job};
use crate::platform::host::View;
use crate::{feed, tenants};

const PAGE_ROOMS: usize = 100;
/// A room with a backlog yields to other rooms after this long.
const TIME_SLICE: Duration = Duration::from_secs(2);
pub(super) const YIELD_MS: u64 = 500;
/// The signal whose data is the room's expired ranges as JSON. Clients lower their unread counts with it.
const EXPIRED_SIGNAL: &str = "expired";

impl Handler for Retention {
    /// Dropping old messages waits for the store's write barrier.
    const TIMEOUT: Duration = Duration::from_secs(600);

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        match from_msgpack(&job.payload)? {
            Task::Sweep(room) => self.sweep(room).await,
            Task::Wake(room) => self.wake(room).await,
            Task::WakeChannels { workspace, after } => self.wake_rooms(workspace, after).await,
        }
    }
}

impl Retention {
    async fn wake_rooms(&self, workspace: RoomId, after: RoomId) -> anyhow::Result<()> {
        // The cascade lists new channels ahead of the projection.
        feed::barrier(&self.host, "workspaces").await?;
        let range = Range::all(Channel::key_of(workspace, after), PAGE_ROOMS).from([&after.as_bytes()[..], &[0]].concat());
        let channels: Vec<RoomId> = self.host.records().list::<Channel>(range).await?.into_iter().map(|(row, _)| row.room).collect();
        let mut rooms = channels.clone();
        if tenants::state_of(&self.host, workspace).await?.groups_max_age_s.is_some() {
            rooms.extend(self.tenants.rooms(workspace, Some(after), PAGE_ROOMS).await?);
            rooms.sort_unstable();
            rooms.dedup();
            rooms.truncate(PAGE_ROOMS);
        }
        for &room in &rooms {
            if channels.contains(&room) || self.exists(room).await? {
                self.schedule(0, Task::Wake(room)).await?;
            }
        }
        if let Some(&last) = rooms.get(PAGE_ROOMS - 1) {
            self.schedule(0, Task::WakeChannels { workspace, after: last }).await?;
        }
        Ok(())
    }

    /// A tenant's index lists a room before it is created. If the creation succeeds, it wakes the room itself.
    async fn exists(&self, room: RoomId) -> Result<bool, store::Error> {
        self.host.read_barrier(room).await?;
        Ok(self.host.room(room).await?.is_some())
    }

    async fn wake(&self, room: RoomId) -> anyhow::Result<()> {
        // The owner looks for an inherited policy only in a room that has a row.
        if self.load(room).await?.1 == Expect::Absent {
            self.host.records().store(&RetentionRow { room, ..RetentionRow::default() }, Expect::Absent).await?;
        }
        // An outdated table would send the notice to a former owner. A node that takes over after the barrier reads the new policy.
        self.host.read_barrier(room).await?;
        self.notify_owner(room, Changed::Policy).await?;
        self.sweep(room).await?;
        Ok(self.schedule(self.host.steady_ms() + RECHECK_MS, Task::Sweep(room)).await?)
    }

    async fn sweep(&self, room: RoomId) -> anyhow::Result<()> {
        let deadline = Instant::now() + TIME_SLICE;
        self.host.read_barrier(room).await?;
        loop {
            let (stored, expect) = self.load(room).await?;
            self.delete_pending(&stored).await?;
            if stored.pending.is_some() && self.is_overtaken(&stored).await? {
                return Ok(());
            }
            let mut row = RetentionRow { pending: None, ..stored.clone() };
            let now = self.host.checked_ms()?;
            if row.poll_until > now {
                self.schedule(std::mem::take(&mut row.poll_until), Task::Sweep(room)).await?;
            }
            let next = self.plan(&mut row, now).await?;
            let continues = next == Some(now) && Instant::now() < deadline;
            let may_raise = next != Some(now) && floor::expired_prefix(&row) > 0;
            let raisable = if may_raise { self.raisable_floor(room).await? } else { None };
            let held_until = if raisable.is_some() { self.backup_hold().await? } else { None };
            let next = next.into_iter().chain(held_until).min();
            // A stored job that is due soon enough replaces this one, so duplicate jobs die out.
            let needs_job = |due: &u64| row.due <= now || row.due > *due;
            if !continues && let Some(due) = next.map(|due| due.max(self.host.steady_ms() + YIELD_MS)).filter(needs_job) {
                self.schedule(due, Task::Sweep(room)).await?;
                row.due = due;
            }
            let needs_no_write = row == stored || !continues && plan::is_cheap_to_repeat(&stored, &row);
            let is_saved = needs_no_write || matches!(self.host.records().store(&row, expect).await?, Put::Done { .. });
            if is_saved && !continues {
                if let Some(from) = raisable.filter(|_| held_until.is_none()) {
                    self.schedule_floor_task(0, FloorTask::Raise { room, from }).await?;
                }
                return Ok(());
            }
            if !is_saved && self.is_overtaken(&stored).await? {
                return Ok(());
            }
        }
    }

    /// Whether another sweep has stored a later pending range, and therefore continues after it.
    ///
    /// Competing sweeps would submit the same deletions, which a room refuses one at a time, and would schedule a job at each conflict.
    async fn is_overtaken(&self, seen: &RetentionRow) -> Result<bool, store::Error> {
        let (row, _) = self.load(seen.room).await?;
        Ok(row.revision > seen.revision && row.pending.is_some())
    }

    /// Advances the row by at most one pending range. Returns when there is more to do; `None` if only a new message can cause work.
    pub(super) async fn plan(&self, row: &mut RetentionRow, now: u64) -> anyhow::Result<Option<u64>> {
        let view = self.host.room(row.room).await?.context("the room does not exist")?;
        let max_age = self.max_age(row).await?;
        // A maximum age is a timer that has applied since the room's first event.
        let mut whole_room = max_age.map(|seconds| MessageTimer { seconds, cursor: row.cursor, ..MessageTimer::default() });
        let mut due = Vec::new();
        for timer in whole_room.iter_mut().chain(&mut row.timers) {
            let from = timer.cursor + 1;
            let end = timer.through.unwrap_or(view.head);
            let step = self.advance(row.room, &view, timer, now).await?;
            if let Some(range) = step.expired {
                plan::merge(&mut row.expired, range);
                (row.pending, row.revision) = (Some((from, range.seq)), row.revision + 1);
                due.push(now);
                break;
            }
            due.extend(step.due.or((timer.cursor < end).then_some(now)));
        }
        row.cursor = whole_room.map_or(row.cursor, |timer| timer.cursor);
        plan::drop_finished_timers(row);
        Ok(due.into_iter().min())
    }

    /// Applies the timer to the next page of events. Old messages at the start of the room are taken in larger steps, one floor each.
    async fn advance(&self, room: RoomId, view: &View, timer: &mut MessageTimer, now: u64) -> anyhow::Result<plan::Step> {
        let end = timer.through.unwrap_or(view.head);
        let last_old = floor::last_old_ordinal(view.ordinal);
        let limit = end.min(timer.cursor + floor::STEP_EVENTS_MAX);
        let mut expired = None;
        let lifetime_ms = u64::from(timer.seconds) * 1_000;
        while timer.cursor < limit {
            let from = timer.cursor.saturating_sub(misdated::LOOK_BACK_EVENTS).max(1);
            let mut events = self.host.events_unchecked(room, from, limit.min(timer.cursor + PAGE_EVENTS)).await?;
            misdated::redate_runs(&self.host, &mut events, timer.cursor, view.head, lifetime_ms, now).await?;
            // The event at the cursor shows whether the next one is backdated.
            events.retain(|event| (timer.cursor..=limit).contains(&event.seq));
            misdated::redate(&self.host, &mut events, view.head, now).await?;
            let backdated_due = misdated::cut_at_backdated(&mut events, lifetime_ms, now);
            events.retain(|event| event.seq > timer.cursor);
            let mut step = plan::advance(timer, &events, now);
            step.due = step.due.or(backdated_due);
            expired = step.expired.or(expired);
            let is_old = timer.after_ordinal == 0 && events.last().is_some_and(|event| event.ordinal < last_old);
            if step.due.is_some() || !is_old {
                return Ok(plan::Step { expired, ..step });
            }
        }
        Ok(plan::Step { expired, due: None })
    }

    async fn delete_pending(&self, row: &RetentionRow) -> anyhow::Result<()> {
        let (room, Some((mut from, to))) = (row.room, row.pending) else { return Ok(()) };
        // Before the deletions: readers cache the ranges until the room's head moves.
        self.host.records().put_many(vec![Write::put(&ExpiredRanges { room, ranges: row.expired.clone() }, row.revision)]).await?;
        let last_old = floor::last_old_ordinal(self.host.room(room).await?.context("the room does not exist")?.ordinal);
        if last_old > 0
            && to <= floor::expired_prefix(row)
            && self.host.event_unchecked(room, from).await?.is_some_and(|event| event.ordinal <= last_old)
        {
            self.drop_old_messages(room, to, last_old).await?;
            from = from.max(self.host.floor(room).await?.through + 1);
        }
        while from <= to {
            self.delete_range(room, from, to.min(from + PAGE_EVENTS - 1)).await?;
            from += PAGE_EVENTS;
        }
        // A range whose messages were all deleted before commits no event.
        self.notify_owner(room, Changed::ExpiredRanges).await?;
        self.host.signal_room(room, EXPIRED_SIGNAL, serde_json::to_string(&row.expired)?);
        Ok(())
    }

    async fn delete_range(&self, room: RoomId, from: u64, to: u64) -> anyhow::Result<()> {
        let head = self.host.room(room).await?.context("the room does not exist")?.head;
        let events = self.host.events_unchecked(room, from, to).await?;
        let (messages, others): (Vec<_>, Vec<_>) = events.into_iter().partition(|event| event.body.is_message());
        let targets: Vec<u64> = messages.iter().map(|message| message.seq).collect();
        self.host.expire_messages(room, &targets, head).await?;
        self.host.purge_mentions(&messages).await?;
        // Reactions and deletion reasons expire too, unless they belong to a message from before the timer.
        let mut orphans = Vec::new();
        for event in others {
            let target = event.body.target().unwrap_or(event.seq);
            if event.redacted(Removal::Retention).is_some()
                && !self.host.event_unchecked(room, target).await?.is_some_and(|event| event.body.is_message())
            {
                orphans.push(event);
            }
        }
        Ok(self.host.redact(&orphans, Removal::Retention).await?)
    }
}
