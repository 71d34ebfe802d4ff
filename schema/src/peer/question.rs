//! Questions: answered once, or not at all. Except for `Rpc`, they change nothing that asking again would not.

use serde::{Deserialize, Serialize};

use super::trace::{Trace, Which, Whose};
use super::{Known, OwnRoom, RoomView};
use crate::event::{Event, Role};
use crate::id::{ConnectionId, LoginId, RoomId, SlotId, UserId};
use crate::server::{Refusal, UserStatus};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Question {
    /// To a room's owner: its events above the slot's watermark, those above `after`. What history has besides, everybody can read.
    /// `sure`: not before the store has said that the room is still theirs.
    Tail {
        room: RoomId,
        after: u64,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        sure: bool,
    },
    /// To a room's owner: the room as you show it to those who are there.
    View { room: RoomId },
    /// To a room's owner: how far its members have read that did so lately. Of the others everybody can read it.
    Receipts { room: RoomId },
    /// To whoever had a slot before: what you know of it.
    HandOver { slot: SlotId },
    /// To whoever had people's sessions before, by this grant: what those knew.
    Sessions { slot: SlotId, grant: u64 },
    /// To everybody: what your slots' tails say about the rooms of this user, and of others who came at the same time.
    Memberships {
        user: UserId,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        others: Vec<UserId>,
    },
    /// To a user's home: this connection is theirs, here; the answer are their rooms. `again`: it has them already, and what they have
    /// read or left there may be missing.
    Attach {
        user: UserId,
        connection: ConnectionId,
        login: LoginId,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        again: bool,
    },
    /// To a user's home: their rooms.
    Rooms { user: UserId },
    /// To the home of `users`: how they are, for somebody who is in these rooms.
    Presence { user: UserId, rooms: Vec<RoomId>, users: Vec<UserId> },
    /// What you noted of this message.
    Trace { message: Which },
    /// The newest messages of which you noted anything, so many at the most.
    Traces { max: u16 },
    /// Follow what is said there, or by them, for so long.
    Follow { whose: Whose, for_s: u32 },
    /// How you are, for an operator: your metrics of these names, and the rooms where most is said.
    Figures { names: Vec<String> },
    /// To a room's owner: run a feature's request.
    Rpc { request: RoomRpc },
    /// To a user's session owner, from feature level 1: the user's membership changes in the tails of all slots. The answer is `Memberships`.
    RecentMemberships { user: UserId },
}

/// A request to a service on the room's owner node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomRpc {
    pub room: RoomId,
    pub user: UserId,
    pub from_client: bool,
    pub service: String,
    /// JSON text.
    pub data: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// `more`: it went on, and did not fit. `head`: how far the room was shown, where the owner shows it to anybody.
    Tail {
        events: Vec<Event>,
        more: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        head: Option<u64>,
    },
    View {
        view: RoomView,
    },
    /// Each with seq, and up to where it was delivered.
    Receipts {
        receipts: Vec<(UserId, u64, u64)>,
    },
    /// The newest block of its journal that was known there, and how far rooms were behind that one: those that most was heard of.
    /// `watermark`: up to this block the slot is in the projections, as whoever had it until now knows.
    HandOver {
        block: u64,
        heads: Vec<(RoomId, u64)>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        watermark: Option<u64>,
    },
    /// Of those who are here, or did something lately, as many as fit.
    /// `awaited_ms`: for so long people of this slot had time to come, after a home before yours was lost with their connections.
    Sessions {
        sessions: Vec<(UserId, Known)>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        awaited_ms: Option<u64>,
    },
    /// Room, role (none: left), and the seq that said so. `served`: the slots whose tails said it, a bit each, the lowest in the lowest
    /// bit of the first word; none: all that the table gives you. `others`: the same of each of those, in their order; of whom it is not said,
    /// it is asked again.
    Memberships {
        changes: Vec<(RoomId, Option<Role>, u64)>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        served: Option<Vec<u64>>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        others: Vec<Vec<(RoomId, Option<Role>, u64)>>,
        /// By this table, all of whom they say anything and whose home you are.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        named: Option<(u64, Vec<UserId>)>,
    },
    Rooms {
        rooms: Vec<OwnRoom>,
    },
    Presence {
        users: Vec<UserStatus>,
    },
    Trace {
        trace: Option<Trace>,
    },
    Traces {
        traces: Vec<Trace>,
    },
    Follows,
    /// Each the sum over its labels; a room with its messages of the last ten seconds.
    Figures {
        figures: Vec<(String, f64)>,
        rooms: Vec<(RoomId, u32)>,
    },
    /// Somebody else has it, by the newer table that the link carries.
    Elsewhere,
    /// Not now.
    Unavailable,
    Rpc {
        data: String,
    },
    RpcFailed {
        refusal: Refusal,
    },
}
