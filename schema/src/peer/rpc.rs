//! RPCs between nodes. A request gets at most one response. All requests except `Rpc` are idempotent.

use serde::{Deserialize, Serialize};

use super::trace::{Trace, TraceQuery, TraceTarget};
use super::{FallbackRequest, FallbackResponse, JoinedRoom, RoomJoin, RoomView, SessionRoom, SessionSnapshot};
use crate::error::ErrorEvent;
use crate::event::{Event, Role};
use crate::id::{ConnectionId, LoginId, RoomId, SlotId, UserId};
use crate::server::UserStatus;

/// An RPC request. The response is the [`PeerResponse`] variant of the same name unless stated otherwise, or `NotOwner` or `Unavailable`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PeerRequest {
    /// To a room's owner: returns the room's unprojected events with a seq above `after`. Any node can read older events from history.
    Tail {
        room: RoomId,
        after: u64,
        /// The owner must confirm its ownership with the store after this request arrives, instead of relying on a recent confirmation.
        #[serde(rename = "sure", default, skip_serializing_if = "std::ops::Not::not")]
        must_confirm: bool,
    },
    /// Like `Tail`, from feature level 2. The response, `Tail`, may omit messages without mentions whose seq is outside the half-open range
    /// `messages`, except for the tail's first and last event.
    TailExcerpt {
        room: RoomId,
        after: u64,
        #[serde(rename = "sure")]
        must_confirm: bool,
        messages: (u64, u64),
    },
    /// To a room's owner: returns the room's summary as last broadcast to its subscribers.
    View { room: RoomId },
    /// To a room's owner: returns the recent read receipts. Any node can read older ones from the store.
    Receipts { room: RoomId },
    /// From a slot's new owner to its previous owner: returns the watermark and room heads.
    HandOver { slot: SlotId },
    /// From a slot's new owner to its previous owner, which held it under `grant`: returns the cached state of the slot's sessions.
    Sessions { slot: SlotId, grant: u64 },
    /// To any slot owner: returns the user's membership changes in the tails of the recipient's slots.
    Memberships {
        user: UserId,
        /// Further users whose lookups are batched into this request.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        others: Vec<UserId>,
    },
    /// To a user's session owner: attaches a connection on the sending node to the session. The response is `Rooms`.
    Attach {
        user: UserId,
        connection: ConnectionId,
        login: LoginId,
        /// The connection is reattaching and already has its rooms, so the response may omit read markers and drafts.
        #[serde(rename = "again", default, skip_serializing_if = "std::ops::Not::not")]
        is_reattach: bool,
    },
    /// To a user's session owner, from feature level 2: continues a `RoomsPart` that ended with the room `after`. The response is `Rooms`.
    RoomsAfter { user: UserId, after: RoomId },
    /// To the owner of `rooms`, from feature level 2: returns their latest activity.
    Activity { rooms: Vec<RoomId> },
    /// To a user's session owner: returns the user's rooms.
    Rooms { user: UserId },
    /// To the session owner of `users`: returns their presence as visible to `user`, who is a member of `rooms`.
    Presence { user: UserId, rooms: Vec<RoomId>, users: Vec<UserId> },
    /// To any node: returns its trace of the message.
    Trace { message: TraceQuery },
    /// To any node: returns its newest traces, at most `max`.
    Traces { max: u16 },
    /// To any node: traces all messages of the room or user `target` for the next `duration_s` seconds. The response is `TracingStarted`.
    #[serde(rename = "follow")]
    StartTracing {
        #[serde(rename = "whose")]
        target: TraceTarget,
        #[serde(rename = "for_s")]
        duration_s: u32,
    },
    /// To any node: returns the metrics with these names and the busiest rooms, for operators.
    #[serde(rename = "figures")]
    Metrics { names: Vec<String> },
    /// To a room's owner: runs a feature's request. The response is `Rpc` or `RpcFailed`.
    Rpc { request: RoomRpc },
    /// To a user's session owner, from feature level 1: returns, as `Memberships`, the user's membership changes in all slots' tails.
    RecentMemberships { user: UserId },
    /// To any node, from feature level 2: returns its health, backlogs and recent load, for operators.
    NodeReport {},
    /// To the owner of `rooms`: returns what a connection needs to join each of them, and subscribes the sender where it asks for that.
    Join { rooms: Vec<RoomJoin> },
    /// To a session owner: these membership changes, each with its seq, are leaving the caller's tails. The recipient rereads the room
    /// list of each user whose notification it has not received. `slots` are session slots with more changes than the caller could list.
    ConfirmChanges { changes: Vec<(UserId, RoomId, u64)>, slots: Vec<SlotId> },
    /// To the node that holds a stream of the HTTP fallback, from feature level 4. The sender has checked the client's secret.
    Fallback { stream: String, request: FallbackRequest },
    /// To a user's session owner, from feature level 5: like `Rooms`, for those of `rooms` that the user is in.
    RoomsAmong { user: UserId, rooms: Vec<RoomId> },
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

