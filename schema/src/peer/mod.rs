//! What nodes say to each other about rooms and people: words, which nobody answers, and questions.
//!
//! In MessagePack with names. Two releases talk to each other, so fields are only ever added, with a default; a reader passes
//! over fields that it does not know. Who said something is known from the link.

mod question;
pub mod trace;
mod word;

pub use question::{Answer, Question, RoomRpc};
pub use word::{Act, Audience, Change, Forwarded, Outcome, Word};

use serde::{Deserialize, Serialize};

use crate::client::Status;
use crate::event::{Event, Role, RoomKind, RoomSettings};
use crate::id::{RoomId, UserId};

/// A room as one looks at it from outside.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomView {
    pub kind: RoomKind,
    /// The two of a direct room.
    #[serde(default)]
    pub pair: Option<(UserId, UserId)>,
    pub settings: RoomSettings,
    pub members: u32,
    pub head: u64,
    pub ordinal: u64,
    pub at: u64,
    /// The last event by which anybody was out of the room, 0: never. `None`: it is not said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removed: Option<u64>,
    /// How many members are here, as everybody was told last; 0: nobody was.
    #[serde(default, skip_serializing_if = "crate::server::is_nobody")]
    pub online: u32,
    /// The seq of the event that turned on end-to-end encryption.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_since: Option<u64>,
}

/// A room that was awake, as its owner before knew it at the last of `events`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwakeRoom {
    pub kind: RoomKind,
    pub settings: RoomSettings,
    /// With the seq that said so.
    pub members: Vec<(UserId, Role, u64)>,
    /// Its newest, without a gap.
    pub events: Vec<Event>,
}

/// How far somebody has read a room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    pub seq: u64,
    pub ordinal: u64,
    /// Everything up to here reached one of the user's devices.
    pub delivered: u64,
}

/// A room as the session of one of its members knows it. Empty fields are omitted so that 10,000 rooms fit in one link frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnRoom {
    pub room: RoomId,
    pub role: Role,
    /// The event that said so; 0: it is not said.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub since: u64,
    pub mark: Mark,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread_from: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<u64>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub draft: String,
}

/// What somebody left in a room: a text that was not sent, and from where on it is unread for them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Left {
    pub text: String,
    pub unread_from: Option<u64>,
}

/// What nobody but the user's session changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Personal {
    pub chosen: Status,
    pub marks: Vec<(RoomId, Mark)>,
    pub left: Vec<(RoomId, Left)>,
}

/// What rooms say of a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Told {
    /// With the seq that said so.
    pub roles: Vec<(RoomId, Role, u64)>,
    /// Where others named them, and they have not read it.
    pub mentions: Vec<(RoomId, Vec<u64>)>,
}

/// What a session knew when it ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Known {
    pub personal: Personal,
    /// `None`: rooms may have said more since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub told: Option<Told>,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}
