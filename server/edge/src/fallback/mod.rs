//! The HTTP fallback's streams: which ones this node holds, who may use them, and how requests reach those of other nodes.
//!
//! Each stream is one end of a socket pair. An I/O worker serves the other end as a WebSocket, and so enforces every limit.

pub mod events;
mod stream;

use std::collections::HashMap;
use std::io;
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::Duration;

use actors::Node;
use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use hubbub_config::limits::Limits;
use metrics::{Gauge, gauge};
use parking_lot::Mutex;
use schema::peer::{FallbackRequest, FallbackResponse};
use tokio::net::UnixStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;

use self::stream::PIECE_BYTES;
pub(crate) use self::stream::Stream;

/// Bounds what is in flight to or from one node, to half of a link's flow-control window and a quarter of its pending requests.
const LINK_BYTES_MAX: usize = 2 << 20;
const LINK_WAITS_MAX: usize = 4_096;
/// The least that a request takes of `LINK_BYTES_MAX`.
const REQUEST_BYTES_MIN: usize = 1_024;
/// Large request bodies that the node reads at once. Their senders may not be authenticated yet.
const LARGE_BODIES_MAX: usize = 8;

/// The cluster, as the fallback uses it.
pub trait Peers: Send + Sync + 'static {
    fn local_node(&self) -> u64;
    /// Resolves to `None` if the node does not answer.
    fn forward(&self, node: u64, stream: String, request: FallbackRequest) -> BoxFuture<'static, Option<FallbackResponse>>;
}

impl Peers for Node {
    fn local_node(&self) -> u64 {
        self.id()
    }
    fn forward(&self, node: u64, stream: String, request: FallbackRequest) -> BoxFuture<'static, Option<FallbackResponse>> {
        let this = self.clone();
        Box::pin(async move { this.forward_fallback_request(node, stream, request).await })
    }
}

pub struct Fallback {
    peers: Box<dyn Peers>,
    /// A stream's secret is the MAC of its ID, so any node can refuse a request without forwarding it.
    key: hmac::Key,
    streams: Mutex<HashMap<String, Arc<Stream>>>,
    streams_max: usize,
    stream_permits: Arc<Semaphore>,
    /// Responses that hold their connection while they wait for frames. They include the polls of other nodes' streams.
    waiting_responses: Arc<Semaphore>,
    pub(crate) large_bodies: Semaphore,
    links: Mutex<HashMap<u64, LinkPermits>>,
    linger: Duration,
    streaming: Gauge,
    polling: Gauge,
}

#[derive(Clone)]
struct LinkPermits {
    bytes: Arc<Semaphore>,
    waits: Arc<Semaphore>,
}

pub(crate) struct Opened {
    pub id: String,
    pub secret: String,
    pub stream: Arc<Stream>,
    /// The I/O worker's end. It is a Unix socket, on which a worker's calls behave as on TCP.
    pub socket: TcpStream,
    /// Ends with the stream.
    pub task: JoinHandle<()>,
}

