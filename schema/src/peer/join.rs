//! What `PeerRequest::Join` asks about each room, and what the owner returns.

use serde::{Deserialize, Serialize};

use super::RoomView;
use crate::event::Event;
use crate::id::RoomId;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomJoin {
    pub room: RoomId,
    /// The sender has no view of the room. The owner treats this like `Subscribe`.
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
    /// Confirms `subscribe`. All events after `head` are sent as `Events`, and may overtake this response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<Box<RoomView>>,
    /// No message after this seq and up to `head` ever had a mention, and the room has no expired ranges. `None`: unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_mention: Option<u64>,
}
