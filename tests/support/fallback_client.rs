//! A raw client of the HTTP fallback. Each request has its own connection, and nothing is sent or repeated automatically.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use serde_json::Value;

use super::ws_client::Client;

pub struct Response {
    pub status: u16,
    /// In lower case.
    pub head: String,
    reader: BufReader<TcpStream>,
}

pub fn request(address: SocketAddr, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Response {
    let mut socket = Client::open(address).socket;
    let mut head = format!("{method} {path} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {}\r\n", body.len());
    headers.iter().for_each(|(name, value)| head += &format!("{name}: {value}\r\n"));
    socket.write_all(&[head.as_bytes(), b"\r\n", body].concat()).unwrap();
    let mut reader = BufReader::new(socket);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(reader.read_line(&mut head).unwrap(), 0, "the connection ended in the head: {head}");
    }
    Response { status: head[9..12].parse().unwrap(), head: head.to_ascii_lowercase(), reader }
}

impl Response {
    /// Returns a body of known length, or the next chunk of another. The last chunk is empty.
    pub fn read(&mut self) -> String {
        let declared = self.head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let length = declared.map(|length| length.parse().unwrap()).unwrap_or_else(|| {
            let mut line = String::new();
            while line.trim().is_empty() {
                assert_ne!(self.reader.read_line(&mut line).unwrap(), 0, "the connection ended in the body");
            }
            usize::from_str_radix(line.trim(), 16).unwrap()
        });
        let mut bytes = vec![0; length];
        self.reader.read_exact(&mut bytes).unwrap();
        String::from_utf8(bytes).unwrap()
    }
}

pub struct Stream {
    /// Where requests go.
    pub address: SocketAddr,
    pub id: String,
    pub secret: String,
    pub next_send: u64,
    pub next_poll: u64,
    /// `None` while polling.
    response: Option<Response>,
    text: String,
}

impl Stream {
    pub fn open(address: SocketAddr, is_polled: bool) -> Self {
        let mut response = request(address, "GET", if is_polled { "/v1/stream?level=6&poll=1" } else { "/v1/stream?level=6" }, &[], b"");
        assert!(response.status == 200 && response.head.contains("content-type: text/event-stream"), "{}", response.head);
        let open = response.read();
        let open: Value = serde_json::from_str(open.strip_prefix("event: open\ndata: ").unwrap()).unwrap();
        let [id, secret] = ["id", "secret"].map(|key| open[key].as_str().unwrap().to_owned());
        Self { address, id, secret, next_send: 0, next_poll: 0, response: (!is_polled).then_some(response), text: String::new() }
    }

    pub fn request(&self, method: &str, seq: u64, body: &str) -> Response {
        let authorization = format!("Bearer {}", self.secret);
        let seq = seq.to_string();
        let headers = [("Authorization", authorization.as_str()), ("Hubbub-Seq", seq.as_str())];
        request(self.address, method, &format!("/v1/stream/{}", self.id), &headers, body.as_bytes())
    }

    pub fn send(&mut self, frame: &str) {
        assert_eq!(self.request("POST", self.next_send, &format!("{frame}\n")).status, 204);
        self.next_send += 1;
    }

    /// Returns the next frame, or `{"close": ...}`.
    pub fn next_event(&mut self) -> Value {
        loop {
            let Some(end) = self.text.find("\n\n") else {
                let piece = self.next_piece();
                self.text += &piece;
                continue;
            };
            let event: String = self.text.drain(..end + 2).collect();
            if let Some(frame) = event.strip_prefix("data: ") {
                return serde_json::from_str(frame).unwrap();
            }
            if let Some(close) = event.strip_prefix("event: close\ndata: ") {
                return serde_json::json!({ "close": serde_json::from_str::<Value>(close).unwrap() });
            }
        }
    }

    /// Skips other frames, and returns the content of the next one of this kind.
    pub fn next_of(&mut self, kind: &str) -> Value {
        std::iter::repeat_with(|| self.next_event()).find_map(|event| event.get(kind).cloned()).unwrap()
    }

    fn next_piece(&mut self) -> String {
        if let Some(response) = &mut self.response {
            let chunk = response.read();
            assert!(!chunk.is_empty(), "the response has ended");
            return chunk;
        }
        let mut response = self.request("GET", self.next_poll, "");
        assert_eq!(response.status, 200);
        self.next_poll += 1;
        response.read()
    }
}
