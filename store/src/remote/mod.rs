//! The store process: one process serves a store, usually the embedded one, over TCP, and every node uses it as its `Journal` and
//! `Records`. A cluster can thus run without a database, with the store process as its single point of failure.
//!
//! ```text
//! client.rs      the traits as remote calls     call.rs       pure: conversion to and from wire types; validation
//! core.rs        pure: queued and in-flight calls, and their outcome when the connection is lost
//! connection.rs  maintains one connection       handshake.rs  version and shared secret     tls.rs  TLS between machines
//! server.rs      serves any store               frame.rs, codec.rs   pure: the wire format
//! ```
//!
//! Calls are pipelined and complete in any order. As with every backend, a caller that needs an order must await the first response.
//! Concurrent calls may take effect in either order, or late; fencing makes that harmless.
//!
//! Invariant: a write that was sent but got no response is `Unknown`. This module never treats it as failed and never resends it: the
//! caller retries the identical call and interprets the result. A read is resent until its deadline.
//!
//! **Epochs.** The store process issues none. An owner's epoch is `grant << 16 | activation`, and in a cluster the Raft log puts each
//! slot's grant in the ownership table (`cluster::Ring::placement(slot).grant`). If the owner with the newest grant gets `Fenced::Stale {
//! epoch }`, the data has seen higher grants, for example after a cluster rebuild or a restore. The cluster then raises that slot's grant
//! above `epoch >> 16`. A standalone node uses `Journal::grant`, which is unique among all processes that ever used this data
//! (`../grant.rs`).

mod call;
mod client;
mod codec;
mod connection;
mod core;
mod frame;
pub(crate) mod handshake;
mod metrics;
mod outdated_nodes;
mod secret;
mod server;
#[cfg(test)]
mod tests;
mod tls;

pub use self::client::{Remote, RemoteConfig};
pub use self::codec::{Decoder, FrameError, encode};
pub use self::core::Limits;
pub use self::frame::{
    Call, Expected, Failure, FoundRow, Frame, NumberedBlock, Refusal, Response, RowKey, RowWrite, VersionRange, Welcome,
};
pub use self::secret::{SECRET_BYTES_MIN, Secret};
pub use self::server::check;
pub use self::server::{Server, ServerConfig};
pub use self::tls::{Acceptor, is_loopback};
pub use outdated_nodes::{check_after_opening, check_before_opening};
