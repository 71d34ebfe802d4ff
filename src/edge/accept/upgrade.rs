//! Decides WebSocket upgrades, and moves the accepted sockets to the I/O workers.
//!
//! An acceptable upgrade that arrives whole on a new plain socket is answered without hyper. Every other request stays unread for hyper,
//! which therefore sends all rejections. Both paths decide with `admit_upgrade`.

use std::io;
use std::net::IpAddr;
use std::sync::atomic::Ordering;

use axum::body::Body;
use bytes::Bytes;
use hyper::header::{HeaderValue, SEC_WEBSOCKET_VERSION, UPGRADE};
use hyper::http::request::Parts;
use hyper::{Response, StatusCode};
use rustix::net::{RecvFlags, SendFlags, recv, send};
use schema::ErrorCode;
use tokio::net::TcpStream;

use super::{HttpConnection, Listener};
use crate::edge::Peer;
use crate::edge::addresses::{AddressPermit, SocketKind};
use crate::edge::handshake::{Handshake, Refused, parse_request};
use crate::edge::refuse::problem;
use crate::edge::tls::Session;
use crate::edge::workers::NewConnection;
use crate::telemetry::logs::RequestId;

/// A longer request is left to hyper.
const PEEK_BYTES: usize = 4096;

/// An accepted WebSocket request.
pub(super) struct Upgrade {
    handshake: Handshake,
    address: IpAddr,
    permits: [AddressPermit; 2],
    request: RequestId,
}

pub(super) enum Rejection {
    Handshake(Refused),
    AddressLimit,
    Draining,
    LowMemory,
}

impl Upgrade {
    pub(super) fn response(&self) -> Response<Body> {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
        response.headers_mut().extend(self.handshake.headers());
        self.request.add_to_response(response.headers_mut());
        response
    }

    fn response_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(256);
        bytes.extend_from_slice(b"HTTP/1.1 101 Switching Protocols\r\n");
        for (name, value) in self.response().headers() {
            [name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].into_iter().for_each(|part| bytes.extend_from_slice(part));
        }
        bytes.extend_from_slice(b"\r\n");
        bytes
    }
}

impl Listener {
    /// Counts and logs nothing, so that a rejected request may be decided again.
    pub(super) fn admit_upgrade(&self, request: &Parts, connection: &HttpConnection) -> Result<Upgrade, Rejection> {
        if !connection.acquire_http_permit(&self.workers) {
            return Err(Rejection::AddressLimit);
        }
        let handshake = Handshake::read(request, &self.origins).map_err(Rejection::Handshake)?;
        if self.draining.load(Ordering::Relaxed) {
            return Err(Rejection::Draining);
        }
        if !self.accepts_sockets.load(Ordering::Relaxed) {
            return Err(Rejection::LowMemory);
        }
        let direct = Peer { address: connection.peer.ip(), tls: connection.secure };
        let address = direct.resolve_proxies(&request.headers, &self.proxies).address;
        let acquire = |kind| self.workers.addresses().try_acquire(address, kind).ok_or(Rejection::AddressLimit);
        let permits = [acquire(SocketKind::WebSocket)?, acquire(SocketKind::Unknown)?];
        Ok(Upgrade { handshake, address, permits, request: RequestId::of(&request.headers) })
    }

    pub(super) fn reject(&self, rejection: Rejection, id: &RequestId) -> Response<Body> {
        let metrics = &self.metrics;
        let (counter, code) = match rejection {
            Rejection::Handshake(Refused::Origin) => (&metrics.refused_origin, ErrorCode::Forbidden),
            Rejection::Handshake(_) => (&metrics.refused_request, ErrorCode::BadRequest),
            Rejection::AddressLimit => (&metrics.refused_address, ErrorCode::TooManyConnections),
            Rejection::Draining => (&metrics.refused_draining, ErrorCode::Draining),
            Rejection::LowMemory => (&metrics.refused_memory, ErrorCode::Busy),
        };
        counter.increment(1);
        let detail = match rejection {
            Rejection::Handshake(refused) => Some(refused.to_string()),
            Rejection::LowMemory => Some("node is low on memory; reconnect after the delay".to_owned()),
            Rejection::AddressLimit | Rejection::Draining => None,
        };
        let mut response = problem(code, detail.as_deref(), id);
        if matches!(rejection, Rejection::Handshake(Refused::Version | Refused::NotWebSocket)) {
            *response.status_mut() = StatusCode::UPGRADE_REQUIRED;
            response.headers_mut().insert(UPGRADE, HeaderValue::from_static("websocket"));
            response.headers_mut().insert(SEC_WEBSOCKET_VERSION, HeaderValue::from_static("13"));
        }
        id.add_to_response(response.headers_mut());
        tracing::debug!(request = %id, status = response.status().as_u16(), "connection rejected");
        response
    }

    /// Reads the socket's first request and sends the 101, if it is an acceptable upgrade. Otherwise returns `None` and reads nothing.
    /// Fails with `WouldBlock` if no byte has arrived yet.
    pub(super) fn answer_upgrade(&self, socket: &TcpStream, connection: &HttpConnection) -> io::Result<Option<Upgrade>> {
        let (limits, mut buffer) = (self.workers.limits(), [0; PEEK_BYTES]);
        let (peeked, _) = recv(socket, &mut buffer[..PEEK_BYTES.min(limits.head_bytes_max)], RecvFlags::PEEK)?;
        let Some((request, length)) = parse_request(&buffer[..peeked], limits.head_fields_max) else { return Ok(None) };
        let Ok(upgrade) = self.admit_upgrade(&request, connection) else { return Ok(None) };
        let response = upgrade.response_bytes();
        // The request has arrived and a new socket's buffer has room for the response, so only a broken connection fails here.
        let is_sent = recv(socket, &mut buffer[..length], RecvFlags::empty()).is_ok_and(|(read, _)| read == length)
            && send(socket, &response, SendFlags::empty()) == Ok(response.len());
        if is_sent { Ok(Some(upgrade)) } else { Err(io::ErrorKind::ConnectionAborted.into()) }
    }

    /// The `HttpConnection` must be dropped first: the client may need its permit as soon as a worker has this socket.
    pub(super) fn hand_to_worker(&self, upgrade: Upgrade, socket: TcpStream, tls: Option<Box<Session>>, buffered: Bytes) {
        let Upgrade { handshake: Handshake { format, level, .. }, address, permits, request } = upgrade;
        let Ok(socket) = socket.into_std() else { return };
        self.metrics.handshakes.increment(1);
        self.workers.assign(NewConnection { socket, tls, format, level, address, buffered, request });
        permits.into_iter().for_each(AddressPermit::forget);
    }
}
