//! The one definition of every wire and storage format: client and peer messages, journal blocks and records. No async, I/O or clock.

pub mod access;
pub mod authz;
pub mod block;
pub mod ciphertext;
pub mod client;
pub mod code;
pub mod content;
pub mod cql;
pub mod draft;
pub mod emoji;
pub mod error;
pub mod event;
pub mod fate;
pub mod fold;
pub mod future;
pub mod hash;
pub mod heartbeat;
pub mod id;
mod kind;
pub mod level;
pub mod limits;
pub mod mention;
pub mod peer;
pub mod placeholder;
pub mod record;
pub mod rest;
pub mod resume;
pub mod routes;
pub mod server;
pub mod snapshot;
pub mod timing;
pub mod viewer;
pub mod wire;

pub use client::ClientEvent;
pub use code::{CloseCode, ErrorCode};
pub use event::{Event, EventBody, Role, RoomKind, RoomSettings};
pub use id::{
    Cmid, ConnectionId, DeviceId, DocumentId, FileId, InstallationId, IntegrationId, InviteId, JobId, LoginId, RoomId, SlotId, UserId,
};
pub use server::ServerEvent;
