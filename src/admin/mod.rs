//! What an operator may ask of a node: over the admin port (probes, metrics, log level) and, as orders of the command
//! line, over a Unix socket that only the node's own user can open.

pub mod api_keys;
mod audit;
pub(crate) mod canary;
pub mod client;
pub mod cluster;
pub mod desk;
pub mod import;
pub mod observe;
pub mod order;
mod people;
pub mod plan;
pub mod port;
pub mod socket;
pub mod transfer;

pub use crate::telemetry::metrics;
pub use desk::{Carry, Desk};
pub use order::{Answer, Order, Refused};
