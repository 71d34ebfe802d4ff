//! The body of a message batch, with the fields that the released [`MessageBatch`](super::MessageBatch) lacks.

use serde::{Deserialize, Serialize};

use crate::content::{Attachment, Custom, Thread};

/// `POST /v1/server/messages/batch`: at most 4 MiB.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "MessageBatch"))]
#[serde(deny_unknown_fields)]
pub struct FullMessageBatch {
    #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 1000)))]
    pub messages: Vec<BatchMessage>,
}

/// A message of a batch: a new one, or with `origin` one from another system's history.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BatchMessage {
    /// A room's id, or `ext:` and its percent-encoded external id.
    pub room: String,
    /// The id of a user, a bot or the system user, or `ext:` and a user's percent-encoded external id.
    pub user: String,
    /// It may be empty if the message has attachments.
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Thread>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<Custom>,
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
#[doc(hidden)]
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
