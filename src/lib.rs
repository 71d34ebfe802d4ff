//! The server as a library. The binary (`main.rs`) only calls it; tests start the same parts in their own process.
//!
//! Imports point one way: `cli` > `app` > `admin` > `http` > `edge` > `config` > `auth`, `before_send`, `telemetry`.

pub mod admin;
pub mod app;
pub mod auth;
pub mod backup;
mod before_send;
pub mod cli;
pub mod config;
#[rustfmt::skip]
mod deprecated;
pub mod edge;
pub mod http;
pub mod telemetry;

pub use crate::deprecated::root::*;
