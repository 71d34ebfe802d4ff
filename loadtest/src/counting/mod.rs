//! The counting client, which holds many connections on one thread and parses as little as possible, so that it costs less than the
//! server that it measures. It still checks the order of every delivery.
//!
//! [`Clients`] drives the members of a benchmark's rooms on any server, and fails if a connection is lost. A scenario's viewers
//! reconnect instead. They share the sockets, the framing, the decoder and the order check.

pub(crate) mod adapter;
pub mod centrifugo;
mod clients;
mod connection;
mod counts;
pub mod cursor;
pub mod decoder;
pub mod hubbub;
mod ledger;
mod outbox;
mod room;
mod sockets;
pub mod text;
mod timer;

pub(crate) use clients::Arrival;
pub use clients::{Clients, STALL_TIMEOUT};
pub use connection::{Connection, Input, Stop, Transport};
pub use counts::Counts;
pub use ledger::Policy;
pub(crate) use ledger::UNTRACKED_ID;
pub use outbox::{IN_FLIGHT_MAX, WINDOW};
pub use room::Checksum;
pub(crate) use sockets::Sockets;
pub use timer::now_us;
