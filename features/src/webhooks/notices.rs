//! Webhook events that no room stores: account changes and button clicks. Each is a durable job for each webhook that names its type.
//!
//! An account change is queued before it is written, so that a crash cannot lose its event. The job then waits until the change shows.

use schema::record::{ErasureRow, User};
use schema::rest::{ButtonClick, WebhookEventType};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{IntegrationId, RoomId, UserId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use store::RecordsExt;
use uuid::Uuid;

use super::Webhooks;
use super::delivery::{Attempt, covers_room};
use crate::integrations::{ExternalId, Registry, endpoint};
use crate::jobs::{Handler, Job, Queue};
use crate::now_ms;

/// Most changes are written by then.
const FIRST_CHECK_MS: u64 = 200;
/// A change that does not show after this long has failed, or was undone.
const VISIBILITY_TIMEOUT_MS: u64 = 60_000;

/// What is about to happen to an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccountChange {
    Created,
    /// The username or display name in this version of the `User` row changes.
    Updated(u64),
    Disabled,
    Enabled,
    Erased,
}

#[derive(Clone, Serialize, Deserialize)]
enum Subject {
    Account(AccountChange),
    Click(ButtonClick),
}

#[derive(Serialize, Deserialize)]
struct Notice {
    webhook: IntegrationId,
    /// The `webhook-id`.
    id: String,
    at: u64,
    user: UserId,
    /// Read when the event is queued, because an erasure removes it.
    external_id: ExternalId,
    subject: Subject,
}

impl Subject {
    fn kind(&self) -> WebhookEventType {
        match self {
            Self::Account(AccountChange::Created) => WebhookEventType::UserCreated,
            Self::Account(AccountChange::Updated(_)) => WebhookEventType::UserUpdated,
            Self::Account(AccountChange::Disabled) => WebhookEventType::UserDisabled,
            Self::Account(AccountChange::Enabled) => WebhookEventType::UserEnabled,
            Self::Account(AccountChange::Erased) => WebhookEventType::UserErased,
            Self::Click(_) => WebhookEventType::ButtonClicked,
        }
    }
}

/// Queues the events. It costs nothing unless a webhook names the type.
#[derive(Clone)]
pub struct Notices {
    registry: Registry,
    pub(super) accounts: Queue,
    /// A separate queue, so that an import of accounts does not delay clicks.
    pub(super) clicks: Queue,
}

impl Notices {
    pub fn new(registry: Registry) -> Self {
        let accounts = Queue::new(registry.host.clone(), "webhook_accounts");
        let clicks = Queue::new(registry.host.clone(), "webhook_clicks");
        Self { registry, accounts, clicks }
    }

    /// The caller must write the change after this call, and only if it succeeds.
    pub async fn account(&self, user: UserId, change: AccountChange) -> Result<(), store::Error> {
        let suffix = match change {
            AccountChange::Created => "created".to_owned(),
            AccountChange::Erased => "erased".to_owned(),
            _ => Uuid::now_v7().simple().to_string(),
        };
        self.queue(format!("usr_{user}_{suffix}"), user, Subject::Account(change)).await
    }

    pub(crate) async fn click(&self, click: &ButtonClick) -> Result<(), store::Error> {
        self.queue(format!("clk_{}", click.id), click.user, Subject::Click(click.clone())).await
    }

    async fn queue(&self, id: String, user: UserId, subject: Subject) -> Result<(), store::Error> {
        let snapshot = self.registry.current();
        let at = now_ms();
        let (queue, due, room) = match &subject {
            Subject::Account(_) => (&self.accounts, at + FIRST_CHECK_MS, None),
            Subject::Click(click) => (&self.clicks, at, Some(click.room)),
        };
        for stored in snapshot.webhooks.values() {
            let webhook = &stored.webhook;
            if webhook.events.contains(&subject.kind()) && room.is_none_or(|room| covers_room(webhook, room)) {
                let external_id = self.registry.external_ids.read(user).await?;
                let notice = Notice { webhook: webhook.id, id: id.clone(), at, user, external_id, subject: subject.clone() };
                queue.schedule(due, to_msgpack(&notice)).await?;
            }
        }
        Ok(())
    }
}

pub(super) struct NoticeSender(pub Webhooks);

impl Handler for NoticeSender {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let webhooks = &self.0;
        let notice = from_msgpack::<Notice>(&job.payload)?;
        let kind = notice.subject.kind();
        let record = webhooks.stored(notice.webhook).await?;
        let Some(record) = record.filter(|record| record.webhook.events.contains(&kind)) else { return Ok(()) };
        anyhow::ensure!(!record.webhook.paused, "the webhook is paused");
        let (mut data, room, seq) = match &notice.subject {
            Subject::Click(click) => (self.click_data(click).await?, click.room, click.seq),
            Subject::Account(change) => match self.account_data(job, &notice, *change).await? {
                Some(data) => (data, RoomId::default(), 0),
                None => return Ok(()),
            },
        };
        notice.external_id.add_to(&mut data);
        let body = endpoint::payload(kind, notice.at, data);
        Ok(webhooks.send(&record, Attempt { id: notice.id, kind, room, seq, replay: false }, body).await?)
    }
}

impl NoticeSender {
    async fn click_data(&self, click: &ButtonClick) -> anyhow::Result<Value> {
        let mut data = json!(click);
        if let Some(id) = self.0.data.external_id(click.room).await? {
            data["room_external_id"] = id.into();
        }
        self.0.registry.external_ids.complete(&mut data, click.user, click.room).await?;
        Ok(data)
    }

    /// `None` if the change does not show. It is then checked again later, or dropped.
    async fn account_data(&self, job: &Job, notice: &Notice, change: AccountChange) -> anyhow::Result<Option<Value>> {
        let host = &self.0.registry.host;
        let user = notice.user;
        let waited = now_ms().saturating_sub(notice.at);
        let account = host.records().fetch::<User>(User::key_of(user)).await?;
        let disabled = host.is_disabled(user).await?;
        let is_overdue = waited > VISIBILITY_TIMEOUT_MS;
        let is_due = match change {
            AccountChange::Created => true,
            AccountChange::Updated(before) => account.as_ref().is_some_and(|(_, version)| *version > before),
            // These can be undone before the job sees them.
            AccountChange::Disabled => disabled || is_overdue,
            AccountChange::Enabled => !disabled || is_overdue,
            // Only then is the external id free for a new account.
            AccountChange::Erased => {
                host.records().fetch::<ErasureRow>(ErasureRow::key_of(user)).await?.is_none_or(|(row, _)| row.finished_at.is_some())
            }
        };
        if let Some((account, _)) = account.filter(|_| is_due) {
            return Ok(Some(json!({ "user": user, "name": account.name, "display": account.display, "disabled": disabled })));
        }
        if !is_overdue || !is_due && change == AccountChange::Erased {
            self.0.notices.accounts.schedule(now_ms() + waited.clamp(FIRST_CHECK_MS, VISIBILITY_TIMEOUT_MS), job.payload.clone()).await?;
        }
        Ok(None)
    }
}
