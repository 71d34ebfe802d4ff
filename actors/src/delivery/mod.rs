//! Fan-out to connections: room subscriptions, presence and ephemeral events.

mod last_seen;
mod member_run;
mod memberships;
mod notices;
pub mod presence;
mod receipts;
pub mod relay;
mod room_sets;
mod routed_receipts;
pub mod rpc;
mod service;
mod signal_queues;
mod signals;
pub(crate) mod stored_receipts;
pub mod subscribers;
mod topics;
mod viewers;
pub mod worker_queue;
pub(crate) mod write_buffer;

pub use service::{Delivery, unavailable};
pub use viewers::ViewerRequest;
