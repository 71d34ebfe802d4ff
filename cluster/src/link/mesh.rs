//! One lane's outbound connections, by node ID. Nothing is queued for an unreachable node; [`ConnectionObserver`] says when to resend.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::Instant;

use super::frame::{Lane, PROBE};
use super::outbound::{CallError, Limits, SendError};
use super::peer::{ConnectionObserver, DialLock, DialTarget, Peer, Status};
use super::quiet::QuietLinks;
use super::transport::Transport;
use crate::NodeId;

pub struct Mesh {
    local: NodeId,
    lane: Lane,
    /// A closure, so that `Mesh` need not be generic over the transport.
    dial: Box<dyn Fn(DialTarget, DialLock) -> Peer + Send + Sync>,
    runtime: Handle,
    quiet_links: QuietLinks,
    inner: RwLock<MeshState>,
}

#[derive(Default)]
struct MeshState {
    peers: HashMap<NodeId, DialledPeer>,
    /// A new peer waits on its node's lock until the previous peer has disconnected. A removed node's lock is discarded once it is unused.
    dial_locks: HashMap<NodeId, DialLock>,
    table: u64,
}

struct DialledPeer {
    address: String,
    peer: Peer,
}

impl Mesh {
    /// The timeout of a request that waits for an event. Its duration says nothing about the peer's fitness.
    pub const WAITING_TIMEOUT: Duration = Duration::from_secs(25);

    /// Creates a mesh without peers. Its connections run on the current runtime, wherever its methods are called later.
    pub fn new<T: Transport>(transport: Arc<T>, local: NodeId, lane: Lane, limits: Limits, observer: Arc<dyn ConnectionObserver>) -> Self {
        Self::with_quiet_links(transport, local, lane, limits, observer, QuietLinks::default())
    }

    /// Like [`Self::new`], but idle connections rest as `quiet_links` allows.
    pub fn with_quiet_links<T: Transport>(
        transport: Arc<T>,
        local: NodeId,
        lane: Lane,
        limits: Limits,
        observer: Arc<dyn ConnectionObserver>,
        quiet_links: QuietLinks,
    ) -> Self {
        let started = Instant::now();
        let links = quiet_links.clone();
        let dial = move |target, dial_lock| {
            Peer::with_observer(transport.clone(), target, limits, observer.clone(), links.clone(), (dial_lock, started))
        };
        Self { local, lane, dial: Box::new(dial), runtime: Handle::current(), quiet_links, inner: RwLock::default() }
    }

    pub(crate) fn quiet_links(&self) -> &QuietLinks {
        &self.quiet_links
    }

    /// Dials nodes that are new or have a new address, except the local one, and drops unlisted nodes. Other connections stay open.
    pub fn set_peers(&self, addresses: &BTreeMap<NodeId, String>) {
        let _guard = self.runtime.enter();
        let mut inner = self.inner.write();
        let MeshState { peers, dial_locks, table } = &mut *inner;
        peers.retain(|node, dialled| addresses.get(node) == Some(&dialled.address));
        dial_locks.retain(|node, dial_lock| addresses.contains_key(node) || Arc::strong_count(dial_lock) > 1);
        for (node, address) in addresses.iter().filter(|(node, _)| **node != self.local) {
            peers.entry(*node).or_insert_with(|| {
                let target = DialTarget { local_node: self.local, remote_node: *node, address: address.clone(), lane: self.lane };
                let peer = (self.dial)(target, dial_locks.entry(*node).or_default().clone());
                peer.set_table_version(*table);
                DialledPeer { address: address.clone(), peer }
            });
        }
    }

    /// Dials a known node at `address` too, until [`Self::set_peers`] changes its address. Returns whether the address is new.
    pub fn set_alternative_address(&self, node: NodeId, address: &str) -> bool {
        let inner = self.inner.read();
        inner.peers.get(&node).is_some_and(|dialled| dialled.address != address && dialled.peer.set_alternative_address(address))
    }

    /// Skips the reconnect backoff for a node that is known to be running.
    pub fn redial_now(&self, node: NodeId) {
        self.inner.read().peers.get(&node).into_iter().for_each(|dialled| dialled.peer.redial_now());
    }

    /// Queues a message behind earlier ones to the same node. After an error it is never delivered. An unknown node is unreachable.
    pub fn send(&self, to: NodeId, body: Bytes) -> Result<(), SendError> {
        self.inner.read().peers.get(&to).map_or(Err(SendError::Unreachable), |dialled| dialled.peer.send(body))
    }

    /// Queues a request before the future is polled, in order with messages. Fails at once if the node is unreachable or unknown.
    pub fn request(&self, to: NodeId, body: Bytes, timeout: Duration) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        let is_work = self.lane == Lane::Chat && body[..] != PROBE && timeout != Self::WAITING_TIMEOUT;
        let work = is_work.then(|| (self.quiet_links.clone(), self.quiet_links.now_ms()));
        let pending = self.inner.read().peers.get(&to).map(|dialled| dialled.peer.request(body, timeout));
        async move {
            let response = pending.ok_or(CallError::Unreachable)?.await;
            if let Some((links, started_ms)) = work.filter(|_| matches!(response, Ok(_) | Err(CallError::TimedOut))) {
                links.work(|work, now_ms| work.on_request(to, response.is_ok(), started_ms, now_ms));
            }
            response
        }
    }

    /// Records the newest known slot table version. Every later message and request carries it, also to peers that are added later.
    pub fn set_table_version(&self, version: u64) {
        let mut inner = self.inner.write();
        inner.table = inner.table.max(version);
        inner.peers.values().for_each(|dialled| dialled.peer.set_table_version(inner.table));
    }

    /// Returns `None` for an unknown node. The status may be ahead of what [`ConnectionObserver`] has reported.
    pub fn status(&self, node: NodeId) -> Option<watch::Receiver<Status>> {
        self.inner.read().peers.get(&node).map(|dialled| dialled.peer.status())
    }

    pub fn connected_nodes(&self) -> Vec<NodeId> {
        let inner = self.inner.read();
        inner.peers.iter().filter(|(_, dialled)| *dialled.peer.status().borrow() != Status::Unreachable).map(|(node, _)| *node).collect()
    }
}
