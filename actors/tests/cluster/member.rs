//! One node of a world: what it is told and says in its own name, what it says to others, and what its lot is told.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actors::outlet::{Down, Outlet};
use actors::peer::{Peers, Reach};
use actors::{Among, Attach, Command, Config, Node, PageQuery, Reply};
use bytes::Bytes;
use cluster::link::{Lane, Limits, Listener, Mesh, SimNet};
use cluster::{NodeId, Ring, Table};
use parking_lot::Mutex;
use schema::client::{Act, Order, Resume};
use schema::peer::{Question, Word};
use schema::server::Ready;
use schema::wire::{from_msgpack, to_msgpack};
use schema::{DeviceId, ErrorCode, Event, LoginId, RoomId, ServerEvent, UserId, rest};
use store::sim::SimStore;
use tokio::sync::{Notify, oneshot, watch};

use crate::cluster::world::{at, order, post};

pub struct Member {
    pub id: NodeId,
    pub node: Node,
    pub ring: Arc<Ring>,
    pub mesh: Arc<Mesh>,
    lot: Arc<Lot>,
    heard: Arc<Heard>,
    _listener: Listener,
}

/// The mesh, with a list of all that was said and asked over it.
struct Overheard {
    mesh: Arc<Mesh>,
    heard: Arc<Heard>,
}

#[derive(Default)]
struct Heard {
    said: Mutex<Vec<(NodeId, Word)>>,
    asked: watch::Sender<Vec<(NodeId, Question)>>,
}

impl Reach for Overheard {
    fn say(&self, to: NodeId, word: Bytes) -> bool {
        self.heard.said.lock().push((to, from_msgpack(&word).expect("a word")));
        self.mesh.say(to, word).is_ok()
    }
    fn ask(&self, to: NodeId, question: Bytes, within: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        self.heard.asked.send_modify(|asked| asked.push((to, from_msgpack(&question).expect("a question"))));
        Reach::ask(&*self.mesh, to, question, within)
    }
    fn up(&self) -> Vec<NodeId> {
        self.mesh.up()
    }
    fn knows_table(&self, version: u64) {
        self.mesh.knows_table(version);
    }
}

#[derive(Default)]
struct Lot {
    outlet: OnceLock<Outlet>,
    seen: Mutex<Vec<Down>>,
    arrived: Notify,
}

impl Lot {
    fn look(&self) {
        let mut found = Vec::new();
        self.outlet.get().expect("nobody is told anything before").take(&mut found);
        self.seen.lock().append(&mut found);
        self.arrived.notify_waiters();
    }
}
fn is_of_rooms_of(user: UserId, question: &Question) -> bool {
    matches!(question, Question::Memberships { user: of, others } if *of == user || others.contains(&user))
}

impl Member {
    pub async fn start(
        (net, store): (&SimNet, &SimStore),
        id: NodeId,
        table: &Table,
        addresses: &BTreeMap<NodeId, String>,
        config: Config,
    ) -> Self {
        let transport = Arc::new(net.join(id, &addresses[&id]));
        let peers = Arc::<Peers>::default();
        let mesh = Arc::new(Mesh::new(transport.clone(), id, Lane::Chat, Limits::default(), peers.clone()));
        let listener = Listener::listen(transport, id, Limits::default(), peers.clone());
        let heard = Arc::<Heard>::default();
        peers.reach_by(Arc::new(Overheard { mesh: mesh.clone(), heard: heard.clone() }));
        mesh.follow(addresses);
        let lot = Arc::new(Lot::default());
        let woken = lot.clone();
        let outlet = Outlet::new(0, 64 << 20, move || woken.look());
        lot.outlet.get_or_init(|| outlet.clone());
        let ring = Arc::new(Ring::new(id, table.clone()));
        let among = Among { ring: ring.clone(), peers };
        let node = Node::start_among(among, config, Arc::new(store.clone()), Arc::new(store.clone()), vec![outlet]).await.unwrap();
        Self { id, node, ring, mesh, lot, heard, _listener: listener }
    }

    pub fn place(&self, table: &Table) {
        if let Some(before) = self.know(table) {
            self.node.placed(&before);
        }
    }
    /// It has the table, and nothing follows from that yet. The one before, if it is another.
    pub fn know(&self, table: &Table) -> Option<Arc<Table>> {
        let before = self.ring.table();
        self.ring.update(table.clone()).then_some(before)
    }

    /// Everything that this node says has a table of this version on it from now on.
    pub fn pretend_table(&self, version: u64) {
        self.mesh.knows_table(version);
    }

    /// In its name.
    pub fn say(&self, to: u64, word: &Word) {
        self.mesh.say(NodeId(to), to_msgpack(word)).unwrap();
    }

    /// The same of what this release has no word for.
    pub fn say_bytes(&self, to: u64, word: Vec<u8>) {
        self.mesh.say(NodeId(to), word.into()).unwrap();
    }

    /// What this node has said to others since it was asked last, and to whom.
    pub fn said(&self) -> Vec<(NodeId, Word)> {
        std::mem::take(&mut *self.heard.said.lock())
    }

    /// The number of RPCs that this node has sent.
    pub fn questions(&self) -> usize {
        self.heard.asked.borrow().len()
    }

    /// Waits until it has said such a word, since it was asked last.
    pub async fn says(&self, which: impl Fn(NodeId, &Word) -> bool) {
        while !self.heard.said.lock().iter().any(|(to, word)| which(*to, word)) {
            tokio::task::yield_now().await;
        }
    }

