//! Raises a room's floor: describes the events that it passes, makes the description durable, and then has the room announce it.

use std::sync::Arc;

use anyhow::Context;
use schema::client::RoomCommand;
use schema::fate::Removal;
use schema::record::{BackupHold, DroppedEvents, DroppedRequests, RetentionRow};
use schema::{ErrorCode, Event, RoomId};
use store::{RecordsExt, Write};

use super::Retention;

/// A room's newest messages expire with `delete` events, which clients below protocol level 4 need to drop their copies.
/// The released SDKs hold at most this many events of a room.
const RECENT_MESSAGES: u64 = 12_000;
/// One event raises the floor by at most this much, which bounds the work that it causes each feed consumer.
pub(super) const STEP_EVENTS_MAX: u64 = 16_384;
/// Fewer events that hold no text are not worth an event of their own.
const STEP_EVENTS_MIN: u64 = 64;

/// The ordinal up to which a room with this many messages may drop them without `delete` events.
pub(super) fn last_old_ordinal(messages: u64) -> u64 {
    messages.saturating_sub(RECENT_MESSAGES)
}

/// The seq up to which all of the room's messages have expired.
pub(super) fn expired_prefix(row: &RetentionRow) -> u64 {
    row.expired.first().filter(|range| range.after_ordinal == 0).map_or(0, |range| range.seq)
}

/// The outcome of one attempt to raise a floor.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Raise {
    Finished,
    /// The floor has risen, through this attempt or another, and may rise further.
    Unfinished,
    HeldByBackup,
}

impl Retention {
    /// Drops the old messages up to `to`, unless floors cannot rise at the moment. Every message up to it must have expired.
    pub(super) async fn drop_old_messages(&self, room: RoomId, to: u64, last_ordinal: u64) -> anyhow::Result<()> {
        while self.raise_floor(room, (to, last_ordinal), STEP_EVENTS_MAX).await? == Raise::Unfinished {}
        Ok(())
    }

    /// Drops one step of the events before the room's first remaining message.
    pub(super) async fn drop_deleted_prefix(&self, room: RoomId) -> anyhow::Result<Raise> {
        self.raise_floor(room, (0, 0), STEP_EVENTS_MIN).await
    }

    /// The room's floor, if `drop_deleted_prefix` has enough events to drop.
    pub(super) async fn raisable_floor(&self, room: RoomId) -> anyhow::Result<Option<u64>> {
        let floor = self.host.floor(room).await?.through;
        if self.host.room(room).await?.is_none_or(|view| view.head < floor + STEP_EVENTS_MIN) {
            return Ok(None);
        }
        let events = self.host.events_unchecked(room, floor + 1, floor + STEP_EVENTS_MIN).await?;
        Ok(events.iter().all(|event| can_drop(event, (0, 0))).then_some(floor))
    }

    /// The time until which an online backup of a database holds all floors. Such a backup copies the tables one by one and the journals
    /// to the end, so it could otherwise contain a floor without the description of the events below it.
    pub(super) async fn backup_hold(&self) -> Result<Option<u64>, store::Error> {
        let hold = self.host.records().fetch::<BackupHold>(BackupHold::key_of()).await?;
        Ok(hold.map(|(hold, _)| hold.until).filter(|until| *until > self.host.steady_ms()))
    }

    /// Passes events without text, and any event up to the seq and the ordinal in `expired`. A step shorter than `step_min` is taken only
    /// if it removes a message.
    async fn raise_floor(&self, room: RoomId, expired: (u64, u64), step_min: u64) -> anyhow::Result<Raise> {
        if self.backup_hold().await?.is_some() {
            return Ok(Raise::HeldByBackup);
        }
        let floor = self.host.floor(room).await?;
        let head = self.host.room(room).await?.context("the room does not exist")?.head;
        let limit = head.min(floor.through + STEP_EVENTS_MAX);
        let mut through = floor.through;
        let mut ordinal = floor.ordinal;
        let mut has_messages = false;
        let mut writes = Vec::new();
        while through < limit {
            let end = limit.min((through / DroppedEvents::EVENTS + 1) * DroppedEvents::EVENTS);
            let events = self.host.events_unchecked(room, through + 1, end).await?;
            let passed = &events[..events.iter().take_while(|event| can_drop(event, expired)).count()];
            let Some(last) = passed.last() else { break };
            writes.extend(self.describe_chunk(room, through, ordinal, passed).await?);
            has_messages |= passed.iter().any(|event| event.body.is_message());
            (through, ordinal) = (last.seq, last.ordinal);
            if through < end {
                break;
            }
        }
        if !has_messages && through - floor.through < step_min {
            return Ok(Raise::Finished);
        }
        // If another sweep has raised the floor meanwhile, some of the events were placeholders and must not be described.
        self.host.read_barrier(room).await?;
        if self.host.floor(room).await? != floor {
            return Ok(Raise::Unfinished);
        }
        self.host.write_durably(writes).await?;
        // A backup that starts after this check finds the description.
        if self.backup_hold().await?.is_some() {
            return Ok(Raise::HeldByBackup);
        }
        // Of the attempts that waited for the barrier together, one event is enough.
        if self.host.floor(room).await? != floor {
            return Ok(Raise::Unfinished);
        }
        match self.host.submit_repeatable(room, RoomCommand::DropHistory { through, ordinal }).await? {
            Ok(_) if through == floor.through + STEP_EVENTS_MAX => Ok(Raise::Unfinished),
            Ok(_) => Ok(Raise::Finished),
            Err(rejected) if rejected.code == ErrorCode::OutOfOrder => Ok(Raise::Unfinished),
            Err(rejected) => Err(rejected.into()),
        }
    }

    /// The rows of one chunk with `events` added. They follow the seq `after`, which has the given ordinal.
    async fn describe_chunk(&self, room: RoomId, after: u64, ordinal: u64, events: &[Arc<Event>]) -> anyhow::Result<[Write; 2]> {
        let chunk = after / DroppedEvents::EVENTS;
        let mut described = DroppedEvents { room, chunk, ordinal, ..DroppedEvents::default() };
        let mut requests = DroppedRequests { room, chunk, ..DroppedRequests::default() };
        if !after.is_multiple_of(DroppedEvents::EVENTS) {
            let records = self.host.records();
            let missing = "the description of the events below the floor is missing";
            described = records.fetch::<DroppedEvents>(DroppedEvents::key_of(room, chunk)).await?.context(missing)?.0;
            requests = records.fetch::<DroppedRequests>(DroppedRequests::key_of(room, chunk)).await?.context(missing)?.0;
        }
        described.append(events);
        requests.append(events);
        let stamp = after + events.len() as u64;
        Ok([Write::put(&described, stamp), Write::put(&requests, stamp)])
    }
}

fn can_drop(event: &Event, (seq, ordinal): (u64, u64)) -> bool {
    let has_text = event.body.is_message() || event.redacted(Removal::Retention).is_some();
    !has_text || (event.seq <= seq && event.ordinal <= ordinal)
}
