//! The interface between features and the core. Only this folder may name `actors`.

pub(crate) mod access;
mod clock;
mod cluster;
mod commands;
mod floor;
mod history;
mod labels;
mod listing;
mod notices;
mod on_behalf;
mod permitted;
mod rooms;
mod rpc;
mod tenancies;
mod users;
mod views;

use std::sync::Arc;

use actors::Node;
pub(crate) use actors::clock::TOLERANCE_MS as CLOCK_TOLERANCE_MS;
pub use actors::history::ReadPermit;
pub(crate) use actors::history::{SelectedMessages, empty_if_damaged};
pub(crate) use actors::node::RoomSelection;
pub(crate) use actors::projector::author_spans;
pub(crate) use actors::room::{reference_to, resolve_references};
pub(crate) use actors::work::Meter;
pub(crate) use actors::{BatchListener, CommitListener, Submission, View, canonical_emoji};
pub use actors::{now_ms, tick};
pub(crate) use commands::validate_content;
pub use listing::Listing;
pub(crate) use notices::{next_notice, take_revalidation};
pub(crate) use on_behalf::SLOW_MODE_SERVICE;
pub use rpc::{Caller, RoomService};
use store::Records;
use tokio::sync::{RwLock, RwLockReadGuard};

/// A node as features see it. Reads and commands work for rooms on any node.
///
/// A request reads messages and members through `room_for`, which takes the caller. The reads named `_unchecked` are for background work.
#[derive(Clone)]
pub struct Host {
    pub(crate) node: Node,
    views: Arc<views::Views>,
    labels: Arc<labels::Labels>,
    import_pauses: Arc<RwLock<()>>,
    pub(super) job_schedule: Arc<super::jobs::JobSchedule>,
    pub(super) feeds: Arc<super::feed::Members>,
    pub(crate) tenancies: Arc<tenancies::Tenancies>,
    pub(crate) listing: Arc<Listing>,
}

impl Host {
    pub fn new(node: Node) -> Self {
        let labels = Arc::new(labels::Labels::new(node.subscribe(labels::TOPIC), node.revalidations()));
        Self {
            node,
            labels,
            import_pauses: Arc::default(),
            views: Arc::new(views::Views::new()),
            job_schedule: Arc::default(),
            feeds: Arc::default(),
            tenancies: Arc::default(),
            listing: Arc::default(),
        }
    }

    #[must_use]
    pub fn with_listing(self, listing: Listing) -> Self {
        Self { listing: Arc::new(listing), ..self }
    }

    /// Under overload, waits for the tenth of each second in which deferred work may run.
    pub(crate) async fn yield_to_posts(&self) {
        let into_second_ms = now_ms() % 1_000;
        if into_second_ms >= 100 && self.node.is_overloaded() {
            tokio::time::sleep(std::time::Duration::from_millis(1_000 - into_second_ms)).await;
        }
    }

    /// Pauses this node's imports while a feed consumer waits. It would otherwise fall behind and read their events back from disk, which
    /// fills the store's cache.
    pub(crate) async fn pause_imports(&self) -> RwLockReadGuard<'_, ()> {
        self.import_pauses.read().await
    }

    pub(crate) async fn until_imports_may_run(&self) {
        drop(self.import_pauses.write().await);
    }

    pub fn records(&self) -> &dyn Records {
        &*self.node.env().records
    }
}