/// The response to a [`PeerRequest`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PeerResponse {
    /// A page of a room's unprojected events, in order.
    Tail {
        events: Vec<Event>,
        /// Further events did not fit in this response.
        more: bool,
        /// The room's broadcast head, if the owner is broadcasting the room to any subscriber.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        head: Option<u64>,
    },
    View {
        view: RoomView,
    },
    /// Recent receipts, each as (user, read seq, delivered seq).
    Receipts {
        receipts: Vec<(UserId, u64, u64)>,
    },
    /// What a slot's previous owner knows about its journal.
    HandOver {
        /// The newest block that the previous owner knows.
        block: u64,
        /// The heads of the most active rooms as of `block`.
        heads: Vec<(RoomId, u64)>,
        /// The last projected block. Set only if the responder owned the slot until recently.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        watermark: Option<u64>,
    },
    /// The cached sessions of a slot's connected or recently active users, as many as fit in one frame.
    Sessions {
        sessions: Vec<(UserId, SessionSnapshot)>,
        /// Set if an earlier session owner was lost, possibly with its users' connections: how long the users have had to reconnect.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        awaited_ms: Option<u64>,
    },
    /// Membership changes that are not projected yet.
    Memberships {
        /// The changes of the request's `user`, each as (room, role, seq). A role of `None` means that the user left.
        changes: Vec<(RoomId, Option<Role>, u64)>,
        /// A bitmap of the slots whose tails were consulted; slot 0 is the lowest bit of the first element. `None`: all slots that the
        /// table assigns to the responder.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        served: Option<Vec<u64>>,
        /// The changes of the request's `others`, in the same order. If the list is shorter, the caller asks again for the rest.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        others: Vec<Vec<(RoomId, Option<Role>, u64)>>,
        /// A table version, and all users with changes in the responder's tails whose sessions the caller owns under that table. The caller
        /// can skip this RPC for other users. `None`: no complete list is available.
        #[serde(rename = "named", default, skip_serializing_if = "Option::is_none")]
        changed_users: Option<(u64, Vec<UserId>)>,
    },
    /// Each requested room's head, ordinal and time of its latest event. `None`: the responder does not serve the room.
    Activity {
        rooms: Vec<Option<(u64, u64, u64)>>,
    },
    /// Replaces `Rooms` if the list exceeds one frame: its first rooms in ID order. `RoomsAfter` fetches the rest.
    RoomsPart {
        rooms: Vec<SessionRoom>,
    },
    /// The user's rooms, in response to `Attach` or `Rooms`.
    Rooms {
        rooms: Vec<SessionRoom>,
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
    /// Acknowledges `StartTracing`: tracing has started.
    #[serde(rename = "follows")]
    TracingStarted,
    /// The responder's metrics.
    #[serde(rename = "figures")]
    Metrics {
        /// Metrics by name, each summed over its labels.
        #[serde(rename = "figures")]
        metrics: Vec<(String, f64)>,
        /// The busiest rooms, each with its number of events in the last ten seconds.
        rooms: Vec<(RoomId, u32)>,
    },
    /// The response to `NodeReport`, as JSON. It is empty while the node starts.
    NodeReport {
        json: String,
    },
    /// The responder does not serve the room, session or slot. The link carries its table version, which may be newer than the caller's.
    #[serde(rename = "elsewhere")]
    NotOwner,
    /// A temporary failure.
    Unavailable,
    /// The result of a feature's request, as JSON text.
    Rpc {
        data: String,
    },
    /// A feature's request was rejected.
    RpcFailed {
        refusal: ErrorEvent,
    },
    /// In the order of the request. `None`: the room is not ready here. If the list is shorter, the caller asks again for the rest.
    Join {
        rooms: Vec<Option<JoinedRoom>>,
    },
    /// The recipient has received, or will reread, every change.
    ConfirmChanges {},
    /// The result on the node that holds the stream.
    Fallback {
        response: FallbackResponse,
    },
}
