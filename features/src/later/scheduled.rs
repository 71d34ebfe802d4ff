//! A user's list of scheduled messages.

use std::sync::Arc;

use quick_cache::sync::Cache;
use schema::authz::Action;
use schema::error::{Reason, RequestError};
use schema::id::ScheduledId;
use schema::record::{Grant, Issuer, Record, ScheduledRow};
use schema::rest::{ScheduleMessage, ScheduledMessage, ScheduledMessages, ScheduledState};
use schema::{ErrorCode, FileId, UserId};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::{deliver, timer};
use crate::files::Files;
use crate::platform::host::validate_content;
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::{credentials, rows};
use crate::webhooks::BeforeSend;
use crate::{Host, jobs, now_ms};

pub(super) const SIGNAL: &str = "scheduled";
const MESSAGES_MAX: usize = 100;
const LOCKS_MAX: usize = 1_024;
const ROW_BYTES_MAX: usize = 256 * 1024;
const DAY_MS: u64 = 86_400_000;
/// How long attachments outlast the scheduled time, so that a failed message can be sent again.
const FILE_GRACE_MS: u64 = 30 * DAY_MS;

#[derive(Clone)]
pub struct Scheduled {
    pub(super) host: Host,
    pub(super) hook: BeforeSend,
    files: Files,
    pub(super) queue: jobs::Queue,
    /// Held while a job sends a user's messages. They only save work, so eviction is harmless.
    pub(super) locks: Arc<Cache<UserId, Arc<Mutex<()>>>>,
}

pub(super) fn empty(user: UserId) -> ScheduledRow {
    ScheduledRow { user, ..ScheduledRow::default() }
}

impl Scheduled {
    pub fn new(host: Host, hook: BeforeSend, files: Files) -> Self {
        Self { queue: jobs::Queue::new(host.clone(), "scheduled"), host, hook, files, locks: Arc::new(Cache::new(LOCKS_MAX)) }
    }

    /// Sends due messages until the future is dropped.
    pub async fn work(self) {
        jobs::run(self.queue.clone(), self).await;
    }

    pub async fn list(&self, user: UserId) -> Result<ScheduledMessages, RequestError> {
        let row = rows::load(&self.host, empty(user)).await?;
        Ok(ScheduledMessages { messages: row.messages })
    }

    pub async fn put(&self, user: UserId, id: ScheduledId, request: ScheduleMessage) -> Result<ScheduledMessage, RequestError> {
        self.put_with(self.current_grant(user).await?, user, id, request).await
    }

    async fn current_grant(&self, user: UserId) -> Result<Grant, RequestError> {
        Ok(credentials::code_grant(Some(credentials::basis(self.host.records(), user).await?), Issuer::Server))
    }

    pub async fn put_with(
        &self,
        grant: Grant,
        user: UserId,
        id: ScheduledId,
        request: ScheduleMessage,
    ) -> Result<ScheduledMessage, RequestError> {
        let ScheduleMessage { room, at, text, reply, attachments, thread, custom } = request;
        let message =
            ScheduledMessage { id, room, at, text, reply, attachments, thread, custom, state: ScheduledState::Waiting, failure: None };
        self.check(user, &message).await?;
        let change = |row: Option<ScheduledRow>| self.prepare(row.unwrap_or_else(|| empty(user)), &message, grant);
        let written = rows::transact(self.host.records(), empty(user).key(), change).await;
        let unused = timer::after_write(&self.queue, user, at, written).await?;
        self.host.signal_user(user, SIGNAL, "");
        self.files.end_hold(user, room, &unused).await?;
        Ok(message)
    }

    /// Refuses early what the room would refuse at the scheduled time.
    async fn check(&self, user: UserId, message: &ScheduledMessage) -> Result<(), RequestError> {
        timer::validate(message.at)?;
        validate_content(deliver::command(message).text().unwrap_or_default(), &message.attachments)?;
        // Slow mode is the last restriction that is checked, and its wait may be over by then.
        if let Err(error) = self.host.permit(user, message.room, Action::Post).await
            && error.reason != Some(Reason::SlowMode)
        {
            return Err(error);
        }
        if !message.attachments.is_empty() {
            self.host.permit(user, message.room, Action::Upload).await?;
        }
        let view = self.host.room(message.room).await?.ok_or(ErrorCode::NotFound)?;
        if view.encrypted_since.is_some() {
            return Err(RequestError::new(ErrorCode::Forbidden, "messages cannot be scheduled in an end-to-end encrypted room"));
        }
        if message.reply.into_iter().chain(message.thread.map(|thread| thread.root)).any(|seq| seq == 0 || seq > view.head) {
            return Err(RequestError::new(ErrorCode::NotFound, "fields `reply`, `thread`: the room has no such message"));
        }
        Ok(())
    }

