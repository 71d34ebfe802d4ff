//! An in-memory network with fault injection. A cut direction holds its bytes without losing or delivering them, like TCP in a partition.
//! Breaking a pair closes its connections and loses the bytes in flight.

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf};
use tokio::sync::{mpsc, watch};

use super::authority::Credentials;
use super::frame::Lane;
use super::transport::{Incoming, Transport, Trust};
use crate::NodeId;

/// The buffer size of one direction of a connection.
const PIPE_BYTES: usize = 64 << 10;
const BACKLOG_MAX: usize = 64;
/// The ID used for bootstrap connections, so that no cut applies to them.
const ANONYMOUS: NodeId = NodeId(0);

#[derive(Clone, Default)]
pub struct SimNet(Arc<Inner>);

#[derive(Default)]
struct Inner {
    endpoints: Mutex<HashMap<String, Endpoint>>,
    names: Mutex<HashMap<String, Vec<String>>>,
    silent_addresses: Mutex<HashSet<String>>,
    faults: watch::Sender<Faults>,
    delivered_bytes: AtomicU64,
    writes: Mutex<HashMap<NodeId, u64>>,
}

#[derive(Clone)]
struct Endpoint {
    identity: SharedIdentity,
    backlog: mpsc::Sender<SimIncoming>,
}

/// A transport's node ID, certificate fingerprint and trust check. Unset until [`Transport::set_identity`].
type SharedIdentity = Arc<OnceLock<(NodeId, Mutex<[u8; 32]>, Arc<Trust>)>>;

#[derive(Clone, Default)]
struct Faults {
    cut: HashSet<(NodeId, NodeId)>,
    /// Diallers and their targets.
    blocked: HashSet<(NodeId, NodeId)>,
    /// How often each pair was broken. A connection closes when its pair's count changes.
    broken: HashMap<(NodeId, NodeId), u64>,
    delay: Duration,
}

impl Faults {
    /// Whether bytes pass from `from` to `to` on a connection with these `ends`: its dialler and its target.
    fn passes(&self, from: NodeId, to: NodeId, ends: (NodeId, NodeId)) -> bool {
        !self.cut.contains(&(from, to)) && !self.blocked.contains(&ends)
    }

    fn breaks(&self, a: NodeId, b: NodeId) -> u64 {
        self.broken.get(&(a.min(b), a.max(b))).copied().unwrap_or(0)
    }
}

pub struct SimTransport {
    net: SimNet,
    identity: SharedIdentity,
    backlog: tokio::sync::Mutex<mpsc::Receiver<SimIncoming>>,
}

pub struct SimIncoming {
    /// The dialling node and its certificate fingerprint, or `None` for a bootstrap connection.
    from: Option<(NodeId, [u8; 32])>,
    lane: Option<Lane>,
    to: SharedIdentity,
    stream: DuplexStream,
}

impl SimNet {
    /// Adds a node that trusts every peer. It replaces any previous listener at `address`.
    pub fn join(&self, node: NodeId, address: &str) -> SimTransport {
        let transport = self.open(address);
        drop(transport.identity.set((node, Mutex::default(), Arc::new(|_, _| true))));
        transport
    }
    /// Adds a transport that has no node identity yet.
    pub fn open(&self, address: &str) -> SimTransport {
        let (backlog, backlog_rx) = mpsc::channel(BACKLOG_MAX);
        let identity = SharedIdentity::default();
        self.0.endpoints.lock().insert(address.to_owned(), Endpoint { identity: identity.clone(), backlog });
        SimTransport { net: self.clone(), identity, backlog: tokio::sync::Mutex::new(backlog_rx) }
    }

    /// Makes `name` resolve to `addresses`.
    pub fn set_dns(&self, name: &str, addresses: &[&str]) {
        self.0.names.lock().insert(name.to_owned(), addresses.iter().map(|address| (*address).to_owned()).collect());
    }

