//! The messages of a backend's batch, which may come from another system's history.

use serde::{Deserialize, Serialize};

use crate::content::{Attachment, Custom, Thread};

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
