//! A listener and an I/O worker on loopback. The test plays the actors: it receives each `WorkerEvent` and sends each `WorkerCommand`.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, mpsc};

use actors::worker_queue::{EncodedEvent, WorkerCommand, WorkerQueue};
use axum::Router;
use axum::routing::get;
use hubbub_config::limits::Limits;
use hubbub_edge::{Certificates, IoWorkers, Listener, Origins, TrustedProxies, ViewerEvent, WorkerEvent, WorkerMode};
use schema::client::ClientEvent;
use schema::event::Message;
use schema::server::{ClientLimits, Ready, RoomState};
use schema::wire::Format;
use schema::{Cmid, ConnectionId, DeviceId, Event, EventBody, Role, RoomId, RoomKind, RoomSettings, ServerEvent, UserId};

use super::ws_client::{Client, TIMEOUT};

pub struct TestEdge {
    pub address: SocketAddr,
    pub queues: Vec<WorkerQueue>,
    pub workers: Arc<IoWorkers>,
    pub listener: Arc<Listener>,
    /// The number of events in each call to the sink.
    pub sink_batch_sizes: Arc<Mutex<Vec<usize>>>,
    events: mpsc::Receiver<WorkerEvent>,
    _runtime: tokio::runtime::Runtime,
}

/// A signal of this kind panics the worker that passes it to the sink.
pub const PANIC: &str = "panic";

pub fn user(n: u8) -> UserId {
    UserId::from_bytes([n; 16])
}
pub fn room(n: u8) -> RoomId {
    RoomId::from_bytes([n; 16])
}

pub fn message(room: RoomId, seq: u64, text: &str) -> EncodedEvent {
    let body = EventBody::Message(Message { text: text.to_owned(), reply: None, origin: None, ..Default::default() });
    EncodedEvent::new(ServerEvent::Event(Event { room, seq, ordinal: seq, at: seq, user: user(9), cmid: Cmid::default(), body }))
}

pub fn ready(user: UserId) -> EncodedEvent {
    ready_in(user, &[])
}

/// Builds a `ready` event that lists these rooms and heads.
pub fn ready_in(user: UserId, rooms: &[(RoomId, u64)]) -> EncodedEvent {
    let rooms = rooms.iter().map(|(room, head)| state(*room, *head)).collect();
    EncodedEvent::new(ServerEvent::Ready(Ready {
        level: 1,
        user,
        login: Default::default(),
        device: DeviceId::default(),
        installation: Default::default(),
        now: 0,
        heartbeat_ms: 30_000,
        limits: ClientLimits {
            message_bytes_max: 65536,
            text_bytes_max: 16384,
            requests_in_flight_max: 16,
            resume_events_max: 800,
            watch_max: 200,
            page_max: 200,
        },
        rooms,
        nodes: Vec::new(),
    }))
}

fn state(room: RoomId, head: u64) -> RoomState {
    RoomState {
        room,
        kind: RoomKind::Group,
        settings: RoomSettings::default(),
        role: Role::Member,
        head,
        ordinal: head,
        at: 0,
        read_seq: 0,
        read_ordinal: 0,
        unread: None,
        unread_from: None,
        mentions: Vec::new(),
        draft: String::new(),
        peer: None,
        members: 2,
        online: 0,
        encrypted_since: None,
    }
}

fn is_bookkeeping(event: &WorkerEvent) -> bool {
    matches!(event, WorkerEvent::Unsubscribed { .. } | WorkerEvent::Viewer(ViewerEvent::Count { .. }))
}

impl TestEdge {
    pub fn new() -> Self {
        Self::with(Limits::default())
    }
    pub fn with(limits: Limits) -> Self {
        Self::start(limits, WorkerMode::Hubbub, None)
    }

    pub fn start(limits: Limits, mode: WorkerMode, certificates: Option<Arc<Certificates>>) -> Self {
        Self::start_prepared(IoWorkers::prepare(&limits, 1).unwrap(), mode, certificates)
    }

    pub fn at_full_load(limits: Limits) -> Self {
        Self::start_prepared(IoWorkers::prepare(&limits, 1).unwrap().at_full_load(), WorkerMode::Hubbub, None)
    }

