//! The bodies of a backend's posts, with the fields that the released [`MessageBatch`](super::MessageBatch) and its kin lack.

use serde::{Deserialize, Serialize};

use crate::content::{Attachment, Custom, Thread};
use crate::{RoomId, UserId};

/// A message to post as a user or bot, who must be a member of the room unless its viewers may post.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "ServerMessage"))]
#[serde(deny_unknown_fields)]
pub struct FullServerMessage {
    pub room: RoomId,
    pub user: UserId,
    /// It may be empty if the message has `custom`.
    #[serde(default)]
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Thread>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<Custom>,
    /// Stores and delivers the message without an unread count, a mention or a notification.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
    /// An idempotency key for this message. It takes precedence over the `Idempotency-Key` header.
    #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 128)))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

/// `POST /v1/server/rooms/{room}/messages`: a message whose author is the system user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "SystemMessage"))]
#[serde(deny_unknown_fields)]
pub struct FullSystemMessage {
    /// It may be empty if the message has `custom`.
    #[serde(default)]
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Thread>,
    /// The key `call` is reserved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<Custom>,
    /// Stores and delivers the message without an unread count, a mention or a notification.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
}

/// `POST /v1/server/messages/batch`: at most 4 MiB.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "MessageBatch"))]
#[serde(deny_unknown_fields)]
pub struct FullMessageBatch {
    #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 1000)))]
    pub messages: Vec<BatchMessage>,
    /// Stops each room at its first refused message, so that a corrected repeat keeps the order. Later messages get `out_of_order`.
    /// The default is true if any message has an `origin`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ordered: Option<bool>,
}

/// A message of a batch: a new one, or with `origin` one from another system's history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BatchMessage {
    /// A room's id, or `ext:` and its percent-encoded external id.
    pub room: String,
    /// The id of a user, a bot or the system user, or `ext:` and a user's percent-encoded external id.
    pub user: String,
    /// It may be empty if the message has attachments or `custom`.
    #[serde(default)]
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Thread>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<Custom>,
    /// Stores and delivers the message without an unread count, a mention or a notification.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
    /// An idempotency key, which takes precedence over the `Idempotency-Key` header. With `origin`, it must be unique in the room.
    #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 128)))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Files that were uploaded to this room for this user, at most 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
    /// Imports the message: it skips membership and moderation, notifies nobody, fires no webhook and is not unread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<BatchOrigin>,
}

/// A message's place in the history of another system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BatchOrigin {
    /// When the message was sent, as Unix time in milliseconds. It must not be in the future.
    pub at: u64,
    /// The `key` of the thread's first message, which was imported into this room earlier. It replaces `thread`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<String>,
    /// Whether a reply in that thread also appears in the room's main timeline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub broadcast: bool,
    /// The `key` of the quoted message, which was imported into this room earlier. It replaces `reply`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<String>,
}
