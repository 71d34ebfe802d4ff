//! The face of a node's actors: what the edge and the HTTP API may ask of rooms and sessions.

mod access;
mod ask;
mod health;
mod load;
mod observe;
mod say;
mod services;
mod supervisor;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use cluster::{NodeId, Ring, Table};
use ractor::Actor;
use schema::client::{Act, Order};
use schema::peer::Word;
use schema::server::Refusal;
use schema::{ConnectionId, LoginId, RoomId, SlotId, UserId};
use store::{Journal, Records};
use tokio::sync::oneshot;

use crate::config::Config;
use crate::delivery::outlet::{Down, Drain, Outlet};
use crate::error::{Error, Refused};
use crate::history::project::Projector;
use crate::journal::SlotMessage;
use crate::limits::admission::Full;
use crate::limits::shed::Class;
use crate::limits::{RETRY_MS, RETRY_NODE_MS, weight};
use crate::node::services::Services;
use crate::node::supervisor::Supervisor;
use crate::room::Request;
use crate::room::reactions::canonical_emoji;
use crate::room::reply::{Answering, Reply};
use crate::routing::Peers;
use crate::session::SessionMessage;
use crate::telemetry::metrics::metrics;

pub use crate::connect::Attach;
pub use load::Load;
pub use observe::Figures;

/// Over REST it is said before it comes here.
pub const NEW_ROOM: &str = "field `room`: must be a new client-generated UUIDv7";

/// An ordered request of somebody who is who they say.
#[derive(Debug)]
pub struct Command {
    pub user: UserId,
    pub order: Order,
    pub act: Act,
    pub reply: Reply,
}

/// Who owns what, and the others.
pub struct Among {
    pub ring: Arc<Ring>,
    /// Hears for this node, and may have heard already.
    pub peers: Arc<Peers>,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Node {
    pub(crate) services: Arc<Services>,
    projector: Arc<Projector>,
}

impl Node {
    /// A node that owns everything: takes over all slots and answers when every one of them serves.
    pub async fn start(config: Config, journal: Arc<dyn Journal>, records: Arc<dyn Records>, outlets: Vec<Outlet>) -> Result<Self, Error> {
        let ring = Arc::new(Ring::new(NodeId(1), Table::alone(NodeId(1), journal.grant(), config.slots)));
        Self::start_among(Among { ring, peers: Arc::default() }, config, journal, records, outlets).await
    }

    /// One of several: takes over the slots that are its own by the ring, and answers when they are served.
    pub async fn start_among(
        among: Among,
        config: Config,
        journal: Arc<dyn Journal>,
        records: Arc<dyn Records>,
        outlets: Vec<Outlet>,
    ) -> Result<Self, Error> {
        let node = Self::begin_among(among, config, journal, records, outlets).await?;
        node.until_serving().await?;
        Ok(node)
    }

    /// The same without waiting: for who has to tell it of new tables meanwhile, by which slots may go elsewhere before they are served.
    pub async fn begin_among(
        Among { ring, peers }: Among,
        config: Config,
        journal: Arc<dyn Journal>,
        records: Arc<dyn Records>,
        outlets: Vec<Outlet>,
    ) -> Result<Self, Error> {
        let services = Arc::new(Services::new(ring, peers, config, journal.clone(), records, outlets));
        let spawned = Actor::spawn(None, Supervisor, services.clone()).await;
        spawned.map_err(|error| Error::Slot { slot: 0, why: error.to_string() })?;
        let told = services.router.clone();
        let projected = Box::new(move |slot: SlotId, block| drop(told.slot(slot).cast(SlotMessage::Projected(block))));
        let (reader, bell) = (services.reader.clone(), services.slot_context.bell.clone());
        let projector = Arc::new(Projector { reader, journal, bell, config: Config::clone(&services.config), projected });
        tokio::spawn(projector.clone().run());
        tokio::spawn(services.relay.clone().run(Arc::downgrade(&services.delivery)));
        tokio::spawn(crate::connect::depart::run(Arc::downgrade(&services.connector), services.config.offline_after));
        services.inbound.start();
        Ok(Self { services, projector })
    }

