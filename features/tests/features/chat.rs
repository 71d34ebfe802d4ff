//! Users, rooms and messages on a node that owns their slots.

use schema::client::RoomCommand;
use schema::content::Thread;
use schema::event::Message;
use schema::{Cmid, RoomId, RoomKind, RoomSettings, UserId};
use uuid::Uuid;

use crate::fixture::Process;

pub fn user(number: u8) -> UserId {
    UserId::from_bytes([number; 16])
}

pub fn submit(node: &Process, author: UserId, room: RoomId, command: RoomCommand) -> u64 {
    let cmid = Cmid(Uuid::new_v8(Uuid::new_v4().into_bytes()));
    node.runtime.block_on(node.host.submit(author, room, cmid, command)).unwrap().seq
}

pub fn direct(node: &Process, author: UserId, other: UserId) -> RoomId {
    let room = RoomId::direct(author, other);
    submit(node, author, room, RoomCommand::Create { kind: RoomKind::Direct, settings: RoomSettings::default(), members: vec![other] });
    room
}

pub fn group(node: &Process, owner: UserId, members: Vec<UserId>) -> RoomId {
    let room = RoomId(Uuid::new_v4());
    submit(node, owner, room, RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members });
    room
}

pub fn post(node: &Process, author: UserId, room: RoomId, text: &str) -> u64 {
    submit(node, author, room, RoomCommand::Post { text: text.into(), reply: None, origin: None })
}

pub fn reply(node: &Process, author: UserId, room: RoomId, root: u64) -> u64 {
    let message = Message { text: "reply".into(), thread: Some(Thread { root, broadcast: false }), ..Message::default() };
    submit(node, author, room, RoomCommand::post(message))
}
