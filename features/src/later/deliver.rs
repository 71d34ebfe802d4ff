//! Posts scheduled messages as their authors.
//!
//! Invariant: a message is posted at most once, because every attempt uses the same UUIDv8 cmid, whose result the room stores
//! permanently. It leaves the list only after it is posted. A conditional write from `waiting` to `sending` decides against an edit or
//! a cancellation.

use std::convert::Infallible;
use std::sync::Arc;

use schema::client::{RequestHeader, RoomCommand};
use schema::error::{Reason, RequestError};
use schema::event::Message;
use schema::record::{Installation, Restored, ScheduledRow};
use schema::rest::{ScheduledFailure, ScheduledMessage, ScheduledState};
use schema::{Cmid, ErrorCode, RoomId, UserId};

use super::scheduled::{SIGNAL, empty};
use super::{Scheduled, hold, timer};
use crate::jobs::{Handler, Job};
use crate::platform::{credentials, rows};
use crate::webhooks::Verdict;
use crate::{derive_cmid, now_ms};

const POSTPONE_MS: u64 = 1_000;
const OVERDUE_AT_RESTORE: &str = "the server was restored from a backup, and this message may have been sent, changed or cancelled since; \
    check it before you send it";

enum Attempt {
    Posted,
    /// It was refused, or its author changed or cancelled it meanwhile.
    Dropped,
    /// It waits for the end of a suspension.
    Held,
}

pub fn command(message: &ScheduledMessage) -> RoomCommand {
    let ScheduledMessage { text, reply, attachments, thread, custom, .. } = message.clone();
    RoomCommand::post(Message { text, reply, attachments, thread, custom, ..Message::default() })
}

fn cmid(user: UserId, message: &ScheduledMessage) -> Cmid {
    derive_cmid(&[b"scheduled".as_slice(), user.as_bytes(), message.id.as_bytes()])
}

fn sending(message: &ScheduledMessage) -> ScheduledMessage {
    ScheduledMessage { state: ScheduledState::Sending, ..message.clone() }
}

impl Handler for Scheduled {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let (user, until) = timer::decode(job)?;
        let Ok(lock) = self.locks.get_or_insert_with(&user, || Ok::<_, Infallible>(Arc::default()));
        // Concurrent jobs would each pass every message to the hook, and waiting here would hold up other users' jobs.
        let Ok(_guard) = lock.try_lock() else {
            self.queue.schedule_in(POSTPONE_MS, job.payload.clone()).await?;
            return Ok(());
        };
        Ok(self.send_due(user, until).await?)
    }
}

impl Scheduled {
    /// Sends the user's messages that are due by `until`, in order within each room. After an error it must be called again.
    pub async fn send_due(&self, user: UserId, until: u64) -> Result<(), RequestError> {
        let mut stalled = Vec::<RoomId>::new();
        let mut outcome = Ok(());
        let mut held_since = None;
        // The list is read again for each message, because the author can edit or cancel meanwhile.
        while let Some(message) = self.next_due(user, until, &stalled).await? {
            match Box::pin(self.deliver(user, &message)).await {
                Ok(Attempt::Posted | Attempt::Dropped) => continue,
                Ok(Attempt::Held) => held_since = Some(message.at),
                Err(error) => outcome = Err(error),
            }
            stalled.push(message.room);
        }
        outcome?;
        let Some(since) = held_since else { return Ok(()) };
        let now = now_ms();
        // The job of a later message sends the earlier ones too, so only the last job repeats.
        let is_later = |message: &ScheduledMessage| until < message.at && message.at <= now && message.state != ScheduledState::Failed;
        if self.list(user).await?.messages.iter().any(is_later) {
            return Ok(());
        }
        timer::postpone(&self.queue, user, until, hold::recheck_after_ms(now.saturating_sub(since))).await
    }

    async fn next_due(&self, user: UserId, until: u64, stalled: &[RoomId]) -> Result<Option<ScheduledMessage>, RequestError> {
        let mut messages = self.list(user).await?.messages.into_iter();
        Ok(messages.find(|message| message.at <= until && message.state != ScheduledState::Failed && !stalled.contains(&message.room)))
    }

