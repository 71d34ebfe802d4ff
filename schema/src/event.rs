//! The ordered events of a room. The journal, history and clients all use the same type.
//!
//! Fields may only be added, with a default. An event is immutable, except that erasure and redaction replace its body.

use serde::{Deserialize, Serialize};

use crate::access::RoomAccess;
use crate::ciphertext::Ciphertext;
use crate::content::{Attachment, Custom, Thread};
use crate::id::{Cmid, RoomId, UserId};

/// An entry in a room's ordered history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct Event {
    pub room: RoomId,
    /// Sequence number in the room: starts at 1 and has no gaps.
    pub seq: u64,
    /// Number of messages in the room up to and including this event.
    pub ordinal: u64,
    /// Unix time in milliseconds. It never falls within a room, except when a wrong server clock is corrected. Events can share a time.
    pub at: u64,
    /// The author of the event.
    pub user: UserId,
    /// Id of the request that created the event. It survives erasure, so a late retry cannot restore the content.
    pub cmid: Cmid,
    pub body: EventBody,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum EventBody {
    /// The room was created with these settings and members. Always seq 1; the author is the owner, unless it is the system user.
    Created { kind: RoomKind, settings: RoomSettings, members: Vec<Member> },
    /// A message was posted.
    Message(Message),
    /// The text of the message at `target` was replaced.
    Edit {
        target: u64,
        text: String,
        /// Whether the message is silent, so that the new text mentions nobody.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        silent: bool,
    },
    /// The message at `target` was deleted. Only moderators can give a `reason`.
    Delete {
        target: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    },
    /// The author added (`on`) or removed a reaction.
    React { target: u64, emoji: String, on: bool },
    /// The message at `target` was pinned or unpinned.
    Pin { target: u64, on: bool },
    /// `user` now has `role`, or is no longer a member if `role` is absent. An author other than `user` means an invitation, removal or
    /// role change.
    Member {
        user: UserId,
        role: Option<Role>,
        /// Member count after this event.
        members: u32,
        /// If `user` was a member and remains one, the seq of the event that set their former role. Written from feature level 5.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        previous: Option<u64>,
    },
    /// The room's settings were replaced.
    Settings(RoomSettings),
    /// The content of this event was permanently erased.
    Erased,
    /// The room was deleted. `workspace` is a channel's workspace, or else the room itself. A removal of each member follows.
    /// Clients below level 3 receive `erased` instead.
    RoomDeleted { workspace: RoomId },
    /// End-to-end encryption was turned on, permanently. Requires level 3.
    EncryptionEnabled {},
    /// The devices or the identity of `user` changed, so senders must list the recipients again. Requires level 3.
    DevicesChanged { user: UserId },
    /// The text of the message at `target` was replaced, in an encrypted room. Requires level 3.
    EncryptedEdit { target: u64, encrypted: Ciphertext },
    /// The custom data of the message at `target` was replaced. Requires level 4.
    EditCustom { target: u64, custom: Custom },
    /// The room's policy for viewers was replaced. Requires level 4.
    AccessChanged(RoomAccess),
    /// Retention raised the room's floor from `after` to `through`: no message up to that seq remains. `ordinal` is the number of messages
    /// up to it. Requires level 4.
    HistoryDropped { after: u64, through: u64, ordinal: u64 },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct Message {
    /// Markdown; a mention is `<@user-id>`. It is empty in a message that has only custom data.
    pub text: String,
    /// Seq of the message that this one replies to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply: Option<u64>,
    /// Source metadata, for imported messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// Files uploaded to this room, at most 10. If the sender gave no text, `text` lists their names, one per line.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attachments: Vec<Attachment>,
    /// Set on a thread reply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Thread>,
    /// Application data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<Custom>,
    /// The import converted `text` to our Markdown. Other imported text may contain Slack's markup.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub converted: bool,
    /// Whether this differs from what the author sent: the before-send hook changed it, or `text` is that of a later edit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rewritten: bool,
    /// The content of an end-to-end encrypted message. `text` is then a placeholder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted: Option<Box<Ciphertext>>,
    /// Whether the backend sent it without an unread count, a mention or a notification.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
}

impl Message {
    /// Whether the message has custom data and nothing to read.
    pub fn is_custom_only(&self) -> bool {
        self.text.trim().is_empty() && self.attachments.is_empty() && self.custom.as_ref().is_some_and(|custom| !custom.is_empty())
    }
}

/// Source metadata of an imported message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(deny_unknown_fields))]
pub struct Origin {
    /// When the message was originally sent, as Unix time in milliseconds.
    pub at: u64,
    /// Thread id in the source system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct Member {
    pub user: UserId,
    pub role: Role,
}

/// Roles in ascending order; each includes the permissions of the previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Role {
    Guest,
    Member,
    Moderator,
    Owner,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum RoomKind {
    /// A conversation between two users. The room id is derived from their ids, and membership is fixed.
    Direct,
    Group,
    /// Belongs to a workspace, whose members can browse and join its public channels.
    Channel,
    /// Contains channels. It has members and roles but no messages.
    Workspace,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(deny_unknown_fields))]
