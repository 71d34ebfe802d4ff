//! A REST client that opens one connection per request. It has methods for sign-up, sign-in and history pages, and a generic call.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper::{Method, Request, Response, header};
use hyper_util::rt::TokioIo;
use schema::future::boxed;
use schema::rest::{LogIn, Page, Problem, Refresh, SignUp, Tokens};
use schema::wire::{from_json, to_json};
use schema::{DeviceId, RoomId};
use serde::de::DeserializeOwned;
use tokio::net::TcpSocket;
use uuid::Uuid;

use super::stream::Stream;
use super::{Error, NodeUrl, Tls};

pub(crate) const JSON: &str = "application/json";
const RESPONSE_BYTES_MAX: usize = 16 << 20;

/// A node's address, the local source address, and the TLS settings.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    pub node: SocketAddr,
    pub source: Option<IpAddr>,
    pub tls: Option<&'static Tls>,
    /// The URL that resolved to `node`, if the user gave one.
    pub url: Option<&'static NodeUrl>,
}

impl Target {
    pub fn new(node: SocketAddr) -> Self {
        Self { node, source: None, tls: None, url: None }
    }

    /// Connects from the loopback address of user `n`; see [`crate::users::source`].
    pub(crate) fn with_source(self, first: u32, n: usize) -> Self {
        Self { source: Some(crate::users::source(first, n as u32)), ..self }
    }

    /// Only Linux assigns all of 127.0.0.0/8 to the loopback interface.
    pub(crate) fn usable_source(&self) -> Option<IpAddr> {
        self.source.filter(|source| cfg!(target_os = "linux") || !source.is_loopback())
    }

    pub(super) async fn connect(&self) -> Result<Stream, Error> {
        let socket = if self.node.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }.map_err(Error::Connect)?;
        socket.set_reuseaddr(true).map_err(Error::Connect)?;
        if let Some(source) = self.usable_source() {
            socket.bind((source, 0).into()).map_err(Error::Connect)?;
        }
        let stream = socket.connect(self.node).await.map_err(Error::Connect)?;
        stream.set_nodelay(true).map_err(Error::Connect)?;
        match self.tls {
            Some(tls) => Stream::secure(stream, tls).await.map_err(|error| match error.kind() {
                ErrorKind::InvalidData => Error::Tls(error),
                // A node closes the connections that exceed its handshake rate.
                _ => Error::Lost(error),
            }),
            None => Ok(Stream::plain(stream)),
        }
    }

    /// Returns the value of the `Host` header.
    pub(crate) fn host(&self) -> String {
        match (self.url, self.tls) {
            (Some(url), _) => url.authority(),
            (None, Some(tls)) => format!("{}:{}", tls.name.to_str(), self.node.port()),
            (None, None) => self.node.to_string(),
        }
    }

    /// Returns the path under which a proxy serves `route`.
    pub(crate) fn path(&self, route: &str) -> String {
        format!("{}{route}", self.url.map_or("", |url| url.path.as_str()))
    }
}

/// A REST client, signed in or anonymous.
#[derive(Clone, Debug)]
pub struct Api {
    pub target: Target,
    pub access: Option<String>,
}

impl Api {
    pub fn anonymous(target: Target) -> Self {
        Self { target, access: None }
    }
    pub fn signed_in(target: Target, access: &str) -> Self {
        Self { target, access: Some(access.to_owned()) }
    }

    pub async fn sign_up(&self, name: &str, password: &str, device: DeviceId) -> Result<Tokens, Error> {
        let name = name.to_owned();
        let password = password.to_owned();
        let label = "loadtest".to_owned();
        let body = SignUp { display: name.clone(), name, password, device, label, invite: None };
        self.call(Method::POST, "/v1/auth/signup", Some(to_json(&body))).await
    }

    pub async fn log_in(&self, name: &str, password: &str, device: DeviceId) -> Result<Tokens, Error> {
        let name = name.to_owned();
        let password = password.to_owned();
        let label = "loadtest".to_owned();
        let body = LogIn { name, password, device, label, code: None };
        self.call(Method::POST, "/v1/auth/login", Some(to_json(&body))).await
    }

    pub async fn refresh(&self, refresh: &str) -> Result<Tokens, Error> {
        self.refresh_as(refresh, None).await
    }

    /// Only a request that names the login's device may be repeated. Any other repeat signs the device out.
    pub(crate) async fn refresh_as(&self, refresh: &str, device: Option<DeviceId>) -> Result<Tokens, Error> {
        let body = Refresh { refresh: Some(refresh.to_owned()), device };
        self.call(Method::POST, "/v1/auth/refresh", Some(to_json(&body))).await
    }

    pub async fn page_after(&self, room: RoomId, after: u64, limit: usize) -> Result<Page, Error> {
        self.read_page(&format!("/v1/rooms/{room}/messages?after={after}&limit={limit}")).await
    }

    /// A frozen node accepts the connection and never responds, so the caller must be able to try another.
    pub(crate) async fn read_page(&self, path: &str) -> Result<Page, Error> {
        let response = tokio::time::timeout(std::time::Duration::from_secs(20), self.call(Method::GET, path, None)).await;
        response.map_err(|_| Error::Http("no response within 20 s".to_owned()))?
    }

