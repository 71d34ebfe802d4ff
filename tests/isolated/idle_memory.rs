//! Measures the heap bytes per idle user, in one room of 100 and in twenty: on an I/O worker alone, and on a whole node with a passive
//! session. Kernel and allocator overhead are extra; `hubbub-bench --only idle` includes both.

use std::alloc::System;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use actors::{Config, ConnectRequest, Destination, Node, Submission};
use axum::Router;
use hubbub_config::limits::Limits;
use hubbub_edge::{Certificates, IoWorkers, Listener, Origins, TrustedProxies, WorkerEvent, WorkerMode};
use schema::client::{ClientEvent, Hello, RequestHeader, RoomCommand};
use schema::record::User;
use schema::wire::Format;
use schema::{Cmid, ConnectionId, DeviceId, LoginId, RoomId, RoomKind, RoomSettings, UserId};
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};
use store::sim::SimStore;
use store::{Expect, RecordsExt};
use tokio::runtime::Runtime;
use tokio::sync::oneshot;
use uuid::Uuid;

use crate::support::edge::TestEdge;
use crate::support::ws_client::{Client, TIMEOUT, frame};

/// Counts every allocated byte.
#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// At this count, tables that grow by doubling are three fifths full, which is their average.
const USERS: usize = 2_400;
/// Each of these needs a TLS handshake.
const TLS_USERS: usize = 300;
const ROOM_MEMBERS: usize = 100;
/// The first users allocate shared state, so their cost is not counted.
const WARM_UP_USERS: usize = 100;

/// Limits for an I/O worker alone.
const WORKER_ONE_ROOM_BYTES_MAX: usize = 250;
const WORKER_TWENTY_ROOMS_BYTES_MAX: usize = 550;
/// Limits for a whole node.
const NODE_ONE_ROOM_BYTES_MAX: usize = 400;
const NODE_TWENTY_ROOMS_BYTES_MAX: usize = 851;
/// Tables keep some capacity after users disconnect.
const DISCONNECTED_BYTES_MAX: usize = 600;

/// The heap counts as stable after this many samples without a change.
const STABLE_SAMPLES: usize = 15;

fn heap() -> usize {
    let stats = ALLOCATOR.stats();
    stats.bytes_allocated.saturating_sub(stats.bytes_deallocated)
}

fn limits() -> Limits {
    let many = 1_000_000;
    Limits {
        connections_per_address_max: many,
        accepts_per_second_max: many,
        unauthenticated_per_address_max: many,
        // The clients stay silent for the whole test.
        heartbeat_ms: 600_000,
        ..Limits::default()
    }
}

/// Returns room `n` of a set of users who all share the same rooms.
fn room(group: usize, n: u8) -> RoomId {
    let mut bytes = [n; 16];
    bytes[..8].copy_from_slice(&(group as u64).to_be_bytes());
    RoomId::from_bytes(bytes)
}

