//! A simulated client. It resends the requests in its outbox unchanged, to any node, until each has a final response. It learns heads from
//! other users, as real clients do, but its own events only from acknowledgements, which is the harder case.

use std::collections::BTreeMap;

use actors::room::Outcome;
use schema::client::{RequestHeader, RoomCommand};
use schema::{Cmid, Role, RoomId, RoomKind, RoomSettings, UserId};

use crate::sim::messages::{Request, Requester};
use crate::sim::rng::Rng;

pub struct Client {
    index: usize,
    pub user: UserId,
    pub outbox: Vec<Request>,
    request_count: u64,
    /// The client sends and receives nothing until this time.
    pub offline_until: u64,
}

pub const CLIENTS: usize = 4;
/// Maximum requests without a response.
const OUTBOX_MAX: usize = 4;

/// A founding member of every room who never posts and is never removed.
pub fn subscriber_user() -> UserId {
    user(CLIENTS + 2)
}

pub fn user(index: usize) -> UserId {
    UserId::from_bytes([index as u8 + 1; 16])
}

/// The simulated rooms: a workspace, one of its channels and two groups.
pub fn rooms() -> [RoomId; 4] {
    // Each ID falls in its own shard of every per-room map, so that hash order cannot affect a run.
    [0xa1, 0xa2, 0xa3, 0xa4].map(|byte| RoomId::from_bytes([byte, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, byte]))
}

impl Client {
    pub fn new(index: usize) -> Self {
        Self { index, user: user(index), outbox: Vec::new(), request_count: 0, offline_until: 0 }
    }

    /// Adds a random request to the outbox. Client 0 creates the rooms that have no acknowledged event yet.
    pub fn generate_request(&mut self, heads: &BTreeMap<RoomId, u64>, long_texts: bool, rng: &mut Rng) {
        let uncreated = rooms().into_iter().find(|room| !heads.contains_key(room));
        let busy = self.outbox.len() >= OUTBOX_MAX;
        match uncreated {
            Some(room) if self.index == 0 && !self.outbox.iter().any(|r| r.header.room == room) => {
                self.enqueue(room, 0, false, create(room))
            }
            _ if busy => {}
            _ => {
                let known: Vec<RoomId> = heads.keys().copied().collect();
                // One room is busier than all others.
                let busy = rooms()[2];
                let busy = (known.contains(&busy) && rng.chance(600)).then_some(busy);
                let Some(room) = busy.or_else(|| rng.pick(&known)) else { return };
                let command = self.random_command(heads[&room], long_texts, rng);
                let keyed = rng.chance(100);
                self.enqueue(room, heads[&room], keyed, command);
            }
        }
    }

    fn enqueue(&mut self, room: RoomId, head: u64, keyed: bool, command: RoomCommand) {
        self.request_count += 1;
        let mut bytes = [0; 16];
        bytes[0] = self.index as u8 + 1;
        bytes[8..].copy_from_slice(&self.request_count.to_be_bytes());
        bytes[6] = if keyed { 0x80 } else { 0x70 };
        bytes[8] = 0x80;
        let previous = self.outbox.iter().rev().find(|request| request.header.room == room && !keyed && !is_keyed(request));
        // A request with an unknown outcome may lie below a head that the client learned later.
        let after = previous.map_or(head, |request| request.header.after.min(head));
        let prev = previous.map(|request| request.header.cmid);
        let header = RequestHeader { id: 0, room, cmid: Cmid::from_bytes(bytes), after: if keyed { 0 } else { after }, prev };
        self.outbox.push(Request { requester: Requester::Client(self.index), user: self.user, header, command });
    }

    fn random_command(&self, head: u64, long_texts: bool, rng: &mut Rng) -> RoomCommand {
        let recent = head.saturating_sub(4);
        let target =
            if rng.chance(500) { recent + 1 + rng.below((head - recent) as usize) as u64 } else { 1 + rng.below(head as usize) as u64 };
        let text = |rng: &mut Rng| {
            let long = if long_texts && rng.chance(600) { 15_000 } else { 4 };
            format!("{:x}{}", rng.next(), "~".repeat(long))
        };
        match rng.below(100) {
            0..62 => RoomCommand::Post { text: text(rng), reply: None, origin: None },
            62..70 => RoomCommand::Edit { target, text: text(rng) },
            70..78 => RoomCommand::Delete { target, reason: None },
            78..87 => RoomCommand::React { target, emoji: ["+1", "-1"][rng.below(2)].into(), on: rng.chance(700) },
            87..90 => RoomCommand::Pin { target, on: rng.chance(500) },
            90..94 => RoomCommand::Invite { user: user(rng.below(CLIENTS + 2)) },
            94..95 => RoomCommand::Kick { user: user(rng.below(CLIENTS + 2)) },
            95..96 => RoomCommand::Leave,
            96..97 => RoomCommand::Join,
            97..98 => RoomCommand::Role { user: user(rng.below(CLIENTS)), role: [Role::Member, Role::Moderator][rng.below(2)] },
            _ => RoomCommand::Settings { settings: settings(rooms()[rng.below(4)], &format!("name {}", rng.below(9))) },
        }
    }

    pub fn handle_outcome(&mut self, cmid: Cmid, outcome: &Outcome) {
        if matches!(outcome, Outcome::Refused(refused) if refused.code.is_temporary()) {
            return;
        }
        let Some(index) = self.outbox.iter().position(|request| request.header.cmid == cmid) else { return };
        let settled = self.outbox.remove(index);
        // A rejected request never enters the room, so its successor inherits its `prev`.
        if let Outcome::Refused(_) = outcome {
            for request in self.outbox.iter_mut().filter(|request| request.header.prev == Some(cmid)) {
                request.header.prev = settled.header.prev;
            }
        }
    }
}

/// Whether this is a REST request, which has no head and no order among requests.
fn is_keyed(request: &Request) -> bool {
    request.header.cmid.0.get_version_num() == 8
}

fn create(room: RoomId) -> RoomCommand {
    let kind = [RoomKind::Workspace, RoomKind::Channel, RoomKind::Group, RoomKind::Group];
    let index = rooms().iter().position(|known| *known == room).expect("a simulated room");
    RoomCommand::Create {
        kind: kind[index],
        settings: settings(room, "name"),
        members: (1..CLIENTS).map(user).chain([subscriber_user()]).collect(),
    }
}

fn settings(room: RoomId, name: &str) -> RoomSettings {
    let channel = room == rooms()[1];
    RoomSettings { name: name.into(), workspace: channel.then_some(rooms()[0]), public: channel, ..RoomSettings::default() }
}
