//! Properties of each kind of event and command. No match here has a wildcard, so a new kind does not compile until it is covered.
#![deny(clippy::wildcard_enum_match_arm)]

use crate::client::RoomCommand;
use crate::event::{Message, Origin};
use crate::{Event, EventBody, RoomSettings, UserId, limits};

/// The wire name and protocol level of each event kind above level 1. The golden tests compare it with `protocol_level`.
pub(crate) const NEWER_KINDS: &[(&str, u16)] = &[
    ("room_deleted", 3),
    ("encryption_enabled", 3),
    ("devices_changed", 3),
    ("encrypted_edit", 3),
    ("edit_custom", 4),
    ("access_changed", 4),
    ("history_dropped", 4),
];

impl EventBody {
    /// The lowest protocol level that can decode this kind. Older clients receive a placeholder.
    pub fn protocol_level(&self) -> u16 {
        match self {
            Self::Created { .. }
            | Self::Message(_)
            | Self::Edit { .. }
            | Self::Delete { .. }
            | Self::React { .. }
            | Self::Pin { .. }
            | Self::Member { .. }
            | Self::Settings(_)
            | Self::Erased => 1,
            Self::EditCustom { .. } => 4,
            Self::RoomDeleted { .. } | Self::EncryptionEnabled {} | Self::DevicesChanged { .. } | Self::EncryptedEdit { .. } => 3,
            Self::AccessChanged(_) | Self::HistoryDropped { .. } => 4,
        }
    }

    /// The seq of the message that this event refers to.
    pub fn target(&self) -> Option<u64> {
        match self {
            Self::Edit { target, .. }
            | Self::EncryptedEdit { target, .. }
            | Self::EditCustom { target, .. }
            | Self::Delete { target, .. }
            | Self::React { target, .. }
            | Self::Pin { target, .. } => Some(*target),
            Self::Created { .. }
            | Self::Message(_)
            | Self::Member { .. }
            | Self::Settings(_)
            | Self::Erased
            | Self::RoomDeleted { .. }
            | Self::EncryptionEnabled {}
            | Self::DevicesChanged { .. }
            | Self::HistoryDropped { .. }
            | Self::AccessChanged(_) => None,
        }
    }

    /// Whether the event changes the room itself (members, settings, existence) and not just its messages.
    pub fn changes_room(&self) -> bool {
        match self {
            Self::Created { .. }
            | Self::Member { .. }
            | Self::Settings(_)
            | Self::RoomDeleted { .. }
            | Self::EncryptionEnabled {}
            | Self::AccessChanged(_) => true,
            Self::Message(_)
            | Self::Edit { .. }
            | Self::Delete { .. }
            | Self::React { .. }
            | Self::Pin { .. }
            | Self::Erased
            | Self::DevicesChanged { .. }
            | Self::EditCustom { .. }
            | Self::HistoryDropped { .. }
            | Self::EncryptedEdit { .. } => false,
        }
    }
}

impl Event {
    /// The source metadata of an imported message.
    pub fn origin(&self) -> Option<&Origin> {
        if let EventBody::Message(message) = &self.body { message.origin.as_ref() } else { None }
    }

    /// The event's time, or the original time of an imported message.
    pub fn sent_at(&self) -> u64 {
        self.origin().map_or(self.at, |origin| origin.at)
    }

    pub fn is_silent_message(&self) -> bool {
        matches!(&self.body, EventBody::Message(message) if message.silent)
    }

    /// Whether this is an edit that an import made.
    pub fn is_imported_edit(&self) -> bool {
        matches!(self.body, EventBody::Edit { .. }) && self.user == UserId::SYSTEM && self.cmid.is_imported()
    }

