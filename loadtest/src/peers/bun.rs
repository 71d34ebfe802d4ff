//! Bun's built-in WebSocket pub/sub, which uses the uWebSockets engine. Rooms are topics, and a post is published to all subscribers,
//! including its author. Nothing is persisted.
//!
//! The `bun-our-bytes` variant wraps the text in a Hubbub event, so that both servers send the same payload.

use std::net::{SocketAddr, TcpStream};
use std::process::Command;

use anyhow::Error;
use bytes::BytesMut;
use schema::event::{Event, EventBody, Message};
use schema::{Cmid, RoomId, ServerEvent, UserId};
use uuid::Uuid;

use super::adapter::{Adapter, FrameKind};
use super::server::Server;
use super::{RunningServer, Setup, websocket};
use crate::process::free_address;

const SCRIPT: &str = include_str!("../../peers/bun.js");

pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    start(setup, Body::Text)
}

pub fn launch_with_hubbub_payload(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    start(setup, Body::Event(Uuid::now_v7()))
}

fn start(setup: &Setup<'_>, body: Body) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let script = setup.folder.join("server.js");
    std::fs::write(&script, SCRIPT)?;
    let mut command = Command::new(setup.program);
    command.arg("run").arg(script).env("PORT", address.port().to_string());
    let version = super::version_from_output(Command::new(setup.program).arg("--version"))?;
    let server = Server::start(command, setup.folder, setup.cpus, address, version)?;
    Ok(RunningServer { server, adapter: Box::new(Bun { address, body }) })
}

/// The client of any server with this protocol.
pub fn text_adapter(address: SocketAddr) -> Box<dyn Adapter> {
    Box::new(Bun { address, body: Body::Text })
}

struct Bun {
    address: SocketAddr,
    body: Body,
}

/// The payload of a post.
enum Body {
    Text,
    /// The text as Hubbub would deliver it. The UUID is used for every ID in the event.
    Event(Uuid),
}

impl Adapter for Bun {
    fn join(&mut self, _member: usize, room: usize) -> Result<(TcpStream, Vec<u8>), Error> {
        let mut connection = websocket::open(self.address, &format!("/?room={room}"))?;
        websocket::read(&mut connection, "the subscription confirmation")?;
        Ok(connection.into_parts())
    }

    fn split<'a>(&self, bytes: &'a [u8]) -> Result<Option<(usize, FrameKind<'a>)>, Error> {
        websocket::split(bytes)
    }

    fn post(&mut self, out: &mut BytesMut, _room: usize, text: &str, seen: u64) {
        match self.body {
            Body::Text => websocket::write(out, text.as_bytes()),
            Body::Event(id) => {
                let at = id.get_timestamp().map_or(0, |timestamp| timestamp.to_unix().0 * 1000);
                let body = EventBody::Message(Message { text: text.to_owned(), reply: None, origin: None, ..Default::default() });
                let (seq, ordinal) = (seen + 2, seen + 1);
                let event = Event { room: RoomId(id), seq, ordinal, at, user: UserId(id), cmid: Cmid(id), body };
                websocket::write(out, &schema::wire::to_json(&ServerEvent::Event(event)));
            }
        }
    }
}
