//! Bot accounts, their incoming webhooks and their buttons.

mod buttons;
mod incoming;
mod payload;
mod rendered;
pub mod slack;

use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::record::{BotRecord, CommandRecord, IncomingWebhookRecord, Record};
use schema::{ErrorCode, Role, RoomId, RoomKind, UserId};
use serde_json::Value;
use store::{Expect, Records, RecordsExt};

use crate::integrations::{Registry, validate};
use crate::platform::lifecycle::{BoxFuture, PersonalData, RoomData};
use crate::platform::rows;
use crate::privacy::hand_over;

const BOTS_MAX: usize = 1_000;

pub async fn is_bot(records: &dyn Records, user: UserId) -> Result<bool, store::Error> {
    Ok(records.get(BotRecord::key_of(&user)).await?.is_some())
}

#[derive(Clone)]
pub struct Bots {
    registry: Registry,
}

impl Bots {
    pub fn new(registry: Registry) -> Self {
        Self { registry }
    }

    pub fn list(&self) -> Vec<UserId> {
        self.registry.current().bots.clone()
    }

    pub fn contains(&self, user: UserId) -> bool {
        self.registry.is_bot(user)
    }

    pub fn check_capacity(&self) -> Result<(), RequestError> {
        validate::capacity("bots", self.registry.current().bots.len(), BOTS_MAX)
    }

    /// Errors: `NotFound` unless the account is a bot; `Forbidden` for the assistant, which only the server controls.
    pub async fn require(&self, user: UserId) -> Result<(), RequestError> {
        if user == UserId::ASSISTANT {
            return Err(RequestError::new(ErrorCode::Forbidden, "the assistant is managed through the server configuration"));
        }
        if is_bot(self.registry.host.records(), user).await? {
            Ok(())
        } else {
            Err(RequestError::new(ErrorCode::NotFound, "no bot has this id"))
        }
    }

    pub async fn register(&self, user: UserId) -> Result<(), RequestError> {
        self.registry.host.records().store(&BotRecord { user }, Expect::Absent).await?;
        self.registry.publish().await
    }

    /// Removes the bot from its rooms, and hands over those that it owns. The members of a direct room never change.
    pub async fn leave_rooms(&self, bot: UserId) -> Result<(), RequestError> {
        let host = &self.registry.host;
        let mut rooms = Vec::new();
        for room in host.all_rooms_of(bot).await? {
            let kind = host.room(room).await?.map(|view| view.kind);
            if kind.is_some_and(|kind| kind != RoomKind::Direct) {
                rooms.push((kind == Some(RoomKind::Workspace), room));
            }
        }
        // Channels come before their workspaces.
        rooms.sort_by_key(|(is_workspace, _)| *is_workspace);
        for (_, room) in rooms {
            let Some(role) = host.role(room, bot).await? else { continue };
            if role == Role::Owner && !host.is_deleted(room).await? {
                hand_over(host, room).await?;
            }
            host.submit_new(UserId::SYSTEM, room, RoomCommand::Kick { user: bot }).await?;
        }
        Ok(())
    }

    /// Also deletes the bot's incoming webhooks and commands.
    pub async fn unregister(&self, user: UserId) -> Result<(), RequestError> {
        let host = &self.registry.host;
        for webhook in self.incoming_webhooks().await? {
            if webhook.bot == user {
                host.records().delete(IncomingWebhookRecord::key_of(&webhook.id)).await?;
            }
        }
        for record in rows::list::<CommandRecord>(host, CommandRecord::partition()).await? {
            if record.command.bot == Some(user) {
                host.records().delete(record.key()).await?;
            }
        }
        host.records().delete(BotRecord::key_of(&user)).await?;
        self.registry.publish().await
    }
}

impl PersonalData for Bots {
    fn name(&self) -> &'static str {
        "bot"
    }

    fn export(&self, _: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async { Ok(Value::Null) })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            if is_bot(self.registry.host.records(), user).await? {
                self.unregister(user).await?;
            }
            Ok(())
        })
    }
}

impl RoomData for Bots {
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let posts_to_room = |record: &IncomingWebhookRecord| record.webhook.room == room;
            rows::delete_where(self.registry.host.records(), IncomingWebhookRecord::partition(), posts_to_room).await?;
            Ok(())
        })
    }
}
