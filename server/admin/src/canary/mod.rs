//! Measures delivery between nodes with synthetic clients. Probes take the same path as users' messages, from socket to socket, without TLS.
//!
//! Each node has a canary user and a room of its own. Per `canary.every_ms`, a node opens two short connections, stores two messages and
//! sends two signals, whatever the cluster's size.

mod connection;
mod probe;
mod responder;
mod schedule;
mod series;

use std::sync::{Arc, Weak};
use std::time::Duration;

use ::cluster::{Member, Status};
use anyhow::Context;
use features::retention::Retention;
use hubbub_auth::{Identity, Tokens};
use hubbub_edge::IoWorkers;
use schema::client::{Create, Hello, Post, Signal};
use schema::id::is_canary_id;
use schema::{ClientEvent, Cmid, DeviceId, InstallationId, LoginId, RoomId, RoomKind, RoomSettings, UserId};
use sha2::{Digest, Sha256};
use uuid::Uuid;

use self::connection::Connection;
use self::schedule::Peer;

/// Interval between reconnects, and between pings.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(5);
const KIND: &str = "canary";

pub struct Canary {
    pub tokens: Arc<Tokens>,
    pub workers: Weak<IoWorkers>,
    pub member: Arc<Member>,
    pub retention: Retention,
    pub installation: InstallationId,
    pub interval: Duration,
}

/// Returns whether the user is the canary of any installation.
pub fn is_canary(user: UserId) -> bool {
    is_canary_id(user.0)
}
pub fn is_canary_room(room: RoomId) -> bool {
    is_canary_id(room.0)
}

impl Canary {
    /// Runs for the life of the node. A single node sends nothing.
    pub async fn run(self) {
        tokio::join!(self.answer_probes(), self.probe_peers());
    }

    fn node(&self) -> u64 {
        self.member.ring().node().0
    }

    /// This node's incarnation, as its peers know it.
    fn incarnation(&self) -> u64 {
        self.member.membership().state().nodes.get(&self.member.ring().node()).map_or(0, |node| node.incarnation)
    }

    /// Sorted by ID, including this node.
    fn active_nodes(&self) -> Vec<Peer> {
        let state = self.member.membership().state();
        let active = state.nodes.iter().filter(|(_, node)| node.status == Status::Active);
        active.map(|(id, node)| Peer { node: id.0, incarnation: node.incarnation }).collect()
    }

    /// The other active nodes, sorted by ID. Empty while this node is not active, because it may reject connections then.
    fn peers(&self) -> Vec<Peer> {
        let (own, others): (Vec<_>, Vec<_>) = self.active_nodes().into_iter().partition(|peer| peer.node == self.node());
        if own.is_empty() { Vec::new() } else { others }
    }

    /// Opens a connection to this node and sends `hello`.
    async fn connect(&self, user: UserId) -> anyhow::Result<Connection> {
        let workers = self.workers.upgrade().context("the node is stopping")?;
        let mut connection = Connection::open(&workers).await?;
        let identity = Identity { user, login: LoginId(Uuid::now_v7()), device: DeviceId(Uuid::now_v7()) };
        let hello = Hello { token: Some(self.tokens.internal_token(identity)?), ticket: None, device: identity.device, resume: Vec::new() };
        connection.send(&ClientEvent::Hello(hello)).await?;
        Ok(connection)
    }

    /// The canary user and room of a node.
    fn ids_of(&self, node: u64) -> (UserId, RoomId) {
        (UserId(self.id(&format!("user {node}"))), RoomId(self.id(&format!("room {node}"))))
    }

    /// Derives an ID that is the same on all nodes of an installation. It has the form of a client's IDs, but no account has it.
    fn id(&self, name: &str) -> Uuid {
        let digest = Sha256::new().chain_update("hubbub canary").chain_update(name).chain_update(self.installation.0).finalize();
        let mut random = [0; 10];
        random.copy_from_slice(&digest[..10]);
        uuid::Builder::from_unix_timestamp_millis(0, &random).into_uuid()
    }
}

/// The `cmid` is fixed, so a repeated request finds the room created.
fn create(room: RoomId, name: String) -> ClientEvent {
    let cmid = Cmid(room.0);
    let settings = RoomSettings { name, ..RoomSettings::default() };
    ClientEvent::Create(Create { id: 1, room, cmid, after: 0, prev: None, kind: RoomKind::Group, settings, members: Vec::new() })
}

fn post(room: RoomId, after: u64, text: String) -> ClientEvent {
    let cmid = Cmid(Uuid::now_v7());
    ClientEvent::Post(Post { id: 1, room, cmid, after, prev: None, text, reply: None, attachments: Vec::new(), thread: None, custom: None })
}

fn reply(room: RoomId, data: String) -> ClientEvent {
    ClientEvent::Signal(Signal { room, kind: KIND.into(), data })
}
