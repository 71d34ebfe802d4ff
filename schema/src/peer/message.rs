//! One-way peer messages. They arrive in order within a link session, and may be lost when it ends. The sender resends in the next link
//! session whatever still matters.

use serde::{Deserialize, Serialize};

use super::trace::TracedMessage;
use super::{ReceiptBatch, RoomSnapshot, RoomView, SessionRoom, Topic};
use crate::client::{ClientEvent, RequestHeader, Status};
use crate::error::ErrorEvent;
use crate::event::{Event, Role};
use crate::id::{ConnectionId, LoginId, RoomId, UserId};
use crate::rest::Committed;
use crate::server::ServerEvent;

pub use crate::client::RoomCommand;

/// A message from one node to another. A *subscriber* is a node with connections in a room that another node owns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PeerMessage {
    /// To any peer, as the first message of a link session: earlier messages may have been lost, so the recipient must resynchronise.
    Begin {
        /// Ignored: the sender repeats lost `Changed` notifications with `PeerRequest::ConfirmChanges`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        missed: bool,
    },
    /// Ignored, and not sent since release 0.5.0.
    End {},
    /// From an entry node to a room's owner: forwarded requests, in order.
    Requests {
        room: RoomId,
        requests: Vec<Forwarded>,
        /// The requests that must be traced although they are not sampled.
        #[serde(rename = "followed", default, skip_serializing_if = "Vec::is_empty")]
        traced: Vec<TracedMessage>,
    },
    /// From a room's owner to an entry node: the outcomes of forwarded requests, by [`Forwarded::token`]. It follows all earlier
    /// broadcasts, and precedes the `Events` with the requests' own events unless they are retries.
    #[serde(rename = "answered")]
    Outcomes { outcomes: Vec<(u64, Outcome)> },

    /// To a room's owner: subscribes the sender to the room's events. The owner replies with `Subscribed` or `NoRoom`.
    #[serde(rename = "follow")]
    Subscribe {
        room: RoomId,
        /// The highest seq that the subscriber already has.
        #[serde(default)]
        known: Option<u64>,
        /// A request ID that `Subscribed` echoes, or 0 from a node that does not match replies to requests.
        #[serde(rename = "ask", default, skip_serializing_if = "crate::wire::is_default")]
        request_id: u64,
        /// The subscriber's summary of the room, for an owner that has not loaded the room yet.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        view: Option<RoomView>,
    },
    /// To a room's owner: ends the sender's subscription.
    #[serde(rename = "unfollow")]
    Unsubscribe { room: RoomId },
    /// From a room's owner to a subscriber: confirms `Subscribe` with the room's current summary. The events after `known` were sent before
    /// this message, unless there were too many. All later events follow as `Events`.
    #[serde(rename = "following")]
    Subscribed {
        room: RoomId,
        view: RoomView,
        /// The `request_id` of the `Subscribe` that this confirms.
        #[serde(rename = "ask", default, skip_serializing_if = "crate::wire::is_default")]
        request_id: u64,
    },
    /// From a room's owner, in reply to `Subscribe`: the room does not exist.
    NoRoom { room: RoomId },
    /// From a room's owner to a subscriber: applied events, in order.
    #[serde(rename = "shown")]
    Events {
        room: RoomId,
        events: Vec<Event>,
        /// The events that must be traced although they are not sampled.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        followed: Vec<TracedMessage>,
    },
    /// From a room's owner to a subscriber: an ephemeral event for all of the subscriber's connections in the room.
    #[serde(rename = "told")]
    Ephemeral {
        room: RoomId,
        event: ServerEvent,
        /// A connection that must not receive the event, because it sent it.
        #[serde(default)]
        except: Option<ConnectionId>,
    },

    /// From a room's previous owner to its new one, ahead of its pending requests: a snapshot that saves loading the room from the store.
    #[serde(rename = "awake")]
    RoomHandover { room: RoomId, state: RoomSnapshot },

    /// To a room's owner: the user started or stopped typing. Ephemeral.
    Typing { room: RoomId, user: UserId, on: bool },
    /// To a room's owner: an ephemeral signal for the room's other connections. `connection` is its origin on the sending node.
    Signal { room: RoomId, user: UserId, kind: String, data: String, connection: ConnectionId },
    /// From a session owner to a room's owner: the user has read up to `seq` and received up to `delivered`.
    Receipt { room: RoomId, user: UserId, seq: u64, delivered: u64 },
    /// From a session owner to a room's owner: the number of the room's online members whose sessions the sender owns.
    Online { room: RoomId, count: u32 },

    /// From a room's owner to a user's session owner: the event at `seq` changed the user's membership or mentioned the user.
    Changed { user: UserId, room: RoomId, seq: u64, change: UserChange },
    /// From an entry node to a user's session owner: a client event for the session (read marker, unread flag, delivery receipt, draft or
    /// presence status). The response is a `Send`.
    #[serde(rename = "said")]
    ClientEvent {
        user: UserId,
        connection: ConnectionId,
        event: ClientEvent,
        /// The event's read marker or unread position lies beyond the room's head, so the session must reject it.
        #[serde(rename = "beyond", default)]
        is_beyond_head: bool,
    },
    /// To a user's session owner: a read marker without a connection, set over REST or resent.
    #[serde(rename = "marked")]
    ReadMarker {
        user: UserId,
        room: RoomId,
        seq: u64,
        ordinal: u64,
        /// The marker is a resend that a previous session owner may have seen. It must not undo the user's later changes.
        #[serde(rename = "again", default, skip_serializing_if = "std::ops::Not::not")]
        is_resend: bool,
        /// The highest seq that reached one of the user's devices, if above `seq`.
        #[serde(default, skip_serializing_if = "crate::wire::is_default")]
        delivered: u64,
    },
    /// From an entry node to a user's session owner: the connection has closed.
    Detached { user: UserId, connection: ConnectionId },
    /// To the session owner of `users`: subscribes the sender to their presence, which arrives as `Presence`.
    Watch { users: Vec<UserId> },
    /// To the session owner of `users`: ends the sender's subscription to their presence.
    Unwatch { users: Vec<UserId> },
    /// From a session owner to a watching node: the user's presence. Only members of one of `rooms` may see it.
    #[serde(rename = "seen")]
    Presence {
        user: UserId,
        status: Status,
        #[serde(default)]
        last_seen: Option<u64>,
        rooms: Vec<RoomId>,
    },

    /// From a session owner to an entry node: an event to deliver to one of the entry node's connections.
    Send { connection: ConnectionId, event: ServerEvent },
    /// From a session owner to an entry node: the user joined a room. Subscribes these connections to it and sends them its state.
    #[serde(rename = "enter")]
    SubscribeConnections { user: UserId, room: SessionRoom, connections: Vec<ConnectionId> },
    /// From a session owner to an entry node: the user left a room, or it is now hidden from them.
    #[serde(rename = "exit")]
    UnsubscribeConnections { user: UserId, room: RoomId, connections: Vec<ConnectionId> },

    /// To every peer: the login was revoked, so its tokens must be rejected and its connections closed.
    Revoked { user: UserId, login: LoginId },
    /// A best-effort notice from a feature, sent to the node that is responsible for its audience.
    Notice { to: Audience, kind: String, data: String },

    /// From a room's owner to a subscriber, from feature level 2: read receipts and the authors they concern. Ephemeral.
    Receipts { room: RoomId, batch: ReceiptBatch },
    /// To a room's owner, from feature level 2: requests a `Send` with the receipt counts of the user's messages in a large room.
    ReadCounts { room: RoomId, user: UserId, connection: ConnectionId },
    /// To a room's owner, from feature level 2: the number of the room's viewers on the sending node.
    Viewers { room: RoomId, count: u32 },
    /// To every peer, from feature level 2: the user is banned from viewing the room `scope`, or the channels of that workspace.
    EndViewing { user: UserId, scope: RoomId },

    /// Messages that share a frame. They are handled in order, as if each had been sent alone.
    Batch { messages: Vec<PeerMessage> },
    /// To the owner of `rooms`: no connection of the sender displays them. It lasts until the sender subscribes again.
    MuteCounts {
        rooms: Vec<RoomId>,
        /// For each room, the members who are connected to the sender.
        #[serde(default)]
        members: Vec<UserFilter>,
    },
    /// To a room's owner: ends `MuteCounts`. The owner replies with the current count, as `Ephemeral`.
    UnmuteCounts { room: RoomId },
    /// The sender has received the one-way messages of the recipient's `process` up to this number.
    Received { process: u64, through: u64 },
    /// To a subscriber: the sender has dropped these topics or missed a request about them.
    Renew { topics: Vec<Topic> },
}

