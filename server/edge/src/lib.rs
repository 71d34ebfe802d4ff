//! Client connections: from `accept` through the handshake to an I/O worker, which serves a socket without a task of its own.
//!
//! This module knows frames, formats and limits, but not room rules, permissions or storage. Complete requests leave through a
//! `WorkerEventSink`, and output arrives through each worker's `WorkerQueue`.

mod accept;
pub(crate) mod addresses;
mod budget;
mod certificates;
mod coalesce;
mod cpu_use;
pub mod decode;
mod deliveries;
pub mod fallback;
pub mod frame;
pub mod handshake;
pub mod heartbeat;
mod keep_alive;
mod leases;
mod load;
mod metrics;
mod origin;
pub mod outbox;
pub mod parser;
mod peer;
mod quiet;
mod rate;
mod read_window;
mod recent;
mod refuse;
mod rooms;
mod signal_limit;
mod slab;
mod sweeps;
mod tick;
pub mod tls;
mod tls_stream;
mod users;
mod wake;
mod worker;
mod workers;

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;

use schema::client::{ClientEvent, Hello, Renew, Subscribe};
use schema::wire::Format;
use schema::{ConnectionId, RoomId, UserId};

pub use accept::{Listener, Secure};
pub use addresses::Addresses;
pub use budget::ConnectionBudget;
pub use certificates::{Certificates, Error as CertificateError};
pub use origin::Origins;
pub use peer::{Peer, TrustedProxies};
pub use users::Users;
pub use workers::{IoWorkers, Prepared, WorkerMode};

/// An event from an I/O worker to the actors. Every `Hello` must be answered with `WorkerCommand::InitialSync` or `WorkerCommand::Close`, and
/// every request that has an ID with exactly one response.
#[derive(Debug)]
pub enum WorkerEvent {
    Hello {
        connection: ConnectionId,
        format: Format,
        address: IpAddr,
        hello: Hello,
    },
    Event {
        connection: ConnectionId,
        user: UserId,
        format: Format,
        event: ClientEvent,
    },
    /// `user` is `None` on an anonymous connection.
    Renew {
        connection: ConnectionId,
        user: Option<UserId>,
        request: Renew,
    },
    /// The worker (`worker`) has dropped `count` of the subscriptions to the room for which it received a `Join`.
    Unsubscribed {
        room: RoomId,
        worker: u16,
        count: u32,
    },
    /// Sent once per `Hello`, with `user` set after the initial sync. Sent again if an initial sync arrives for a closed connection.
    Closed {
        connection: ConnectionId,
        user: Option<UserId>,
    },
    Viewer(ViewerEvent),
}

/// An event about the viewers of open rooms. `level` is the connection's protocol level.
#[derive(Debug)]
pub enum ViewerEvent {
    /// `user` is `None` on an anonymous connection. If this is its first message, a refusal must be followed by `WorkerCommand::Close`.
    Subscribe { connection: ConnectionId, user: Option<UserId>, level: u16, is_first: bool, request: Subscribe },
    /// A `history` or `messages` request for a room that the connection views, which authorises it.
    Read { connection: ConnectionId, user: Option<UserId>, level: u16, format: Format, event: ClientEvent },
    /// The number of the room's viewers on the worker has changed.
    Count { room: RoomId, worker: u16, change: i32 },
}

impl WorkerEvent {
    /// The I/O worker that sent it.
    pub fn worker(&self) -> u16 {
        match self {
            Self::Hello { connection, .. } | Self::Event { connection, .. } | Self::Closed { connection, .. } => connection.worker,
            Self::Renew { connection, .. } => connection.worker,
            Self::Viewer(ViewerEvent::Subscribe { connection, .. } | ViewerEvent::Read { connection, .. }) => connection.worker,
            Self::Unsubscribed { worker, .. } | Self::Viewer(ViewerEvent::Count { worker, .. }) => *worker,
        }
    }
}

/// Drains a worker's pending events, in order. Runs on an I/O worker thread and must not block. `hubbub::dispatch::event_sink` creates the
/// server's sink.
pub type WorkerEventSink = Arc<dyn Fn(&mut VecDeque<WorkerEvent>) + Send + Sync>;
