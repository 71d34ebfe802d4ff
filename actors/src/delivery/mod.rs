//! Fan-out to connections: room subscriptions, presence and ephemeral events.

mod last_seen;
mod notices;
pub mod presence;
pub mod relay;
mod room_sets;
pub mod rpc;
mod service;
pub mod subscribers;
mod topics;
pub mod worker_queue;

pub use service::{Delivery, room_state, unavailable};