    /// Calls any route. `body` is JSON.
    pub async fn call<T: DeserializeOwned>(&self, method: Method, path: &str, body: Option<Bytes>) -> Result<T, Error> {
        let body = self.send(method, path, body.map(|body| (JSON, body)), None).await?;
        from_json(&body).map_err(|error| Error::Response { path: path.to_owned(), reason: error.0 })
    }

    /// Returns the response's bytes. `body` has a content type, and `key` is an idempotency key.
    pub(crate) async fn send(&self, method: Method, path: &str, body: Option<(&str, Bytes)>, key: Option<Uuid>) -> Result<Bytes, Error> {
        let (head, body) = self.exchange(self.request(method, path, body, key)?).await?.into_parts();
        if head.status.is_success() {
            return Ok(body);
        }
        match serde_json::from_slice::<Problem>(&body) {
            Ok(problem) => Err(Error::Problem(Box::new(problem))),
            Err(_) => Err(Error::Status { path: path.to_owned(), status: head.status.as_u16() }),
        }
    }

    /// Returns the response, whatever its status.
    pub(crate) async fn exchange(&self, request: Request<Full<Bytes>>) -> Result<Response<Bytes>, Error> {
        boxed(async move {
            let stream = self.target.connect().await?;
            let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(Error::http)?;
            let connection = tokio::spawn(connection);
            let (head, body) = sender.send_request(request).await.map_err(Error::http)?.into_parts();
            let data = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
            let body = data.map_err(Error::body)?.to_bytes();
            drop(sender);
            connection.abort();
            Ok(Response::from_parts(head, body))
        })
        .await
    }

    pub(crate) fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<(&str, Bytes)>,
        key: Option<Uuid>,
    ) -> Result<Request<Full<Bytes>>, Error> {
        let mut request = Request::builder().method(method).uri(self.target.path(path)).header(header::HOST, self.target.host());
        // Native clients get the refresh token in the body instead of a cookie.
        request = request.header("hubbub-client", "native");
        if let Some(access) = &self.access {
            request = request.header(header::AUTHORIZATION, format!("Bearer {access}"));
        }
        if let Some(key) = key {
            request = request.header("idempotency-key", key.to_string());
        }
        if let Some((content_type, _)) = &body {
            request = request.header(header::CONTENT_TYPE, *content_type);
        }
        request.body(Full::new(body.unwrap_or_default().1)).map_err(|error| Error::Http(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;
    use crate::client::{Trust, is_temporary};

    #[test]
    fn requests_carry_the_host_and_path_of_the_url() {
        let url: &'static NodeUrl = Box::leak(Box::new("http://chat.test/chat/".parse().unwrap()));
        let target = Target { url: Some(url), ..Target::new(([127, 0, 0, 1], 80).into()) };
        let request = Api::anonymous(target).request(Method::GET, "/v1/server", None, None).unwrap();
        assert_eq!((request.uri().path(), request.headers()[header::HOST].as_bytes()), ("/chat/v1/server", &b"chat.test"[..]));
        let upgrade = crate::client::handshake::Upgrade::Node(schema::wire::Format::Json).request(&target);
        assert!(upgrade.starts_with("GET /chat/v1/ws?") && upgrade.contains("Host: chat.test\r\n"), "{upgrade}");
    }

    #[tokio::test]
    async fn connection_rejected_before_the_request_is_a_temporary_error() {
        let node = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let target = Target::new(node.local_addr().unwrap());
        std::thread::spawn(move || {
            let (mut socket, _) = node.accept().unwrap();
            socket.write_all(b"HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\n\r\n").unwrap();
        });
        let refused = Api::anonymous(target).page_after(RoomId::default(), 0, 1).await.unwrap_err();
        assert!(is_temporary(&refused), "{refused}");
    }

    #[tokio::test]
    async fn connection_closed_before_the_end_of_the_response_is_a_temporary_error() {
        let error_after = async |response: &'static str| {
            let node = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
            let target = Target::new(node.local_addr().unwrap());
            std::thread::spawn(move || {
                let (mut socket, _) = node.accept().unwrap();
                socket.peek(&mut [0]).unwrap();
                socket.write_all(response.as_bytes()).unwrap();
                socket.shutdown(std::net::Shutdown::Write).unwrap();
                std::io::copy(&mut socket, &mut std::io::sink()).ok();
            });
            Api::anonymous(target).page_after(RoomId::default(), 0, 1).await.unwrap_err()
        };
        for response in ["", "HTTP/1.1 200", "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{"] {
            let closed = error_after(response).await;
            assert!(is_temporary(&closed), "{response:?}: {closed}");
        }
        let malformed = error_after("SSH-2.0\r\n\r\n").await;
        assert!(!is_temporary(&malformed), "{malformed}");
    }

    #[tokio::test]
    async fn connection_closed_during_the_tls_handshake_is_a_temporary_error() {
        let node = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let tls = Trust::insecure("localhost").build().unwrap();
        let target = Target { tls: Some(tls), ..Target::new(node.local_addr().unwrap()) };
        std::thread::spawn(move || {
            let (mut socket, _) = node.accept().unwrap();
            socket.shutdown(std::net::Shutdown::Write).unwrap();
            std::io::copy(&mut socket, &mut std::io::sink()).ok();
        });
        let closed = target.connect().await.unwrap_err();
        assert!(is_temporary(&closed), "{closed}");
    }
}
