//! A node process under a low limit on open files, and while it stops.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

use loadtest::process::{self, LaunchOptions, Process};

/// `limits` are shell commands.
async fn start(folder: &Path, limits: &str) -> (Process, SocketAddr) {
    let command_prefix = ["sh", "-c", &format!("{limits} && exec \"$@\""), "sh"].map(str::to_owned).into();
    let launch = LaunchOptions { command_prefix, ..LaunchOptions::free().unwrap() };
    let admin = launch.admin;
    (Process::start_at(Path::new(env!("CARGO_BIN_EXE_hubbub")), folder, &process::unbounded_keys(), launch).await.unwrap(), admin)
}

fn send(address: SocketAddr, request: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(120))).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    stream
}

fn read_head(stream: &mut TcpStream) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte).unwrap();
        head.extend(byte);
    }
    String::from_utf8(head).unwrap()
}

fn status(address: SocketAddr, path: &str) -> (TcpStream, u16) {
    let upgrade = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==";
    let mut stream = send(address, &format!("GET {path} HTTP/1.1\r\nhost: a\r\n{upgrade}\r\n\r\n"));
    let status = read_head(&mut stream)[9..12].parse().unwrap();
    (stream, status)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_raises_its_file_limit_and_stays_healthy_when_it_is_full() {
    let folder = tempfile::tempdir().unwrap();
    let (node, admin) = start(folder.path(), "ulimit -Sn 128 && ulimit -Hn 320").await;
    let (address, sockets_max) = (node.target().node, node.metric("hubbub_edge_connections_max").await.unwrap() as usize);
    assert_eq!(sockets_max, 168);
    let (open, refused): (Vec<_>, Vec<_>) = (0..400).map(|_| status(address, "/v1/ws")).partition(|(_, status)| *status == 101);
    assert!(open.len() >= sockets_max && refused.len() > 100 && refused.iter().all(|(_, status)| *status == 503), "{} open", open.len());
    for (address, path) in [(admin, "/livez"), (address, "/livez"), (address, "/readyz"), (address, "/v1/server")] {
        assert_eq!(status(address, path).1, 200, "{path}");
    }
    for path in ["/startupz", "/healthz"] {
        let head = read_head(&mut send(address, &format!("GET {path} HTTP/1.1\r\nhost: a\r\n\r\n")));
        assert!(head.starts_with("HTTP/1.1 200 ") && head.contains("content-length: 0"), "{path} is a probe, not a page: {head}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_node_finishes_a_request_whose_body_is_still_arriving() {
    let folder = tempfile::tempdir().unwrap();
    let (mut node, _) = start(folder.path(), "true").await;
    let (address, body) = (node.target().node, r#"{"refresh":"unknown"}"#);
    let headers = format!("host: a\r\ncontent-type: application/json\r\nexpect: 100-continue\r\ncontent-length: {}", body.len());
    let mut slow = send(address, &format!("POST /v1/auth/refresh HTTP/1.1\r\n{headers}\r\n\r\n"));
    assert!(read_head(&mut slow).starts_with("HTTP/1.1 100 "));
    let (mut idle, _) = status(address, "/readyz");
    let stopped = tokio::spawn(async move { node.terminate().await });
    assert_eq!(idle.read(&mut [0]).unwrap(), 0, "the node has begun to close connections");
    slow.write_all(body.as_bytes()).unwrap();
    let head = read_head(&mut slow);
    assert!(head.starts_with("HTTP/1.1 401 ") && head.contains("connection: close"), "{head}");
    stopped.await.unwrap().unwrap();
}
