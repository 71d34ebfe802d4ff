//! Every byte that outlives its writer: what clients and nodes say, what the journal holds, what is stored.
//! No async, no IO, no clock. A type that goes over a wire or to a disk is defined here, once.

pub mod authz;
pub mod block;
pub mod ciphertext;
pub mod client;
pub mod code;
pub mod content;
pub mod cql;
pub mod emoji;
pub mod event;
pub mod fate;
pub mod fold;
pub mod id;
mod kind;
pub mod level;
pub mod limits;
pub mod mention;
pub mod peer;
pub mod placeholder;
pub mod record;
pub mod rest;
pub mod routes;
pub mod server;
pub mod wire;

pub use client::ClientEvent;
pub use code::{CloseCode, ErrorCode};
pub use event::{Event, EventBody, Role, RoomKind, RoomSettings};
pub use id::{
    Cmid, ConnectionId, DeviceId, DocumentId, FileId, InstallationId, IntegrationId, InviteId, JobId, LoginId, RoomId, SlotId, UserId,
};
pub use server::ServerEvent;