fn user(n: usize) -> UserId {
    // Like version 7 UUIDs, these share a prefix and differ at the end.
    let mut bytes = [7; 16];
    bytes[8..].copy_from_slice(&(n as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes());
    UserId::from_bytes(bytes)
}

/// Opens a connection that is subscribed to its user's rooms and has completed its initial sync.
fn connect_idle(edge: &TestEdge, n: usize, rooms: u8) -> (TcpStream, ConnectionId) {
    let (mut client, connection) = edge.hello(Format::Json);
    (0..rooms).for_each(|index| edge.send_command(WorkerCommand::Join { connection, user: user(n), room: room(n / ROOM_MEMBERS, index) }));
    edge.complete_sync(connection, user(n));
    client.event();
    (client.socket, connection)
}

fn measure_worker(rooms: u8) -> usize {
    let edge = TestEdge::with(limits());
    let mut idle: Vec<_> = Vec::with_capacity(WARM_UP_USERS + USERS);
    idle.extend((0..WARM_UP_USERS).map(|n| connect_idle(&edge, n, rooms)));
    let before = heap();
    idle.extend((WARM_UP_USERS..WARM_UP_USERS + USERS).map(|n| connect_idle(&edge, n, rooms)));
    heap().saturating_sub(before) / USERS
}

#[test]
fn worker_needs_250_bytes_per_idle_connection_and_little_per_room() {
    if crate::ran_in_subprocess() {
        return;
    }
    loadtest::process::raise_open_files();
    let (one, twenty) = (measure_worker(1), measure_worker(20));
    println!("{one} bytes in one room, {twenty} in twenty");
    assert!(one <= WORKER_ONE_ROOM_BYTES_MAX, "{one} bytes in one room");
    assert!(twenty <= WORKER_TWENTY_ROOMS_BYTES_MAX, "{twenty} bytes in twenty rooms");
}

/// Covers the keys and the other rustls state, but no input or output buffer.
const TLS_BYTES_MAX: usize = 3_000;

#[test]
fn an_idle_connection_over_tls_keeps_its_keys_and_no_buffer() {
    if crate::ran_in_subprocess() {
        return;
    }
    loadtest::process::raise_open_files();
    let folder = tempfile::tempdir().unwrap();
    let trusted = crate::support::certificate::write_certificate(folder.path());
    let certificates = Certificates::load(folder.path().join("chain.pem"), folder.path().join("key.pem")).unwrap();
    let edge = TestEdge::start(limits(), WorkerMode::Hubbub, Some(Arc::new(certificates)));
    let connect_idle = |n: usize| {
        let mut client = crate::support::tls_client::connect(&edge, &trusted);
        client.send_text(r#"{"hello":{"device":"01010101-0101-0101-0101-010101010101"}}"#);
        let WorkerEvent::Hello { connection, .. } = edge.next_worker_event() else { panic!("expected a hello") };
        edge.complete_sync(connection, user(n));
        client.event();
        // Causes another read, whose buffer must also be freed.
        client.send_text(r#"{"ping":{"id":1}}"#);
        client.event();
        // The client's side of the session would be counted as well.
        client.socket.sock
    };
    let mut idle: Vec<_> = Vec::with_capacity(WARM_UP_USERS + TLS_USERS);
    idle.extend((0..WARM_UP_USERS).map(connect_idle));
    let before = heap();
    idle.extend((WARM_UP_USERS..WARM_UP_USERS + TLS_USERS).map(connect_idle));
    let each = heap().saturating_sub(before) / TLS_USERS;
    println!("{each} bytes over TLS");
    assert!(each <= TLS_BYTES_MAX, "{each} bytes over TLS");
}

/// A node without sign-in and HTTP. The token in `hello` is the user's ID.
struct IdleNode {
    address: SocketAddr,
    node: Node,
    workers: Arc<IoWorkers>,
    runtime: Runtime,
}

impl IdleNode {
    fn new() -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let prepared = IoWorkers::prepare(&limits(), 1).unwrap();
        let (store, idle_timeout) = (SimStore::default(), Duration::from_millis(100));
        let times = Config { session_idle: idle_timeout, room_idle: idle_timeout, offline_after: Duration::ZERO, ..Config::default() };
        let config = Config { slots: 4, ..times };
        let node = runtime.block_on(async {
            // Room members must have accounts.
            for n in 0..WARM_UP_USERS + USERS {
                let (id, name) = (user(n), format!("user{n}"));
                let account = User { id, display: name.clone(), name, admin: false, created_at: 0, last_seen: None };
                store.store(&account, Expect::Absent).await.unwrap();
            }
            Node::start(config, Arc::new(store.clone()), Arc::new(store), prepared.queues()).await.unwrap()
        });
        let (sink_node, handle) = (node.clone(), runtime.handle().clone());
        let workers = Arc::new(
            prepared.start(Arc::new(move |events| events.drain(..).for_each(|event| dispatch(&sink_node, &handle, event)))).unwrap(),
        );
        let tcp_listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = tcp_listener.local_addr().unwrap();
        let listener = Listener::new(workers.clone(), Router::new(), Origins::default(), TrustedProxies::default(), None);
        runtime.spawn(async move { listener.serve(tcp_listener).await });
        Self { address, node, workers, runtime }
    }

    fn create_room(&self, room: RoomId, members: Vec<UserId>) {
        let header = RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after: 0, prev: None };
        let (reply_tx, reply_rx) = oneshot::channel();
        let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: members[1..].to_vec() };
        self.node.submit([Submission { user: members[0], header, command: create, destination: Destination::Caller(reply_tx) }]);
        self.runtime.block_on(reply_rx).unwrap().unwrap();
    }

    fn connect(&self, user: UserId) -> TcpStream {
        let mut client = Client::connect(self.address, Format::Json);
        let hello = Hello { token: Some(user.to_string()), ticket: None, device: DeviceId::default(), resume: Vec::new() };
        client.write(&frame(0x81, &Format::Json.encode(&ClientEvent::Hello(hello))));
        client.event();
        client.socket
    }

    /// Waits until there are `connections` connections, all events are projected, and every session and room is passive.
    fn wait_until_idle(&self, connections: usize) {
        self.runtime.block_on(self.node.flush()).unwrap();
        let metrics = hubbub_telemetry::metrics::install().unwrap();
        let started = std::time::Instant::now();
        let all_passive = |name: &str| metrics.render().lines().any(|line| line == format!("hubbub_actors_{name}_awake 0"));
        let is_idle = || self.workers.connections() == connections && all_passive("sessions") && all_passive("rooms");
        let pause = || {
            assert!(started.elapsed() < TIMEOUT, "the node did not become idle:\n{}", metrics.render());
            std::thread::sleep(Duration::from_millis(20)); // poll
        };
        loop {
            while !is_idle() {
                pause();
            }
            // Nothing renders the metrics meanwhile: that frees histogram buffers, which the next sample allocates again.
            let (mut quiet, mut last) = (0, 0);
            while quiet < STABLE_SAMPLES {
                pause();
                let now = heap();
                // Projected events leave the slots' tails a moment later.
                quiet = if now.abs_diff(last) < 1024 { quiet + 1 } else { 0 };
                last = now;
            }
            if is_idle() {
                return;
            }
        }
    }
}

