//! Outgoing webhooks and the before-send hook.
//!
//! Each webhook is a change feed consumer with its own cursors and workers. Room history is its queue, so a dead endpoint uses no
//! storage and delays no other endpoint. Events that no room stores are [`Notices`].

mod before_send;
mod coverage;
mod delivery;
mod log;
mod manage;
mod notices;
mod replay;
mod subscriber;
mod supervisor;

pub use before_send::{BeforeSend, Verdict};
pub use notices::{AccountChange, Notices};

use crate::integrations::Registry;
use crate::jobs::Queue;
use crate::outbound::Outbound;
use crate::server_api::AppData;

#[derive(Clone)]
pub struct Webhooks {
    registry: Registry,
    outbound: Outbound,
    data: AppData,
    log: std::sync::Arc<log::DeliveryLog>,
    replays: Queue,
    notices: Notices,
}

impl Webhooks {
    pub fn new(registry: Registry, outbound: Outbound, data: AppData) -> Self {
        let replays = Queue::new(registry.host.clone(), "webhook_replays");
        Self { notices: Notices::new(registry.clone()), registry, outbound, data, log: Default::default(), replays }
    }
}
