//! The listener: one port for REST, the web client's files and WebSockets. It rejects connections above the rate and count limits before
//! spending resources on them.
//!
//! One task waits for connections, so a single connection wakes a single thread. While a backlog lasts, one task per runtime thread accepts
//! from the same socket. With a socket each (`SO_REUSEPORT`), another process could bind the port too.

mod admission;
mod connection;
mod http_connection;
mod streams;
mod turns;
mod unlisted_proxy;

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use axum::Router;
use hyper_util::service::TowerToHyperService;
use metrics::Counter;
use store::locks::NodeMutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::task::JoinSet;

use self::turns::HandshakeTurns;
use self::unlisted_proxy::UnlistedProxy;
use super::addresses::{AddressPermit, SocketKind};
use super::budget::ConnectionBudget;
use super::certificates::Certificates;
use super::fallback::Fallback;
use super::metrics::ListenerMetrics;
use super::origin::Origins;
use super::peer::TrustedProxies;
use super::rate::Rate;
use super::refuse::reject_unread;
use super::workers::IoWorkers;

const BACKLOG_PER_CORE: u32 = 1_024;
/// Finding this many connections waiting starts another accepting task.
const ACCEPT_BATCH: usize = 16;

/// A request extension that says whether the request arrived over TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Secure(pub bool);

pub struct Listener {
    workers: Arc<IoWorkers>,
    router: TowerToHyperService<Router>,
    origins: Origins,
    /// Trusted proxies. Their clients are counted instead of their own connections.
    proxies: TrustedProxies,
    unlisted_proxy: UnlistedProxy,
    certificates: Option<Arc<Certificates>>,
    accepts: NodeMutex<Rate>,
    tls_accepts: NodeMutex<Rate>,
    tls_turns: HandshakeTurns,
    http_permits: Arc<Semaphore>,
    draining: AtomicBool,
    is_unfit: AtomicBool,
    closed: watch::Sender<bool>,
    accepts_sockets: AtomicBool,
    capacity: OnceLock<Capacity>,
    fallback: OnceLock<Arc<Fallback>>,
    /// Each accepted upgrade holds a clone until an I/O worker counts its socket.
    upgrades: Arc<()>,
    metrics: ListenerMetrics,
}

struct Capacity {
    budget: ConnectionBudget,
    is_hello_queue_full: Box<dyn Fn() -> bool + Send + Sync>,
}

impl Listener {
    /// `proxies` are trusted to report their clients' addresses.
    pub fn new(
        workers: Arc<IoWorkers>,
        router: Router,
        origins: Origins,
        proxies: TrustedProxies,
        certificates: Option<Arc<Certificates>>,
    ) -> Arc<Self> {
        let limits = workers.limits();
        Arc::new(Self {
            accepts: NodeMutex::new(Rate::new(limits.accepts_per_second_max)),
            tls_accepts: NodeMutex::new(Rate::new(limits.tls_accepts_per_core_per_second_max.saturating_mul(cores()))),
            tls_turns: HandshakeTurns::new(cores()),
            http_permits: Arc::new(Semaphore::new(limits.http_connections_max)),
            router: TowerToHyperService::new(router),
            origins,
            proxies,
            unlisted_proxy: UnlistedProxy::default(),
            certificates,
            workers,
            draining: AtomicBool::new(false),
            is_unfit: AtomicBool::new(false),
            closed: watch::Sender::new(false),
            accepts_sockets: AtomicBool::new(true),
            capacity: OnceLock::new(),
            fallback: OnceLock::new(),
            upgrades: Arc::default(),
            metrics: ListenerMetrics::new(),
        })
    }

    /// The backlog to request for the listening socket. The kernel may grant less.
    pub fn backlog() -> u32 {
        BACKLOG_PER_CORE * cores()
    }

    /// Refuses connections beyond `budget`, and WebSockets while `is_hello_queue_full`. Only the first call has an effect.
    pub fn set_capacity(&self, budget: ConnectionBudget, is_hello_queue_full: impl Fn() -> bool + Send + Sync + 'static) {
        let _ = self.capacity.set(Capacity { budget, is_hello_queue_full: Box::new(is_hello_queue_full) });
    }

    /// Turns the HTTP fallback on. Only the first call has an effect.
    pub fn set_fallback(&self, fallback: Arc<Fallback>) {
        let _ = self.fallback.set(fallback);
    }

    /// Fails while a proxy that is not trusted has recently reached a limit.
    pub fn check_proxies(&self) -> Result<(), String> {
        self.unlisted_proxy.check(Instant::now())
    }

    /// The share of the connection budget that is in use.
    pub fn budget_used(&self) -> f64 {
        let budget = self.budget();
        let share = |used: usize, max: usize| used as f64 / max.max(1) as f64;
        share(self.socket_files(), budget.sockets_max).max(share(self.client_files(), budget.connections_max))
    }

    /// The open connections that are not WebSockets.
    pub fn http_connections(&self) -> usize {
        self.workers.limits().http_connections_max - self.http_permits.available_permits()
    }

    /// The files that WebSockets and fallback streams use. A stream has a socket pair and two HTTP connections.
    fn socket_files(&self) -> usize {
        self.workers.connections() + 3 * self.stream_count()
    }

    fn client_files(&self) -> usize {
        self.workers.connections() + self.stream_count() + self.http_connections()
    }

