//! The server as a library. The binary (`main.rs`) only calls it; tests start the same parts in their own process.
//!
//! Imports point one way: `cli` > `app` > `admin` > `http` > `edge` > `config` > `auth`, `before_send`, `telemetry`.

pub mod admin;
pub mod app;
pub mod auth;
mod before_send;
pub mod cli;
pub mod config;
pub mod edge;
pub mod http;
pub mod telemetry;

// Released paths, kept for programs that use them. Code in this crate uses the full paths.
pub use self::admin::{import, observe, plan};
pub use self::app::{self as wiring, cluster, data, memory, store_process};
pub use self::config::limits;
pub use self::telemetry::{health, logs};
