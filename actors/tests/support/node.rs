//! The node under test, with a fake I/O worker and helpers that send requests.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use actors::routing::Peers;
use actors::worker_queue::{WorkerCommand, WorkerQueue};
use actors::{ClusterContext, Config, ConnectRequest, Destination, Node, Submission};
use cluster::{NodeId, Ring, Table};
use parking_lot::Mutex;
use schema::client::{ClientEvent, Read, RequestHeader, Resume, RoomCommand};
use schema::error::RequestError;
use schema::record::User;
use schema::server::Ready;
use schema::{DeviceId, ErrorCode, Event, LoginId, RoomId, RoomKind, RoomSettings, ServerEvent, UserId, rest};
use store::sim::SimStore;
use store::{Expect, Journal, RecordsExt};
use tokio::sync::{Notify, oneshot};
use uuid::Uuid;

use super::{connection_id, header, post, user};

pub struct TestNode {
    pub node: Node,
    pub store: SimStore,
    worker: Arc<FakeWorker>,
    received: Mutex<Vec<WorkerCommand>>,
}

/// The fastest possible I/O worker: it drains its queue inside the wake-up call, before more commands can arrive.
#[derive(Default)]
struct FakeWorker {
    queue: OnceLock<WorkerQueue>,
    /// The commands taken at each wake-up.
    batches: Mutex<VecDeque<Vec<WorkerCommand>>>,
    arrived: Notify,
    ignores_counts: AtomicBool,
    /// By connection index and room.
    subscriptions: Mutex<BTreeMap<(u32, RoomId), UserId>>,
    ignores_removals: AtomicBool,
}

impl FakeWorker {
    fn drain(&self) {
        // Locked first, so that concurrent wake-ups record their batches in order.
        let (mut batches, mut batch) = (self.batches.lock(), Vec::new());
        let queue = self.queue.get().expect("the queue is set before the first command");
        queue.take(&mut batch);
        let mut subscriptions = self.subscriptions.lock();
        for command in &batch {
            match command {
                WorkerCommand::Join { connection, user, room } => _ = subscriptions.insert((connection.index, *room), *user),
                WorkerCommand::Leave { connection, room } => _ = subscriptions.remove(&(connection.index, *room)),
                WorkerCommand::ListRooms { connection, response } => {
                    let range = (connection.index, RoomId::default())..(connection.index + 1, RoomId::default());
                    let _ = response.try_send(subscriptions.range(range).map(|((_, room), _)| *room).collect());
                }
                WorkerCommand::Batch { room, removed: Some(removed), .. } if !self.ignores_removals.load(Ordering::Relaxed) => {
                    subscriptions.retain(|(_, other), user| (other, user as &UserId) != (room, removed))
                }
                WorkerCommand::MemberRun { room, run } => subscriptions.retain(|(_, other), user| other != room || !run.removes(*user)),
                _ => {}
            }
            if let WorkerCommand::Ephemeral { event, .. } = command
                && self.ignores_counts.load(Ordering::Relaxed)
            {
                event.mark_ignored();
            }
        }
        batch.retain(|command| !matches!(command, WorkerCommand::ListRooms { .. }));
        batches.push_back(batch);
        self.arrived.notify_waiters();
    }
}

impl TestNode {
    pub async fn new() -> Self {
        Self::on_store(SimStore::default()).await
    }

    /// Starts a node on a store that an earlier node may have used.
    pub async fn on_store(store: SimStore) -> Self {
        Self::with_config(Config { slots: 4, ..Config::default() }, store).await
    }

    pub async fn with_config(config: Config, store: SimStore) -> Self {
        Self::with_peers(Arc::default(), config, store).await
    }

