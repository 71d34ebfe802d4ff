//! Request and response bodies for the server API, webhooks and bots.

mod bots;
mod manage;
mod server_api;
mod streams;
mod webhooks;

pub use bots::*;
pub use manage::*;
pub use server_api::*;
pub use streams::*;
pub use webhooks::*;
