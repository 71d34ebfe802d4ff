//! The protocol between nodes: one-way peer messages and RPCs about rooms and users.
//!
//! The encoding is MessagePack with named fields. Adjacent releases must interoperate, so fields are only ever added, with a default, and a
//! reader ignores unknown fields. The link identifies the sender.

mod fallback;
mod join;
mod message;
mod position;
mod receipts;
mod rpc;
pub mod trace;

pub use fallback::{FallbackRequest, FallbackResponse};
pub use join::{JoinedRoom, RoomJoin};
pub use message::{Audience, Forwarded, Outcome, PeerMessage, RoomCommand, UserChange, UserFilter};
pub use position::{Position, Topic, TopicChange};
pub use receipts::{MessageReceipts, ReceiptAdvance, ReceiptBatch};
pub use rpc::{PeerRequest, PeerResponse, RoomRpc};

use serde::{Deserialize, Serialize};

use crate::client::Status;
use crate::event::{Event, Role, RoomKind, RoomSettings};
use crate::id::{RoomId, UserId};

/// A room's summary, without its member list or events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomView {
    pub kind: RoomKind,
    /// The two users of a direct room.
    #[serde(default)]
    pub pair: Option<(UserId, UserId)>,
    pub settings: RoomSettings,
    pub members: u32,
    pub head: u64,
    pub ordinal: u64,
    pub at: u64,
    /// The seq of the last event that removed a member, or 0 if there was none. `None`: unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub removed: Option<u64>,
    /// The online count that was last broadcast, or 0 if none was.
    #[serde(default, skip_serializing_if = "crate::wire::is_default")]
    pub online: u32,
    /// The seq of the event that turned on end-to-end encryption.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_since: Option<u64>,
}

/// The state of an active room as of the last of `events`, which its previous owner sends during a handover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomSnapshot {
    pub kind: RoomKind,
    pub settings: RoomSettings,
    /// Each member with the role and the seq of the event that set it.
    pub members: Vec<(UserId, Role, u64)>,
    /// The room's newest events, without gaps.
    pub events: Vec<Event>,
}

/// How far a user has read a room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadMarker {
    pub seq: u64,
    pub ordinal: u64,
    /// The highest seq that reached one of the user's devices.
    pub delivered: u64,
}

/// A room as the session of one of its members knows it. Empty fields are omitted so that 10,000 rooms fit in one link frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionRoom {
    pub room: RoomId,
    pub role: Role,
    /// The seq of the event that set the role, or 0 if unknown.
    #[serde(default, skip_serializing_if = "crate::wire::is_default")]
    pub since: u64,
    /// The user's read marker.
    #[serde(rename = "mark")]
    pub marker: ReadMarker,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread_from: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<u64>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub draft: String,
}

/// A user's draft and "mark as unread" position in a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DraftState {
    pub text: String,
    pub unread_from: Option<u64>,
}

/// The state that only the user's session changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserState {
    /// The presence status that the user chose.
    #[serde(rename = "chosen")]
    pub chosen_status: Status,
    /// Read markers, by room.
    #[serde(rename = "marks")]
    pub read_markers: Vec<(RoomId, ReadMarker)>,
    /// Drafts and unread flags, by room.
    #[serde(rename = "left")]
    pub drafts: Vec<(RoomId, DraftState)>,
}

/// The part of a session's state that comes from room owners' notifications.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomUpdates {
    /// Each room with the user's role and the seq of the event that set it.
    pub roles: Vec<(RoomId, Role, u64)>,
    /// The seqs of unread mentions, by room.
    pub mentions: Vec<(RoomId, Vec<u64>)>,
}

/// The state of a session when it passivated or moved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionSnapshot {
    #[serde(rename = "personal")]
    pub user_state: UserState,
    /// Memberships and mentions. `None` if they may be stale and must be read from the store.
    #[serde(rename = "told", default, skip_serializing_if = "Option::is_none")]
    pub room_updates: Option<RoomUpdates>,
}
