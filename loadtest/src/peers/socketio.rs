//! Socket.IO on Node with its default WebSocket engine. A post is emitted to a Socket.IO room, and nothing is persisted. The wire format is
//! Socket.IO 5 (`0` connect, `2` event) inside Engine.IO 4 (`0` open, `2` ping, `3` pong, `4` message).

use std::net::SocketAddr;
use std::process::Command;

use anyhow::{Context, Error, ensure};
use bytes::BytesMut;

use super::server::Server;
use super::{RunningServer, Setup};
use crate::client::{Target, frame};
use crate::counting::adapter::{Adapter, Kind, Post};
use crate::counting::{Connection, Transport};
use crate::process::free_address;

const SCRIPT: &str = include_str!("../../peers/socketio.js");
/// A text frame that holds `3`, with a mask of zeros.
const PONG: &[u8] = &[0x81, 0x81, 0, 0, 0, 0, b'3'];

/// `setup.program` is a `node_modules` directory that contains `socket.io`. The system's Node runs the server.
pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let script = setup.folder.join("server.js");
    std::fs::write(&script, SCRIPT)?;
    let package = std::fs::read(setup.program.join("socket.io/package.json")).context("package socket.io not found")?;
    let package: serde_json::Value = serde_json::from_slice(&package)?;
    let mut command = Command::new("node");
    command.arg(script).env("PORT", address.port().to_string()).env("NODE_PATH", setup.program);
    command.env("NODE_ENV", "production");
    let version = package["version"].as_str().unwrap_or_default().to_owned();
    let server = Server::start(command, setup.folder, setup.cpus, address, version)?;
    Ok(RunningServer { server, adapter: Adapter::peer(setup.layout.shape(), move |_, room| join(address, room), classify, post) })
}

fn join(address: SocketAddr, room: usize) -> Result<Connection, Error> {
    let mut connection = Connection::open(Target::new(address), Transport::WebSocket("/socket.io/?EIO=4&transport=websocket".to_owned()))?;
    let open = connection.receive("the Engine.IO handshake")?;
    ensure!(open.starts_with(b"0{"), "invalid Engine.IO handshake: {:?}", String::from_utf8_lossy(&open));
    connection.send(format!("40{{\"room\":\"{room}\"}}"))?;
    let connected = connection.receive("the connect response")?;
    ensure!(connected.starts_with(b"40{"), "invalid Socket.IO response: {:?}", String::from_utf8_lossy(&connected));
    Ok(connection)
}

fn classify(message: &[u8]) -> Kind {
    match message {
        [b'4', b'2', ..] => Kind::Event(None),
        b"2" => Kind::Ping(PONG),
        _ => Kind::Unknown,
    }
}

fn post(out: &mut BytesMut, _: &Post, text: &str) {
    frame::write_text(out, format!(r#"42["post","{text}"]"#).as_bytes());
}