/// A Bloom filter of users: it may contain users who were never added, but omits none who were.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct UserFilter(u32);

impl UserFilter {
    pub const EVERYONE: Self = Self(u32::MAX);

    pub fn with(self, user: UserId) -> Self {
        // The last byte varies in every version of UUID. All nodes must derive the same bit.
        Self(self.0 | 1 << (u32::from(user.as_bytes()[15]) % u32::BITS))
    }

    pub fn intersects(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

/// Who receives a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Audience {
    /// All connections of the user.
    User(UserId),
    /// All connections of the room's members.
    Room(RoomId),
    /// The features of every node.
    Nodes,
}

/// A room request that an entry node forwards to the room's owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forwarded {
    /// Identifies the request in [`PeerMessage::Outcomes`].
    pub token: u64,
    pub user: UserId,
    /// The request's header: its ID, its room and its deduplication fields.
    #[serde(rename = "order")]
    pub header: RequestHeader,
    /// The action to perform.
    #[serde(rename = "act")]
    pub command: RoomCommand,
}

/// The result of a forwarded request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The request's event is committed.
    #[serde(rename = "landed")]
    Committed(Committed),
    Refused(ErrorEvent),
    /// This node did not resolve the request: the room has another owner, moved while the request was in flight, or is temporarily
    /// unavailable. The entry node must resend the request unchanged to the current owner, which may be the same node.
    Moved,
}

/// The effect of a room's event on one user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UserChange {
    /// The user joined the room or has a new role.
    Joined {
        role: Role,
    },
    /// The user left the room or was removed.
    Left,
    Mentioned {
        by: UserId,
    },
}
