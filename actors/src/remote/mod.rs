//! Inbound peer messages and RPCs, and resynchronisation after a link or the slot table changes.

mod dispatch;
mod early;
mod maintenance;
mod messages;
mod reattach;
mod repairs;
mod rescan;
mod resubscriptions;
mod resync;
mod rpc;
mod subscribe_requests;
mod table_diff;

use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use schema::peer::{FallbackRequest, FallbackResponse, PeerResponse};
use schema::{LoginId, UserId};

use crate::clock::now_ms;
use crate::confirmations::Confirmations;
use crate::connect::Connector;
use crate::delivery::Delivery;
use crate::delivery::presence::Presence;
use crate::delivery::relay::Relay;
use crate::delivery::subscribers::Subscribers;
use crate::env::NodeEnv;
use crate::history::Reader;
use crate::journal::Tails;
use crate::room::Rooms;
use crate::routing::PeerReceiver;
use crate::session::Sessions;
use crate::telemetry::hot::HotRooms;
use early::EarlyMessages;
use rescan::Rescans;
pub(crate) use rescan::retry_confirmations;
use resubscriptions::Resubscriptions;
pub use resync::apply_table;
pub(crate) use resync::apply_table_yielding;
pub use rpc::serve_excerpt;
pub use rpc::serve_handover;
use subscribe_requests::InFlightSubscribes;
pub use table_diff::TableDiff;

const BUSIEST_ROOMS_MAX: usize = 10;

/// Called for a login that another node revoked.
pub type OnRevoked = Box<dyn Fn(LoginId) + Send + Sync>;

/// Returns each named metric, summed over its labels.
pub type OnMetrics = Box<dyn Fn(&[String]) -> Vec<(String, f64)> + Send + Sync>;

/// Runs a request on the HTTP fallback's stream with this ID.
type OnFallback = Box<dyn Fn(String, FallbackRequest) -> BoxFuture<'static, FallbackResponse> + Send + Sync>;

/// Handles what other nodes send.
pub struct Inbound {
    pub env: Arc<NodeEnv>,
    pub tails: Arc<Tails>,
    pub confirmations: Arc<Confirmations>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub presence: Arc<Presence>,
    pub relay: Arc<Relay>,
    pub hot: Arc<Mutex<HotRooms>>,
    pub delivery: Arc<Delivery>,
    pub sessions: Arc<Sessions>,
    pub rooms: Arc<Rooms>,
    pub connector: Arc<Connector>,
    pub early: EarlyMessages,
    pub subscribes: InFlightSubscribes,
    pub resubscriptions: Resubscriptions,
    pub rescans: Rescans,
    /// Held while a peer's state is dropped, so that its `Begin`, and what it renews afterwards, wait until that is done.
    pub link_changes: Mutex<()>,
    pub on_revoked: OnceLock<OnRevoked>,
    pub on_metrics: OnceLock<OnMetrics>,
    pub on_report: OnceLock<Box<dyn Fn() -> String + Send + Sync>>,
    pub(crate) on_fallback: OnceLock<OnFallback>,
}

impl Inbound {
    /// Handles the messages that arrived during start-up, and all later ones.
    pub fn start(self: &Arc<Self>) {
        let handler: Arc<dyn PeerReceiver> = self.clone();
        self.env.peers.start(&handler);
        maintenance::spawn(self);
    }
    pub(crate) fn handle_revoked(&self, user: UserId, login: LoginId) {
        if let Some(callback) = self.on_revoked.get() {
            callback(login);
        }
        self.delivery.close_login(user, login);
    }
    pub(crate) fn metrics_response(&self, names: &[String]) -> PeerResponse {
        let values = self.on_metrics.get().map_or_else(Vec::new, |read| read(names));
        PeerResponse::Metrics { metrics: values, rooms: self.hot.lock().top(BUSIEST_ROOMS_MAX, now_ms()) }
    }
}