    fn stream_count(&self) -> usize {
        self.fallback.get().map_or(0, |fallback| fallback.stream_count())
    }

    fn budget(&self) -> ConnectionBudget {
        self.capacity.get().map_or(ConnectionBudget::UNLIMITED, |capacity| capacity.budget)
    }

    /// Rejects WebSocket upgrades with 503 from now on. Other requests are served, because connected clients may still need REST, and each
    /// response closes its connection.
    pub fn drain(&self) {
        self.draining.store(true, Ordering::Relaxed);
    }

    /// Like [`Self::drain`], for as long as `is_unfit` is true.
    pub fn set_unfit(&self, is_unfit: bool) {
        self.is_unfit.store(is_unfit, Ordering::Relaxed);
    }

    fn is_draining(&self) -> bool {
        self.draining.load(Ordering::Relaxed) || self.is_unfit.load(Ordering::Relaxed)
    }

    /// Stops accepting connections, which ends `serve`. Idle HTTP connections close, and the others finish their request.
    pub fn close(&self) {
        self.closed.send_replace(true);
    }

    /// While `accept` is false, WebSocket upgrades get 503. Other requests are served.
    pub fn set_accept_sockets(&self, accept: bool) {
        self.accepts_sockets.store(accept, Ordering::Relaxed);
    }

    /// Accepts until `close`.
    pub async fn serve(self: &Arc<Self>, listener: TcpListener) {
        let listener = Arc::new(listener);
        let mut acceptors = JoinSet::new();
        let mut closed = self.closed.subscribe();
        let mut renewals = pin!(Certificates::watch(self.certificates.clone()));
        loop {
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((socket, peer)) => {
                        self.admit(socket, peer);
                        if self.accept_batch(&listener) {
                            self.add_acceptor(&listener, &mut acceptors);
                        }
                    }
                    Err(error) => {
                        // The usual cause is a lack of file descriptors. Pending connections wait in the kernel's backlog.
                        tracing::warn!(%error, "failed to accept a connection; raise the open file limit");
                        tokio::time::sleep(Duration::from_millis(50)).await;
                    }
                },
                () = &mut renewals => unreachable!("the watch never ends"),
                () = async { drop(closed.wait_for(|closed| *closed).await) } => break,
            }
        }
        acceptors.shutdown().await;
        // Closing the listener would reset the connections that the kernel has already accepted.
        let Some(Ok(listener)) = Arc::into_inner(listener).map(TcpListener::into_std) else { return };
        for (socket, peer) in std::iter::from_fn(|| listener.accept().ok()).take(Self::backlog() as usize) {
            if let Ok(socket) = socket.set_nonblocking(true).and_then(|()| TcpStream::from_std(socket)) {
                self.admit(socket, peer);
            }
        }
    }

    /// Accepts connections that are already waiting, and returns whether more may be. Errors recur in `serve`, which reports them.
    fn accept_batch(self: &Arc<Self>, listener: &TcpListener) -> bool {
        let mut context = Context::from_waker(Waker::noop());
        for _ in 0..ACCEPT_BATCH {
            let Poll::Ready(Ok((socket, peer))) = listener.poll_accept(&mut context) else { return false };
            self.admit(socket, peer);
        }
        true
    }

    /// Starts a task that accepts until no connection waits, unless every runtime thread already has one.
    fn add_acceptor(self: &Arc<Self>, listener: &Arc<TcpListener>, acceptors: &mut JoinSet<()>) {
        while acceptors.try_join_next().is_some() {}
        if acceptors.len() + 1 < Handle::current().metrics().num_workers() {
            let this = self.clone();
            let listener = listener.clone();
            acceptors.spawn(async move {
                while this.accept_batch(&listener) {
                    tokio::task::yield_now().await;
                }
            });
        }
    }

    fn admit(self: &Arc<Self>, socket: TcpStream, peer: SocketAddr) {
        self.metrics.accepted.increment(1);
        let this = self.clone();
        match self.acquire_permits(peer) {
            Ok((permit, address_permit)) => drop(tokio::spawn(async move {
                this.serve_connection(socket, peer, address_permit).await;
                drop(permit);
            })),
            Err(refused) => {
                refused.increment(1);
                // A response over TLS would need a handshake, which is the cost that the rejection avoids.
                if self.certificates.is_none() {
                    reject_unread(socket);
                }
            }
        }
    }

    fn acquire_permits(&self, peer: SocketAddr) -> Result<(OwnedSemaphorePermit, Option<AddressPermit>), &Counter> {
        if !self.accepts.lock().admit(self.workers.now_us()) {
            return Err(&self.metrics.refused_rate);
        }
        // Taken before the budget is checked, so that concurrent acceptors count each other's connections.
        let permit = self.http_permits.clone().try_acquire_owned();
        let others = self.client_files() - usize::from(permit.is_ok());
        if others >= self.budget().connections_max {
            return Err(&self.metrics.refused_full);
        }
        let permit = permit.map_err(|_| &self.metrics.refused_http)?;
        if self.proxies.contains(peer.ip()) {
            return Ok((permit, None));
        }
        let Some(unknown) = self.workers.addresses().try_acquire(peer.ip(), SocketKind::Unknown) else {
            self.unlisted_proxy.on_refusal(peer.ip(), Instant::now());
            return Err(&self.metrics.refused_unauthenticated);
        };
        Ok((permit, Some(unknown)))
    }
}

fn cores() -> u32 {
    std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32)
}
