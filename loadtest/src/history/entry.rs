//! The lines of a history.

use schema::client::Resume;
use schema::wire::to_msgpack;
use schema::{ClientEvent, Cmid, DeviceId, ErrorCode, Event, EventBody, RoomId, UserId};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// An entry with its time, in microseconds on the run's clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line(pub u64, pub Entry);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Entry {
    /// The following entries belong to this device.
    Client {
        user: UserId,
        device: DeviceId,
    },
    /// A hello is about to be sent, with the device's last seq of each room.
    Hello {
        resume: Vec<Resume>,
    },
    /// The response to the hello, with the rooms' heads.
    Ready {
        heads: Vec<Resume>,
    },
    /// An ordered request is about to be sent, for the first time or again.
    Sent {
        request: ClientEvent,
    },
    /// `seq` is `None` if the request changed nothing.
    Acked {
        room: RoomId,
        cmid: Cmid,
        seq: Option<u64>,
    },
    /// A permanent refusal.
    Refused {
        room: RoomId,
        cmid: Cmid,
        code: ErrorCode,
    },
    /// A temporary refusal. The request will be resent.
    #[serde(rename = "put_off")]
    Deferred {
        room: RoomId,
        cmid: Cmid,
        code: ErrorCode,
    },
    /// The node pushed an event.
    Delivered {
        room: RoomId,
        #[serde(rename = "seen")]
        event: ObservedEvent,
    },
    /// The node announced a room that the device's user joined or rejoined.
    Joined {
        room: RoomId,
        head: u64,
    },
    Gap {
        room: RoomId,
        from: u64,
        to: u64,
    },
    Behind {
        room: RoomId,
        head: u64,
    },
    /// A history page requested at time `requested`. `fill` is set if it was requested to fill a gap.
    Page {
        room: RoomId,
        #[serde(rename = "asked")]
        requested: u64,
        fill: bool,
        from: u64,
        to: u64,
        head: u64,
        #[serde(rename = "seen")]
        events: Vec<ObservedEvent>,
    },
    /// The node confirmed that the event at `seq` is erased.
    Erased {
        room: RoomId,
        seq: u64,
    },
    /// The connection was lost.
    Lost {},
    /// The device's last entry: its unanswered requests, and its last seq of each room that it is still in.
    End {
        unknown: Vec<RequestKey>,
        have: Vec<Resume>,
    },
    /// The harness plans to inject this fault `times` times.
    Plan {
        fault: String,
        times: u32,
    },
    Fault {
        fault: String,
    },
    /// The room's final log from the history API, from seq 1 to its head. Events up to `base` predate the run.
    Final {
        room: RoomId,
        base: u64,
        head: u64,
        events: Vec<Event>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RequestKey {
    pub room: RoomId,
    pub cmid: Cmid,
}

/// An event as a device observed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedEvent {
    pub seq: u64,
    pub cmid: Cmid,
    pub user: UserId,
    /// A hash of everything that must be identical for all observers.
    pub digest: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub erased: bool,
}

impl ObservedEvent {
    pub fn of(event: &Event) -> Self {
        Self {
            seq: event.seq,
            cmid: event.cmid,
            user: event.user,
            digest: xxh3_64(&to_msgpack(event)),
            erased: event.body == EventBody::Erased,
        }
    }
}
