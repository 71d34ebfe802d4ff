//! A node under memory pressure reports it, rejects new sockets and keeps answering other requests.

use hubbub_config::limits::Limits;
use schema::client::RoomCommand;
use schema::{Cmid, ErrorCode, RoomId, RoomKind, RoomSettings, UserId};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use uuid::Uuid;

use crate::support::server::TestServer;

const UPGRADE: &str =
    "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n";

/// Returns the response head in lower case.
async fn get(server: &TestServer, path: &str, headers: &str) -> String {
    let mut socket = TcpStream::connect(server.node.http).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nHost: {}\r\n{headers}\r\n", server.node.http);
    socket.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    while !response.contains("\r\n\r\n") {
        let mut bytes = [0; 512];
        let count = socket.read(&mut bytes).await.unwrap();
        assert!(count > 0, "the response ended after {response:?}");
        response.push_str(&String::from_utf8_lossy(&bytes[..count]));
    }
    response.to_lowercase()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn memory_pressure_rejects_new_sockets_and_reports_the_reason() {
    if crate::ran_in_subprocess() {
        return;
    }
    // The limit is below any process's memory usage.
    let limits = Limits { memory_bytes: 1 << 20, ..Limits::default() };
    let server = TestServer::with(|config| config.limits = limits).await;
    let refused = get(&server, "/v1/ws", UPGRADE).await;
    assert!(refused.starts_with("http/1.1 503 ") && refused.contains("retry-after: "), "{refused}");
    let ready = server.node.health.ready();
    assert!(!ready.ok && ready.failing[0].contains("of 1 MiB are in use: rejecting new connections"), "{ready:?}");
    assert!(server.node.health.live().ok, "memory pressure must not fail liveness");
    assert!(get(&server, "/v1/rooms", "").await.starts_with("http/1.1 401 "), "other requests are answered");
    let (reply_tx, reply_rx) = tokio::sync::oneshot::channel();
    server.node.node.submit([actors::Submission {
        user: UserId::default(),
        header: schema::client::RequestHeader { id: 0, room: RoomId(Uuid::now_v7()), cmid: Cmid(Uuid::now_v7()), after: 0, prev: None },
        command: RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() },
        destination: actors::Destination::Caller(reply_tx),
    }]);
    let refusal = reply_rx.await.unwrap().unwrap_err();
    assert_eq!((refusal.code, refusal.retry_after_ms.is_some()), (ErrorCode::Busy, true));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_without_memory_pressure_accepts_sockets() {
    if crate::ran_in_subprocess() {
        return;
    }
    let metrics = hubbub_telemetry::metrics::install().unwrap();
    let server = TestServer::new().await;
    assert!(get(&server, "/v1/ws", UPGRADE).await.starts_with("http/1.1 101 "));
    assert!(server.node.health.ready().ok);
    let page = metrics.render();
    for holder in ["rooms", "sessions", "caches", "patterns", "search_index", "memtables", "store_cache", "other"] {
        assert!(page.contains(&format!("hubbub_memory_held_bytes{{holder=\"{holder}\"}}")), "{holder}");
    }
}
