//! Hubbub's adapter: members sign in with `hello`, and the two frequent messages are matched without decoding them.

use std::time::Duration;

use anyhow::{Result, bail};
use bytes::BytesMut;
use schema::client::{History, RequestHeader, RoomCommand};
use schema::wire::Format;
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent};

use super::adapter::{Adapter, Joined, Kind, leading_number};
use super::{Connection, Transport};
use crate::client::handshake::hello;
use crate::client::{Target, frame, request};
use crate::run::wire::peek_json_event;
use crate::users::TestUser;

const SIGN_IN_ATTEMPTS: usize = 9;

/// Each user is one member, who connects to `node_of` its number from its own loopback address.
pub(crate) fn adapter(rooms: &[RoomId], users: &[TestUser], node_of: impl Fn(usize) -> Target) -> Adapter {
    let login = |(member, user): (usize, &TestUser)| {
        (node_of(member).with_source(0, member), Format::Json.encode(&hello(user.tokens.access.clone(), user.device, Vec::new())))
    };
    let logins: Vec<_> = users.iter().enumerate().map(login).collect();
    Adapter {
        rooms: rooms.to_vec(),
        join: Box::new(move |member: usize| sign_in(logins[member].0, &logins[member].1)),
        classify,
        post: |out, post, text| write_post(out, post.header, text),
        acknowledges: true,
        is_hubbub: true,
    }
}

/// A busy node is tried again after the delay that it asks for.
fn sign_in(target: Target, hello: &[u8]) -> Result<Joined> {
    for _ in 0..SIGN_IN_ATTEMPTS {
        let mut connection = Connection::open(target, Transport::Node)?;
        connection.send(hello)?;
        let delay_ms = loop {
            match ServerEvent::decode(Format::Json, &connection.receive("`ready`")?) {
                Ok(ServerEvent::Ready(ready)) => return Ok((connection, ready.rooms.iter().map(|room| (room.room, room.head)).collect())),
                Ok(ServerEvent::Error(refusal)) if refusal.code == ErrorCode::Busy => break refusal.retry_after_ms.unwrap_or(0),
                Ok(ServerEvent::Error(refusal)) => bail!("`hello` was refused: {}", refusal.message),
                _ => {}
            }
        };
        std::thread::sleep(Duration::from_millis(delay_ms.into()));
    }
    bail!("the node was busy {SIGN_IN_ATTEMPTS} times")
}

pub fn classify(message: &[u8]) -> Kind {
    match (peek_json_event(message), message.strip_prefix(br#"{"ok":{"id":"#)) {
        (Some((_, seq)), _) => Kind::Event(Some(seq)),
        (_, Some(rest)) => Kind::Accepted(leading_number(rest) as u32),
        _ => Kind::Unknown,
    }
}

pub(crate) fn write_post(out: &mut BytesMut, header: RequestHeader, text: &str) {
    let command = RoomCommand::Post { text: text.to_owned(), reply: None, origin: None };
    frame::write_event(out, Format::Json, &request::frame(header, command));
}

/// Appends a request for the page that follows `after`, or for the last one.
pub(crate) fn write_history(out: &mut BytesMut, id: u32, room: RoomId, after: Option<u64>, limit: u16) {
    let request = History { id, room, before: None, after, around: None, at: None, limit: Some(limit), totals: false };
    frame::write_event(out, Format::Json, &ClientEvent::History(request));
}
