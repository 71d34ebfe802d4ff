//! Server-to-client events: `{"event": {…}}`. Clients ignore unknown fields and events.

use serde::{Deserialize, Serialize};

use crate::client::Status;
use crate::error::ErrorEvent;
use crate::event::{Event, Role, RoomKind, RoomSettings};
use crate::id::{DeviceId, InstallationId, LoginId, RoomId, UserId};
use crate::snapshot::{OwnReactions, ReactionTotals, ViewerOptionsUpdate, ViewerPage, ViewerPin, ViewerSnapshot};
use crate::viewer::{Authors, MessagePage, ReadCounts, Subscribed, SubscriptionStart, Unsubscribed, Viewers};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ServerEvent {
    Ready(Ready),
    Ok(Done),
    Error(ErrorEvent),
    /// An event in one of your rooms.
    Event(Event),
    Events(Events),
    /// The current state of a room that you have just joined, or that may have changed without an event.
    Room(RoomState),
    Gap(Gap),
    Behind(Behind),
    Typing(Typing),
    Read(Read),
    Presence(Presence),
    Online(Online),
    Draft(Draft),
    Notify(Notify),
    History(History),
    StateHash(StateHash),
    Signal(Signal),
    /// The node will shut down soon. Continue normally until `reconnect` arrives.
    Draining {},
    Reconnect(Reconnect),
    Pong(Pong),
    Rpc(RpcResponse),
    Subscribed(Box<Subscribed>),
    Unsubscribed(Unsubscribed),
    Authors(Authors),
    Viewers(Viewers),
    Messages(MessagePage),
    ReadCounts(ReadCounts),
    TokenExpiring(TokenExpiring),
    /// The client has been silent. Answer with `heartbeat` at once. Requires level 5.
    Heartbeat {},
    Snapshot(Box<ViewerSnapshot>),
    ReactionTotals(ReactionTotals),
    OwnReactions(OwnReactions),
    Pinned(Box<ViewerPin>),
    ViewerOptions(ViewerOptionsUpdate),
    ViewerPage(Box<ViewerPage>),
}

impl ServerEvent {
    /// The room, its head and the kind of start, if this is the first frame of a viewer's subscription.
    pub fn subscription_start(&self) -> Option<(RoomId, u64, SubscriptionStart)> {
        match self {
            Self::Subscribed(frame) => Some((frame.room, frame.head, frame.start)),
            Self::Snapshot(frame) => Some((frame.room, frame.head, frame.start)),
            _ => None,
        }
    }

    /// The room, if this frame updates a viewer's snapshot. Only viewers at `SNAPSHOT_LEVEL` get such frames.
    pub fn updated_snapshot(&self) -> Option<RoomId> {
        match self {
            Self::ReactionTotals(frame) => Some(frame.room),
            Self::OwnReactions(frame) => Some(frame.room),
            Self::Pinned(frame) => Some(frame.room),
            Self::ViewerOptions(frame) => Some(frame.room),
            _ => None,
        }
    }
}