    /// Every slot that is this node's now is served, or somebody else's. Errors: one cannot be.
    pub async fn until_serving(&self) -> Result<(), Error> {
        let (ring, table) = (&self.services.ring, self.services.ring.table());
        for slot in (0..ring.slots()).map(SlotId).filter(|slot| table.slots[usize::from(slot.0)].owner == ring.node()) {
            let (answer, answered) = oneshot::channel();
            let _ = self.services.router.slot(slot).cast(SlotMessage::WhenServing(answer));
            // Given up before it was served: somebody else has it by now.
            let serving = answered.await.unwrap_or(Ok(()));
            serving.map_err(|why| Error::Slot { slot: slot.0, why })?;
        }
        Ok(())
    }

    /// Never blocks. Answered exactly once; `busy` when the room, its slot or the node has as much waiting as it may.
    pub fn command(&self, command: Command) {
        self.commands([command]);
    }

    /// The same for several: those of one room reach it in their order and as one message.
    pub fn commands(&self, commands: impl IntoIterator<Item = Command>) {
        let mut rooms: Vec<(RoomId, Vec<Request>)> = Vec::new();
        let mut places: HashMap<RoomId, usize> = HashMap::new();
        for request in commands.into_iter().filter_map(|command| self.admit(command)) {
            let room = request.order.room;
            match rooms.last_mut() {
                Some((last, requests)) if *last == room => requests.push(request),
                _ => {
                    let place = *places.entry(room).or_insert(rooms.len());
                    if place == rooms.len() {
                        rooms.push((room, Vec::new()));
                    }
                    rooms[place].1.push(request);
                }
            }
        }
        rooms.into_iter().for_each(|(room, requests)| self.services.rooms.requests(room, requests));
    }

    /// With its places; without them it is refused.
    fn admit(&self, command: Command) -> Option<Request> {
        let Command { user, mut order, mut act, reply } = command;
        if let Act::React { emoji, .. } = &mut act
            && let Some(canonical) = canonical_emoji(emoji)
        {
            canonical.clone_into(emoji);
        }
        if let Act::Create { kind: schema::RoomKind::Direct, members, .. } = &act {
            order.room = RoomId::direct(user, members.first().copied().unwrap_or(user));
        }
        let services = &self.services;
        services.subscribers.tracer.received(user, &order);
        let is_client = matches!(reply, Reply::Connection { .. });
        let mut answering = Answering::new(reply, order.room, order.cmid, services.subscribers.clone());
        if matches!(act, Act::Create { kind, .. } if kind != schema::RoomKind::Direct) && is_client && !order.room.is_of_client() {
            answering.refuse(Refused::bad(NEW_ROOM), None);
            return None;
        }
        if act.feature_level() > self.feature_level() {
            let why = "this feature is unavailable until every node of the cluster is upgraded";
            answering.refuse(Refused { code: schema::ErrorCode::Unavailable, why }, Some(RETRY_NODE_MS));
            return None;
        }
        if let Err(why) = services.shed.check(Class::Send) {
            answering.refuse(why, Some(RETRY_NODE_MS));
            return None;
        }
        match services.rooms.admission.enter(order.room, services.reader.slot(order.room), weight(&act)) {
            Ok(permit) => answering.hold(permit),
            Err(full) => {
                metrics().busy(full as usize).increment(1);
                answering.refuse(full, Some(if full == Full::Node { RETRY_NODE_MS } else { RETRY_MS }));
                return None;
            }
        }
        Some(Request { user, order, act, answering })
    }

    /// Greets a connection by `Down::Greet`. Errors: why not; the connection is to be told and closed.
    pub async fn attach(&self, attach: Attach) -> Result<(), Refusal> {
        crate::connect::greet::greet(&self.services.connector, attach).await
    }

    /// The connection is gone.
    pub fn detach(&self, user: UserId, connection: ConnectionId) {
        crate::connect::depart::detach(&self.services.connector, user, connection);
    }

