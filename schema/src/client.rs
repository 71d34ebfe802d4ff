//! Client-to-server events. Each is a JSON object or MessagePack map whose only key is the event's name: `{"post": {"id": 1, …}}`.
//!
//! Unknown events and fields are rejected by name, because a node supports exactly the level that it announced in `ready`.

use serde::{Deserialize, Serialize};

use crate::access::RoomAccess;
use crate::ciphertext::{Ciphertext, EncryptedFile};
use crate::content::{Attachment, Custom, Thread};
use crate::event::{Message, Origin, RequestedSettings, Role, RoomKind, RoomSettings, SettingsUpdate};
use crate::id::{Cmid, DeviceId, RoomId, UserId};

/// The `rpc` service of the nil room that takes a [`ReportAttention`](crate::rest::ReportAttention).
pub const ATTENTION_SERVICE: &str = "attention";

/// Fields that make an ordered request exactly-once. Retry it unchanged, on any node, until it is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestHeader {
    /// Request number, chosen by the client per connection and echoed in the response.
    pub id: u32,
    pub room: RoomId,
    pub cmid: Cmid,
    /// The room's latest seq known to the client when it first sent this request.
    pub after: u64,
    /// The cmid of this device's previous unanswered request in the room.
    pub prev: Option<Cmid>,
}

impl RequestHeader {
    /// Turns the request into a duplicate check. It becomes its own predecessor, so a room of any release acknowledges it if it was admitted
    /// before, and otherwise refuses it: with `out_of_order`, unless the room's rules have another objection.
    pub fn as_duplicate_check(self) -> Self {
        Self { prev: Some(self.cmid), ..self }
    }

    pub fn is_duplicate_check(&self) -> bool {
        self.prev == Some(self.cmid)
    }
}

/// The action of an ordered request. It produces at most one room event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RoomCommand {
    Post { text: String, reply: Option<u64>, origin: Option<Origin> },
    Edit { target: u64, text: String },
    Delete { target: u64, reason: Option<String> },
    React { target: u64, emoji: String, on: bool },
    Pin { target: u64, on: bool },
    Join,
    Leave,
    Invite { user: UserId },
    Kick { user: UserId },
    Role { user: UserId, role: Role },
    Create { kind: RoomKind, settings: RoomSettings, members: Vec<UserId> },
    Settings { settings: RoomSettings },
    DeleteRoom,
    // A post with fields that `Post` lacks. Build it with `RoomCommand::post`.
    PostMessage(Box<Message>),
    EnableEncryption,
    AnnounceDevices { user: UserId },
    EditEncrypted { target: u64, encrypted: Ciphertext },
    SetAccess(RoomAccess),
    // Retention only. Deletes `target`, which the sender found to be a message when the room's head was at least `as_of`.
    ExpireMessage { target: u64, as_of: u64 },
    // Retention only. Raises the floor. The `DroppedEvents` rows up to `through` must be durable.
    DropHistory { through: u64, ordinal: u64 },
    EditCustom { target: u64, custom: Custom },
    // Unlike `Settings`, it cannot undo a concurrent change of another field.
    UpdateSettings(Box<SettingsUpdate>),
    // Imports only. Works in an archived room, and is refused if the message may have been edited after the seq `as_of`.
    ImportEdit { target: u64, text: String, as_of: u64 },
    // Imports only. Works in an archived room, and for a former member.
    ImportReaction { target: u64, emoji: String, on: bool },
}

impl RoomCommand {
    /// The command that posts `message`. It fills in `text` and `reply` for clients that know neither attachments nor threads.
    pub fn post(mut message: Message) -> Self {
        if message.attachments.is_empty()
            && message.thread.is_none()
            && message.custom.is_none()
            && !message.rewritten
            && !message.converted
            && !message.silent
            && message.encrypted.is_none()
        {
            return Self::Post { text: message.text, reply: message.reply, origin: message.origin };
        }
        // Stored silent messages have no empty custom data, and a retry must equal the stored message.
        if message.silent {
            message.custom.take_if(|custom| custom.is_empty());
        }
        if message.text.trim().is_empty() {
            message.text = Attachment::fallback_text(&message.attachments);
        }
        message.reply = message.reply.or(message.thread.map(|thread| thread.root));
        Self::PostMessage(Box::new(message))
    }

    /// The text of a post or an edit, unless it is encrypted.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Post { text, .. } | Self::Edit { text, .. } => Some(text),
            Self::PostMessage(message) if message.encrypted.is_none() => Some(&message.text),
            _ => None,
        }
    }
}