    pub async fn with_peers(peers: Arc<Peers>, config: Config, store: SimStore) -> Self {
        let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), store.grant(), config.slots)));
        Self::start(ClusterContext { ring, peers }, config, store).await
    }

    pub(super) async fn start(cluster: ClusterContext, config: Config, store: SimStore) -> Self {
        rlimit::increase_nofile_limit(u64::MAX).unwrap();
        let worker = Arc::new(FakeWorker::default());
        let woken = worker.clone();
        let queue = WorkerQueue::new(0, 64 << 20, move || woken.drain());
        worker.queue.get_or_init(|| queue.clone());
        for n in 0..=u8::MAX {
            let name = n.to_string();
            let account = User { id: user(n), display: name.clone(), name, admin: false, created_at: 0, last_seen: None };
            store.store(&account, Expect::Any).await.unwrap();
        }
        let (journal, records) = (Arc::new(store.clone()), Arc::new(store.clone()));
        let node = Node::start_in_cluster(cluster, config, journal, records, vec![queue]).await.unwrap();
        Self { node, store, worker, received: Mutex::default() }
    }

    /// Makes the I/O worker behave as if every connection had sent `show` without rooms.
    pub fn set_ignores_counts(&self, ignores: bool) {
        self.worker.ignores_counts.store(ignores, Ordering::Relaxed);
    }

    /// Plants a bug: the I/O worker reports subscriptions that a removal has ended.
    pub fn ignore_removals(&self) {
        self.worker.ignores_removals.store(true, Ordering::Relaxed);
    }

    /// Reports a backlog of the I/O worker.
    pub fn set_output_delay(&self, delay: std::time::Duration) {
        self.worker.queue.get().unwrap().set_delay(delay);
    }

    pub fn submit(
        &self,
        user: UserId,
        header: RequestHeader,
        command: RoomCommand,
    ) -> oneshot::Receiver<Result<rest::Committed, schema::error::RequestError>> {
        let (reply, response) = oneshot::channel();
        self.node.submit([Submission { user, header, command, destination: Destination::Caller(reply) }]);
        response
    }
    pub async fn execute(&self, user: UserId, header: RequestHeader, command: RoomCommand) -> Result<rest::Committed, ErrorCode> {
        self.submit(user, header, command).await.expect("every request is answered").map_err(|refusal| refusal.code)
    }
    pub async fn post(&self, user: UserId, room: RoomId, after: u64, text: &str) -> Result<rest::Committed, ErrorCode> {
        self.execute(user, header(room, after), post(text)).await
    }
    /// Sends `read` from a connection that is not attached.
    pub fn mark_read(&self, user: UserId, room: RoomId, seq: u64, ordinal: u64) {
        self.node.handle_client_event(user, connection_id(1_000_000), ClientEvent::Read(Read { id: 1, room, seq, ordinal }));
    }
    pub async fn create_group(&self, owner: UserId, members: &[UserId]) -> RoomId {
        let room = RoomId(Uuid::now_v7());
        let command = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: members.to_vec() };
        assert_eq!(self.execute(owner, header(room, 0), command).await.unwrap().seq, 1);
        room
    }

    pub async fn connect(&self, user: UserId, connection: u32, resume: Vec<Resume>) -> Result<(), RequestError> {
        let request =
            ConnectRequest { user, device: DeviceId::default(), login: LoginId::default(), connection: connection_id(connection), resume };
        self.node.attach(request).await
    }

    /// Connects and waits for the initial sync.
    pub async fn attach(&self, user: UserId, connection: u32, resume: Vec<Resume>) -> Ready {
        self.connect(user, connection, resume).await.unwrap();
        self.wait_for_initial_sync(connection).await.0
    }

    /// Waits until the worker has received a command that `select` accepts.
    pub async fn wait_for<T>(&self, mut select: impl FnMut(&WorkerCommand) -> Option<T>) -> T {
        self.wait_until(|| self.find(&mut select)).await
    }
    async fn wait_until<T>(&self, mut result: impl FnMut() -> Option<T>) -> T {
        loop {
            // Created before the check, so that no wake-up is missed.
            let arrived = self.worker.arrived.notified();
            match result() {
                Some(found) => return found,
                None => arrived.await,
            }
        }
    }
    /// Like `wait_for`, but does not wait.
    pub fn find<T>(&self, mut select: impl FnMut(&WorkerCommand) -> Option<T>) -> Option<T> {
        let mut received = self.received.lock();
        received.extend(self.worker.batches.lock().drain(..).flatten());
        received.iter().find_map(&mut select)
    }
    /// Returns all received commands that `select` accepts.
    pub fn find_all<T>(&self, select: impl FnMut(&WorkerCommand) -> Option<T>) -> Vec<T> {
        self.find(|_| None::<()>);
        self.received.lock().iter().filter_map(select).collect()
    }
    /// Like `wait_for`, but skips the first `skip` accepted commands.
    pub async fn wait_for_nth<T>(&self, skip: usize, select: impl Fn(&WorkerCommand) -> Option<T>) -> T {
        self.wait_until(|| self.find_all(&select).into_iter().nth(skip)).await
    }
    /// Returns the matching commands of the first wake-up that has any. Earlier wake-ups are discarded.
    pub async fn next_batch(&self, filter: impl Fn(&WorkerCommand) -> bool) -> Vec<WorkerCommand> {
        let matching = |batch: Vec<_>| Some(batch.into_iter().filter(&filter).collect::<Vec<_>>()).filter(|found| !found.is_empty());
        self.wait_until(|| std::iter::from_fn(|| self.worker.batches.lock().pop_front()).find_map(matching)).await
    }
    pub async fn wait_for_initial_sync(&self, connection: u32) -> (Ready, Vec<ServerEvent>) {
        self.wait_for(|command| match command {
            WorkerCommand::InitialSync { connection: c, events, .. } if *c == connection_id(connection) => {
                let ServerEvent::Ready(ready) = events[0].event() else { panic!("an initial sync starts with `ready`: {events:?}") };
                Some((ready.clone(), events[1..].iter().map(|e| e.event().clone()).collect()))
            }
            _ => None,
        })
        .await
    }
    /// Returns the room's broadcast events in the order in which the worker received them.
    pub fn broadcast_events(&self, room: RoomId) -> Vec<Event> {
        self.find(|_| None::<()>);
        let received = self.received.lock();
        let batches = received.iter().filter_map(|command| match command {
            WorkerCommand::Batch { room: r, events, .. } if *r == room => Some(events),
            _ => None,
        });
        batches.flatten().flat_map(|frame| frame.events().to_vec()).collect()
    }
    /// The worker's commands after the first `count`.
    pub fn commands_since(&self, count: usize) -> Vec<WorkerCommand> {
        self.find(|_| None::<()>);
        self.received.lock()[count..].to_vec()
    }
    pub fn count_commands(&self, filter: impl Fn(&WorkerCommand) -> bool) -> usize {
        self.find_all(|command| filter(command).then_some(())).len()
    }
    /// Waits for a matching event to one connection.
    pub async fn wait_for_event<T>(&self, index: u32, select: impl Fn(&ServerEvent) -> Option<T>) -> T {
        self.wait_for(|command| match command {
            WorkerCommand::Send { connection, event } if *connection == connection_id(index) => select(event.event()),
            _ => None,
        })
        .await
    }
    /// Waits for a matching ephemeral event in the room.
    pub async fn wait_for_ephemeral<T>(&self, room: RoomId, select: impl Fn(&ServerEvent) -> Option<T>) -> T {
        self.wait_for(|command| match command {
            WorkerCommand::Ephemeral { room: id, event, .. } if *id == room => select(event.event()),
            _ => None,
        })
        .await
    }
    /// Waits until the room's events up to `seq` are broadcast, and asserts that they are contiguous.
    pub async fn wait_for_broadcast(&self, room: RoomId, seq: u64) -> Vec<Event> {
        self.wait_for(|command| match command {
            WorkerCommand::Batch { room: id, events, .. } if *id == room => {
                events.iter().flat_map(|encoded| encoded.events()).any(|event| event.seq >= seq).then_some(())
            }
            _ => None,
        })
        .await;
        let received = self.broadcast_events(room);
        let seqs: Vec<u64> = received.iter().map(|event| event.seq).collect();
        let first = seqs[0];
        assert!(seqs.iter().copied().eq(first..first + seqs.len() as u64), "broadcast seqs must be contiguous: {seqs:?}");
        received
    }

    pub async fn events(&self, user: UserId, room: RoomId) -> Vec<Event> {
        self.try_events(user, room).await.unwrap()
    }
    pub async fn try_events(&self, user: UserId, room: RoomId) -> Result<Vec<Event>, ErrorCode> {
        let query = actors::PageQuery { room, after: Some(0), limit: Some(200), ..actors::PageQuery::default() };
        self.node.history(user, query).await.map(|page| page.events.clone()).map_err(|refused| refused.code)
    }
}
