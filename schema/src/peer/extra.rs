//! Peer messages and RPCs beyond the released enums, which cannot gain variants. They are tagged like the released ones, and a decoder
//! tries them for a tag that the released enum lacks.

use serde::{Deserialize, Serialize};

use super::{FallbackRequest, FallbackResponse, PeerMessage, RoomView, Topic};
use crate::event::Event;
use crate::id::{RoomId, SlotId, UserId};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExtraMessage {
    /// Messages that share a frame. They are handled in order, as if each had been sent alone.
    Batch { messages: Vec<PeerMessage> },
    /// To the owner of `rooms`: no connection of the sender displays them. It lasts until the sender subscribes again.
    MuteCounts {
        rooms: Vec<RoomId>,
        /// For each room, the members who are connected to the sender.
        #[serde(default)]
        members: Vec<UserFilter>,
    },
    /// To a room's owner: ends `MuteCounts`. The owner replies with the current count, as `Told`.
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

/// The response is the [`ExtraResponse`] variant of the same name, or `Unavailable`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExtraRequest {
    /// To the owner of `rooms`: returns what a connection needs to join each of them, and subscribes the sender where it asks for that.
    Join { rooms: Vec<RoomJoin> },
    /// To a session owner: these membership changes, each with its seq, are leaving the caller's tails. The recipient rereads the room
    /// list of each user whose notification it has not received. `slots` are session slots with more changes than the caller could list.
    ConfirmChanges { changes: Vec<(UserId, RoomId, u64)>, slots: Vec<SlotId> },
    /// To the node that holds a stream of the HTTP fallback, from feature level 4. The sender has checked the client's secret.
    Fallback { stream: String, request: FallbackRequest },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExtraResponse {
    /// Encoded like `PeerResponse::Unavailable`, which is the response to a request that a node cannot decode.
    Unavailable,
    /// In the order of the request. `None`: the room is not ready here. If the list is shorter, the caller asks again for the rest.
    Join { rooms: Vec<Option<JoinedRoom>> },
    /// The recipient has received, or will reread, every change.
    ConfirmChanges {},
    /// The result on the node that holds the stream.
    Fallback { response: FallbackResponse },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomJoin {
    pub room: RoomId,
    /// The sender has no view of the room. The owner treats this like `Follow`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub subscribe: bool,
    /// Ends `MuteCounts`. The response has the current count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unmute: bool,
    /// The client's resume position.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<u64>,
    /// The user's read marker. If the room has later messages, the owner looks up `last_mention`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_ordinal: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JoinedRoom {
    /// The room's broadcast head.
    pub head: u64,
    /// The online count that was last broadcast.
    #[serde(default, skip_serializing_if = "crate::wire::is_default")]
    pub online: u32,
    /// The unprojected events, as for `TailExcerpt`. They include the messages from `after` to `head`, unless there are too many to replay.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tail: Vec<Event>,
    /// Confirms `subscribe`. All events after `head` are sent as `Shown`, and may overtake this response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<Box<RoomView>>,
    /// No message after this seq and up to `head` ever had a mention, and the room has no expired ranges. `None`: unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_mention: Option<u64>,
}
