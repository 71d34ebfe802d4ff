//! Product features, one folder each, on a shared [`platform`]. A feature reaches the core only through [`Host`], reacts to committed
//! events through the [`feed`], and defers work through [`jobs`].

pub mod assistant;
pub mod audit;
pub mod bots;
pub mod calls;
pub mod commands;
pub mod documents;
pub mod e2ee;
pub mod engagement;
pub mod files;
pub mod inbox;
pub mod integrations;
pub mod later;
pub mod mail;
pub mod moderation;
pub mod notify;
pub mod offboarding;
pub mod people;
pub mod platform;
pub mod previews;
pub mod privacy;
pub mod push;
pub mod retention;
pub mod room_list;
pub mod search;
pub mod sections;
pub mod server_api;
pub mod sharing;
pub mod streams;
pub mod tenants;
pub mod threads;
pub mod transfer;
pub mod viewers;
pub mod webhooks;
pub mod workspaces;

use futures_util::FutureExt;
pub use platform::cmid::derive_cmid;
pub use platform::host::{Caller, Host, Listing, RoomService, now_ms};
pub use platform::{feed, jobs, outbound, task};

/// Starts the background work that needs no configuration. It stops when the returned tasks are dropped.
pub fn start(host: &Host) -> tokio::task::JoinSet<()> {
    let mut tasks = tokio::task::JoinSet::new();
    tasks.spawn(feed::run(host.clone(), workspaces::Cascade::new(host.clone()), feed::Limits::default()).boxed());
    tasks.spawn(people::changes::run(host.clone()).boxed());
    tasks
}
