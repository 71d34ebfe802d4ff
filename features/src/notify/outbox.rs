//! The durable queues of outgoing e-mail. Both are pinned to one slot, so that one node sends them within the SMTP server's limits.
//!
//! A job holds its address and text only encrypted, under a key that is in neither the store nor a backup.

use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use bytes::Bytes;
use futures_util::FutureExt;
use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::wire::{from_msgpack, to_msgpack};
use schema::{ErrorCode, JobId, UserId};
use serde::{Deserialize, Serialize};

use super::Notifier;
use super::purpose::Purpose;
use crate::jobs::{self, Handler, Job, Queue};
use crate::mail::{Email, Permit, Priority, SendError};
use crate::{Host, now_ms};

pub(super) const GIVE_UP_MS: u64 = 3 * 24 * 3600 * 1000;
/// How long a request waits for a free connection before it leaves its message to the queue.
const ADMISSION_WAIT: Duration = Duration::from_secs(5);
const FINISHED_MAX: usize = 10_000;

/// A job's payload, which is a stored format.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Item {
    Mail(Mail),
    /// It is written when its turn comes, so that it quotes nothing that was read or deleted meanwhile.
    Digest {
        user: UserId,
        until: u64,
    },
}

#[derive(Serialize, Deserialize)]
pub(super) struct Mail {
    /// The recipient, or the sender of an invitation. Their erasure removes the mail.
    pub user: UserId,
    pub purpose: Purpose,
    /// The expiry of the link. It also tells the link from one that has replaced it.
    pub expires_at: u64,
    created_at: u64,
    sealed: Bytes,
}

pub(super) struct Outbox {
    urgent: Queue,
    bulk: Queue,
    /// After a restart, a failed attempt can run again beside its retry. They share an id, and only one may send.
    finished: Cache<JobId, ()>,
}

impl Outbox {
    pub fn new(host: &Host) -> Self {
        Self {
            urgent: Queue::new(host.clone(), "urgent_mail").pinned(),
            bulk: Queue::new(host.clone(), "bulk_mail").pinned(),
            finished: Cache::new(FINISHED_MAX),
        }
    }

    pub fn queues(&self) -> [&Queue; 2] {
        [&self.urgent, &self.bulk]
    }

    fn queue(&self, priority: Priority) -> &Queue {
        if priority == Priority::Urgent { &self.urgent } else { &self.bulk }
    }

    async fn push(&self, priority: Priority, item: Item) -> Result<(), RequestError> {
        self.queue(priority).schedule(0, to_msgpack(&item)).await?;
        Ok(())
    }

    pub(crate) async fn push_digest(&self, user: UserId, until: u64) -> Result<(), RequestError> {
        self.push(Priority::Bulk, Item::Digest { user, until }).await
    }

    pub async fn erase(&self, erased: UserId) -> Result<(), store::Error> {
        let matches = |payload: &[u8]| match from_msgpack::<Item>(payload) {
            Ok(Item::Mail(Mail { user, .. }) | Item::Digest { user, .. }) => user == erased,
            Err(_) => false,
        };
        self.urgent.cancel(&matches).await?;
        self.bulk.cancel(&matches).await
    }
}

impl Notifier {
    pub(super) fn mail(&self, user: UserId, purpose: Purpose, expires_at: u64, to: &str, letter: &Email) -> Result<Mail, RequestError> {
        Ok(Mail { user, purpose, expires_at, created_at: now_ms(), sealed: self.mailer()?.seal(to, letter) })
    }

    /// On success the mail is durable.
    pub(super) async fn queue_mail(&self, mail: Mail) -> Result<(), RequestError> {
        self.outbox.push(mail.purpose.priority(), Item::Mail(mail)).await
    }

