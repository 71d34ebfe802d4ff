//! Decides whether the node takes another WebSocket or fallback stream.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use hyper::HeaderMap;
use hyper::header::ORIGIN;
use schema::ErrorCode;

use super::Listener;
use crate::Peer;
use crate::addresses::{AddressPermit, SocketKind};

/// An error, and the detail that replaces its usual sentence.
pub(super) type Refusal = (ErrorCode, Option<&'static str>);

pub(super) const NODE_FULL: Refusal = (ErrorCode::Busy, Some("node is full; reconnect after the delay"));

/// Counts a connection until an I/O worker does.
pub(super) struct Admission {
    pub address: IpAddr,
    pub permits: [AddressPermit; 2],
    pub counted: Arc<()>,
}

impl Listener {
    pub(super) fn admit_client(&self, direct: Peer, headers: &HeaderMap) -> Result<Admission, Refusal> {
        if self.is_draining() {
            self.metrics.refused_draining.increment(1);
            let is_unfit = self.is_unfit.load(Ordering::Relaxed);
            return Err((ErrorCode::Draining, is_unfit.then_some("node cannot serve at present; connect to another")));
        }
        if !self.accepts_sockets.load(Ordering::Relaxed) {
            self.metrics.refused_memory.increment(1);
            return Err((ErrorCode::Busy, Some("node is low on memory; reconnect after the delay")));
        }
        let counted = self.upgrades.clone();
        if self.socket_files() + Arc::strong_count(&counted) - 1 > self.budget().sockets_max {
            self.metrics.refused_full.increment(1);
            return Err(NODE_FULL);
        }
        // A browser cannot read the response to an upgrade, so its `hello` is refused instead.
        if !headers.contains_key(ORIGIN) && self.capacity.get().is_some_and(|capacity| (capacity.is_hello_queue_full)()) {
            self.metrics.refused_hellos.increment(1);
            return Err((ErrorCode::Busy, Some("too many clients are connecting; reconnect after the delay")));
        }
        let address = direct.resolve_proxies(headers, &self.proxies).address;
        let addresses = self.workers.addresses();
        let (Some(websocket), Some(unknown)) =
            (addresses.try_acquire(address, SocketKind::WebSocket), addresses.try_acquire(address, SocketKind::Unknown))
        else {
            self.metrics.refused_address.increment(1);
            return Err((ErrorCode::TooManyConnections, None));
        };
        Ok(Admission { address, permits: [websocket, unknown], counted })
    }
}