    /// Waits until this node has asked another for what is not carried yet of this room.
    pub async fn looks_for(&self, room: RoomId) {
        let is_it = |(_, question): &(NodeId, Question)| matches!(question, Question::Tail { room: of, .. } if *of == room);
        self.heard.asked.subscribe().wait_for(|asked| asked.iter().any(is_it)).await.expect("a node hears itself");
    }

    /// Waits until this node has asked that one, as somebody's home, to know a connection.
    pub async fn asks_to_attach(&self, user: UserId, home: u64) {
        let is_it =
            |(to, question): &(NodeId, Question)| to.0 == home && matches!(question, Question::Attach { user: of, .. } if *of == user);
        self.heard.asked.subscribe().wait_for(|asked| asked.iter().any(is_it)).await.expect("a node hears itself");
    }

    /// Whether this node has asked anybody what their rooms say of somebody.
    pub fn has_asked_of_rooms_of(&self, user: UserId) -> bool {
        self.heard.asked.borrow().iter().any(|(_, question)| is_of_rooms_of(user, question))
    }
    /// Waits until this node, their home, has asked the first so many times what its rooms say of somebody.
    pub async fn asks_of_rooms_of(&self, user: UserId, times: usize) {
        let is_it = |(to, question): &(NodeId, Question)| to.0 == 1 && is_of_rooms_of(user, question);
        let is_enough = |asked: &Vec<_>| asked.iter().filter(|it| is_it(it)).count() >= times;
        self.heard.asked.subscribe().wait_for(is_enough).await.expect("a node hears itself");
    }

    pub fn ask(&self, user: UserId, order: Order, act: Act) -> oneshot::Receiver<Result<rest::Landed, schema::server::Refusal>> {
        let (answer, answered) = oneshot::channel();
        self.node.command(Command { user, order, act, reply: Reply::Once(answer) });
        answered
    }
    pub async fn act(&self, user: UserId, order: Order, act: Act) -> Result<rest::Landed, ErrorCode> {
        self.ask(user, order, act).await.expect("every request is answered").map_err(|refusal| refusal.code)
    }
    pub async fn post(&self, user: UserId, room: RoomId, after: u64, text: &str) -> Result<rest::Landed, ErrorCode> {
        self.act(user, order(room, after), post(text)).await
    }
    pub async fn attach(&self, user: UserId, index: u32, resume: Vec<Resume>) -> Ready {
        let attach = Attach { user, device: DeviceId::default(), login: LoginId::default(), connection: at(index), resume };
        self.node.attach(attach).await.unwrap();
        self.told(|down| match down {
            Down::Greet { connection, events, .. } if *connection == at(index) => match events[0].event() {
                ServerEvent::Ready(ready) => Some(ready.clone()),
                other => panic!("a greeting begins with ready, not {other:?}"),
            },
            _ => None,
        })
        .await
    }

    /// All that the lot was told after so much.
    pub fn told_since(&self, count: usize) -> Vec<Down> {
        self.lot.seen.lock()[count..].to_vec()
    }
    /// How much of what the lot was told so far is such.
    pub fn count(&self, which: impl Fn(&Down) -> bool) -> usize {
        self.lot.seen.lock().iter().filter(|down| which(down)).count()
    }
    /// Waits until the lot was told something that `find` knows.
    pub async fn told<T>(&self, find: impl Fn(&Down) -> Option<T>) -> T {
        loop {
            let arrived = self.lot.arrived.notified();
            tokio::pin!(arrived);
            arrived.as_mut().enable();
            if let Some(found) = self.lot.seen.lock().iter().find_map(&find) {
                return found;
            }
            arrived.await;
        }
    }
    /// The same of what a connection is sent.
    pub async fn sent<T>(&self, index: u32, find: impl Fn(&ServerEvent) -> Option<T>) -> T {
        self.told(|down| match down {
            Down::Send { connection, event } if *connection == at(index) => find(event.event()),
            _ => None,
        })
        .await
    }
    /// The same of what all who are in a room are told and is not kept.
    pub async fn heard<T>(&self, room: RoomId, find: impl Fn(&ServerEvent) -> Option<T>) -> T {
        self.told(|down| match down {
            Down::Ephemeral { room: of, event, .. } if *of == room => find(event.event()),
            _ => None,
        })
        .await
    }
    /// What was shown of a room so far, in order.
    pub fn shown(&self, room: RoomId) -> Vec<Event> {
        let seen = self.lot.seen.lock();
        let batches = seen.iter().filter_map(|down| match down {
            Down::Batch { room: of, events, .. } if *of == room => Some(events),
            _ => None,
        });
        batches.flatten().flat_map(|shown| shown.events().to_vec()).collect()
    }
    /// Waits until the room was shown up to this seq, without a gap and in order from where it began.
    pub async fn shown_upto(&self, room: RoomId, seq: u64) -> Vec<Event> {
        self.told(|down| match down {
            Down::Batch { room: of, events, .. } if *of == room => {
                events.iter().flat_map(|shown| shown.events()).any(|event| event.seq >= seq).then_some(())
            }
            _ => None,
        })
        .await;
        let shown = self.shown(room);
        let seqs: Vec<u64> = shown.iter().map(|event| event.seq).collect();
        let first = seqs[0];
        assert!(seqs.iter().copied().eq(first..first + seqs.len() as u64), "shown without a gap, once and in order: {seqs:?}");
        shown
    }
    pub async fn events(&self, user: UserId, room: RoomId) -> Result<Vec<Event>, ErrorCode> {
        let query = PageQuery { room, after: Some(0), limit: Some(200), ..PageQuery::default() };
        self.node.history(user, query).await.map(|page| page.events.clone()).map_err(|refused| refused.code)
    }
}
