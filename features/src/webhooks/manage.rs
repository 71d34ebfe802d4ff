//! Creates, changes and deletes webhooks.

use schema::error::RequestError;
use schema::record::{BeforeSendRecord, WebhookRecord, WebhookTarget};
use schema::rest::{self, CreateWebhook, CreatedWebhook, SigningSecret, UpdateWebhook, Webhook, WebhookDelivery};
use schema::{ErrorCode, IntegrationId};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use super::{Webhooks, coverage, log};
use crate::integrations::{secret, validate};
use crate::now_ms;
use crate::platform::rows;

const WEBHOOKS_MAX: usize = 64;
const ROTATION_OVERLAP_MS: u64 = 24 * 3600 * 1000;

fn describe(stored: WebhookRecord) -> Webhook {
    let WebhookTarget { id, url, events, rooms, paused, created_at } = stored.webhook;
    Webhook { id, url, events, rooms, paused, created_at, batch: stored.batch }
}

impl Webhooks {
    /// `backlog` is as in [`Self::statuses`].
    pub async fn list(&self, backlog: impl Fn(&str) -> (u64, u64)) -> Result<rest::Webhooks, RequestError> {
        let status = self.statuses(backlog).await?;
        let stored = rows::list::<WebhookRecord>(&self.registry.host, WebhookRecord::partition()).await?;
        let before_send = rows::get::<BeforeSendRecord>(&self.registry.host, BeforeSendRecord::key_of()).await?.map(|record| record.hook);
        Ok(rest::Webhooks { webhooks: stored.into_iter().map(describe).collect(), before_send, status })
    }

    pub async fn create(&self, request: CreateWebhook) -> Result<CreatedWebhook, RequestError> {
        let CreateWebhook { url, events, rooms, batch } = request;
        self.outbound.check(&url).await?;
        validate::capacity("webhooks", self.registry.current().webhooks.len(), WEBHOOKS_MAX)?;
        let webhook = WebhookTarget { id: IntegrationId(Uuid::now_v7()), url, events, rooms, paused: false, created_at: now_ms() };
        self.check_filters(&webhook)?;
        let stored = WebhookRecord { batch, ..WebhookRecord::new(webhook, secret::signing()?) };
        self.registry.host.records().store(&stored, Expect::Absent).await?;
        self.registry.publish().await?;
        let secret = stored.secret.clone();
        Ok(CreatedWebhook { webhook: describe(stored), secret })
    }

    pub async fn update(&self, id: IntegrationId, request: UpdateWebhook) -> Result<Webhook, RequestError> {
        if let Some(url) = &request.url {
            self.outbound.check(url).await?;
        }
        let stored = rows::update(&self.registry.host, WebhookRecord::key_of(&id), |stored: Option<WebhookRecord>| {
            let mut stored = stored.ok_or(ErrorCode::NotFound)?;
            let UpdateWebhook { url, events, rooms, paused, batch } = request.clone();
            if let Some(rooms) = rooms {
                coverage::set_rooms(&mut stored, rooms, now_ms());
            }
            stored.batch = batch.unwrap_or(stored.batch);
            let old = stored.webhook.clone();
            stored.webhook = WebhookTarget {
                url: url.unwrap_or(old.url),
                events: events.unwrap_or(old.events),
                paused: paused.unwrap_or(old.paused),
                ..old
            };
            self.check_filters(&stored.webhook)?;
            Ok(stored)
        })
        .await?;
        self.registry.publish().await?;
        Ok(describe(stored))
    }

    pub async fn rotate_secret(&self, id: IntegrationId) -> Result<SigningSecret, RequestError> {
        let stored = rows::update(&self.registry.host, WebhookRecord::key_of(&id), |stored: Option<WebhookRecord>| {
            let mut stored = stored.ok_or(ErrorCode::NotFound)?;
            let old = std::mem::replace(&mut stored.secret, secret::signing()?);
            stored.previous = Some((old, now_ms() + ROTATION_OVERLAP_MS));
            Ok(stored)
        })
        .await?;
        self.registry.publish().await?;
        Ok(SigningSecret { secret: stored.secret })
    }

    pub async fn delete(&self, id: IntegrationId) -> Result<(), RequestError> {
        rows::delete(&self.registry.host, WebhookRecord::key_of(&id)).await?;
        self.registry.publish().await
    }

    pub async fn deliveries(&self, id: IntegrationId) -> Result<Vec<WebhookDelivery>, RequestError> {
        self.stored(id).await?.ok_or(ErrorCode::NotFound)?;
        log::read(&self.registry.host, id).await
    }

    pub(super) async fn stored(&self, id: IntegrationId) -> Result<Option<WebhookRecord>, RequestError> {
        rows::get(&self.registry.host, WebhookRecord::key_of(&id)).await
    }

    fn check_filters(&self, webhook: &WebhookTarget) -> Result<(), RequestError> {
        validate::require(webhook.events.len() <= 32, "field `events`: must have at most 32 items")?;
        validate::require(webhook.rooms.len() <= 200, "field `rooms`: must have at most 200 items")
    }
}
