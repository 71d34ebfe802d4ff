//! The listener: one port for REST, the web client's files and WebSockets. It rejects connections above the rate and count limits before
//! spending resources on them.
//!
//! hyper and the router handle HTTP. After the 101 for `/v1/ws`, the socket moves to an I/O worker, and none of its request is retained.

mod upgrade;

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use bytes::Bytes;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper::upgrade::{OnUpgrade, Upgraded};
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use ipnet::IpNet;
use metrics::Counter;
use parking_lot::Mutex;
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Instant, timeout_at};

use super::addresses::{AddressPermit, SocketKind};
use super::certificates::Certificates;
use super::handshake::SOCKET_PATH;
use super::metrics::ListenerMetrics;
use super::origin::Origins;
use super::rate::Rate;
use super::refuse::reject_unread;
use super::tls::Session;
use super::tls_stream::TlsStream;
use super::workers::IoWorkers;
use crate::telemetry::logs::RequestId;
use upgrade::Upgrade;

/// How often the certificate files are checked for changes.
const CERTIFICATE_POLL_INTERVAL: Duration = Duration::from_secs(10);

/// A request extension that says whether the request arrived over TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Secure(pub bool);

pub struct Listener {
    workers: Arc<IoWorkers>,
    router: TowerToHyperService<Router>,
    origins: Origins,
    /// Trusted proxies. Their clients are counted instead of their own connections.
    proxies: Vec<IpNet>,
    certificates: Option<Arc<Certificates>>,
    accepts: Mutex<Rate>,
    tls_accepts: Mutex<Rate>,
    http_permits: Arc<Semaphore>,
    draining: AtomicBool,
    closed: watch::Sender<bool>,
    accepts_sockets: AtomicBool,
    metrics: ListenerMetrics,
}

struct HttpConnection {
    peer: SocketAddr,
    secure: bool,
    /// Counts as `Unknown` until the first complete request, then as `Http`.
    address_permit: Mutex<(SocketKind, Option<AddressPermit>)>,
    is_proxy: bool,
    /// An accepted WebSocket request whose response hyper may not have written yet.
    upgrade: Mutex<Option<(OnUpgrade, Upgrade)>>,
}

impl Listener {
    /// `proxies` are trusted to report their clients' addresses.
    pub fn new(
        workers: Arc<IoWorkers>,
        router: Router,
        origins: Origins,
        proxies: Vec<IpNet>,
        certificates: Option<Arc<Certificates>>,
    ) -> Arc<Self> {
        let limits = workers.limits();
        let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
        Arc::new(Self {
            accepts: Mutex::new(Rate::new(limits.accepts_per_second_max)),
            tls_accepts: Mutex::new(Rate::new(limits.tls_accepts_per_core_per_second_max.saturating_mul(cores))),
            http_permits: Arc::new(Semaphore::new(limits.http_connections_max)),
            router: TowerToHyperService::new(router),
            origins,
            proxies,
            certificates,
            workers,
            draining: AtomicBool::new(false),
            closed: watch::Sender::new(false),
            accepts_sockets: AtomicBool::new(true),
            metrics: ListenerMetrics::new(),
        })
    }

    /// Rejects WebSocket upgrades with 503 from now on. Other requests are served, because connected clients may still need REST.
    pub fn drain(&self) {
        self.draining.store(true, Ordering::Relaxed);
    }

    /// Stops accepting connections, which ends `serve`.
    pub fn close(&self) {
        self.closed.send_replace(true);
    }

    /// While `accept` is false, WebSocket upgrades get 503. Other requests are served.
    pub fn set_accept_sockets(&self, accept: bool) {
        self.accepts_sockets.store(accept, Ordering::Relaxed);
    }

    /// Accepts until `close`.
    pub async fn serve(self: &Arc<Self>, listener: TcpListener) {
        let mut closed = self.closed.subscribe();
        tokio::select! {
            () = self.accept_connections(&listener) => {}
            () = self.reload_certificates() => {}
            () = async { drop(closed.wait_for(|closed| *closed).await) } => {}
        }
    }

