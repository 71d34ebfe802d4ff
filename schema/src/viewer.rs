//! The server events of open rooms and large audiences. They require protocol level 4.

use serde::{Deserialize, Serialize};

use crate::access::RoomAccess;
use crate::event::{Event, RoomSettings};
use crate::id::{ConnectionId, InstallationId, RoomId, UserId};
use crate::server::{Signal, server_events};

/// The `rpc` service that takes floating reactions, and the kind of the signal that carries their sums.
pub const FLOATING_REACTIONS: &str = "floating_reactions";
/// The kinds of an application's signals start with this. Clients trust the system user's other kinds, such as those of calls.
pub const APP_SIGNAL_PREFIX: &str = "app.";

/// As the `except` of a signal for an I/O worker, it excludes every viewer. No connection has this ID.
pub const ALL_VIEWERS: ConnectionId = ConnectionId { worker: u16::MAX, generation: u16::MAX, index: u32::MAX };

/// Whether viewers get the signal, provided that the room's access was saved by a release that sends them any.
pub fn is_for_viewers(signal: &Signal) -> bool {
    signal.user == UserId::SYSTEM && (signal.kind.starts_with(APP_SIGNAL_PREFIX) || signal.kind == FLOATING_REACTIONS)
}

server_events! {
    /// Follows the `ok` for `subscribe`. The room's events after `head` follow without gaps.
    Subscribed {
        room: RoomId,
        installation: InstallationId,
        /// Below level 5, the client must send a message, such as `ping`, at least this often. Two silent intervals close any connection.
        heartbeat_ms: u32,
        settings: RoomSettings,
        access: RoomAccess,
        /// The number of viewers that was last announced, or 0 if none was.
        viewers: u32,
        head: u64,
        ordinal: u64,
        start: SubscriptionStart,
        /// The lowest seq that `events` covers. Older messages lie before it.
        from: u64,
        events: Vec<Event>,
        /// The latest edits, pins and reactions of the messages in `events`. Empty if `start` is `resumed`.
        marks: Vec<Event>,
        authors: Vec<Author>,
    }
    /// The display name of a user who posted in the room.
    Author { user: UserId, name: String }
    /// The names of authors that a viewer may not know yet. It arrives with their messages or just after them.
    Authors { room: RoomId, authors: Vec<Author> }
    /// The number of connections that subscribe to the room as viewers.
    Viewers { room: RoomId, count: u32 }
    /// The server ended a subscription.
    Unsubscribed { room: RoomId, reason: UnsubscribeReason }
    /// The response to `messages`. `events` holds all messages in `from..=to`, and `marks` their latest annotations.
    MessagePage {
        id: u32,
        room: RoomId,
        from: u64,
        to: u64,
        head: u64,
        events: Vec<Event>,
        marks: Vec<Event>,
        /// With `totals`, the reactions of these messages, which `marks` then omits.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reactions: Vec<crate::rest::MessageReactions>,
        authors: Vec<Author>,
    }
    /// Receipts for your own messages in a room of more than 100 members.
    ReadCounts { room: RoomId, counts: Vec<ReadCount> }
    /// The number of other members who have read and received the message at `seq`.
    ReadCount { seq: u64, read: u32, delivered: u32 }
}

/// What the `events` of `subscribed` are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SubscriptionStart {
    /// The latest messages.
    Recent,
    /// All events after the request's `after`.
    Resumed,
    /// The latest messages, because the events after `after` cannot be replayed. `history` has them.
    Skipped,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum UnsubscribeReason {
    /// The room was deleted, or its policy no longer admits this viewer.
    Closed,
    Banned,
}