    /// Makes the first attempt at once, for a caller that reports failures. A mail that the server defers is queued, and counts as sent.
    pub(super) async fn send_mail(&self, mail: Mail) -> Result<(), RequestError> {
        if self.config.outbound.is_paused() {
            return self.queue_mail(mail).await;
        }
        let mut result = Ok(());
        if let Some(permit) = self.admit_request(&mail).await? {
            match self.attempt(permit, &mail).await? {
                Ok(()) => return Ok(()),
                Err(SendError::Refused(error) | SendError::Misconfigured(error)) => return Err(error),
                Err(SendError::Deferred) => {}
                Err(SendError::Unreachable) => {
                    result = Err(RequestError::new(
                        ErrorCode::Unavailable,
                        "the mail server is not available; the e-mail is queued for a retry",
                    ));
                }
            }
        }
        self.outbox.push(mail.purpose.priority(), Item::Mail(mail)).await?;
        result
    }

    pub(super) async fn send_queued_mail(self: Arc<Self>, queue: Queue) {
        self.config.outbound.resumed().await;
        jobs::run(queue, Sender(self)).await;
    }

    /// A request never waits behind bulk mail, even if its retries will.
    async fn admit_request(&self, mail: &Mail) -> Result<Option<Permit>, RequestError> {
        let Ok(mut permit) = tokio::time::timeout(ADMISSION_WAIT, self.mailer()?.admit(Priority::Urgent)).await else { return Ok(None) };
        permit.priority = mail.purpose.priority();
        Ok(Some(permit))
    }

    async fn attempt(&self, permit: Permit, mail: &Mail) -> Result<Result<(), SendError>, RequestError> {
        let mailer = self.mailer()?;
        let result = match mailer.open(&mail.sealed) {
            Some((to, letter)) => mailer.deliver(permit, &to, &letter).await,
            None => Err(abandoned("the e-mail was queued before a restore, and cannot be decrypted")),
        };
        self.record_claim(mail, result.as_ref().err()).await?;
        Ok(result)
    }

    /// Whether the mail is no longer worth sending. If so, that is its result.
    async fn abandon(&self, mail: &Mail) -> Result<bool, RequestError> {
        if now_ms() < mail.expires_at.min(mail.created_at + GIVE_UP_MS) && self.is_current(mail).await? {
            return Ok(false);
        }
        self.record_claim(mail, Some(&abandoned("the invitation expired or was withdrawn before it was sent"))).await?;
        Ok(true)
    }

    async fn admit_job(&self, priority: Priority) -> anyhow::Result<Permit> {
        let permit = self.mailer()?.admit(priority).await;
        ensure!(self.outbox.queue(priority).is_served(), "the slot moved");
        Ok(permit)
    }

    async fn run_item(&self, item: Item) -> anyhow::Result<()> {
        match item {
            Item::Mail(mail) => self.run_mail(&mail).await,
            Item::Digest { user, until } => {
                let permit = self.admit_job(Priority::Bulk).await?;
                self.send_digest(permit, user, until).await
            }
        }
    }

    async fn run_mail(&self, mail: &Mail) -> anyhow::Result<()> {
        if self.abandon(mail).await? {
            return Ok(());
        }
        let permit = self.admit_job(mail.purpose.priority()).await?;
        // The wait can be long.
        if self.abandon(mail).await? {
            return Ok(());
        }
        match self.attempt(permit, mail).await? {
            Err(failed) if failed.is_temporary() => Err(failed.to_job_error()),
            _ => Ok(()),
        }
    }
}

fn abandoned(reason: &str) -> SendError {
    SendError::Refused(RequestError::new(ErrorCode::NotFound, reason))
}

struct Sender(Arc<Notifier>);

impl Handler for Sender {
    /// A job waits for its turn within this time. The SMTP session has its own timeout.
    const TIMEOUT: Duration = Duration::from_secs(3_600);

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let item = from_msgpack::<Item>(&job.payload)?;
        self.0.outbox.finished.get_or_insert_async(&job.id, self.0.run_item(item).boxed()).await
    }
}
