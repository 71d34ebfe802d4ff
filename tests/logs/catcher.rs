//! What stands in the place of a Sentry, or of an OpenTelemetry collector: takes what is reported over HTTP, and keeps it for the test.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use loadtest::canary;
use serde_json::Value;

const PATIENCE: Duration = Duration::from_secs(60);
const KEY: &str = "0123abcd";

pub struct Catcher {
    address: SocketAddr,
    caught: Receiver<(String, String)>,
}

impl Catcher {
    pub fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, (catch, caught)) = (listener.local_addr().unwrap(), channel());
        std::thread::spawn(move || listener.incoming().try_for_each(|stream| catch.send(take(stream.unwrap())).ok()));
        Self { address, caught }
    }

    pub fn dsn(&self) -> String {
        format!("http://{KEY}@{}/7", self.address)
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Head and body of the next request. Whatever it is, it has no secret.
    pub fn next(&self) -> (String, String) {
        let (head, body) = self.caught.recv_timeout(PATIENCE).expect("a report comes");
        assert_eq!(canary::secret(&body), None, "{body}");
        (head, body)
    }

    /// The next one to a Sentry.
    pub fn event(&self) -> Value {
        let (head, body) = self.next();
        assert!(head.starts_with("POST /api/7/envelope/ HTTP/1.1") && head.contains(&format!("sentry_key={KEY}")), "{head}");
        let lines: Vec<Value> = body.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!((lines.len(), &lines[1]["type"]), (3, &"event".into()), "an envelope's head, an item's, and the item: {body}");
        lines[2].clone()
    }
}

/// The stack frame that raised the event.
pub fn met_in(event: &Value) -> &Value {
    event["exception"]["values"][0]["stacktrace"]["frames"].as_array().unwrap().last().unwrap()
}

/// Head and body of one request, which is answered.
fn take(mut stream: TcpStream) -> (String, String) {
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
