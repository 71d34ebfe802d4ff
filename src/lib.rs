//! The server as a library. The binary (`main.rs`) only calls it; tests start the same parts in their own process.
//!
//! Imports point down this list: `cli`, `app`, `dispatch` and `control`, `storage`. The layers below them are the crates in `server/`,
//! which compile separately to limit the compiler's memory.

pub mod app;
pub mod cli;
pub mod control;
mod dispatch;
pub mod storage;