    /// An upper bound on the event's size in a journal block, in bytes.
    pub fn size_bound(&self) -> usize {
        const ENVELOPE: usize = 160;
        ENVELOPE
            + match &self.body {
                EventBody::Message(message) => message_bytes(message) + 48,
                EventBody::Edit { text, .. } => text.len() + 24,
                EventBody::EditCustom { custom, .. } => crate::wire::to_msgpack(custom).len() + 48,
                EventBody::EncryptedEdit { encrypted, .. } => encrypted.payload.len() + 96,
                EventBody::Delete { reason, .. } => reason.as_ref().map_or(0, String::len) + 24,
                EventBody::React { emoji, .. } => emoji.len() + 32,
                EventBody::Created { settings, members, .. } => settings_bytes(settings) + 128 + members.len() * 48,
                EventBody::Settings(settings) => settings_bytes(settings) + 96,
                EventBody::Pin { .. }
                | EventBody::Member { .. }
                | EventBody::Erased
                | EventBody::RoomDeleted { .. }
                | EventBody::EncryptionEnabled {}
                | EventBody::DevicesChanged { .. }
                | EventBody::AccessChanged(_) => 64,
                EventBody::HistoryDropped { .. } => 96,
            }
    }

    /// The target, and which of its annotations the event sets. A later event with the same key supersedes this one.
    pub fn annotation_key(&self) -> Option<(u64, Vec<u8>)> {
        match &self.body {
            EventBody::Edit { target, .. } | EventBody::EncryptedEdit { target, .. } => Some((*target, b"e".into())),
            EventBody::EditCustom { target, .. } => Some((*target, b"c".into())),
            EventBody::Delete { target, .. } => Some((*target, b"d".into())),
            EventBody::Pin { target, .. } => Some((*target, b"p".into())),
            EventBody::React { target, emoji, .. } => Some((*target, [b"r", self.user.as_bytes().as_slice(), emoji.as_bytes()].concat())),
            EventBody::Created { .. }
            | EventBody::Message(_)
            | EventBody::Member { .. }
            | EventBody::Settings(_)
            | EventBody::Erased
            | EventBody::RoomDeleted { .. }
            | EventBody::EncryptionEnabled {}
            | EventBody::DevicesChanged { .. }
            | EventBody::HistoryDropped { .. }
            | EventBody::AccessChanged(_) => None,
        }
    }
}

impl RoomCommand {
    /// The bytes that the command counts for while it is queued: at least the size of the event it produces.
    pub fn size_bound(&self) -> usize {
        const ENVELOPE: usize = 384;
        ENVELOPE
            + match self {
                Self::Post { text, origin, .. } => text.len() + origin_bytes(origin.as_ref()),
                Self::PostMessage(message) => message_bytes(message),
                Self::Edit { text, .. } | Self::ImportEdit { text, .. } => text.len(),
                Self::EditCustom { custom, .. } => crate::wire::to_msgpack(custom).len(),
                // The event repeats the fields that the update leaves out.
                Self::UpdateSettings(_) => (limits::NAME_CHARS_MAX + limits::TOPIC_CHARS_MAX) * size_of::<char>(),
                Self::EditEncrypted { encrypted, .. } => encrypted.payload.len(),
                Self::Delete { reason, .. } => reason.as_ref().map_or(0, String::len),
                Self::React { emoji, .. } | Self::ImportReaction { emoji, .. } => emoji.len(),
                Self::Create { settings, members, .. } => settings_bytes(settings) + members.len() * 48,
                Self::Settings { settings } => settings_bytes(settings),
                Self::Pin { .. }
                | Self::Join
                | Self::Leave
                | Self::Invite { .. }
                | Self::Kick { .. }
                | Self::Role { .. }
                | Self::EnableEncryption
                | Self::AnnounceDevices { .. }
                | Self::SetAccess(_)
                | Self::ExpireMessage { .. }
                | Self::DropHistory { .. }
                | Self::DeleteRoom => 0,
            }
    }

