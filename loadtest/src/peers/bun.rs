//! Bun's built-in WebSocket pub/sub, which uses the uWebSockets engine. Rooms are topics, and a post is published to all subscribers,
//! including its author. Nothing is persisted.
//!
//! The `bun-our-bytes` variant wraps the text in a Hubbub event, so that both servers send the same payload.

use std::net::SocketAddr;
use std::process::Command;

use anyhow::Error;
use bytes::BytesMut;
use schema::event::{Event, EventBody, Message};
use schema::{ServerEvent, UserId};

use super::server::Server;
use super::{RunningServer, Setup};
use crate::client::{Target, frame};
use crate::counting::adapter::{Adapter, Kind, Post};
use crate::counting::{Connection, Transport};
use crate::process::free_address;

const SCRIPT: &str = include_str!("../../peers/bun.js");

pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let script = setup.folder.join("server.js");
    std::fs::write(&script, SCRIPT)?;
    let mut command = Command::new(setup.program);
    command.arg("run").arg(script).env("PORT", address.port().to_string());
    let version = super::version_from_output(Command::new(setup.program).arg("--version"))?;
    let server = Server::start(command, setup.folder, setup.cpus, address, version)?;
    Ok(RunningServer { server, adapter: adapter(address, setup.layout.shape()) })
}

pub(crate) fn launch_with_hubbub_payload(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let RunningServer { server, adapter } = launch(setup)?;
    Ok(RunningServer { server, adapter: Adapter { post: write_event, ..adapter } })
}

/// The client of any server with this protocol.
pub(crate) fn adapter(address: SocketAddr, shape: (usize, usize)) -> Adapter {
    let join = move |_, room| {
        let mut connection = Connection::open(Target::new(address), Transport::WebSocket(format!("/?room={room}")))?;
        connection.receive("the subscription confirmation")?;
        Ok(connection)
    };
    Adapter::peer(shape, join, |_| Kind::Event(None), |out, _, text| frame::write_text(out, text.as_bytes()))
}

/// Writes the text as Hubbub would deliver it.
fn write_event(out: &mut BytesMut, post: &Post, text: &str) {
    let cmid = post.header.cmid;
    let at = cmid.0.get_timestamp().map_or(0, |timestamp| timestamp.to_unix().0 * 1000);
    let body = EventBody::Message(Message { text: text.to_owned(), ..Default::default() });
    let event = Event { room: post.header.room, seq: post.number + 1, ordinal: post.number, at, user: UserId(cmid.0), cmid, body };
    frame::write_text(out, &schema::wire::to_json(&ServerEvent::Event(event)));
}
