//! Log lines can be found by request ID, and a node keeps working when its log is not read.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use super::{BINARY, get, start_node};

/// Returns the lines of a JSON log whose `field` equals `value`.
fn lines_with(log: &str, field: &str, value: &str) -> Vec<Value> {
    let lines = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap_or_else(|error| panic!("{error}: {line}")));
    lines.filter(|line| line[field] == value).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn request_is_logged_with_the_id_in_its_response() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = start_node(folder.path(), "info,hubbub=debug", Vec::new()).await;
    let address = node.target().node;
    let response = get(address, "/v1/me?secret=canary-q7x", "x-request-id: from-a-proxy\r\n");
    assert!(response.contains("x-request-id: from-a-proxy\r\n") && response.contains("\"request\":\"from-a-proxy\""), "{response}");
    let rejected = get(address, "/v1/ws", "x-request-id: to-the-door\r\n");
    assert!(rejected.contains("x-request-id: to-the-door\r\n") && rejected.contains("\"request\":\"to-the-door\""), "{rejected}");
    // The log is complete once the node has exited.
    node.terminate().await.unwrap();
    let log = std::fs::read_to_string(folder.path().join("log")).unwrap();
    let lines = lines_with(&log, "request", "from-a-proxy");
    assert_eq!((lines.len(), &lines[0]["route"], &lines[0]["status"]), (1, &"/v1/me".into(), &401.into()), "{log}");
    assert_eq!(lines_with(&log, "request", "to-the-door").len(), 1, "{log}");
}

/// Starts a node at debug level, and reads its log up to the address.
fn serve(folder: &Path) -> (Child, SocketAddr, impl Iterator<Item = String> + use<>) {
    let mut command = Command::new(BINARY);
    command.arg("serve").env("HUBBUB_NODE_DATA_DIR", folder.join("data")).env("HUBBUB_LOG_LEVEL", "debug");
    command.env("HUBBUB_LISTEN_HTTP", "127.0.0.1:0").env("HUBBUB_LISTEN_ADMIN", "127.0.0.1:0").env("HUBBUB_NODE_DRAIN_MS", "1");
    let mut node = command.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(node.stderr.take().unwrap()).lines().map(Result::unwrap);
    let serving: Value = serde_json::from_str(&lines.find(|line| line.contains("\"serving\"")).unwrap()).unwrap();
    (node, serving["address"].as_str().unwrap().trim_start_matches("http://").parse().unwrap(), lines)
}

fn stop(mut node: Child) {
    rustix::process::kill_process(rustix::process::Pid::from_child(&node), rustix::process::Signal::TERM).unwrap();
    assert!(node.wait().unwrap().success());
}

/// Simulates a crashed log collector.
#[test]
fn node_keeps_running_when_its_log_reader_exits() {
    let folder = tempfile::tempdir().unwrap();
    let (node, address, lines) = serve(folder.path());
    drop(lines);
    for _ in 0..3 {
        assert!(get(address, "/v1/me", "").starts_with("HTTP/1.1 401"));
    }
    stop(node);
}

#[test]
fn node_serves_and_stops_while_its_log_reader_stalls() {
    let folder = tempfile::tempdir().unwrap();
    let (node, address, _unread) = serve(folder.path());
    // Together their lines are more than a pipe holds.
    for _ in 0..500 {
        assert!(get(address, "/v1/me", "").starts_with("HTTP/1.1 401"));
    }
    stop(node);
}
