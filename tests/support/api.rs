//! The REST API on a loopback port, and a minimal HTTP client for it.

use std::net::SocketAddr;

use actors::Node;
use axum::extract::ConnectInfo;
use hubbub_auth::Auth;
use hubbub_http::{Config, Peer};
use schema::{RoomId, UserId, rest};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use uuid::Uuid;

use super::auth::PASSWORD;
use super::router::{TestRouter, http_config};

/// An in-process node that serves HTTP.
pub struct TestApi {
    pub address: SocketAddr,
    pub auth: Auth,
    pub node: Node,
    setup: super::auth::FirstSignUp,
    _web: tempfile::TempDir,
}

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    /// The status line and headers, in lower case.
    pub head: String,
    /// The `name=value` of the cookie that was set, in its original case.
    pub cookie: Option<String>,
    pub body: String,
}

/// A signed-in user.
pub struct User {
    pub id: UserId,
    pub access: String,
    pub refresh: String,
}

impl TestApi {
    pub async fn new() -> Self {
        Self::with(|_, _| ()).await
    }

    pub async fn with(change: impl FnOnce(&mut hubbub_auth::Config, &mut Config)) -> Self {
        Self::with_directory(rest::DirectoryScope::All, change).await
    }

    pub async fn with_directory(directory: rest::DirectoryScope, change: impl FnOnce(&mut hubbub_auth::Config, &mut Config)) -> Self {
        let web = tempfile::tempdir().unwrap();
        std::fs::create_dir(web.path().join("assets")).unwrap();
        std::fs::write(web.path().join("index.html"), "<!doctype html><title>Hubbub</title>").unwrap();
        std::fs::write(web.path().join("assets/app-1a2b.js"), "export {}").unwrap();
        std::fs::write(web.path().join(".env"), "SECRET=1").unwrap();
        let mut auth =
            hubbub_auth::Config { signup: hubbub_auth::SignUpPolicy::Open, passwords_waiting_max: 1000, ..hubbub_auth::Config::default() };
        let mut http = Config { web_dir: Some(web.path().to_owned()), ..http_config() };
        change(&mut auth, &mut http);
        let TestRouter { auth, node, router } = TestRouter::start(auth, http, directory).await;
        let with_peer = router.layer(axum::middleware::map_request(|mut request: axum::extract::Request| async move {
            let ConnectInfo(address) = *request.extensions().get::<ConnectInfo<SocketAddr>>().unwrap();
            request.extensions_mut().insert(Peer { address: address.ip(), tls: false });
            request
        }));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let service = with_peer.into_make_service_with_connect_info::<SocketAddr>();
        tokio::spawn(async move { axum::serve(listener, service).await });
        Self { address, auth, node, setup: super::auth::FirstSignUp::default(), _web: web }
    }

    pub fn origin(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Sends raw bytes on a new connection.
    pub async fn send_raw(&self, bytes: &[u8]) -> Response {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        // The server may close the connection before it has read everything.
        let _ = stream.write_all(bytes).await;
        Self::read_response(stream).await
    }

    /// Like `send_raw`, but fails unless the server accepts every byte.
    pub async fn send_raw_fully(&self, bytes: &[u8]) -> Response {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream.write_all(bytes).await.expect("the server reads to the end");
        Self::read_response(stream).await
    }

    async fn read_response(mut stream: TcpStream) -> Response {
        let mut response = Vec::new();
        let _ = stream.read_to_end(&mut response).await;
        let response = String::from_utf8_lossy(&response).into_owned();
        let (head, body) = response.split_once("\r\n\r\n").unwrap_or((&response, ""));
        let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).unwrap_or(0);
        let set = head.lines().filter_map(|line| line.split_once(": ")).find(|(name, _)| name.eq_ignore_ascii_case("set-cookie"));
        let cookie = set.and_then(|(_, cookie)| cookie.split(';').next()).map(str::to_owned);
        Response { status, head: head.to_lowercase(), cookie, body: body.to_owned() }
    }

    pub async fn request(&self, method: &str, path: &str, headers: &[(&str, &str)], body: Option<&Value>) -> Response {
        let body = body.map(Value::to_string).unwrap_or_default();
        let mut request = format!("{method} {path} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\n", self.address);
        for (name, value) in headers {
            request.push_str(&format!("{name}: {value}\r\n"));
        }
        if !body.is_empty() {
            request.push_str("content-type: application/json\r\n");
        }
        request.push_str(&format!("content-length: {}\r\n\r\n{body}", body.len()));
        self.send_raw(request.as_bytes()).await
    }

    pub async fn request_as(&self, user: &User, method: &str, path: &str, body: Option<&Value>) -> Response {
        self.request(method, path, &[("authorization", &format!("Bearer {}", user.access))], body).await
    }

    /// The first user becomes the administrator.
    pub async fn sign_up(&self, name: &str) -> User {
        let invite = self.setup.code(&self.auth).await;
        let body = json!({ "name": name, "password": PASSWORD, "device": Uuid::now_v7(), "invite": invite });
        let response = self.request("POST", "/v1/auth/signup", &[("hubbub-client", "native")], Some(&body)).await;
        assert_eq!(response.status, 200, "{response:?}");
        let tokens: rest::Tokens = serde_json::from_str(&response.body).unwrap();
        User { id: tokens.user, access: tokens.access, refresh: tokens.refresh.unwrap() }
    }

    pub async fn create_room(&self, owner: &User, kind: &str, settings: Value, members: &[&User]) -> RoomId {
        let room = RoomId(Uuid::now_v7());
        let members: Vec<UserId> = members.iter().map(|member| member.id).collect();
        let body = json!({ "room": room, "kind": kind, "settings": settings, "members": members });
        let response = self.request_as(owner, "POST", "/v1/rooms", Some(&body)).await;
        assert_eq!(response.status, 200, "{response:?}");
        response.committed().room
    }

    pub async fn post(&self, user: &User, room: RoomId, text: &str) -> Response {
        self.request_as(user, "POST", &format!("/v1/rooms/{room}/messages"), Some(&json!({ "text": text }))).await
    }

    pub async fn page(&self, user: &User, room: RoomId) -> rest::Page {
        let response = self.request_as(user, "GET", &format!("/v1/rooms/{room}/messages?limit=200"), None).await;
        assert_eq!(response.status, 200, "{response:?}");
        serde_json::from_str(&response.body).unwrap()
    }
}

impl Response {
    pub fn committed(&self) -> rest::Committed {
        assert_eq!(self.status, 200, "{self:?}");
        serde_json::from_str(&self.body).unwrap()
    }
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }
    /// Asserts that the response is a well-formed problem document, and returns its error code.
    pub fn code(&self) -> String {
        assert!(self.head.contains("content-type: application/problem+json"), "{self:?}");
        let problem: rest::Problem = serde_json::from_str(&self.body).unwrap();
        assert_eq!(problem.status, self.status);
        assert!(!problem.detail.is_empty() && problem.request.is_some());
        problem.code
    }
    pub fn header(&self, name: &str) -> Option<&str> {
        let lines = self.head.lines().filter_map(|line| line.split_once(": "));
        lines.into_iter().find(|(key, _)| *key == name).map(|(_, value)| value)
    }
}
