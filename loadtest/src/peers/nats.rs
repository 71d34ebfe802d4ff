//! NATS: a room is a subject that its members subscribe to. Core NATS persists nothing. JetStream matches Hubbub's guarantees: a
//! file-backed stream that is synced before the ack and before delivery, and a consumer per member that could resume from a sequence
//! number. As with Hubbub, members do not acknowledge deliveries.

use std::net::SocketAddr;
use std::process::Command;

use anyhow::{Error, ensure};
use bytes::BytesMut;
use serde_json::{Value, json};

use super::server::Server;
use super::{RunningServer, Setup};
use crate::client::Target;
use crate::counting::adapter::{Adapter, Kind, Post, find, leading_number};
use crate::counting::{Connection, Transport};
use crate::process::free_address;

/// Disables pings and slow-consumer disconnects: both cost CPU, and neither is measured.
const CONFIGURATION: &str = include_str!("../../peers/nats.conf");
const JETSTREAM: &str = include_str!("../../peers/jetstream.conf");

pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let (server, address) = start(setup, CONFIGURATION)?;
    let join = move |_, room| connect(address, &format!("SUB room.{room} 1\r\n"));
    Ok(RunningServer {
        server,
        adapter: Adapter::peer(setup.layout.shape(), join, classify, |out, post, text| publish(out, post, "", text)),
    })
}

pub(crate) fn launch_jetstream(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let (server, address) = start(setup, &format!("{CONFIGURATION}{JETSTREAM}"))?;
    create_streams(address, setup.layout.rooms)?;
    let members = setup.layout.members;
    let join = move |member, room| join_stream(address, member, room, member % members == 0);
    let adapter =
        Adapter::peer(setup.layout.shape(), join, classify, |out, post, text| publish(out, post, &format!("acks.{} ", post.room), text));
    Ok(RunningServer { server, adapter })
}

fn start(setup: &Setup<'_>, configuration: &str) -> Result<(Server, SocketAddr), Error> {
    let address = free_address()?;
    let file = setup.folder.join("nats.conf");
    std::fs::write(&file, configuration.replace("ADDRESS", &address.to_string()).replace("FOLDER", &setup.folder.display().to_string()))?;
    let mut command = Command::new(setup.program);
    command.arg("--config").arg(file);
    let version = super::version_from_output(Command::new(setup.program).arg("--version"))?;
    Ok((Server::start(command, setup.folder, setup.cpus, address, version)?, address))
}

/// Creates one stream per room, so that each has its own sequence like a Hubbub room.
fn create_streams(address: SocketAddr, rooms: usize) -> Result<(), Error> {
    let mut connection = connect(address, "SUB answers 1\r\n")?;
    for room in 0..rooms {
        let stream = json!({
            "name": format!("room{room}"), "subjects": [format!("room.{room}")], "storage": "file", "retention": "limits", "num_replicas": 1,
        });
        call_api(&mut connection, &format!("$JS.API.STREAM.CREATE.room{room}"), "answers", &stream)?;
    }
    Ok(())
}

fn join_stream(address: SocketAddr, member: usize, room: usize, is_author: bool) -> Result<Connection, Error> {
    let acks = if is_author { format!("SUB acks.{room} 3\r\n") } else { String::new() };
    let mut connection = connect(address, &format!("SUB answers.{member} 1\r\nSUB member.{member} 2\r\n{acks}"))?;
    let consumer = json!({
        "stream_name": format!("room{room}"),
        "config": {
            "deliver_subject": format!("member.{member}"), "deliver_policy": "new", "ack_policy": "none", "replay_policy": "instant",
            "mem_storage": true, "inactive_threshold": 3_600_000_000_000u64, "max_deliver": 1,
        },
    });
    call_api(&mut connection, &format!("$JS.API.CONSUMER.CREATE.room{room}"), &format!("answers.{member}"), &consumer)?;
    Ok(connection)
}

/// Sends a JetStream API request and waits for the response on the subject `reply_to`.
fn call_api(connection: &mut Connection, subject: &str, reply_to: &str, request: &Value) -> Result<(), Error> {
    let body = request.to_string();
    connection.send(format!("PUB {subject} {reply_to} {}\r\n{body}\r\n", body.len()))?;
    loop {
        let response = connection.receive("the JetStream response")?;
        match classify(&response) {
            Kind::Ping(pong) => connection.send(pong)?,
            Kind::Ignored => {}
            kind => {
                let is_success = kind != Kind::Unknown && find(&response, b"\"error\"").is_none();
                ensure!(is_success, "{subject} was refused: {}", String::from_utf8_lossy(&response));
                return Ok(());
            }
        }
    }
}

/// Returns after a pong, which proves that the server has processed the `subscriptions`.
fn connect(address: SocketAddr, subscriptions: &str) -> Result<Connection, Error> {
    let mut connection = Connection::open(Target::new(address), Transport::Plain(message_length))?;
    connection.receive("the server's INFO")?;
    let options = r#"{"verbose":false,"pedantic":false,"headers":false,"protocol":1,"echo":true}"#;
    connection.send(format!("CONNECT {options}\r\n{subscriptions}PING\r\n"))?;
    connection.read_until("PONG\r\n")?;
    Ok(connection)
}

/// `reply_to` is empty, or a subject and a space.
fn publish(out: &mut BytesMut, post: &Post, reply_to: &str, text: &str) {
    out.extend_from_slice(format!("PUB room.{} {reply_to}{}\r\n{text}\r\n", post.room, text.len()).as_bytes());
}

/// A message is a line and, for `MSG`, the payload whose length the line ends with.
fn message_length(bytes: &[u8]) -> Option<usize> {
    let line = &bytes[..find(bytes, b"\r\n")?];
    let payload = if line.starts_with(b"MSG ") { leading_number(line.rsplit(|byte| *byte == b' ').next()?) as usize + 2 } else { 0 };
    Some(line.len() + 2 + payload).filter(|length| *length <= bytes.len())
}

fn classify(message: &[u8]) -> Kind {
    match message {
        _ if message.starts_with(b"MSG acks.") => {
            if find(message, b"\"error\"").is_none() {
                Kind::Ignored
            } else {
                Kind::Unknown
            }
        }
        _ if message.starts_with(b"MSG ") => Kind::Event(None),
        b"PING\r\n" => Kind::Ping(b"PONG\r\n"),
        _ if message.starts_with(b"-ERR") => Kind::Unknown,
        _ => Kind::Ignored,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_includes_its_payload_and_acks_are_ignored() {
        let bytes = b"MSG room.1 1 5\r\nhello\r\nPING\r\n";
        assert_eq!([&bytes[..22], &bytes[..], &bytes[23..]].map(message_length), [None, Some(23), Some(6)]);
        assert_eq!([&bytes[..23], &bytes[23..]].map(classify), [Kind::Event(None), Kind::Ping(b"PONG\r\n")]);
        assert_eq!(classify(b"MSG acks.0 3 14\r\n{\"stream\":\"a\"}\r\n"), Kind::Ignored);
        assert_eq!(classify(b"-ERR 'no'\r\n"), Kind::Unknown);
    }
}