pub struct RoomSettings {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub topic: String,
    /// The workspace of a channel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workspace: Option<RoomId>,
    /// Whether workspace members can find and join the channel. Reading requires joining.
    #[serde(default, skip_serializing_if = "is_false")]
    pub public: bool,
    /// Whether the room is read-only until it is unarchived.
    #[serde(default, skip_serializing_if = "is_false")]
    pub archived: bool,
}

/// A change of some [`RoomSettings`], as nodes forward it. Unlike the REST body, it ignores unknown fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsUpdate {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived: Option<bool>,
}

impl SettingsUpdate {
    /// The settings that result from this update.
    pub fn apply(&self, current: &RoomSettings) -> RoomSettings {
        RoomSettings {
            name: self.name.as_ref().unwrap_or(&current.name).clone(),
            topic: self.topic.as_ref().unwrap_or(&current.topic).clone(),
            workspace: current.workspace,
            public: self.public.unwrap_or(current.public),
            archived: self.archived.unwrap_or(current.archived),
        }
    }
}

/// Decodes [`RoomSettings`] from a client and rejects unknown fields by name. Stored rooms and peers may have newer fields.
#[derive(Deserialize)]
#[serde(remote = "RoomSettings", deny_unknown_fields)]
pub struct RequestedSettings {
    #[serde(default)]
    name: String,
    #[serde(default)]
    topic: String,
    #[serde(default)]
    workspace: Option<RoomId>,
    #[serde(default)]
    public: bool,
    #[serde(default)]
    archived: bool,
}

fn is_false(flag: &bool) -> bool {
    !flag
}

impl EventBody {
    /// Whether the event removes messages, a member or a room. A store whose disk is nearly full still accepts these.
    pub fn is_removal(&self) -> bool {
        matches!(self, Self::Delete { .. } | Self::HistoryDropped { .. } | Self::RoomDeleted { .. } | Self::Member { role: None, .. })
    }

    pub fn is_message(&self) -> bool {
        matches!(self, Self::Message(_))
    }
    /// The seq of the message whose content this event replaces. The event must be erased with that message.
    pub fn edited(&self) -> Option<u64> {
        match self {
            Self::Edit { target, .. } | Self::EncryptedEdit { target, .. } | Self::EditCustom { target, .. } => Some(*target),
            _ => None,
        }
    }
    /// Whether the event keeps its history row below the room's floor.
    pub fn outlives_floor(&self) -> bool {
        self.changes_room() || matches!(self, Self::DevicesChanged { .. } | Self::HistoryDropped { .. })
    }
    /// The user that this event removes from the room, who must not see any later event.
    pub fn removed(&self) -> Option<UserId> {
        match self {
            Self::Member { user, role: None, .. } => Some(*user),
            _ => None,
        }
    }
}
