//! Bodies for API keys and the server API.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::BatchMessage;
use crate::content::{Custom, Thread};
use crate::event::RequestedSettings;
use crate::{DeviceId, ErrorCode, IntegrationId, Role, RoomId, RoomKind, RoomSettings, UserId};

/// A group of routes that an API key may call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ApiScope {
    Users,
    Tokens,
    Rooms,
    Messages,
    Webhooks,
    Bots,
    Moderation,
    Privacy,
}

impl ApiScope {
    pub const ALL: [Self; 8] =
        [Self::Users, Self::Tokens, Self::Rooms, Self::Messages, Self::Webhooks, Self::Bots, Self::Moderation, Self::Privacy];

    pub fn name(self) -> &'static str {
        match self {
            Self::Users => "users",
            Self::Tokens => "tokens",
            Self::Rooms => "rooms",
            Self::Messages => "messages",
            Self::Webhooks => "webhooks",
            Self::Bots => "bots",
            Self::Moderation => "moderation",
            Self::Privacy => "privacy",
        }
    }
}

request_bodies! {
    /// `POST /v1/admin/api-keys`
    CreateApiKey {
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 80)))]
        name: String,
        #[cfg_attr(feature = "generate", schemars(length(min = 1)))]
        scopes: Vec<ApiScope>,
        /// Limits the key to one workspace, given by its id or external id. Such a key cannot have the scopes `webhooks` and `bots`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        workspace: Option<String>,
    }
    /// `POST /v1/server/users`: omitted fields keep their values.
    UpsertUser {
        /// The user's id in your system. It equals the `sub` claim of your JWTs.
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 512)))]
        external_id: String,
        /// Defaults to `jwt.issuer`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        issuer: Option<String>,
        /// The preferred username of a new account. It is adjusted if it is invalid or taken.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        display: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        /// A disabled user is signed out and gets no tokens.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        disabled: Option<bool>,
        /// A bcrypt hash to import. It needs the `tokens` scope too, and never replaces a password that was set on this server.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        password_hash: Option<String>,
        /// For a tenant's user. `false` keeps them out of its workspace, or removes them from it and its channels. A new user joins by default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        workspace_member: Option<bool>,
    }
    /// A request for a user's or bot's tokens.
    IssueToken {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        device: Option<DeviceId>,
        /// Also return a refresh token. Each such call adds a signed-in device.
        #[serde(default)]
        refresh: bool,
        /// Keep the device's pushes on for this many days without a new token, if that is longer than `auth.refresh_days`. Not with `refresh`.
        #[cfg_attr(feature = "generate", schemars(range(min = 1, max = 730)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        push_days: Option<u16>,
    }
    /// `POST /v1/server/rooms`: all fields except `external_id` apply only when the room is created.
    EnsureRoom {
        /// The room's id in your system, such as `ticket-42`. Required, except for a direct room, which has none.
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 512)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        external_id: Option<String>,
        /// Defaults to `group`. A `direct` room is identified by its two `members`, and has no `owner` or `settings`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        kind: Option<RoomKind>,
        #[serde(default, deserialize_with = "RequestedSettings::deserialize")]
        settings: RoomSettings,
        /// Without it, the room has no owner.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<UserId>,
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 200)))]
        #[serde(default)]
        members: Vec<UserId>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        /// The name of one of the tenant's or the server's room types.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room_type: Option<String>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        labels: Vec<String>,
    }
    AddMember {
        user: UserId,
        /// Without it, a new user becomes a member and a current one keeps their role.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        role: Option<Role>,
    }
    /// `POST /v1/server/rooms/{room}/members`: at most 1,000 users in all, each named once.
    ChangeMembers {
        #[serde(default)]
        add: Vec<AddMember>,
        #[serde(default)]
        remove: Vec<UserId>,
    }
    /// A message to post as a user or bot, who must be a member of the room unless its viewers may post.
    ServerMessage {
        room: RoomId,
        user: UserId,
        /// It may be empty if the message has `custom`.
        #[serde(default)]
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        /// Stores and delivers the message without an unread count, a mention or a notification.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        silent: bool,
        /// An idempotency key for this message. It takes precedence over the `Idempotency-Key` header.
        #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 128)))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        key: Option<String>,
    }
    /// `POST /v1/server/messages/batch`: at most 4 MiB.
    MessageBatch {
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 1000)))]
        messages: Vec<BatchMessage>,
        /// Stops each room at its first refused message, so that a corrected repeat keeps the order. Later messages get `out_of_order`.
        /// The default is true if any message has an `origin`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ordered: Option<bool>,
    }
    /// The application data of a user or room.
    CustomData { custom: Custom }
}

response_bodies! {
    /// An API key, without its secret.
    ApiKey {
        id: IntegrationId,
        name: String,
        scopes: Vec<ApiScope>,
        created_at: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revoked_at: Option<u64>,
        /// The workspace that the key is limited to.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        workspace: Option<RoomId>,
    }
    /// `GET /v1/admin/api-keys`
    ApiKeys {
        keys: Vec<ApiKey>,
        /// The creator of each active key, by its id. Absent for a key from the command line or from release 0.3.0 or earlier.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        creators: BTreeMap<String, UserId>,
    }
    /// `secret` cannot be retrieved later.
    CreatedApiKey { key: ApiKey, secret: String }
    ServerUser {
        id: UserId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        external_id: Option<String>,
        name: String,
        display: String,
        disabled: bool,
        custom: Custom,
        /// Whether this request created the user.
        created: bool,
    }
    ServerRoom {
        id: RoomId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        external_id: Option<String>,
        kind: RoomKind,
        settings: RoomSettings,
        members: u32,
        /// The seq of the latest event.
        head: u64,
        custom: Custom,
        /// Whether this request created the room.
        created: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room_type: Option<String>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        labels: Vec<String>,
    }
    BatchError {
        code: ErrorCode,
        detail: String,
        temporary: bool,
        #[serde(default, deserialize_with = "crate::error::known_reason", skip_serializing_if = "Option::is_none")]
        reason: Option<crate::error::Reason>,
    }
    /// The outcome of one item. It has neither field if nothing had to change.
    BatchResult {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<BatchError>,
    }
    BatchResults {
        /// One for each item, in the order of the request.
        results: Vec<BatchResult>,
        /// The number of results with an error.
        failed: u32,
    }
}