    fn start_prepared(prepared: hubbub_edge::Prepared, mode: WorkerMode, certificates: Option<Arc<Certificates>>) -> Self {
        loadtest::process::raise_open_files();
        let (events_tx, events) = mpsc::channel();
        let queues = prepared.queues();
        let sink_batch_sizes = Arc::new(Mutex::new(Vec::new()));
        let lengths = sink_batch_sizes.clone();
        let sink = move |batch: &mut VecDeque<WorkerEvent>| {
            lengths.lock().unwrap().push(batch.len());
            while let Some(event) = batch.pop_front() {
                if let WorkerEvent::Event { event: ClientEvent::Signal(signal), .. } = &event {
                    assert_ne!(signal.kind, PANIC, "panic injected by the test");
                }
                drop(events_tx.send(event));
            }
        };
        let workers = Arc::new(prepared.start_with_mode(mode, Arc::new(sink)).unwrap());
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let tcp_listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = tcp_listener.local_addr().unwrap();
        let router = Router::new().route("/hi", get(|| async { "hello" }));
        let origins = Origins::new(["https://chat.example.com".to_owned()]).unwrap();
        let proxies = TrustedProxies { networks: vec!["127.0.0.9/32".parse().unwrap()], ..TrustedProxies::default() };
        let listener = Listener::new(workers.clone(), router, origins, proxies, certificates);
        let serving = listener.clone();
        runtime.spawn(async move { serving.serve(tcp_listener).await });
        Self { address, queues, workers, listener, sink_batch_sizes, events, _runtime: runtime }
    }

    pub fn send_command(&self, command: WorkerCommand) {
        self.queues[0].push(command);
    }
    /// Asks the worker for the connection's rooms, in ID order.
    pub fn subscriptions(&self, connection: ConnectionId) -> Option<Vec<RoomId>> {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let mut rooms = runtime.block_on(self.queues[0].subscriptions(connection))?;
        rooms.sort_unstable();
        Some(rooms)
    }
    /// Returns the worker's next event, skipping `Unsubscribed` and viewer counts.
    pub fn next_worker_event(&self) -> WorkerEvent {
        loop {
            let event = self.events.recv_timeout(TIMEOUT).expect("the worker emits an event");
            if !is_bookkeeping(&event) {
                return event;
            }
        }
    }
    pub fn has_no_events(&self) -> bool {
        self.events.try_iter().all(|event| is_bookkeeping(&event))
    }

    /// Returns the next client event and its connection.
    pub fn next_client_event(&self) -> (ConnectionId, ClientEvent) {
        match self.next_worker_event() {
            WorkerEvent::Event { connection, event, .. } => (connection, event),
            other => panic!("expected an event, got {other:?}"),
        }
    }

    /// Connects a client that has sent `hello` but has no initial sync yet.
    pub fn hello(&self, format: Format) -> (Client, ConnectionId) {
        self.hello_at("/v1/ws", format)
    }
    fn hello_at(&self, path: &str, format: Format) -> (Client, ConnectionId) {
        let mut client = Client::connect_at(self.address, path, format);
        let hello = ClientEvent::Hello(schema::client::Hello {
            token: Some("token".to_owned()),
            ticket: None,
            device: DeviceId::default(),
            resume: Vec::new(),
        });
        let first = if format == Format::Json { 0x81 } else { 0x82 };
        client.write(&super::ws_client::frame(first, &format.encode(&hello)));
        match self.next_worker_event() {
            WorkerEvent::Hello { connection, .. } => (client, connection),
            other => panic!("expected a hello, got {other:?}"),
        }
    }

    pub fn complete_sync(&self, connection: ConnectionId, user: UserId) {
        self.send_command(WorkerCommand::InitialSync { connection, user, events: vec![ready(user)] });
    }

    /// Connects a client, subscribes it to `rooms` and completes its initial sync.
    pub fn member(&self, user: UserId, rooms: &[RoomId]) -> (Client, ConnectionId) {
        self.member_in(Format::Json, user, rooms)
    }
    pub fn member_in(&self, format: Format, user: UserId, rooms: &[RoomId]) -> (Client, ConnectionId) {
        self.member_at("/v1/ws", format, user, rooms)
    }
    pub fn member_at(&self, path: &str, format: Format, user: UserId, rooms: &[RoomId]) -> (Client, ConnectionId) {
        let (mut client, connection) = self.hello_at(path, format);
        rooms.iter().for_each(|room| self.send_command(WorkerCommand::Join { connection, user, room: *room }));
        self.complete_sync(connection, user);
        assert!(matches!(client.event(), ServerEvent::Ready(_)));
        (client, connection)
    }

    pub fn broadcast(&self, room: RoomId, events: Vec<EncodedEvent>) {
        self.send_command(WorkerCommand::Batch { room, events, removed: None });
    }
}