    /// Secures the message's files and job. Returns the row to store, and the files that it no longer needs.
    async fn prepare(
        &self,
        mut row: ScheduledRow,
        message: &ScheduledMessage,
        grant: Grant,
    ) -> Result<(Option<ScheduledRow>, Vec<FileId>), RequestError> {
        row.set_grant(message.id, Some(grant));
        if self.is_posted(row.user, message).await? {
            return Err(already_sent());
        }
        let has_job = !timer::is_near(message.at) && row.messages.iter().any(|other| other.at == message.at);
        let replaced = upsert(&mut row, message.clone())?;
        self.hold_files(row.user, message).await?;
        if !has_job {
            timer::before_write(&self.queue, row.user, message.at).await?;
        }
        let unused = replaced.map(|old| unused_files(&row, &old)).unwrap_or_default();
        Ok((Some(row), unused))
    }

    pub(super) async fn hold_files(&self, user: UserId, message: &ScheduledMessage) -> Result<(), RequestError> {
        // A message that a suspension holds is overdue. Whole days save a write for each check.
        let overdue_ms = now_ms().saturating_sub(message.at) / DAY_MS * DAY_MS;
        self.files.hold(user, message.room, &message.attachments, message.at + overdue_ms + FILE_GRACE_MS).await
    }

    pub async fn cancel(&self, user: UserId, id: ScheduledId) -> Result<(), RequestError> {
        let remove = |row: &mut ScheduledRow| {
            let index = position(row, id)?;
            row.set_grant(id, None);
            let old = row.messages.remove(index);
            if old.state == ScheduledState::Sending { Err(already_sent()) } else { Ok((old.room, unused_files(row, &old))) }
        };
        let (room, unused) = rows::modify(&self.host, empty(user), remove).await?;
        self.host.signal_user(user, SIGNAL, "");
        self.files.end_hold(user, room, &unused).await
    }

    pub async fn send_now(&self, user: UserId, id: ScheduledId) -> Result<(), RequestError> {
        position(&rows::load(&self.host, empty(user)).await?, id)?;
        let grant = self.current_grant(user).await?;
        let now = now_ms();
        let make_due = |row: &mut ScheduledRow| {
            if let Some(message) = row.messages.iter_mut().find(|message| message.id == id && message.state != ScheduledState::Sending) {
                (message.at, message.state, message.failure) = (now, ScheduledState::Waiting, None);
                row.set_grant(id, Some(grant));
            }
            row.messages.sort_by_key(|message| message.at);
        };
        timer::before_write(&self.queue, user, now).await?;
        let written = rows::edit(&self.host, empty(user), make_due).await.map(drop).map_err(RequestError::from);
        timer::after_write(&self.queue, user, now, written).await?;
        self.host.signal_user(user, SIGNAL, "");
        Ok(())
    }
}

fn already_sent() -> RequestError {
    RequestError::new(ErrorCode::IdConflict, "the scheduled message is being sent or was already sent")
}

fn position(row: &ScheduledRow, id: ScheduledId) -> Result<usize, RequestError> {
    let index = row.messages.iter().position(|message| message.id == id);
    index.ok_or_else(|| RequestError::new(ErrorCode::NotFound, "no scheduled message has this id; it may have been sent or cancelled"))
}

/// Returns the message that was replaced.
fn upsert(row: &mut ScheduledRow, message: ScheduledMessage) -> Result<Option<ScheduledMessage>, RequestError> {
    let replaced = match row.messages.iter_mut().find(|old| old.id == message.id) {
        Some(old) if old.state == ScheduledState::Sending => return Err(already_sent()),
        // Only the same room can recognise a repeated request.
        Some(old) if old.room != message.room => return Err(RequestError::new(ErrorCode::BadRequest, "field `room`: cannot be changed")),
        Some(old) => Some(std::mem::replace(old, message)),
        None => {
            row.messages.push(message);
            None
        }
    };
    row.messages.sort_by_key(|message| message.at);
    if row.messages.len() > MESSAGES_MAX || row.encode_row().len() > ROW_BYTES_MAX {
        let detail = format!("you can schedule {MESSAGES_MAX} messages of {} KiB in all; cancel some first", ROW_BYTES_MAX / 1024);
        return Err(RequestError::new(ErrorCode::QuotaExceeded, detail));
    }
    Ok(replaced)
}

fn unused_files(row: &ScheduledRow, old: &ScheduledMessage) -> Vec<FileId> {
    let is_used = |id: FileId| row.messages.iter().flat_map(|message| &message.attachments).any(|file| file.id == id);
    old.attachments.iter().map(|file| file.id).filter(|id| !is_used(*id)).collect()
}

impl PersonalData for Scheduled {
    fn name(&self) -> &'static str {
        "scheduled_messages"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let messages = self.list(user).await?.messages;
            Ok(if messages.is_empty() { Value::Null } else { json!(messages) })
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.host.records().delete(empty(user).key()).await?) })
    }
}
