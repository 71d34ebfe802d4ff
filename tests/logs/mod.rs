//! Logs and reports of node processes: they carry request, connection and trace IDs, contain no secrets, and tolerate a closed reader.

mod lines;
mod reports;
mod secrets;
mod traces;

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;

use loadtest::process::{self, Key, Process};

const BINARY: &str = env!("CARGO_BIN_EXE_hubbub");

/// Starts a node process with this log level.
async fn start_node(folder: &Path, level: &str, extra_keys: Vec<Key<'static>>) -> Process {
    let mut keys = process::unbounded_keys();
    keys.push(("log", "level", format!("\"{level}\"")));
    keys.extend(extra_keys);
    Process::start(Path::new(BINARY), folder, &keys, None).await.unwrap()
}

/// Returns the complete response. Each line of `headers` must end with CRLF.
fn get(address: SocketAddr, path: &str, headers: &str) -> String {
    request(address, &format!("GET {path}"), headers, "")
}

fn request(address: SocketAddr, method_and_path: &str, headers: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    let length = body.len();
    write!(stream, "{method_and_path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\ncontent-length: {length}\r\n{headers}\r\n{body}")
        .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}