    async fn deliver(&self, user: UserId, message: &ScheduledMessage) -> Result<Attempt, RequestError> {
        let refusal = match self.post(user, message).await {
            Ok(Attempt::Posted) => None,
            Ok(attempt) => return Ok(attempt),
            // An earlier attempt may have succeeded before the author, the files or the hook's answer changed.
            Err(_) if self.is_posted(user, message).await? => None,
            Err(error) if error.code.is_temporary() => return Err(error),
            Err(error) => Some(ScheduledFailure::from(error)),
        };
        let attempt = if refusal.is_some() { Attempt::Dropped } else { Attempt::Posted };
        if refusal.is_some() {
            self.replace(user, message, ScheduledMessage { state: ScheduledState::Failed, failure: refusal, ..message.clone() }).await?;
        } else {
            let remove = |row: &mut ScheduledRow| {
                row.messages.retain(|other| other.id != message.id);
                row.set_grant(message.id, None);
            };
            rows::edit(&self.host, empty(user), remove).await?;
        }
        self.host.signal_user(user, SIGNAL, "");
        Ok(attempt)
    }

    /// The room applies roles, sanctions and content rules.
    async fn post(&self, user: UserId, message: &ScheduledMessage) -> Result<Attempt, RequestError> {
        if self.host.is_disabled(user).await? || self.host.is_erased(user).await? {
            return Err(RequestError::new(ErrorCode::Forbidden, "your account was disabled at the scheduled time"));
        }
        let recovery = credentials::recovery(self.host.records(), user).await?;
        if recovery.epoch > 0 && recovery.suspends(rows::load(&self.host, empty(user)).await?.grant(message.id)) {
            return Err(RequestError::new(ErrorCode::Forbidden, schema::record::ScheduledRow::SUSPENDED));
        }
        if self.was_due_before_restore(message).await? {
            return Err(RequestError::new(ErrorCode::Forbidden, OVERDUE_AT_RESTORE));
        }
        self.hold_files(user, message).await?;
        if hold::is_held(&self.host, user, message.room).await? {
            return Ok(Attempt::Held);
        }
        let room = message.room;
        let cmid = cmid(user, message);
        let original = command(message);
        // The hook precedes the claim, so that the author can still cancel while the hook is down.
        let reviewed = match self.hook.review(user, RequestHeader { id: 0, room, cmid, after: 0, prev: None }, &original).await {
            Verdict::Allow => original,
            Verdict::Rewrite(rewritten) => rewritten,
            Verdict::Reject(error) => return Err(error),
        };
        if !self.replace(user, message, sending(message)).await? {
            return Ok(Attempt::Dropped);
        }
        let Err(rejected) = self.host.submit(user, room, cmid, reviewed).await else { return Ok(Attempt::Posted) };
        // The suspension has just begun, or the room's node has not heard of its end yet.
        if rejected.reason == Some(Reason::Suspended) && hold::can_reopen(&self.host, room).await? {
            self.replace(user, message, ScheduledMessage { state: ScheduledState::Waiting, ..message.clone() }).await?;
            return Ok(Attempt::Held);
        }
        Err(rejected)
    }

    /// The restore has lost what became of such a message, and its author has had no chance to cancel it again.
    async fn was_due_before_restore(&self, message: &ScheduledMessage) -> Result<bool, RequestError> {
        if self.host.records().get(Restored::key_of()).await?.is_none() {
            return Ok(false);
        }
        // Every restore creates a new installation.
        let installation = rows::get::<Installation>(&self.host, Installation::key_of()).await?;
        Ok(installation.is_some_and(|installation| message.at < installation.created_at))
    }

    /// Stores `next` if the list still has `message`, claimed or not.
    async fn replace(&self, user: UserId, message: &ScheduledMessage, next: ScheduledMessage) -> Result<bool, RequestError> {
        let claimed = sending(message);
        let swap = |row: &mut ScheduledRow| {
            let Some(stored) = row.messages.iter_mut().find(|stored| **stored == *message || **stored == claimed) else { return Ok(false) };
            stored.clone_from(&next);
            Ok(true)
        };
        rows::modify(&self.host, empty(user), swap).await
    }

    pub(super) async fn is_posted(&self, user: UserId, message: &ScheduledMessage) -> Result<bool, RequestError> {
        self.host.read_barrier(message.room).await?;
        Ok(self.host.has_committed(user, message.room, cmid(user, message)).await?)
    }
}