    /// Holds all bytes from `from` to `to` until the direction is healed.
    pub fn cut(&self, from: NodeId, to: NodeId) {
        self.0.faults.send_modify(|faults| _ = faults.cut.insert((from, to)));
    }
    pub fn heal(&self, from: NodeId, to: NodeId) {
        self.0.faults.send_modify(|faults| _ = faults.cut.remove(&(from, to)));
    }
    /// Holds all bytes of the connections that `from` dials to `to`, like a firewall in front of `to`'s port.
    pub fn block_dialling(&self, from: NodeId, to: NodeId) {
        self.0.faults.send_modify(|faults| _ = faults.blocked.insert((from, to)));
    }
    pub fn allow_dialling(&self, from: NodeId, to: NodeId) {
        self.0.faults.send_modify(|faults| _ = faults.blocked.remove(&(from, to)));
    }
    /// Makes every later dial of a peer at `address` hang, as when no machine has that IP address.
    pub fn drop_packets_to(&self, address: &str) {
        self.0.silent_addresses.lock().insert(address.to_owned());
    }
    /// Sets the one-way latency of all connections.
    pub fn set_latency(&self, delay: Duration) {
        self.0.faults.send_modify(|faults| faults.delay = delay);
    }
    /// Closes every connection between the two nodes and discards the bytes in flight.
    pub fn break_between(&self, a: NodeId, b: NodeId) {
        self.0.faults.send_modify(|faults| *faults.broken.entry((a.min(b), a.max(b))).or_default() += 1);
    }

    /// The total over all connections so far.
    pub fn delivered_bytes(&self) -> u64 {
        self.0.delivered_bytes.load(Ordering::Relaxed)
    }

    /// How often bytes from `node` were delivered so far, which approximates its packets with data.
    pub fn writes_by(&self, node: NodeId) -> u64 {
        self.0.writes.lock().get(&node).copied().unwrap_or(0)
    }

    /// A name resolves to itself unless [`Self::set_dns`] has mapped it.
    fn resolve(&self, name: &str) -> Vec<String> {
        self.0.names.lock().get(name).cloned().unwrap_or_else(|| vec![name.to_owned()])
    }

    fn endpoint(&self, name: &str) -> io::Result<Endpoint> {
        let addresses = self.resolve(name);
        let endpoints = self.0.endpoints.lock();
        addresses.iter().find_map(|address| endpoints.get(address)).cloned().ok_or_else(|| io::ErrorKind::ConnectionRefused.into())
    }

    async fn connect(
        &self,
        endpoint: Endpoint,
        local_node: NodeId,
        to: NodeId,
        from: Option<(NodeId, [u8; 32])>,
        lane: Option<Lane>,
    ) -> io::Result<DuplexStream> {
        let mut faults = self.0.faults.subscribe();
        // A handshake needs both directions.
        let ends = (local_node, to);
        let is_open = |faults: &Faults| faults.passes(local_node, to, ends) && faults.passes(to, local_node, ends);
        let _ = faults.wait_for(is_open).await;
        let (client, client_pipe) = tokio::io::duplex(PIPE_BYTES);
        let (server_pipe, server) = tokio::io::duplex(PIPE_BYTES);
        let (client_read, client_write) = tokio::io::split(client_pipe);
        let (server_read, server_write) = tokio::io::split(server_pipe);
        tokio::spawn(self.clone().forward(local_node, to, ends, client_read, server_write));
        tokio::spawn(self.clone().forward(to, local_node, ends, server_read, client_write));
        let incoming = SimIncoming { from, lane, to: endpoint.identity, stream: server };
        endpoint.backlog.send(incoming).await.map_err(|_| io::ErrorKind::ConnectionRefused)?;
        Ok(client)
    }

