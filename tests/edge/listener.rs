//! The listener: one port for HTTP and WebSockets, origin checks and malformed requests.

use std::sync::Arc;

use axum::Router;
use hubbub_config::limits::Limits;
use hubbub_edge::{IoWorkers, Listener, Origins, TrustedProxies};
use schema::wire::Format;

use crate::support::edge::{TestEdge, user};
use crate::support::ws_client::{Client, UPGRADE, request};

fn get(edge: &TestEdge, path: &str, headers: &[(&str, &str)]) -> String {
    let mut client = Client::open(edge.address);
    client.write(request(edge.address, path, headers).as_bytes());
    client.read_head()
}

fn request_upgrade(edge: &TestEdge, extra_headers: &[(&str, &str)]) -> String {
    get(edge, "/v1/ws", &[&UPGRADE[..], extra_headers].concat())
}

#[test]
fn rest_and_sockets_share_the_port() {
    let edge = TestEdge::new();
    assert!(get(&edge, "/hi", &[]).starts_with("HTTP/1.1 200 "));
    assert!(get(&edge, "/nothing", &[]).starts_with("HTTP/1.1 404 "));
    let head = get(&edge, "/v1/ws", &[]);
    assert!(head.starts_with("HTTP/1.1 426 ") && head.contains("sec-websocket-version: 13"), "{head}");
    edge.member(user(1), &[]);
}

#[test]
fn upgrades_from_other_origins_are_rejected() {
    let edge = TestEdge::new();
    let own = format!("http://{}", edge.address);
    for origin in [own.as_str(), "https://chat.example.com"] {
        let head = request_upgrade(&edge, &[("Origin", origin)]);
        assert!(head.starts_with("HTTP/1.1 101 "), "{origin}: {head}");
    }
    for origin in ["null", "https://evil.example.com", "https://chat.example.com.evil.net", "https://evilchat.example.com"] {
        let head = request_upgrade(&edge, &[("Origin", origin), ("Cookie", "refresh=stolen")]);
        assert!(head.starts_with("HTTP/1.1 403 ") && head.contains("application/problem+json"), "{origin}: {head}");
    }
}

#[test]
fn chosen_subprotocol_is_echoed() {
    let edge = TestEdge::new();
    let head = request_upgrade(&edge, &[("Sec-WebSocket-Protocol", "hubbub.v9.json, hubbub.v1.msgpack, hubbub.v1.json")]);
    assert!(head.contains("sec-websocket-protocol: hubbub.v1.msgpack\r\n"), "{head}");
    assert!(request_upgrade(&edge, &[("Sec-WebSocket-Protocol", "graphql-ws")]).starts_with("HTTP/1.1 400 "));
    assert!(!request_upgrade(&edge, &[]).contains("sec-websocket-protocol"));
}

#[test]
fn malformed_http_requests_get_error_responses() {
    let edge = TestEdge::new();
    let first_line = |bytes: &[u8]| {
        let mut client = Client::open(edge.address);
        client.write(bytes);
        client.read_head().lines().next().unwrap_or_default().to_owned()
    };
    let long = format!("GET / HTTP/1.1\r\nHost: a\r\nX-Long: {}\r\n\r\n", "x".repeat(64 * 1024));
    assert_eq!(first_line(long.as_bytes()), "HTTP/1.1 431 Request Header Fields Too Large");
    let many = format!("GET / HTTP/1.1\r\nHost: a\r\n{}\r\n", "X-Many: 1\r\n".repeat(65));
    assert_eq!(first_line(many.as_bytes()), "HTTP/1.1 431 Request Header Fields Too Large");
    let two_lengths = b"POST /hi HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab";
    assert_eq!(first_line(two_lengths), "HTTP/1.1 400 Bad Request");
    assert_eq!(first_line(b"GET / HTTP/1.1\r\nUser-\xffAgent: a\r\n\r\n"), "HTTP/1.1 400 Bad Request");
    assert!(first_line(b"GET /hi HTTP/1.1\r\nHost: a\r\nUser-Agent: \xff\xfe\r\n\r\n").starts_with("HTTP/1.1 200 "));
}

#[test]
fn bytes_sent_with_the_handshake_are_not_lost() {
    let edge = TestEdge::new();
    let mut client = Client::open(edge.address);
    let mut bytes = request(edge.address, "/v1/ws", &UPGRADE).into_bytes();
    bytes.extend(crate::support::ws_client::frame(0x81, br#"{"hello":{"device":"01010101-0101-0101-0101-010101010101"}}"#));
    client.write(&bytes);
    assert!(client.read_head().starts_with("HTTP/1.1 101 "));
    assert!(matches!(edge.next_worker_event(), hubbub_edge::WorkerEvent::Hello { format: Format::Json, .. }));
}

#[test]
fn a_backlog_is_served_by_several_threads_and_closing_releases_the_port() {
    let limits = Limits { unauthenticated_per_address_max: 1_000, connections_per_address_max: 1_000, ..Limits::default() };
    let workers = IoWorkers::prepare(&limits, 1).unwrap().start(Arc::new(|events| events.clear())).unwrap();
    let listener = Listener::new(Arc::new(workers), Router::new(), Origins::default(), TrustedProxies::default(), None);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(4).enable_all().build().unwrap();
    let socket = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let address = socket.local_addr().unwrap();
    let mut clients: Vec<Client> = (0..100).map(|_| Client::open(address)).collect();
    clients.iter_mut().for_each(|client| client.write(request(address, "/nothing", &[]).as_bytes()));
    let serving = listener.clone();
    let served = runtime.spawn(async move { serving.serve(socket).await });
    for client in &mut clients {
        assert!(client.read_head().starts_with("HTTP/1.1 404 "));
    }
    assert!(std::net::TcpListener::bind(address).is_err());
    listener.close();
    runtime.block_on(served).unwrap();
    assert!(std::net::TcpStream::connect(address).is_err());
}