    async fn accept_connections(self: &Arc<Self>, listener: &TcpListener) {
        loop {
            match listener.accept().await {
                Ok((socket, peer)) => self.admit(socket, peer),
                Err(error) => {
                    // The usual cause is a lack of file descriptors. Pending connections wait in the kernel's backlog.
                    tracing::warn!(%error, "failed to accept a connection; raise the open file limit");
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            }
        }
    }

    async fn reload_certificates(&self) {
        // Unhandled, SIGHUP would end the process. With TLS, it reloads the certificate.
        let mut hangup = signal(SignalKind::hangup()).ok();
        let Some(certificates) = &self.certificates else { return std::future::pending().await };
        let mut poll = actors::tick::interval(CERTIFICATE_POLL_INTERVAL);
        loop {
            let force = tokio::select! {
                _ = poll.tick() => false,
                true = received_hangup(&mut hangup) => true,
            };
            match certificates.reload(force) {
                Ok(true) => tracing::info!("TLS certificate reloaded"),
                Ok(false) => {}
                Err(error) => tracing::error!(%error, "failed to reload the TLS certificate; keeping the current one"),
            }
        }
    }

    fn is_proxy(&self, address: IpAddr) -> bool {
        self.proxies.iter().any(|proxy| proxy.contains(&address.to_canonical()))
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
        let permit = self.http_permits.clone().try_acquire_owned().map_err(|_| &self.metrics.refused_http)?;
        if self.is_proxy(peer.ip()) {
            return Ok((permit, None));
        }
        let unknown = self.workers.addresses().try_acquire(peer.ip(), SocketKind::Unknown).ok_or(&self.metrics.refused_unauthenticated)?;
        Ok((permit, Some(unknown)))
    }

    async fn serve_connection(self: Arc<Self>, socket: TcpStream, peer: SocketAddr, address_permit: Option<AddressPermit>) {
        // A failure to set the option costs latency, not correctness.
        drop(socket.set_nodelay(true));
        let connection = HttpConnection {
            peer,
            secure: self.certificates.is_some(),
            address_permit: Mutex::new((SocketKind::Unknown, address_permit)),
            is_proxy: self.is_proxy(peer.ip()),
            upgrade: Mutex::default(),
        };
        let Some(certificates) = &self.certificates else {
            let deadline = self.head_deadline();
            let answered = timeout_at(deadline, socket.async_io(Interest::READABLE, || self.answer_upgrade(&socket, &connection))).await;
            match answered {
                Ok(Ok(Some(upgrade))) => {
                    drop(connection);
                    self.hand_to_worker(upgrade, socket, None, Bytes::new());
                }
                Ok(Ok(None)) => self.serve_http(TokioIo::new(socket), connection, deadline).await,
                Ok(Err(_)) | Err(_) => {}
            }
            return;
        };
        if !self.tls_accepts.lock().admit(self.workers.now_us()) {
            return self.metrics.refused_tls_rate.increment(1);
        }
        match timeout_at(self.head_deadline(), TlsStream::accept(certificates.config(), socket)).await {
            Ok(Ok(stream)) => self.serve_http(TokioIo::new(stream), connection, self.head_deadline()).await,
            Ok(Err(_)) | Err(_) => self.metrics.refused_tls.increment(1),
        }
    }

    fn head_deadline(&self) -> Instant {
        Instant::now() + Duration::from_millis(self.workers.limits().head_ms.into())
    }

    /// `deadline` is for the head of the first request, part of which may have been awaited already.
    async fn serve_http<I>(self: &Arc<Self>, io: I, connection: HttpConnection, deadline: Instant)
    where
        I: hyper::rt::Read + hyper::rt::Write + Unpin + Send + 'static,
    {
        let limits = self.workers.limits();
        let mut builder = http1::Builder::new();
        builder
            .timer(TokioTimer::new())
            .header_read_timeout(Duration::from_millis(limits.head_ms.into()))
            .max_headers(limits.head_fields_max)
            .max_header_size(limits.head_bytes_max)
            .max_buf_size((limits.head_bytes_max * 2).max(8192));
        let connection = Arc::new(connection);
        let (this, shared) = (self.clone(), connection.clone());
        let service = service_fn(move |request| this.clone().handle_request(request, shared.clone()));
        {
            let mut serving = pin!(builder.serve_connection(io, service).with_upgrades());
            // hyper answers a malformed request and closes its connection, so errors need no handling.
            let is_open = timeout_at(deadline, &mut serving).await.is_err();
            if is_open && connection.has_sent_request() {
                drop(serving.await);
            }
        }
        let upgrade = connection.upgrade.lock().take();
        drop(connection);
        // The upgrade fails if the 101 could not be written.
        if let Some((socket, upgrade)) = upgrade
            && let Some((socket, tls, buffered)) = socket.await.ok().and_then(into_raw_parts)
        {
            self.hand_to_worker(upgrade, socket, tls, buffered);
        }
    }

    async fn handle_request(
        self: Arc<Self>,
        mut request: Request<Incoming>,
        connection: Arc<HttpConnection>,
    ) -> Result<Response<Body>, Infallible> {
        // `admit_upgrade` also refuses any request from an address that is at its limit.
        if !connection.acquire_http_permit(&self.workers) || request.uri().path() == SOCKET_PATH {
            let socket = hyper::upgrade::on(&mut request);
            let (parts, _) = request.into_parts();
            return Ok(match self.admit_upgrade(&parts, &connection) {
                Ok(upgrade) => {
                    let response = upgrade.response();
                    *connection.upgrade.lock() = Some((socket, upgrade));
                    response
                }
                Err(rejection) => self.reject(rejection, &RequestId::of(&parts.headers)),
            });
        }
        request.extensions_mut().insert(ConnectInfo(connection.peer));
        request.extensions_mut().insert(Secure(connection.secure));
        self.router.call(request).await
    }
}

async fn received_hangup(hangup: &mut Option<Signal>) -> bool {
    match hangup {
        Some(hangup) => hangup.recv().await.is_some(),
        None => false,
    }
}

/// Returns the socket, its TLS session and the bytes that hyper read beyond the request.
fn into_raw_parts(upgraded: Upgraded) -> Option<(TcpStream, Option<Box<Session>>, Bytes)> {
    match upgraded.downcast::<TokioIo<TcpStream>>() {
        Ok(parts) => Some((parts.io.into_inner(), None, parts.read_buf)),
        Err(upgraded) => {
            let parts = upgraded.downcast::<TokioIo<TlsStream>>().ok()?;
            let (socket, session) = parts.io.into_inner().into_parts();
            Some((socket, Some(session), parts.read_buf))
        }
    }
}

impl HttpConnection {
    /// On the first complete request, exchanges the `Unknown` permit for an `Http` one. Returns false if the address is at its limit.
    fn acquire_http_permit(&self, workers: &IoWorkers) -> bool {
        let mut address_permit = self.address_permit.lock();
        if address_permit.0 == SocketKind::Unknown {
            let permit = if self.is_proxy { None } else { workers.addresses().try_acquire(self.peer.ip(), SocketKind::Http) };
            *address_permit = (SocketKind::Http, permit);
        }
        self.is_proxy || address_permit.1.is_some()
    }

    fn has_sent_request(&self) -> bool {
        self.address_permit.lock().0 != SocketKind::Unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn future_bytes<F: Future>(_: fn(Arc<Listener>, TcpStream, SocketAddr, Option<AddressPermit>) -> F) -> usize {
        size_of::<F>()
    }

    /// Until its handshake completes, each connection is a task of this size, which a reconnect storm multiplies.
    #[test]
    fn connection_task_is_small_before_the_handshake() {
        let bytes = future_bytes(Listener::serve_connection);
        assert!(bytes <= 4096, "{bytes} bytes");
    }
}