    /// A lot has fewer connections in a room than it was sent joins for.
    pub fn left(&self, room: RoomId, lot: u16, count: u32) {
        self.services.subscribers.left(room, lot, count);
    }

    /// The ring has another table: whatever follows from that is done. Slots that are ours now are taken over, those of others given up.
    pub fn placed(&self, before: &Table) {
        crate::remote::placed(&self.services.inbound, before);
    }

    /// Once, by wiring: who is told of a login that another node revoked, before its sockets are closed.
    pub fn on_revoked(&self, tell: impl Fn(LoginId) + Send + Sync + 'static) {
        let _ = self.services.inbound.on_revoked.set(Box::new(tell));
    }

    /// Closes the sockets of a revoked login, on all nodes.
    pub fn close_login(&self, user: UserId, login: LoginId) {
        self.services.delivery.close_login(user, login);
        for node in self.services.peers.up() {
            self.services.peers.say(node, &Word::Revoked { user, login });
        }
    }

    /// Sends a best-effort notice, across nodes. Connections receive it as a signal from the system user.
    pub fn send_notice(&self, to: schema::peer::Audience, kind: String, data: String) {
        self.services.delivery.send_notice(to, kind, data);
    }

    /// Sends a best-effort notice to the subscribers of `kind` on the nodes that own these slots.
    pub fn send_notice_to_owners(&self, slots: &[schema::SlotId], kind: &str, data: &str) {
        self.services.delivery.send_notice_to_owners(slots, kind, data);
    }

    /// Receives the data of this kind's notices to all nodes.
    pub fn subscribe(&self, kind: &'static str) -> tokio::sync::broadcast::Receiver<String> {
        self.services.delivery.topics.subscribe(kind)
    }

    /// Tells all connections to go.
    pub fn send_away(&self, drain: Drain) {
        self.services.subscribers.outlets().iter().for_each(|outlet| outlet.push(Down::Drain(drain)));
    }

    /// Other nodes need not look for what rooms of this one said of people: it was said, and no room is here any more. To be called when that
    /// is so; while a slot is here it says nothing.
    pub fn end(&self) {
        let services = &self.services;
        if !(0..services.ring.slots()).any(|slot| services.ring.is_ours(SlotId(slot))) {
            services.peers.up().into_iter().for_each(|node| _ = services.peers.say(node, &Word::End {}));
        }
    }

    /// Before another node takes a slot over: what its sessions have not saved is saved, and what it would have to read is carried.
    pub async fn settle(&self, slot: SlotId) -> Result<(), Error> {
        self.save(|user| self.services.router.session_slot(user) == slot).await;
        Ok(self.projector.carry_slot(slot).await?)
    }

    /// Whether the store took all that sessions had to save.
    async fn save(&self, which: impl Fn(UserId) -> bool) -> bool {
        let mut waits = Vec::new();
        self.services.sessions.directory.for_each_awake(|user, actor| {
            if which(user) {
                let (answer, answered) = oneshot::channel();
                let _ = actor.cast(SessionMessage::Save { answer });
                waits.push(answered);
            }
        });
        let mut is_saved = self.services.sessions.ended.are_saved();
        for answered in waits {
            // Who ended meanwhile left it to the node.
            is_saved &= answered.await.unwrap_or(false);
        }
        is_saved
    }

    /// Everything that was applied is in the projections when this returns, and what sessions knew is saved unless the store does not take it for
    /// long. Errors: the store's.
    pub async fn flush(&self) -> Result<(), Error> {
        let saved = async {
            while !self.save(|_| true).await {
                tokio::time::sleep(SAVE_AGAIN).await;
            }
        };
        if tokio::time::timeout(SAVED_WITHIN, saved).await.is_err() {
            tracing::warn!("timed out saving recent read markers and drafts; the store is not accepting writes");
        }
        Ok(self.projector.carry().await?)
    }
}

/// For the store to take what sessions have to save, and between two tries.
const SAVED_WITHIN: Duration = Duration::from_secs(5);
const SAVE_AGAIN: Duration = Duration::from_millis(100);
