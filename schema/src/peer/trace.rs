//! Message traces: the steps that each node records for a traced message. Traces hold IDs and times, never content or names.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::id::{Cmid, RoomId, UserId};

/// Identifies the message whose trace is wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TraceQuery {
    /// By its client message ID.
    Id { cmid: Cmid },
    /// By its position in a room.
    Place { room: RoomId, seq: u64 },
}

/// The room or user whose messages are to be traced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TraceTarget {
    Room(RoomId),
    User(UserId),
}

/// Tells the next node to trace a message even though it is not sampled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TracedMessage {
    pub cmid: Cmid,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<Parent>,
}

/// The caller's span that a request belongs to (W3C Trace Context, `traceparent`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parent {
    pub trace: Uuid,
    pub span: u64,
}

/// The steps that one node recorded for one message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trace {
    pub cmid: Cmid,
    pub room: RoomId,
    pub user: UserId,
    /// Set once the room has admitted the message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<Parent>,
    /// In recording order.
    pub steps: Vec<TraceStep>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceStep {
    /// Microseconds since the Unix epoch, by the recording node's clock.
    pub at_us: u64,
    pub step: Step,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// The entry node received the request from a client.
    Received {},
    /// The entry node forwarded the request to the room's owner, node `to`.
    #[serde(rename = "passed")]
    Forwarded { to: u64 },
    /// The room's owner received the request from node `from`.
    #[serde(rename = "taken")]
    ReceivedByOwner { from: u64 },
    /// The room assigned the seq.
    Admitted {},
    /// The slot started to append the event, in a block of `events` events.
    Appending { events: u32 },
    /// The store confirmed the append.
    Durable {},
    /// The event was broadcast on this node and sent to the remote subscribers `nodes`.
    #[serde(rename = "shown")]
    Broadcast { nodes: Vec<u64> },
    /// The sender got its response. `refused` is the error code if the request was rejected.
    #[serde(rename = "answered")]
    Responded {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        refused: Option<crate::ErrorCode>,
    },
    /// I/O worker `worker` wrote the event to `connections` connections; `waiting` still have it in their outbox. `users` lists the first.
    Written {
        #[serde(rename = "lot")]
        worker: u16,
        connections: u32,
        waiting: u32,
        users: Vec<UserId>,
    },
    /// The user's read marker reached or passed the event.
    Read { user: UserId },
}
