//! Outgoing webhooks and the before-send hook.
//!
//! Each webhook is a change feed consumer with its own cursors and workers. Room history is its queue, so a dead endpoint uses no
//! storage and delays no other endpoint. Events that no room stores are [`Notices`].

mod batch;
mod before_send;
mod coverage;
mod dead_letters;
mod delivery;
mod gate;
mod log;
mod manage;
mod notices;
mod replay;
mod subscriber;
mod supervisor;

use std::sync::Arc;

use schema::Event;
use schema::record::Restored;
use tokio::sync::OnceCell;

pub use before_send::{BeforeSend, Verdict};
pub use gate::Gate;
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
    log: Arc<log::DeliveryLog>,
    replays: Queue,
    dead_letter_replays: Queue,
    notices: Notices,
    is_internal: fn(&Event) -> bool,
    /// Read on first use. It never changes while a node runs.
    restored: Arc<OnceCell<Option<Restored>>>,
}

impl Webhooks {
    pub fn new(registry: Registry, outbound: Outbound, data: AppData) -> Self {
        let [replays, dead_letter_replays] =
            ["webhook_replays", "webhook_dead_letters"].map(|name| Queue::new(registry.host.clone(), name));
        let notices = Notices::new(registry.clone());
        dead_letters::added().increment(0);
        Self {
            registry,
            outbound,
            data,
            log: Arc::default(),
            replays,
            dead_letter_replays,
            notices,
            restored: Arc::default(),
            is_internal: |_| false,
        }
    }

    /// Keeps the server's own traffic from every webhook.
    pub fn without(self, is_internal: fn(&Event) -> bool) -> Self {
        Self { is_internal, ..self }
    }
}
