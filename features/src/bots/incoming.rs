//! Incoming webhooks: secret URLs that post to one room as a bot.

use schema::authz::Action;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::record::IncomingWebhookRecord;
use schema::rest::{CreateIncomingWebhook, CreatedIncomingWebhook, IncomingWebhook};
use schema::{ErrorCode, IntegrationId, Role, RoomId, RoomKind, UserId};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use super::Bots;
use crate::integrations::{secret, validate};
use crate::platform::rows;
use crate::{derive_cmid, now_ms};

const WEBHOOKS_MAX: usize = 5_000;

impl Bots {
    pub async fn incoming_webhooks(&self) -> Result<Vec<IncomingWebhook>, RequestError> {
        let mut records = rows::list::<IncomingWebhookRecord>(&self.registry.host, IncomingWebhookRecord::partition()).await?;
        records.sort_by_key(|record| record.webhook.created_at);
        Ok(records.into_iter().map(|record| record.webhook).collect())
    }

    /// If the bot is not in the room, `inviter` adds it with their own permissions.
    pub async fn create_incoming(
        &self,
        request: CreateIncomingWebhook,
        inviter: Option<UserId>,
    ) -> Result<CreatedIncomingWebhook, RequestError> {
        let CreateIncomingWebhook { bot, room } = request;
        self.require(bot).await?;
        validate::capacity("incoming webhooks", self.incoming_webhooks().await?.len(), WEBHOOKS_MAX)?;
        if self.registry.host.role(room, bot).await?.is_none() {
            let denied =
                || RequestError::new(ErrorCode::Forbidden, "the bot is not in this room, and adding it requires the `rooms` scope");
            self.invite(inviter.ok_or_else(denied)?, bot, room).await?;
        }
        let secret = secret::bearer("hbw_")?;
        let (id, hash) = secret::identify(&secret);
        let record = IncomingWebhookRecord { webhook: IncomingWebhook { id, bot, room, created_at: now_ms() }, hash };
        self.registry.host.records().store(&record, Expect::Absent).await?;
        Ok(CreatedIncomingWebhook { webhook: record.webhook, path: format!("/v1/hooks/{secret}") })
    }

    pub async fn delete_incoming(&self, id: IntegrationId) -> Result<(), RequestError> {
        rows::delete(&self.registry.host, IncomingWebhookRecord::key_of(&id)).await
    }

    pub async fn verify_incoming(&self, secret: &str) -> Result<IncomingWebhook, RequestError> {
        let (id, hash) = secret::identify(secret);
        let record = rows::get::<IncomingWebhookRecord>(&self.registry.host, IncomingWebhookRecord::key_of(&id)).await?;
        let webhook = record.filter(|record| record.hash == hash).map(|record| record.webhook);
        webhook.ok_or_else(|| RequestError::new(ErrorCode::NotFound, "this webhook URL is wrong or was deleted"))
    }

    async fn invite(&self, inviter: UserId, bot: UserId, room: RoomId) -> Result<(), RequestError> {
        let host = &self.registry.host;
        let cmid = derive_cmid(&[Uuid::now_v7().as_bytes()]);
        host.permit(inviter, room, Action::Invite { role: Role::Member }).await?;
        let view = host.room(room).await?.ok_or(ErrorCode::NotFound)?;
        validate::require(view.kind != RoomKind::Workspace, "field `room`: a workspace has no messages; choose one of its channels")?;
        if let Some(workspace) = view.settings.workspace
            && host.role(workspace, bot).await?.is_none()
        {
            host.submit(inviter, workspace, cmid, RoomCommand::Role { user: bot, role: Role::Guest }).await?;
        }
        host.submit(inviter, room, cmid, RoomCommand::Invite { user: bot }).await?;
        Ok(())
    }
}