    /// Whether this command, sent by `sender`, produces `body`. It tells a retry from a reused request id.
    pub fn produces(&self, sender: UserId, body: &EventBody) -> bool {
        match self {
            // The before-send hook may answer a retry differently, so a rewritten message is identified by its cmid alone.
            Self::Post { .. } | Self::PostMessage(_) if matches!(body, EventBody::Message(m) if m.rewritten) => true,
            Self::PostMessage(message) if message.rewritten => body.is_message(),
            // A retry is encrypted again, and its first attempt may date from before encryption was turned on.
            Self::PostMessage(message) if message.encrypted.is_some() => body.is_message(),
            Self::EditEncrypted { target, .. } => {
                matches!(body, EventBody::Edit { target: t, .. } | EventBody::EncryptedEdit { target: t, .. } if t == target)
            }
            Self::EnableEncryption => matches!(body, EventBody::EncryptionEnabled {}),
            Self::AnnounceDevices { user } => *body == EventBody::DevicesChanged { user: *user },
            Self::Post { text, reply, .. } => matches!(body, EventBody::Message(m) if m.text == *text && m.reply == *reply),
            Self::PostMessage(message) => matches!(body, EventBody::Message(m) if *m == **message),
            Self::Edit { target, text } | Self::ImportEdit { target, text, .. } => {
                matches!(body, EventBody::Edit { target: t, text: x, .. } if t == target && x == text)
            }
            Self::EditCustom { target, custom } => {
                matches!(body, EventBody::EditCustom { target: t, custom: c } if t == target && c == custom)
            }
            Self::UpdateSettings(update) => matches!(body, EventBody::Settings(s) if update.apply(s) == *s),
            Self::DropHistory { through, .. } => matches!(body, EventBody::HistoryDropped { through: t, .. } if t == through),
            Self::Delete { target, .. } | Self::ExpireMessage { target, .. } => {
                matches!(body, EventBody::Delete { target: t, .. } if t == target)
            }
            Self::React { target, emoji, on } | Self::ImportReaction { target, emoji, on } => {
                matches!(body, EventBody::React { target: t, emoji: e, on: o } if t == target && crate::emoji::same(e, emoji) && o == on)
            }
            Self::Pin { target, on } => *body == EventBody::Pin { target: *target, on: *on },
            Self::Join => matches!(body, EventBody::Member { user, role: Some(_), .. } if *user == sender),
            Self::Leave => body.removed() == Some(sender),
            Self::Invite { user } => matches!(body, EventBody::Member { user: u, role: Some(_), .. } if u == user),
            Self::Kick { user } => body.removed() == Some(*user),
            Self::Role { user, role } => matches!(body, EventBody::Member { user: u, role: Some(r), .. } if u == user && r == role),
            Self::Settings { settings } => matches!(body, EventBody::Settings(s) if s == settings),
            Self::Create { kind, .. } => matches!(body, EventBody::Created { kind: k, .. } if k == kind),
            Self::SetAccess(access) => *body == EventBody::AccessChanged(*access),
            Self::DeleteRoom => matches!(body, EventBody::RoomDeleted { .. }),
        }
    }
}

fn settings_bytes(settings: &RoomSettings) -> usize {
    settings.name.len() + settings.topic.len()
}

fn origin_bytes(origin: Option<&Origin>) -> usize {
    origin.and_then(|origin| origin.thread.as_ref()).map_or(0, String::len)
}

fn message_bytes(message: &Message) -> usize {
    const FIELD_NAMES: usize = 64;
    let Message { text, reply: _, origin, attachments, thread, custom, rewritten, converted, encrypted, silent } = message;
    let is_plain = attachments.is_empty() && thread.is_none() && custom.is_none() && !rewritten && !converted && !silent;
    let content = if is_plain { 0 } else { FIELD_NAMES + crate::wire::to_msgpack(&(attachments, thread, custom)).len() };
    text.len() + origin_bytes(origin.as_ref()) + content + encrypted.as_ref().map_or(0, |encrypted| FIELD_NAMES + encrypted.payload.len())
}