macro_rules! server_events {
    ($($(#[$doc:meta])* $name:ident { $($(#[$attribute:meta])* $field:ident: $type:ty),* $(,)? })*) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
            #[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
            pub struct $name { $($(#[$attribute])* pub $field: $type,)* }
        )*
    };
}
pub(crate) use server_events;

server_events! {
    /// The response to `hello`. Missed events of resumed rooms follow as `event`s or a `gap`, before any new event.
    Ready {
        level: u16,
        user: UserId,
        login: LoginId,
        device: DeviceId,
        installation: InstallationId,
        /// The node's clock, as Unix time in milliseconds.
        now: u64,
        /// Below level 5, the client must send a message, such as `ping`, at least this often. Two silent intervals close any connection.
        heartbeat_ms: u32,
        limits: ClientLimits,
        rooms: Vec<RoomState>,
        /// Origins (`https://chat.example.org`) that the client can fail over to.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        nodes: Vec<String>,
    }
    /// Limits that the client must observe.
    ClientLimits {
        message_bytes_max: u32,
        text_bytes_max: u32,
        requests_in_flight_max: u16,
        /// Maximum events per room replayed after `ready`; beyond that the node sends a `gap`.
        resume_events_max: u32,
        watch_max: u16,
        page_max: u16,
    }
    /// A room as one member sees it. `ordinal` − `read_ordinal` messages lie above the read marker, including own and deleted ones.
    RoomState {
        room: RoomId,
        kind: RoomKind,
        settings: RoomSettings,
        role: Role,
        head: u64,
        ordinal: u64,
        /// Time of the latest event, as Unix time in milliseconds.
        at: u64,
        read_seq: u64,
        read_ordinal: u64,
        /// Unread messages, without own, deleted, silent and imported ones. 1,000 means 1,000 or more. Only REST responses have it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        unread: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        unread_from: Option<u64>,
        /// Seqs above `read_seq` that mention this user by name; at most 100, the oldest first.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        mentions: Vec<u64>,
        #[serde(default, skip_serializing_if = "String::is_empty")]
        draft: String,
        /// The other user in a direct room.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        peer: Option<UserId>,
        members: u32,
        /// Number of members online. If 0, an `online` event follows with the count.
        #[serde(default, skip_serializing_if = "crate::wire::is_default")]
        online: u32,
        /// The seq of the event that turned on end-to-end encryption.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        encrypted_since: Option<u64>,
    }
    /// The request succeeded. An ordered request is durably stored at `seq`.
    Done {
        id: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<RoomId>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ordinal: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<u64>,
    }
    /// A batch of consecutive events of one room, equivalent to separate `event`s. Requires protocol level 2.
    Events { room: RoomId, events: Vec<Event> }
    /// Too many events to send: fetch `from` to `to`, inclusive, with `history`.
    Gap { room: RoomId, from: u64, to: u64 }
    /// Delivery for the room is paused because the client reads too slowly. Fetch up to `head` with `history` to resume it.
    Behind { room: RoomId, head: u64 }
    /// Up to three users who are typing, and the total. Repeated while typing continues; empty when it ends.
    Typing { room: RoomId, users: Vec<UserId>, count: u32 }
    /// Read markers that advanced. Your own include `ordinal` and `unread_from`.
    Read { room: RoomId, marks: Vec<ReadMark> }
    ReadMark {
        user: UserId,
        /// 0 if the read position is not reported.
        #[serde(default)]
        seq: u64,
        #[serde(default)]
        delivered: u64,
        #[serde(default)]
        ordinal: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        unread_from: Option<u64>,
    }
    /// Presence of the users that this connection watches.
    Presence { users: Vec<UserStatus> }
    UserStatus {
        user: UserId,
        status: Status,
        /// When the user was last online, as Unix time in milliseconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        last_seen: Option<u64>,
    }
    /// Number of the room's members who are online.
    Online { room: RoomId, count: u32 }
    /// A draft saved by another of your devices.
    Draft { room: RoomId, text: String }
    /// You were mentioned.
    Notify { room: RoomId, seq: u64, user: UserId }
    /// A history page. `events` are consecutive from `from` to `to`; `marks` are the latest later edits, deletions, reactions and pins of
    /// those messages. Applying both gives the page as of `head`.
    History {
        id: u32,
        room: RoomId,
        from: u64,
        to: u64,
        head: u64,
        ordinal: u64,
        events: Vec<Event>,
        marks: Vec<Event>,
        /// With `totals`, the reactions of these messages, which `marks` then omits.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reactions: Vec<crate::rest::MessageReactions>,
    }
    /// SHA-256 as lower-case hex.
    StateHash { id: u32, room: RoomId, from: u64, to: u64, hash: String }
    /// Ephemeral data from another member.
    Signal { room: RoomId, user: UserId, kind: String, data: String }
    /// Close the connection and reconnect after this delay.
    Reconnect {
        delay_ms: u32,
        /// The origin of a node that has room. Try it first if it is configured or was in `ready.nodes`, and otherwise ignore it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        node: Option<String>,
    }
    /// The response to `ping`.
    Pong { id: u32 }
    /// The connection will close unless you send `renew`. With `room`, it is that subscription's viewer token that expires.
    TokenExpiring {
        expires_in_ms: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<RoomId>,
    }
    /// The response to `rpc`. `data` is JSON text.
    RpcResponse { id: u32, data: String }
}
