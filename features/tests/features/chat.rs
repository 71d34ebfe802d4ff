//! Users, rooms and messages on a node that owns their slots.

use schema::client::RoomCommand;
use schema::content::Thread;
use schema::event::Message;
use schema::record::User;
use schema::{Cmid, RoomId, RoomKind, RoomSettings, UserId};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use crate::fixture::Process;

pub fn user(number: u8) -> UserId {
    UserId::from_bytes([number; 16])
}

pub fn submit(node: &Process, author: UserId, room: RoomId, command: RoomCommand) -> u64 {
    let cmid = Cmid(Uuid::new_v8(Uuid::new_v4().into_bytes()));
    node.runtime.block_on(node.host.submit(author, room, cmid, command)).unwrap().seq
}

/// Also creates the members' accounts, without which the room would refuse them.
fn create(node: &Process, owner: UserId, room: RoomId, kind: RoomKind, members: Vec<UserId>) -> RoomId {
    for &id in members.iter().chain([&owner]) {
        let account = User { id, name: "user".into(), display: "User".into(), admin: false, created_at: 0, last_seen: None };
        node.runtime.block_on(node.host.records().store(&account, Expect::Absent)).unwrap();
    }
    submit(node, owner, room, RoomCommand::Create { kind, settings: RoomSettings::default(), members });
    room
}

pub fn direct(node: &Process, author: UserId, other: UserId) -> RoomId {
    create(node, author, RoomId::direct(author, other), RoomKind::Direct, vec![other])
}

pub fn group(node: &Process, owner: UserId, members: Vec<UserId>) -> RoomId {
    create(node, owner, RoomId(Uuid::new_v4()), RoomKind::Group, members)
}

pub fn post(node: &Process, author: UserId, room: RoomId, text: &str) -> u64 {
    submit(node, author, room, RoomCommand::Post { text: text.into(), reply: None, origin: None })
}

pub fn reply(node: &Process, author: UserId, room: RoomId, root: u64) -> u64 {
    let message = Message { text: "reply".into(), thread: Some(Thread { root, broadcast: false }), ..Message::default() };
    submit(node, author, room, RoomCommand::post(message))
}