macro_rules! ordered {
    ($($(#[$doc:meta])* $name:ident { $($(#[$attribute:meta])* $field:ident: $type:ty),* $(,)? } => $command:expr;)*) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
            #[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
            #[serde(deny_unknown_fields)]
            pub struct $name {
                pub id: u32,
                pub room: RoomId,
                pub cmid: Cmid,
                #[serde(default)]
                pub after: u64,
                #[serde(default, skip_serializing_if = "Option::is_none")]
                pub prev: Option<Cmid>,
                $($(#[$attribute])* pub $field: $type,)*
            }
            impl $name {
                pub fn into_parts(self) -> (RequestHeader, RoomCommand) {
                    let Self { id, room, cmid, after, prev, $($field),* } = self;
                    (RequestHeader { id, room, cmid, after, prev }, $command)
                }
            }
        )*
    };
}

ordered! {
    /// Post a message.
    Post {
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        /// Files uploaded to this room, at most 10. With attachments, `text` may be empty.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attachments: Vec<Attachment>,
        /// Set on a thread reply.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        /// Application data.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
    } => RoomCommand::post(Message { text, reply, attachments, thread, custom, ..Message::default() });
    /// Edit your own message.
    Edit { target: u64, text: String } => RoomCommand::Edit { target, text };
    /// Delete your own message. Moderators can delete any message and give a reason.
    Delete {
        target: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    } => RoomCommand::Delete { target, reason };
    /// Add or remove your reaction to a message.
    React { target: u64, emoji: String, on: bool } => RoomCommand::React { target, emoji, on };
    /// Pin or unpin a message.
    Pin { target: u64, on: bool } => RoomCommand::Pin { target, on };
    /// Join a public channel.
    Join {} => RoomCommand::Join;
    /// Leave the room.
    Leave {} => RoomCommand::Leave;
    /// Add a user to the room.
    Invite { user: UserId } => RoomCommand::Invite { user };
    /// Remove a member, who receives no later events.
    Kick { user: UserId } => RoomCommand::Kick { user };
    /// Change a member's role, or add a user with that role.
    SetRole { user: UserId, role: Role } => RoomCommand::Role { user, role };
    /// Create a room with a client-generated id (UUIDv7). For a direct room, `room` may be the nil UUID: the node derives the id from the
    /// two users.
    Create {
        kind: RoomKind,
        #[serde(default, deserialize_with = "RequestedSettings::deserialize")]
        settings: RoomSettings,
        #[serde(default)]
        members: Vec<UserId>,
    } => RoomCommand::Create { kind, settings, members };
    /// Replace all of the room's settings.
    Settings {
        #[serde(deserialize_with = "RequestedSettings::deserialize")]
        settings: RoomSettings,
    } => RoomCommand::Settings { settings };
    /// Delete a group, channel or workspace and remove all its members. Requires level 3.
    DeleteRoom {} => RoomCommand::DeleteRoom;
    /// Turn on end-to-end encryption in a direct or group room. It cannot be turned off. Requires level 3.
    EnableEncryption {} => RoomCommand::EnableEncryption;
    /// Make the senders of an encrypted room fetch your devices again and rotate their keys. `user` is your own id. Requires level 3.
    AnnounceDevices { user: UserId } => RoomCommand::AnnounceDevices { user };
    /// Post a message in an encrypted room. A retry may carry a new ciphertext. Requires level 3.
    PostEncrypted {
        encrypted: Ciphertext,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        /// The uploads that the ciphertext refers to, at most 10.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        files: Vec<EncryptedFile>,
    } => RoomCommand::post(encrypted.into_message(reply, thread, files));
    /// Edit your own message in an encrypted room. A retry may carry a new ciphertext. Requires level 3.
    EditEncrypted { target: u64, encrypted: Ciphertext } => RoomCommand::EditEncrypted { target, encrypted };
}

macro_rules! plain {
    ($($(#[$doc:meta])* $name:ident { $($(#[$attribute:meta])* $field:ident: $type:ty),* $(,)? })*) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
            #[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
            #[serde(deny_unknown_fields)]
            pub struct $name { $($(#[$attribute])* pub $field: $type,)* }
        )*
    };
}

plain! {
    /// The first message on a connection: an access token or one-time ticket, and the positions to resume from.
    Hello {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ticket: Option<String>,
        device: DeviceId,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        resume: Vec<Resume>,
    }
    /// A resume position: the client has every event of the room up to `seq`.
    Resume { room: RoomId, seq: u64 }
    /// Advance the read marker. `seq` and `ordinal` must belong to the same event; the marker never moves back.
    Read { id: u32, room: RoomId, seq: u64, ordinal: u64 }
    /// Mark the room unread from a message, on your own devices only. Omit `from` to clear the mark.
    Unread {
        id: u32,
        room: RoomId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<u64>,
    }
    /// Confirm that this device has received every event up to `seq`. No response.
    Delivered { room: RoomId, seq: u64 }
    /// Sync a draft to your other devices. Empty text clears it. The `rpc` service `draft` is its conditional form.
    Draft { id: u32, room: RoomId, text: String }
    /// Report typing, at most every 3 s. No response.
    Typing { room: RoomId, on: bool }
    /// Set your presence status.
    Presence { id: u32, status: Status }
    /// Replace the list of users whose presence this connection receives (at most 200).
    Watch { id: u32, users: Vec<UserId> }
    /// Fetch a history page. Give one of `before`, `after`, `around` (a seq) or `at` (Unix milliseconds), or none for the latest page.
    History {
        id: u32,
        room: RoomId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        around: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<u16>,
        /// Return reactions as totals in `reactions`, instead of as events in `marks`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        totals: bool,
    }
    /// Request the state hash of the events `from` to `to`, inclusive.
    StateHash { id: u32, room: RoomId, from: u64, to: u64 }
    /// Send ephemeral data (at most 4 KiB) to the other members, in order. Only a refusal is answered, with the id 0.
    Signal { room: RoomId, kind: String, data: String }
    /// Check the connection. Below level 5, send it when nothing else was sent for one heartbeat interval.
    Ping { id: u32 }
    /// Send a request to one of the room's services, such as `documents`. `data` is JSON text. Requires level 3.
    /// The nil room has the services `resume` (from level 5), which renews a resume token, and `attention`, which takes a `ReportAttention`.
    Rpc { id: u32, room: RoomId, service: String, data: String }
    /// View an open room without joining it. Give either `room` or `name`. As the first message, in place of `hello`, it opens an anonymous
    /// connection. Requires level 4.
    Subscribe {
        id: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<RoomId>,
        /// The room's `external_id` in the server API.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        /// A viewer token for this room.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<String>,
        /// Resume position: the client has every event up to this seq.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<u64>,
    }
    /// Answer `token_expiring` with a new token, and the same `room`. Without `room`, the token is your application's JWT or an access token
    /// of the connection's login. With it, a viewer token.
    Renew {
        id: u32,
        token: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<RoomId>,
    }
    /// Stop viewing a room. Requires level 4.
    Unsubscribe { id: u32, room: RoomId }
    /// Replace the list of rooms on this connection's screen (at most 32). From now on it receives typing and counts only for these rooms,
    /// and receipts only for its user's messages. No response. Requires level 4.
    Show { rooms: Vec<RoomId> }
    /// Fetch the messages before a seq, or the latest ones, with their authors' names. Requires level 4.
    Messages {
        id: u32,
        room: RoomId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<u16>,
        /// Return reactions as totals in `reactions`, instead of as events in `marks`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        totals: bool,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Status {
    #[default]
    Online,
    Idle,
    Busy,
    Away,
    Invisible,
    Offline,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ClientEvent {
    Hello(Hello),
    Post(Post),
    Edit(Edit),
    Delete(Delete),
    React(React),
    Pin(Pin),
    Join(Join),
    Leave(Leave),
    Invite(Invite),
    Kick(Kick),
    Role(SetRole),
    Create(Create),
    Settings(Settings),
    Read(Read),
    Unread(Unread),
    Delivered(Delivered),
    Draft(Draft),
    Typing(Typing),
    Presence(Presence),
    Watch(Watch),
    History(History),
    StateHash(StateHash),
    Signal(Signal),
    Ping(Ping),
    DeleteRoom(DeleteRoom),
    EnableEncryption(EnableEncryption),
    AnnounceDevices(AnnounceDevices),
    PostEncrypted(PostEncrypted),
    EditEncrypted(EditEncrypted),
    Rpc(Rpc),
    Subscribe(Subscribe),
    Unsubscribe(Unsubscribe),
    Show(Show),
    Messages(Messages),
    Renew(Renew),
    /// Answer the server's `heartbeat`. No response. Requires level 5.
    Heartbeat {},
}

impl ClientEvent {
    /// Splits a room request, which produces at most one event in the room's sequence. Returns any other frame unchanged.
    #[allow(clippy::result_large_err, reason = "boxing the frame would allocate for every other request")]
    pub fn into_room_request(self) -> Result<(RequestHeader, RoomCommand), Self> {
        Ok(match self {
            Self::Post(request) => request.into_parts(),
            Self::Edit(request) => request.into_parts(),
            Self::Delete(request) => request.into_parts(),
            Self::React(request) => request.into_parts(),
            Self::Pin(request) => request.into_parts(),
            Self::Join(request) => request.into_parts(),
            Self::Leave(request) => request.into_parts(),
            Self::DeleteRoom(request) => request.into_parts(),
            Self::EnableEncryption(request) => request.into_parts(),
            Self::AnnounceDevices(request) => request.into_parts(),
            Self::PostEncrypted(request) => request.into_parts(),
            Self::EditEncrypted(request) => request.into_parts(),
            Self::Invite(request) => request.into_parts(),
            Self::Kick(request) => request.into_parts(),
            Self::Role(request) => request.into_parts(),
            Self::Create(request) => request.into_parts(),
            Self::Settings(request) => request.into_parts(),
            other => return Err(other),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::to_json;

    #[test]
    fn a_silent_post_keeps_its_flag_and_drops_empty_custom_data() {
        for custom in [None, Some(Custom::default())] {
            let command = RoomCommand::post(Message { text: "hi".into(), custom, silent: true, ..Message::default() });
            assert_eq!(to_json(&command), r#"{"post_message":{"text":"hi","silent":true}}"#);
        }
    }
}
