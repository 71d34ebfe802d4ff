//! JSON bodies of the REST API (`/v1`). They share their event and room types with the WebSocket protocol.

use serde::{Deserialize, Serialize};

use crate::client::Status;
use crate::content::{Attachment, Custom, Thread};
use crate::event::{Event, RequestedSettings, Role, RoomKind, RoomSettings};
use crate::id::{Cmid, DeviceId, InviteId, LoginId, RoomId, UserId};
use crate::server::RoomState;

macro_rules! request_bodies {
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
macro_rules! response_bodies {
    ($($(#[$doc:meta])* $name:ident { $($(#[$attribute:meta])* $field:ident: $type:ty),* $(,)? })*) => {
        $(
            #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
            #[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
            $(#[$doc])*
            pub struct $name { $($(#[$attribute])* pub $field: $type,)* }
        )*
    };
}

// Declared after the macros, which they use.
mod accounts;
mod assistant;
mod audience;
mod batch;
mod calls;
mod cluster;
mod documents;
mod e2ee;
mod files;
mod folder;
mod identity;
mod inbox;
mod integration;
mod later;
mod moderation;
mod notify;
mod people;
mod previews;
mod privacy;
mod profile_reports;
mod reactions;
mod recovery;
mod room_types;
mod rules;
mod scheduled_failure;
mod search;
mod sections;
mod sharing;
mod transfer;
mod workspaces;

pub use accounts::*;
pub use assistant::*;
pub use audience::*;
pub use batch::*;
pub use calls::*;
pub use cluster::*;
pub use documents::*;
pub use e2ee::*;
pub use files::*;
pub use folder::*;
pub use identity::*;
pub use inbox::*;
pub use integration::*;
pub use later::*;
pub use moderation::*;
pub use notify::*;
pub use people::*;
pub use previews::*;
pub use privacy::*;
pub use profile_reports::*;
pub use reactions::*;
pub use recovery::*;
pub use room_types::*;
pub use rules::*;
pub use scheduled_failure::ScheduledFailure;
pub use search::*;
pub use sections::*;
pub use sharing::*;
pub use transfer::*;
pub use workspaces::*;

fn default_invite_uses() -> u32 {
    1
}
fn default_invite_days() -> u32 {
    7
}

request_bodies! {
    /// `POST /v1/auth/signup`
    SignUp {
        name: String,
        #[serde(default)]
        display: String,
        password: String,
        device: DeviceId,
        #[serde(default)]
        label: String,
        /// An invitation code; required if sign-up is by invitation.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        invite: Option<String>,
    }
    /// `POST /v1/auth/login`
    LogIn {
        name: String,
        password: String,
        device: DeviceId,
        #[serde(default)]
        label: String,
        /// A TOTP or recovery code. Repeat the request with it after `totp_required`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        code: Option<String>,
    }
    /// `POST /v1/auth/refresh`: browsers omit `refresh` and send the cookie instead.
    Refresh {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        refresh: Option<String>,
        /// The device that signed in. Passing it allows a retry within 30 s if the response is lost.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        device: Option<DeviceId>,
    }
    /// `POST /v1/invites`
    MakeInvite {
        /// Maximum number of sign-ups, 1 to 1000.
        #[serde(default = "default_invite_uses")]
        uses: u32,
        /// Days until expiry, 1 to 365.
        #[serde(default = "default_invite_days")]
        days: u32,
        /// A label shown in the invitation list.
        #[serde(default)]
        note: String,
    }
    /// `PUT /v1/auth/password`: signs out all other devices.
    ChangePassword { old: String, new: String }
    /// `PATCH /v1/me`: omitted fields stay unchanged.
    #[derive(Default)]
    ChangeProfile {
        /// The display name. An empty string resets it to the username.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        display: Option<String>,
        /// The username. The previous one becomes available to others.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        /// One line of up to 140 characters. An empty string clears it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status_text: Option<String>,
        /// When the `status_text` of this request expires, as Unix time in milliseconds, within a year. By default it never does.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status_until: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        hide_last_seen: Option<bool>,
    }
    /// `POST /v1/rooms`: only a direct room may omit `room`.
    CreateRoom {
        /// A client-generated UUIDv7; required except for direct rooms.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<RoomId>,
        kind: RoomKind,
        #[serde(default, deserialize_with = "RequestedSettings::deserialize")]
        settings: RoomSettings,
        #[serde(default)]
        members: Vec<UserId>,
    }
    /// `POST /v1/rooms/{room}/messages`; with `after`, an `Idempotency-Key` that is a UUID is the cmid.
    PostMessage {
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        /// The latest seq known to the caller. Without it, the idempotency key is stored permanently.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<u64>,
        /// Files uploaded to this room, at most 10. With attachments, `text` may be empty.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attachments: Vec<Attachment>,
        /// Set on a thread reply.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        /// Application data.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
    }
    /// A change of a message's text, its custom data, or both.
    #[derive(Default)]
    EditMessage {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        text: Option<String>,
        /// Replaces the whole object; `{}` clears it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
    }
    /// `POST /v1/rooms/{room}/transfer`
    TransferRoom { user: UserId }
    /// `PUT /v1/rooms/{room}/members/{user}`: adds a member or sets their role.
    PutMember {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        role: Option<Role>,
    }
    /// `PUT /v1/rooms/{room}/read`
    PutRead { seq: u64, ordinal: u64 }
}

response_bodies! {
    /// The response to sign-up, sign-in and refresh. Browsers get `refresh` as a cookie instead.
    Tokens {
        user: UserId,
        login: LoginId,
        access: String,
        /// When to refresh `access`. It is random, from 480 to the token's lifetime of 600, so that clients do not refresh together.
        expires_in_s: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        refresh: Option<String>,
    }
    /// `POST /v1/auth/ticket`: valid for one `hello` within 30 s.
    Ticket { ticket: String, expires_in_s: u32 }
    /// A user's names, presence and status text.
    Profile {
        id: UserId,
        name: String,
        display: String,
        #[serde(default)]
        admin: bool,
        status: Status,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        last_seen: Option<u64>,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        status_text: String,
        /// Present only in the caller's own profile.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        hide_last_seen: bool,
        /// When `status_text` expires, as Unix time in milliseconds. No signal announces the expiry.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status_until: Option<u64>,
        /// The account cannot sign in, because it was disabled, banned from the server or deleted. The reason is not disclosed.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        disabled: bool,
        /// The account is a bot, or was one until it was deleted.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        bot: bool,
    }
    /// A signed-in device.
    Device {
        login: LoginId,
        device: DeviceId,
        label: String,
        address: String,
        created_at: u64,
        last_used: u64,
        /// Whether this device made the request.
        current: bool,
    }
    Devices {
        devices: Vec<Device>,
        /// Devices whose sign-in has expired or was ended for them, as by a password change. They may still hold encryption keys or an
        /// open connection, so they can be signed out like the others.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        inactive: Vec<Device>,
    }
    /// An invitation, without its code.
    InviteEntry {
        id: InviteId,
        note: String,
        created_at: u64,
        expires_at: u64,
        uses: u32,
        uses_max: u32,
    }
    /// The response to `POST /v1/invites`; `code` cannot be retrieved later.
    MadeInvite { code: String, invite: InviteEntry }
    /// `GET /v1/invites`: invitations that can still be used.
    Invites { invites: Vec<InviteEntry> }
    /// `GET /v1/users`
    Profiles {
        users: Vec<Profile>,
    }
    Rooms { rooms: Vec<RoomState> }
    MemberEntry { user: UserId, role: Role }
    /// A page of members, ordered by user id.
    Members {
        members: Vec<MemberEntry>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    ChannelEntry { room: RoomId, settings: RoomSettings, joined: bool }
    /// `GET /v1/workspaces/{room}/channels`: the channels visible to the caller.
    Channels {
        channels: Vec<ChannelEntry>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// `GET /v1/rooms/{room}/messages`: the same page as `history` on a WebSocket.
    Page {
        room: RoomId,
        from: u64,
        to: u64,
        head: u64,
        ordinal: u64,
        events: Vec<Event>,
        marks: Vec<Event>,
        /// With `totals`, the reactions of these messages, which `marks` then omits.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reactions: Vec<MessageReactions>,
    }
    /// `GET /v1/rooms/{room}/pins`: pinned messages with their later edits, reactions and pins; apply them like a history page.
    Pins {
        events: Vec<Event>,
        marks: Vec<Event>,
        /// With `totals`, the reactions of these messages, which `marks` then omits.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reactions: Vec<MessageReactions>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// The position of the event that a request appended.
    #[cfg_attr(feature = "generate", schemars(rename = "Landed"))]
    Committed { room: RoomId, cmid: Cmid, seq: u64, ordinal: u64, at: u64 }
    ReceiptEntry { user: UserId, seq: u64, delivered: u64 }
    /// `GET /v1/rooms/{room}/receipts`: each member's read and delivered positions.
    Receipts {
        receipts: Vec<ReceiptEntry>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// An error response (RFC 9457) with a stable `code`.
    Problem {
        r#type: String,
        title: String,
        status: u16,
        code: String,
        number: u16,
        detail: String,
        temporary: bool,
        #[serde(default, deserialize_with = "crate::error::known_reason", skip_serializing_if = "Option::is_none")]
        reason: Option<crate::error::Reason>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        request: Option<String>,
    }
}
