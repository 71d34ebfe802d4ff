//! Reminders about messages. They are not entries of `/v1/activity`, whose released clients know a closed set of kinds.

use std::collections::HashMap;
use std::sync::Arc;

use schema::error::RequestError;
use schema::record::{Record, RemindersRow, StoredReminder};
use schema::rest::{CurrentMessage, Reminder, ReminderList};
use schema::{ErrorCode, RoomId, UserId};
use serde_json::{Value, json};

use super::timer;
use crate::Host;
use crate::jobs::{self, Handler, Job};
use crate::notify::Notifier;
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::{current, rows};

const SIGNAL: &str = "reminders";
const REMINDERS_MAX: usize = 200;

#[derive(Clone)]
pub struct Reminders {
    host: Host,
    notifier: Arc<Notifier>,
    queue: jobs::Queue,
}

fn empty(user: UserId) -> RemindersRow {
    RemindersRow { user, reminders: Vec::new() }
}

fn target(reminder: &StoredReminder) -> (RoomId, u64) {
    (reminder.room, reminder.seq)
}

impl Reminders {
    pub fn new(host: Host, notifier: Arc<Notifier>) -> Self {
        Self { queue: jobs::Queue::new(host.clone(), "reminders"), host, notifier }
    }

    /// Fires due reminders until the future is dropped.
    pub async fn work(self) {
        jobs::run(self.queue.clone(), self).await;
    }

    pub async fn list(&self, user: UserId) -> Result<ReminderList, RequestError> {
        let stored = self.load(user).await?;
        let mut messages = self.visible(user, &stored).await?;
        let describe = |StoredReminder { room, seq, at, due }| Reminder { room, seq, at, due, message: messages.remove(&(room, seq)) };
        Ok(ReminderList { reminders: stored.into_iter().map(describe).collect() })
    }

    pub async fn set(&self, user: UserId, room: RoomId, seq: u64, at: u64) -> Result<(), RequestError> {
        timer::validate(at)?;
        let reminder = StoredReminder { room, seq, at, due: false };
        if self.visible(user, &[reminder]).await?.is_empty() {
            return Err(ErrorCode::NotFound.into());
        }
        let upsert = |row: Option<RemindersRow>| async move {
            let mut row = row.unwrap_or_else(|| empty(user));
            // A repeated request must not make the reminder fire again.
            if row.reminders.iter().any(|other| target(other) == (room, seq) && other.at == at) {
                return Ok((None, ()));
            }
            row.reminders.retain(|other| target(other) != (room, seq));
            if row.reminders.len() >= REMINDERS_MAX {
                return Err(RequestError::new(
                    ErrorCode::QuotaExceeded,
                    format!("you already have {REMINDERS_MAX} reminders; delete some first"),
                ));
            }
            row.reminders.push(reminder);
            row.reminders.sort_by_key(|reminder| reminder.at);
            timer::before_write(&self.queue, user, at).await?;
            Ok((Some(row), ()))
        };
        let written = rows::transact(self.host.records(), empty(user).key(), upsert).await;
        timer::after_write(&self.queue, user, at, written).await?;
        self.host.signal_user(user, SIGNAL, "");
        Ok(())
    }

    pub async fn delete(&self, user: UserId, room: RoomId, seq: u64) -> Result<(), RequestError> {
        rows::edit(&self.host, empty(user), |row| row.reminders.retain(|other| target(other) != (room, seq))).await?;
        self.host.signal_user(user, SIGNAL, "");
        Ok(())
    }

    async fn load(&self, user: UserId) -> Result<Vec<StoredReminder>, RequestError> {
        Ok(rows::load(&self.host, empty(user)).await?.reminders)
    }

    async fn visible(&self, user: UserId, reminders: &[StoredReminder]) -> Result<HashMap<(RoomId, u64), CurrentMessage>, RequestError> {
        let references: Vec<_> = reminders.iter().map(target).collect();
        let messages = current::visible(&self.host, user, &references).await?;
        Ok(messages.into_iter().map(|message| ((message.room, message.seq), message)).collect())
    }
}

impl Handler for Reminders {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let (user, until) = timer::decode(job)?;
        let mut pending = self.load(user).await?;
        pending.retain(|reminder| !reminder.due && reminder.at <= until);
        if pending.is_empty() {
            return Ok(());
        }
        let visible = self.visible(user, &pending).await?;
        let fire = |row: &mut RemindersRow| {
            row.reminders.retain(|reminder| !pending.contains(reminder) || visible.contains_key(&target(reminder)));
            for reminder in &mut row.reminders {
                reminder.due |= pending.contains(reminder);
            }
        };
        let (before, after) = rows::edit(&self.host, empty(user), fire).await?;
        self.host.signal_user(user, SIGNAL, "");
        // Only the run that changed a reminder pushes it, and the queue does not wait for push services.
        for fired in after.reminders.into_iter().filter(|reminder| !before.reminders.contains(reminder)) {
            let notifier = self.notifier.clone();
            crate::task::spawn(async move {
                if let Err(error) = notifier.push_reminder(user, fired.room, fired.seq).await {
                    tracing::warn!(%error, "cannot push a reminder");
                }
            });
        }
        Ok(())
    }
}

impl PersonalData for Reminders {
    fn name(&self) -> &'static str {
        "reminders"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let reminders = self.load(user).await?;
            Ok(if reminders.is_empty() { Value::Null } else { json!(reminders) })
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.host.records().delete(empty(user).key()).await?) })
    }
}
