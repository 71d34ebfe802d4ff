//! A user that is on every node all the time and writes to itself: how long messages take from any node to any other, and whether they
//! arrive, is known before anybody complains. It goes the whole way that people's messages go, from socket to socket, but for TLS.
//!
//! What it costs: on each node a connection, and every `canary.every_ms` a message in the store and an unstored answer from each other node.

mod core;
mod line;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use ::cluster::{Member, Status};
use actors::trace::now_us;
use metrics::{Counter, Histogram, counter, histogram};
use schema::client::{Create, Hello, Ping, Post, Signal};
use schema::{ClientEvent, Cmid, DeviceId, EventBody, InstallationId, LoginId, RoomId, RoomKind, RoomSettings, ServerEvent, UserId};
use sha2::{Digest, Sha256};
use uuid::Uuid;

use self::core::Core;
use self::line::Line;
use crate::auth::{Auth, Identity};
use crate::edge::Lots;

/// Between two tries to be on the node, and two looks at what is lost.
const AGAIN: Duration = Duration::from_secs(5);
const KIND: &str = "canary";

pub struct Canary {
    pub auth: Auth,
    pub lots: Weak<Lots>,
    pub member: Arc<Member>,
    pub installation: InstallationId,
    pub every: Duration,
}

/// Whether this is no person but the canary of some installation.
pub fn is_canary(user: UserId) -> bool {
    is_of_1970(user.0)
}
pub fn is_its_room(room: RoomId) -> bool {
    is_of_1970(room.0)
}
/// See `Canary::id`: accounts and people's rooms are younger.
fn is_of_1970(id: Uuid) -> bool {
    id.as_bytes()[..6] == [0; 6]
}

/// Of one node it was said to.
struct Seen {
    seconds: Histogram,
    lost: Counter,
}

impl Canary {
    /// As long as the node runs. Where a node is alone nothing is said.
    pub async fn run(self) {
        let mut core = Core::new(self.member.membership().status().node.0, now_us());
        let mut seen: HashMap<u64, Seen> = HashMap::new();
        loop {
            if !self.others().is_empty()
                && let Err(error) = self.sing(&mut core, &mut seen).await
            {
                tracing::debug!(%error, "canary reconnecting");
            }
            tokio::time::sleep(AGAIN).await;
        }
    }

    /// Nodes that should hear of everything.
    fn others(&self) -> Vec<u64> {
        let status = self.member.membership().status();
        let others = status.state.nodes.iter().filter(|(id, node)| **id != status.node && node.status == Status::Active);
        others.map(|(id, _)| id.0).collect()
    }

    /// Until the connection ends.
    async fn sing(&self, core: &mut Core, seen: &mut HashMap<u64, Seen>) -> anyhow::Result<()> {
        let (user, room) = (UserId(self.id("user")), RoomId(self.id("room")));
        let Some(lots) = self.lots.upgrade() else { return Ok(()) };
        let mut line = Line::open(&lots).await?;
        drop(lots);
        let identity = Identity { user, login: LoginId(Uuid::now_v7()), device: DeviceId(Uuid::now_v7()) };
        let hello = Hello { token: Some(self.auth.own_token(identity)?), ticket: None, device: identity.device, resume: Vec::new() };
        line.say(&ClientEvent::Hello(hello)).await?;
        let (mut head, mut id) = (0, 0);
        let mut posts = tokio::time::interval(self.every);
        let mut looks = tokio::time::interval(AGAIN);
        loop {
            tokio::select! {
                heard = line.hear() => {
                    let Some(event) = heard else { return Ok(()) };
                    match event {
                        ServerEvent::Ready(ready) => match ready.rooms.iter().find(|state| state.room == room) {
                            Some(state) => head = state.head,
                            None => line.say(&create(room)).await?,
                        },
                        ServerEvent::Room(state) if state.room == room => head = head.max(state.head),
                        ServerEvent::Event(event) if event.room == room => {
                            head = head.max(event.seq);
                            if let EventBody::Message(message) = &event.body && let Some(data) = core.heard(&message.text) {
                                line.say(&ClientEvent::Signal(Signal { room, kind: KIND.into(), data })).await?;
                            }
                        }
                        ServerEvent::Signal(signal) if signal.room == room && signal.kind == KIND => {
                            if let Some((node, took_us)) = core.answered(&signal.data, now_us()) {
                                of(seen, node).seconds.record(Duration::from_micros(took_us));
                            }
                        }
                        ServerEvent::Draining {} => return Ok(()),
                        _ => {}
                    }
                }
                _ = posts.tick(), if head > 0 => {
                    id += 1;
                    let text = core.post(&self.others(), now_us());
                    let post = Post { id, room, cmid: Cmid(Uuid::now_v7()), after: head, prev: None, text, reply: None, attachments: Vec::new(), thread: None, custom: None };
                    line.say(&ClientEvent::Post(post)).await?;
                }
                _ = looks.tick() => {
                    core.lost(&self.others(), now_us()).into_iter().for_each(|node| of(seen, node).lost.increment(1));
                    line.say(&ClientEvent::Ping(Ping { id: 0 })).await?;
                }
            }
        }
    }

    /// The same on all nodes of an installation, in the form that a client's own ids have; no account has it.
    fn id(&self, what: &str) -> Uuid {
        let digest = Sha256::new().chain_update("hubbub canary").chain_update(what).chain_update(self.installation.0).finalize();
        let mut random = [0; 10];
        random.copy_from_slice(&digest[..10]);
        uuid::Builder::from_unix_timestamp_millis(0, &random).into_uuid()
    }
}

fn create(room: RoomId) -> ClientEvent {
    let settings = RoomSettings { name: "canary".into(), ..RoomSettings::default() };
    // Whichever node is first: the same request from another finds it done.
    ClientEvent::Create(Create {
        id: 1,
        room,
        cmid: Cmid(room.0),
        after: 0,
        prev: None,
        kind: RoomKind::Group,
        settings,
        members: Vec::new(),
    })
}

fn of(seen: &mut HashMap<u64, Seen>, node: u64) -> &Seen {
    seen.entry(node).or_insert_with(|| {
        let to = node.to_string();
        Seen {
            seconds: histogram!(
                description: "Canary message latency between this node and another.",
                "hubbub_canary_seconds", "to" => to.clone()
            ),
            lost: counter!(description: "Canary messages not answered within 10 s.", "hubbub_canary_lost_total", "to" => to),
        }
    })
}
