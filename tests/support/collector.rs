//! A mock of Sentry or an OpenTelemetry collector, which accepts HTTP reports and queues them for the test.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use loadtest::canary;
use serde_json::Value;

const TIMEOUT: Duration = Duration::from_secs(120);
const KEY: &str = "0123abcd";

pub struct MockCollector {
    address: SocketAddr,
    requests: Receiver<(String, String)>,
}

impl MockCollector {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, (requests_tx, requests)) = (listener.local_addr().unwrap(), channel());
        std::thread::spawn(move || listener.incoming().try_for_each(|stream| requests_tx.send(handle_request(stream.unwrap())).ok()));
        Self { address, requests }
    }

    pub fn dsn(&self) -> String {
        format!("http://{KEY}@{}/7", self.address)
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the next request's head and body, and asserts that the body contains no secret.
    pub fn next(&self) -> (String, String) {
        let (head, body) = self.requests.recv_timeout(TIMEOUT).expect("a report arrives");
        assert_eq!(canary::secret(&body), None, "{body}");
        (head, body)
    }

    /// Returns the next Sentry event.
    pub fn event(&self) -> Value {
        let (head, body) = self.next();
        assert!(head.starts_with("POST /api/7/envelope/ HTTP/1.1") && head.contains(&format!("sentry_key={KEY}")), "{head}");
        let lines: Vec<Value> = body.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(
            (lines.len(), &lines[1]["type"]),
            (3, &"event".into()),
            "expected an envelope header, an item header and the item: {body}"
        );
        lines[2].clone()
    }
}

/// The stack frame that raised the event.
pub fn origin_frame(event: &Value) -> &Value {
    event["exception"]["values"][0]["stacktrace"]["frames"].as_array().unwrap().last().unwrap()
}

/// Reads and answers one request, and returns its head and body.
fn handle_request(mut stream: TcpStream) -> (String, String) {
    let mut reader = BufReader::new(stream.try_clone().unwrap());
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert!(reader.read_line(&mut head).unwrap() > 0, "{head}");
    }
    let length = head.to_lowercase().lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok()).unwrap();
    let mut body = vec![0; length];
    reader.read_exact(&mut body).unwrap();
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}").unwrap();
    (head, String::from_utf8(body).unwrap())
}
