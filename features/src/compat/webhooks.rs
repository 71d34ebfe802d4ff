//! The released forms of the calls that manage webhooks. They lack the setting `batch`, and never change it.

use schema::IntegrationId;
use schema::rest::{self, CreateWebhook, CreatedWebhook, FullCreateWebhook, FullUpdateWebhook, UpdateWebhook, Webhook};

use crate::Error;
use crate::webhooks::Webhooks;

impl Webhooks {
    pub async fn list(&self) -> Result<rest::Webhooks, Error> {
        let all = self.list_full(|_| (0, 0)).await?;
        let webhooks = all.webhooks.into_iter().map(|full| full.webhook).collect();
        Ok(rest::Webhooks { webhooks, before_send: all.before_send })
    }

    pub async fn create(&self, request: CreateWebhook) -> Result<CreatedWebhook, Error> {
        let CreateWebhook { url, events, rooms } = request;
        let created = self.create_full(FullCreateWebhook { url, events, rooms, batch: false }).await?;
        Ok(CreatedWebhook { webhook: created.webhook.webhook, secret: created.secret })
    }

    pub async fn update(&self, id: IntegrationId, request: UpdateWebhook) -> Result<Webhook, Error> {
        let UpdateWebhook { url, events, rooms, paused } = request;
        Ok(self.update_full(id, FullUpdateWebhook { url, events, rooms, paused, batch: None }).await?.webhook)
    }
}
