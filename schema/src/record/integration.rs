//! Records for the server API, webhooks and bots. Those that hold a secret do not implement `Debug`.

use serde::{Deserialize, Serialize};

use super::account::hash_bytes;
use super::{Key, Record, Table};
use crate::content::Custom;
use crate::rest::{ApiScope, BeforeSendHook, DeadLetter, IncomingWebhook, RemoteCommand, RoomType, WebhookDelivery, WebhookEventType};
use crate::{IntegrationId, RoomId, UserId};

/// Stores all records of a type in one partition of `Integrations`, sorted by a field.
macro_rules! listed {
    ($name:ident, $partition:literal, $($field:ident).+: $id:ty) => {
        impl $name {
            pub fn partition() -> Key {
                Key::new(Table::Integrations, &[$partition], &[])
            }
            pub fn key_of(id: &$id) -> Key {
                Key::new(Table::Integrations, &[$partition], &[id.as_bytes()])
            }
        }

        impl Record for $name {
            const TABLE: Table = Table::Integrations;
            fn key(&self) -> Key {
                Self::key_of(&self.$($field).+)
            }
        }
    };
}

listed!(ApiKeyRecord, b"api keys", id: IntegrationId);
listed!(WebhookRecord, b"webhooks", webhook.id: IntegrationId);
listed!(BotRecord, b"bots", user: UserId);
listed!(IncomingWebhookRecord, b"incoming webhooks", webhook.id: IntegrationId);
listed!(CommandRecord, b"commands", command.name: str);

/// An API key. A revoked key keeps its row, so that audit entries can be traced to it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiKeyRecord {
    /// Derived from `hash`.
    pub id: IntegrationId,
    /// SHA-256 of the secret.
    #[serde(with = "hash_bytes")]
    pub hash: [u8; 32],
    pub name: String,
    pub scopes: Vec<ApiScope>,
    pub created_at: u64,
    pub revoked_at: Option<u64>,
}

/// Where a webhook sends, and which events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookTarget {
    pub id: IntegrationId,
    pub url: String,
    pub events: Vec<WebhookEventType>,
    pub rooms: Vec<RoomId>,
    pub paused: bool,
    pub created_at: u64,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookRecord {
    pub webhook: WebhookTarget,
    pub secret: String,
    /// The secret before the last rotation, and the time until which it also signs.
    pub previous: Option<(String, u64)>,
    /// When the webhook starts in each of these rooms, in Unix milliseconds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub room_starts: Vec<(RoomId, u64)>,
    #[serde(default, skip_serializing_if = "crate::wire::is_default")]
    pub others_start: u64,
    /// The number of refusals after which an event becomes a dead letter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letter_after: Option<u32>,
    /// Whether room events are sent in batches.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub batch: bool,
}

impl WebhookRecord {
    pub fn new(webhook: WebhookTarget, secret: String) -> Self {
        Self { webhook, secret, previous: None, room_starts: Vec::new(), others_start: 0, dead_letter_after: None, batch: false }
    }
}

/// Marks an account as a bot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BotRecord {
    pub user: UserId,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncomingWebhookRecord {
    pub webhook: IncomingWebhook,
    /// SHA-256 of the secret in the URL.
    #[serde(with = "hash_bytes")]
    pub hash: [u8; 32],
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandRecord {
    pub command: RemoteCommand,
    pub secret: String,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeforeSendRecord {
    pub hook: BeforeSendHook,
    pub secret: String,
}

impl BeforeSendRecord {
    pub fn key_of() -> Key {
        Key::new(Table::Integrations, &[b"before send"], &[])
    }
}

impl Record for BeforeSendRecord {
    const TABLE: Table = Table::Integrations;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// A webhook's latest delivery attempts, newest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookLog {
    pub webhook: IntegrationId,
    pub deliveries: Vec<WebhookDelivery>,
}

impl WebhookLog {
    pub fn key_of(webhook: IntegrationId) -> Key {
        Key::new(Table::WebhookLogs, &[webhook.as_bytes()], &[])
    }
}

impl Record for WebhookLog {
    const TABLE: Table = Table::WebhookLogs;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.webhook)
    }
}

/// One partition of a webhook's log. Without a `shard` it is the [`WebhookLog`] row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WebhookLogShard {
    pub webhook: IntegrationId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<u8>,
    pub deliveries: Vec<WebhookDelivery>,
}

impl WebhookLogShard {
    pub fn key_of(webhook: IntegrationId, shard: Option<u8>) -> Key {
        Key::new(Table::WebhookLogs, &[webhook.as_bytes(), shard.as_slice()], &[])
    }
}

impl Record for WebhookLogShard {
    const TABLE: Table = Table::WebhookLogs;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.webhook, self.shard)
    }
}

/// The events that a webhook has set aside. Their times are strictly increasing, and identify them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeadLetterList {
    pub webhook: IntegrationId,
    pub letters: Vec<DeadLetter>,
}

impl DeadLetterList {
    pub fn empty(webhook: IntegrationId) -> Self {
        Self { webhook, letters: Vec::new() }
    }
}

impl Record for DeadLetterList {
    const TABLE: Table = Table::WebhookLogs;
    codec!();
    fn key(&self) -> Key {
        Key::new(Table::WebhookLogs, &[self.webhook.as_bytes(), b"dead letters"], &[])
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserAppData {
    pub user: UserId,
    pub custom: Custom,
}

impl UserAppData {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::AppData, &[b"user", user.as_bytes()], &[])
    }
}

impl Record for UserAppData {
    const TABLE: Table = Table::AppData;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomAppData {
    pub room: RoomId,
    pub external_id: Option<String>,
    /// `None` until it is first set.
    pub custom: Option<Custom>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room_type: Option<String>,
    /// The types that a workspace defines, or the server in the row of the nil room. Sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub room_types: Vec<RoomType>,
}

impl RoomAppData {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::AppData, &[b"room", room.as_bytes()], &[])
    }
}

impl Record for RoomAppData {
    const TABLE: Table = Table::AppData;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

impl RoomAppData {
    /// The row of a room that has no data yet.
    pub fn empty(room: RoomId) -> Self {
        Self { room, ..Self::default() }
    }
}
