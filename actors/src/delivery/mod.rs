//! Fan-out to connections: room subscriptions, presence and ephemeral events.

mod acquaintance;
mod last_seen;
mod notices;
pub mod outlet;
pub mod presence;
pub mod relay;
pub mod rpc;
mod service;
pub mod subscribers;
mod topics;

pub use service::{Delivery, room_state, unavailable};
