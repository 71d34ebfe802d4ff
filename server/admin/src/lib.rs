//! Operator interfaces: the admin port (probes, metrics, log level) and the CLI's Unix socket, which only the node's own user can open.

pub mod api_keys;
mod audit;
pub mod canary;
pub mod client;
pub mod cluster;
pub mod command;
pub mod handler;
pub mod import;
pub mod maintenance;
pub mod observe;
pub mod plan;
pub mod port;
mod repair;
pub mod socket;
pub mod transfer;
mod users;

pub use command::{AdminCommand, AdminResponse, Refused};
pub use handler::{AdminHandler, ExecuteCommand};
