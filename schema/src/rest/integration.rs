//! Request and response bodies for the server API, webhooks and bots.

mod bots;
mod server_api;
mod webhooks;

pub use bots::*;
pub use server_api::*;
pub use webhooks::*;
