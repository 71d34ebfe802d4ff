//! Request and response bodies for the server API, webhooks and bots.

mod bots;
mod manage;
mod message_batch;
mod server_api;
mod streams;
mod webhooks;

pub use bots::*;
pub use manage::*;
pub use message_batch::*;
pub use server_api::*;
pub use streams::*;
pub use webhooks::*;
