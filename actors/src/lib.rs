//! Slots, rooms and sessions: pure cores, the ractor actors that drive them, and the node's directory and subscribers. This crate has no
//! knowledge of sockets, HTTP, database drivers or node discovery.
//!
//! Imports point down this list: `node`, `remote`, `connect`, `slot`, `room`, `session`, `delivery`, `recovery`, `projector`,
//! `confirmations`, `history`, `env`, `routing`, `journal`, `limits`, `restrictions`, `config`, `telemetry`, `error`, `work`, `tick`,
//! `clock`.

pub mod clock;
pub mod config;
pub mod confirmations;
mod connect;
mod delivery;
pub mod env;
pub mod error;
pub mod history;
pub mod journal;
mod limits;
pub mod node;
pub mod projector;
pub mod recovery;
pub mod remote;
pub mod restrictions;
pub mod room;
pub mod routing;
pub mod session;
pub mod slot;
mod telemetry;
pub mod tick;
pub mod work;

pub use clock::now_ms;
pub use config::Config;
pub use delivery::{ViewerRequest, subscribers, worker_queue};
pub use error::Error;
pub use history::canonical_emoji;
pub use history::{PageQuery, Pinned, View};
pub use journal::{BatchListener, CommitListener, Commits};
pub use limits::shed::Class;
pub use node::{ClusterContext, ConnectRequest, Load, NEW_ROOM, Node, NodeMetrics};
pub use telemetry::trace;
pub use {node::Submission, room::reply::Destination};
