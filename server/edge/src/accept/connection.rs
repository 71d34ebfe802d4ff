//! Serves one accepted connection. hyper and the router handle HTTP. After the 101 for `/v1/ws`, the socket moves to an I/O worker, and
//! none of its request is retained.

use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::ConnectInfo;
use hubbub_telemetry::logs::RequestId;
use hyper::body::Incoming;
use hyper::header::{CONNECTION, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper::upgrade::Upgraded;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use schema::ErrorCode;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::Notify;

use super::admission::Admission;
use super::http_connection::{HttpConnection, Upgrade};
use super::{Listener, Secure};
use crate::addresses::{AddressPermit, SocketKind};
use crate::certificates::Certificates;
use crate::handshake::{Handshake, Refused};
use crate::keep_alive::{self, Watched};
use crate::refuse::problem;
use crate::tls::Session;
use crate::tls_stream::TlsStream;
use crate::workers::NewConnection;

/// The WebSocket endpoint.
const SOCKET_PATH: &str = "/v1/ws";
/// A balancer answers 502 if the node closes a connection that it is about to reuse. Most reuse one for 60 s, and Cloudflare for 900 s.
const IDLE_TIMEOUT: Duration = Duration::from_secs(75);
const PROXY_IDLE_TIMEOUT: Duration = Duration::from_secs(920);
/// After `close`, a connection has this long for a last request, whose response announces the close.
const CLOSE_GRACE: Duration = Duration::from_millis(250);

impl Listener {
    pub(super) async fn serve_connection(self: Arc<Self>, socket: TcpStream, peer: SocketAddr, address_permit: Option<AddressPermit>) {
        // A failure to set the option costs latency, not correctness.
        drop(socket.set_nodelay(true));
        let Some(certificates) = &self.certificates else {
            return self.serve_http(socket, peer, false, address_permit).await;
        };
        let timeout = Duration::from_millis(self.workers.limits().head_ms.into());
        let accepted = tokio::time::timeout(timeout, self.accept_tls(certificates, socket)).await;
        match accepted {
            Ok(Ok(Some(stream))) => self.serve_http(stream, peer, true, address_permit).await,
            Ok(Ok(None)) => self.metrics.refused_tls_rate.increment(1),
            Ok(Err(_)) | Err(_) => self.metrics.refused_tls.increment(1),
        }
    }

    /// Returns `None` if handshakes arrive faster than the node may or can compute them.
    async fn accept_tls(&self, certificates: &Certificates, socket: TcpStream) -> io::Result<Option<TlsStream>> {
        if !self.tls_accepts.lock().admit(self.workers.now_us()) {
            return Ok(None);
        }
        socket.readable().await?;
        if !self.tls_turns.wait().await {
            return Ok(None);
        }
        TlsStream::accept(certificates.config(), socket).await.map(Some)
    }

    /// The connections that HTTP can have beside the open WebSockets.
    fn http_capacity(&self) -> usize {
        let free = self.budget().connections_max.saturating_sub(self.workers.connections());
        free.min(self.workers.limits().http_connections_max)
    }

    fn is_half_full(&self) -> bool {
        self.http_connections() > self.http_capacity() / 2
    }

    /// The last quarter of the connections serves one request each, so that clients which keep theirs busy cannot lock others out.
    fn is_reserve_in_use(&self) -> bool {
        let capacity = self.http_capacity();
        self.http_connections() > capacity - capacity / 4
    }

    /// Idle connections are kept only while they take no place that another client could need.
    fn idle_timeout(&self, address: IpAddr) -> Duration {
        if self.proxies.contains(address) {
            return PROXY_IDLE_TIMEOUT;
        }
        if self.is_half_full() || self.workers.addresses().is_half_used(address, SocketKind::Http) { Duration::ZERO } else { IDLE_TIMEOUT }
    }

    async fn serve_http<S>(self: Arc<Self>, stream: S, peer: SocketAddr, secure: bool, address_permit: Option<AddressPermit>)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let limits = self.workers.limits();
        let is_proxy = self.proxies.contains(peer.ip());
        let (stream, timer) = keep_alive::watch(stream, self.idle_timeout(peer.ip()), is_proxy);
        let mut builder = http1::Builder::new();
        builder
            .timer(timer)
            .header_read_timeout(Duration::from_millis(limits.head_ms.into()))
            .max_headers(limits.head_fields_max)
            .max_header_size(limits.head_bytes_max)
            .max_buf_size((limits.head_bytes_max * 2).max(8192));
        let connection = Arc::new(HttpConnection {
            peer,
            secure,
            address_permit: Mutex::new((SocketKind::Unknown, address_permit)),
            is_proxy,
            upgrade: Mutex::default(),
            aborted: Notify::new(),
        });
        let this = self.clone();
        let shared = connection.clone();
        let service = service_fn(move |request| this.clone().handle_request(request, shared.clone()));
        {
            let mut served = pin!(builder.serve_connection(TokioIo::new(stream), service).with_upgrades());
            // hyper answers a malformed request and closes its connection, so errors need no handling.
            tokio::select! {
                _ = &mut served => {}
                () = connection.aborted.notified() => {}
                () = self.until_closed() => {
                    served.as_mut().graceful_shutdown();
                    drop(served.await);
                }
            }
        }
        let upgrade = connection.upgrade.lock().take();
        // Releases the permit first: the client may open another connection as soon as a worker has this one.
        drop(connection);
        if let Some(upgrade) = upgrade {
            self.hand_to_worker(upgrade).await;
        }
    }

    pub(super) async fn until_closed(&self) {
        drop(self.closed.subscribe().wait_for(|closed| *closed).await);
        tokio::time::sleep(CLOSE_GRACE).await;
    }

    async fn handle_request(
        self: Arc<Self>,
        mut request: Request<Incoming>,
        connection: Arc<HttpConnection>,
    ) -> Result<Response<Body>, Infallible> {
        self.unlisted_proxy.on_request(connection.peer.ip(), request.headers(), &self.proxies);
        let is_admitted = connection.acquire_http_permit(&self.workers);
        if !is_admitted || request.uri().path() == SOCKET_PATH {
            let id = RequestId::of(request.headers());
            let mut response = if is_admitted { self.handle_upgrade(request, &connection, &id) } else { self.reject_too_many(&id) };
            id.add_to_response(response.headers_mut());
            self.note_refusal(&connection, response.status());
            if response.status() != StatusCode::SWITCHING_PROTOCOLS {
                tracing::debug!(request = %id, status = response.status().as_u16(), "connection rejected");
            }
            return Ok(response);
        }
        request.extensions_mut().insert(ConnectInfo(connection.peer));
        request.extensions_mut().insert(Secure(connection.secure));
        let mut response = match self.fallback_for(&request) {
            // Boxed, because hyper allocates this future for every connection.
            Some(fallback) => Box::pin(self.handle_fallback(fallback, request, &connection)).await,
            None => self.router.call(request).await?,
        };
        self.note_refusal(&connection, response.status());
        // A proxy's idle connections must not use up the reserve, and it is told instead of being timed out.
        if self.is_draining() || self.is_reserve_in_use() || (connection.is_proxy && self.is_half_full()) {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        Ok(response)
    }

    fn note_refusal(&self, connection: &HttpConnection, status: StatusCode) {
        if status == StatusCode::TOO_MANY_REQUESTS {
            self.unlisted_proxy.on_refusal(connection.peer.ip(), std::time::Instant::now());
        }
    }

    fn reject_too_many(&self, id: &RequestId) -> Response<Body> {
        self.metrics.refused_address.increment(1);
        problem(ErrorCode::TooManyConnections, None, id)
    }

    fn handle_upgrade(&self, mut request: Request<Incoming>, connection: &HttpConnection, id: &RequestId) -> Response<Body> {
        let socket = hyper::upgrade::on(&mut request);
        let (parts, _) = request.into_parts();
        let handshake = match Handshake::read(&parts, &self.origins) {
            Ok(handshake) => handshake,
            Err(refused) => {
                let counter = if refused == Refused::Origin { &self.metrics.refused_origin } else { &self.metrics.refused_request };
                counter.increment(1);
                return refusal_response(refused, id);
            }
        };
        let admission = match self.admit_client(connection.direct_peer(), &parts.headers) {
            Ok(admission) => admission,
            Err((code, detail)) => return problem(code, detail, id),
        };
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
        response.headers_mut().extend(handshake.headers().into_iter().map(|(name, value)| (Some(name), value)));
        let Handshake { format, level, recent, .. } = handshake;
        let upgrade = Upgrade { socket, admission, format, level, recent, request: id.clone() };
        *connection.upgrade.lock() = Some(upgrade);
        response
    }

    /// Moves the socket to an I/O worker after hyper has finished with it. Does nothing if the 101 could not be written.
    async fn hand_to_worker(&self, upgrade: Upgrade) {
        let Upgrade { socket, admission: Admission { address, permits, counted }, format, level, recent, request } = upgrade;
        let Ok(upgraded) = socket.await else { return };
        let Some((socket, tls, buffered)) = into_raw_parts(upgraded) else { return };
        let Ok(socket) = socket.into_std() else { return };
        self.metrics.handshakes.increment(1);
        drop(counted);
        self.workers.assign(NewConnection { socket, tls, format, level, recent, address, buffered, request });
        permits.into_iter().for_each(AddressPermit::forget);
    }
}

/// Returns the socket, its TLS session and the bytes that hyper read beyond the request.
fn into_raw_parts(upgraded: Upgraded) -> Option<(TcpStream, Option<Box<Session>>, bytes::Bytes)> {
    match upgraded.downcast::<TokioIo<Watched<TcpStream>>>() {
        Ok(parts) => Some((parts.io.into_inner().stream, None, parts.read_buf)),
        Err(upgraded) => {
            let parts = upgraded.downcast::<TokioIo<Watched<TlsStream>>>().ok()?;
            let (socket, session) = parts.io.into_inner().stream.into_parts();
            Some((socket, Some(session), parts.read_buf))
        }
    }
}

fn refusal_response(refused: Refused, id: &RequestId) -> Response<Body> {
    let code = if refused == Refused::Origin { ErrorCode::Forbidden } else { ErrorCode::BadRequest };
    let mut response = problem(code, Some(&refused.to_string()), id);
    if matches!(refused, Refused::Version | Refused::NotWebSocket) {
        *response.status_mut() = StatusCode::UPGRADE_REQUIRED;
        let headers = response.headers_mut();
        headers.insert("upgrade", "websocket".parse().expect("a header value"));
        headers.insert("sec-websocket-version", "13".parse().expect("a header value"));
    }
    response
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