    /// Copies bytes in one direction until either end closes or the pair is broken.
    async fn forward(
        self,
        from: NodeId,
        to: NodeId,
        ends: (NodeId, NodeId),
        mut read: ReadHalf<DuplexStream>,
        mut write: WriteHalf<DuplexStream>,
    ) {
        let mut faults = self.0.faults.subscribe();
        let breaks = faults.borrow().breaks(from, to);
        let mut broken = self.0.faults.subscribe();
        let copy = async {
            let mut bytes = Vec::with_capacity(PIPE_BYTES);
            while let Ok(count @ 1..) = read.read_buf(&mut bytes).await {
                let delay = faults.borrow().delay;
                if !delay.is_zero() {
                    tokio::time::sleep(delay).await;
                }
                let is_open = faults.wait_for(|faults| faults.passes(from, to, ends)).await.is_ok();
                if !is_open || write.write_all(&bytes).await.is_err() {
                    break;
                }
                self.0.delivered_bytes.fetch_add(count as u64, Ordering::Relaxed);
                *self.0.writes.lock().entry(from).or_default() += 1;
                bytes.clear();
            }
        };
        tokio::select! {
            // A break that is followed at once by a heal must still discard the held bytes.
            biased;
            _ = broken.wait_for(|faults| faults.breaks(from, to) != breaks) => {}
            () = copy => {}
        }
        let _ = write.shutdown().await;
    }
}

impl Transport for SimTransport {
    type Stream = DuplexStream;
    type Incoming = SimIncoming;

    async fn dial(&self, to: NodeId, address: &str, lane: Lane) -> io::Result<DuplexStream> {
        let (local_node, certificate, trust) = self.identity.get().ok_or(io::ErrorKind::NotConnected)?;
        let certificate = *certificate.lock();
        if self.net.0.silent_addresses.lock().contains(address) {
            return std::future::pending().await;
        }
        let endpoint = self.net.endpoint(address)?;
        if !endpoint.identity.get().is_some_and(|(node, fingerprint, _)| *node == to && trust(to, *fingerprint.lock())) {
            return Err(io::Error::other("a different node is at this address"));
        }
        self.net.connect(endpoint, *local_node, to, Some((*local_node, certificate)), Some(lane)).await
    }

    async fn dial_bootstrap(&self, address: &str, _authority: [u8; 32]) -> io::Result<DuplexStream> {
        let endpoint = self.net.endpoint(address)?;
        let to = endpoint.identity.get().ok_or(io::ErrorKind::ConnectionRefused)?.0;
        self.net.connect(endpoint, ANONYMOUS, to, None, None).await
    }

    async fn resolve(&self, name: &str) -> io::Result<Vec<String>> {
        Ok(self.net.resolve(name))
    }

    async fn accept(&self) -> io::Result<SimIncoming> {
        self.backlog.lock().await.recv().await.ok_or_else(|| io::ErrorKind::NotConnected.into())
    }

    fn set_identity(&self, node: NodeId, credentials: &Credentials, trust: Arc<Trust>) -> io::Result<()> {
        let fingerprint = Mutex::new(credentials.fingerprint());
        self.identity.set((node, fingerprint, trust)).map_err(|_| io::Error::other("the transport already has an identity"))
    }

    fn replace(&self, credentials: &Credentials) -> io::Result<()> {
        *self.identity.get().ok_or(io::ErrorKind::NotConnected)?.1.lock() = credentials.fingerprint();
        Ok(())
    }
}

impl Incoming for SimIncoming {
    type Stream = DuplexStream;

    async fn lane(&mut self) -> io::Result<Option<Lane>> {
        Ok(self.lane)
    }

    async fn open(self) -> io::Result<(Option<NodeId>, DuplexStream)> {
        let Some((node, fingerprint)) = self.from else { return Ok((None, self.stream)) };
        match self.to.get() {
            Some((_, _, trust)) if trust(node, fingerprint) => Ok((Some(node), self.stream)),
            _ => Err(io::ErrorKind::PermissionDenied.into()),
        }
    }
}