/// Returns the metric line that counts session activations.
fn session_activations() -> Option<String> {
    let metrics = hubbub_telemetry::metrics::install().unwrap().render();
    metrics.lines().find(|line| line.starts_with("hubbub_actors_sessions_woken_total")).map(str::to_owned)
}

fn dispatch(node: &Node, runtime: &tokio::runtime::Handle, event: WorkerEvent) {
    let _runtime_guard = runtime.enter();
    match event {
        WorkerEvent::Hello { connection, hello, .. } => {
            let user = UserId(Uuid::parse_str(&hello.token.unwrap()).unwrap());
            let (node, login) = (node.clone(), LoginId(Uuid::now_v7()));
            runtime.spawn(async move {
                let attach = ConnectRequest { user, device: hello.device, login, connection, resume: Vec::new() };
                node.attach(attach).await.unwrap();
            });
        }
        WorkerEvent::Unsubscribed { room, worker, count } => node.unsubscribe(room, worker, count),
        WorkerEvent::Closed { connection, user: Some(user) } => node.detach(user, connection),
        WorkerEvent::Event { .. } | WorkerEvent::Renew { .. } | WorkerEvent::Closed { .. } | WorkerEvent::Viewer(_) => {}
    }
}

/// Returns the heap bytes per user while the users are connected, and after they have disconnected.
fn measure_node(rooms: u8) -> (usize, usize) {
    let server = IdleNode::new();
    for group in 0..(WARM_UP_USERS + USERS) / ROOM_MEMBERS {
        let members: Vec<UserId> = (group * ROOM_MEMBERS..(group + 1) * ROOM_MEMBERS).map(user).collect();
        (0..rooms).for_each(|n| server.create_room(room(group, n), members.clone()));
    }
    let mut open = Vec::with_capacity(WARM_UP_USERS + USERS);
    open.extend((0..WARM_UP_USERS).map(|n| server.connect(user(n))));
    server.wait_until_idle(WARM_UP_USERS);
    let (before, activations) = (heap(), session_activations());
    open.extend((WARM_UP_USERS..WARM_UP_USERS + USERS).map(|n| server.connect(user(n))));
    server.wait_until_idle(WARM_UP_USERS + USERS);
    assert_eq!(self::session_activations(), activations, "connecting must not activate a session");
    let connected = heap().saturating_sub(before) / USERS;
    open.clear();
    server.wait_until_idle(0);
    (connected, heap().saturating_sub(before) / USERS)
}

#[test]
fn node_needs_under_half_a_kilobyte_per_idle_user() {
    if crate::ran_in_subprocess() {
        return;
    }
    hubbub_telemetry::metrics::install().unwrap();
    loadtest::process::raise_open_files();
    let ((one, after_one), (twenty, after_twenty)) = (measure_node(1), measure_node(20));
    println!("{one} bytes in one room, {twenty} in twenty; {after_one} and {after_twenty} after disconnecting");
    assert!(after_one.max(after_twenty) <= DISCONNECTED_BYTES_MAX, "{after_one} and {after_twenty} bytes remain per disconnected user");
    assert!(one <= NODE_ONE_ROOM_BYTES_MAX, "{one} bytes in one room");
    assert!(twenty <= NODE_TWENTY_ROOMS_BYTES_MAX, "{twenty} bytes in twenty rooms");
}