impl Fallback {
    /// `secret` must be the same on all nodes.
    pub fn new(peers: impl Peers, secret: &[u8; 32], limits: &Limits) -> Arc<Self> {
        let connections = |mode: &'static str| {
            gauge!(
                description: "Connections that use the HTTP fallback. If most do, check that your proxy forwards WebSocket upgrades.",
                "hubbub_edge_fallback_connections", "mode" => mode
            )
        };
        // A client keeps one HTTP connection for its stream and one for its POSTs. A quarter remains for other clients.
        let streams_max = (limits.http_connections_max - limits.http_connections_max / 4) / 2;
        Arc::new(Self {
            peers: Box::new(peers),
            key: hmac::Key::new(hmac::HMAC_SHA256, secret),
            streams: Mutex::default(),
            streams_max,
            stream_permits: Arc::new(Semaphore::new(streams_max)),
            waiting_responses: Arc::new(Semaphore::new(limits.http_connections_max / 2)),
            large_bodies: Semaphore::new(LARGE_BODIES_MAX),
            links: Mutex::default(),
            linger: Duration::from_millis(limits.linger_ms.into()),
            streaming: connections("stream"),
            polling: connections("poll"),
        })
    }

    /// Like `new`, and serves the requests that other nodes forward to `node`.
    pub fn for_node(node: &Node, secret: &[u8; 32], limits: &Limits) -> Arc<Self> {
        let fallback = Self::new(node.clone(), secret, limits);
        let weak = Arc::downgrade(&fallback);
        node.on_fallback_request(move |id, request| {
            let stream = weak.upgrade().and_then(|fallback| fallback.stream(&id));
            Box::pin(handle(stream, request))
        });
        fallback
    }

    pub fn stream_count(&self) -> usize {
        self.streams_max - self.stream_permits.available_permits()
    }

    /// Returns `None` if the node holds as many streams as it may.
    pub(crate) fn reserve(&self) -> Option<OwnedSemaphorePermit> {
        self.stream_permits.clone().try_acquire_owned().ok()
    }

    /// Returns `None` if half of the node's HTTP connections already wait for frames.
    pub(crate) fn reserve_waiting_response(&self) -> Option<OwnedSemaphorePermit> {
        self.waiting_responses.clone().try_acquire_owned().ok()
    }

    pub(crate) fn open(self: &Arc<Self>, permit: OwnedSemaphorePermit, is_polled: bool) -> io::Result<Opened> {
        let (ours, theirs) = UnixStream::pair()?;
        let socket = TcpStream::from(OwnedFd::from(theirs.into_std()?));
        let id = format!("{}-{:032x}", self.peers.local_node(), rand::random::<u128>());
        let secret = URL_SAFE_NO_PAD.encode(hmac::sign(&self.key, id.as_bytes()));
        let stream = Arc::new(Stream::new(is_polled));
        self.streams.lock().insert(id.clone(), stream.clone());
        let gauge = if is_polled { self.polling.clone() } else { self.streaming.clone() };
        gauge.increment(1.0);
        let this = self.clone();
        let running = stream.clone();
        let key = id.clone();
        let task = tokio::spawn(async move {
            running.run(ours, this.linger).await;
            this.streams.lock().remove(&key);
            gauge.decrement(1.0);
            drop(permit);
        });
        Ok(Opened { id, secret, stream, socket, task })
    }

    /// Returns the node that holds the stream, if the secret is the stream's.
    pub(crate) fn authenticate(&self, id: &str, secret: &str) -> Option<u64> {
        hmac::verify(&self.key, id.as_bytes(), &URL_SAFE_NO_PAD.decode(secret).ok()?).ok()?;
        id.split_once('-')?.0.parse().ok()
    }

    /// Runs an authenticated request on `node`. Returns `None` if that node does not answer.
    pub(crate) async fn request(&self, node: u64, id: &str, request: FallbackRequest) -> Option<FallbackResponse> {
        if node == self.peers.local_node() {
            return Some(handle(self.stream(id), request).await);
        }
        let link = self.link(node);
        let permit = match &request {
            FallbackRequest::Wait { .. } => link.waits.try_acquire_owned().ok(),
            FallbackRequest::Send { lines, .. } => link.bytes.acquire_many_owned(lines.len().max(REQUEST_BYTES_MIN) as u32).await.ok(),
            FallbackRequest::Poll { .. } | FallbackRequest::Close {} => link.bytes.acquire_many_owned(PIECE_BYTES as u32).await.ok(),
        };
        let Some(permit) = permit else { return Some(FallbackResponse::Busy {}) };
        let response = self.peers.forward(node, id.to_owned(), request);
        // The link keeps a request whose client has gone, so a task keeps its permit.
        let forwarded = tokio::spawn(async move {
            let response = response.await;
            drop(permit);
            response
        });
        forwarded.await.ok()?
    }

    fn stream(&self, id: &str) -> Option<Arc<Stream>> {
        self.streams.lock().get(id).cloned()
    }

    fn link(&self, node: u64) -> LinkPermits {
        let new = || LinkPermits { bytes: Arc::new(Semaphore::new(LINK_BYTES_MAX)), waits: Arc::new(Semaphore::new(LINK_WAITS_MAX)) };
        self.links.lock().entry(node).or_insert_with(new).clone()
    }
}

async fn handle(stream: Option<Arc<Stream>>, request: FallbackRequest) -> FallbackResponse {
    match stream {
        Some(stream) => stream.handle(request).await,
        None => FallbackResponse::Gone {},
    }
}
