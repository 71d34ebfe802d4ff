//! Tests of the mesh: which nodes it dials, and what it reports in which order.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use cluster::NodeId;
use cluster::link::{CallError, ConnectionObserver, Lane, Lanes, Listener, Mesh, SendError, SimNet, Status};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::link::conformance::lenient_limits;
use crate::link::fixture::{A, B, EventLog, RecordingHandler, listen};

const C: NodeId = NodeId(3);
const LONG_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    Up(NodeId, u64),
    Down(NodeId),
}

/// Records the mesh's notifications in order, and sends `hello` at the start of each session.
#[derive(Default)]
struct RecordingObserver {
    events: watch::Sender<Vec<Event>>,
    mesh: OnceLock<Arc<Mesh>>,
}

impl ConnectionObserver for RecordingObserver {
    fn up(&self, node: NodeId, session: u64) {
        if let Some(mesh) = self.mesh.get() {
            mesh.send(node, Bytes::from_static(b"hello")).unwrap();
        }
        self.events.send_modify(|events| events.push(Event::Up(node, session)));
    }
    fn on_unreachable(&self, node: NodeId) {
        self.events.send_modify(|events| events.push(Event::Down(node)));
    }
}

fn mesh(net: &SimNet) -> (Arc<RecordingObserver>, Arc<Mesh>) {
    let observer = Arc::<RecordingObserver>::default();
    let mesh = Arc::new(Mesh::new(Arc::new(net.join(A, "a")), A, Lane::Chat, lenient_limits(), observer.clone()));
    (observer, mesh)
}

fn node(net: &SimNet, node: NodeId, address: &str) -> (Listener, EventLog) {
    listen(&Arc::new(net.join(node, address)), node, lenient_limits())
}

fn addresses<const N: usize>(nodes: [(NodeId, &str); N]) -> BTreeMap<NodeId, String> {
    nodes.map(|(node, address)| (node, address.to_owned())).into()
}

async fn wait_until_up(mesh: &Mesh, node: NodeId) -> u64 {
    let mut status = mesh.status(node).unwrap();
    let status = *status.wait_for(|status| *status != Status::Unreachable).await.unwrap();
    let Status::Up { session } = status else { unreachable!("the predicate excludes `Unreachable`") };
    session
}

#[tokio::test]
async fn set_peers_dials_new_nodes_and_drops_removed_ones() {
    let net = SimNet::default();
    let (mut b, mut c) = (node(&net, B, "b"), node(&net, C, "c"));
    let (_, mesh) = mesh(&net);
    mesh.set_peers(&addresses([(A, "a"), (B, "b")]));
    wait_until_up(&mesh, B).await;
    let sender = b.1.expect_connected().await;
    mesh.set_peers(&addresses([(A, "a"), (B, "b"), (C, "c")]));
    wait_until_up(&mesh, C).await;
    c.1.expect_connected().await;
    let mut connected = mesh.connected_nodes();
    connected.sort();
    assert_eq!(connected, [B, C]);
    mesh.send(C, Bytes::from_static(b"for C")).unwrap();
    assert_eq!(c.1.expect_message().await.body, "for C");
    mesh.set_peers(&addresses([(A, "a"), (B, "b")]));
    c.1.expect_disconnected().await;
    assert_eq!(mesh.send(C, Bytes::new()), Err(SendError::Unreachable));
    mesh.send(B, Bytes::from_static(b"for B")).unwrap();
    let message = b.1.expect_message().await;
    assert_eq!((message.from, &message.body[..]), (sender, &b"for B"[..]));
}

#[tokio::test]
async fn unknown_nodes_and_the_local_node_are_unreachable() {
    let net = SimNet::default();
    let (_, mesh) = mesh(&net);
    mesh.set_peers(&addresses([(A, "a")]));
    for node in [A, B] {
        assert_eq!(mesh.send(node, Bytes::new()), Err(SendError::Unreachable));
        assert_eq!(mesh.request(node, Bytes::new(), LONG_TIMEOUT).await, Err(CallError::Unreachable));
        assert!(mesh.status(node).is_none());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn session_end_is_reported_before_the_next_session_starts() {
    let net = SimNet::default();
    let _nodes = [node(&net, B, "b"), node(&net, B, "elsewhere")];
    let (observer, mesh) = mesh(&net);
    for round in 0..100 {
        mesh.set_peers(&addresses([(B, if round % 2 == 0 { "b" } else { "elsewhere" })]));
        if round % 7 == 0 {
            mesh.set_peers(&BTreeMap::new());
        }
        if round % 3 == 0 && mesh.status(B).is_some() {
            wait_until_up(&mesh, B).await;
        }
    }
    mesh.set_peers(&addresses([(B, "b")]));
    wait_until_up(&mesh, B).await;
    mesh.set_peers(&BTreeMap::new());
    let mut events = observer.events.subscribe();
    let is_over = |events: &Vec<Event>| matches!(events.last(), Some(Event::Down(B)));
    let events = events.wait_for(is_over).await.unwrap().clone();
    assert!(events.len() >= 40, "too few sessions were established");
    for pair in events.chunks(2) {
        assert!(matches!(pair, [Event::Up(B, _), Event::Down(B)]), "{events:?}");
    }
}

#[tokio::test]
async fn message_sent_from_the_up_callback_arrives_first() {
    let net = SimNet::default();
    let (_listener, mut received) = node(&net, B, "b");
    let (observer, mesh) = mesh(&net);
    observer.mesh.set(mesh.clone()).ok().unwrap();
    mesh.set_peers(&addresses([(B, "b")]));
    for round in 0..3 {
        let session = wait_until_up(&mesh, B).await;
        mesh.send(B, Bytes::from_static(b"later")).unwrap();
        assert_eq!(received.expect_connected().await.session, session);
        assert_eq!(received.expect_message().await.body, "hello", "in session {round}");
        assert_eq!(received.expect_message().await.body, "later");
        let mut status = mesh.status(B).unwrap();
        net.break_between(A, B);
        received.expect_disconnected().await;
        status.wait_for(|status| *status != Status::Up { session }).await.unwrap();
    }
}

#[tokio::test]
async fn pending_requests_fail_after_the_observer_is_notified() {
    let net = SimNet::default();
    let (_listener, mut received) = node(&net, B, "b");
    let (observer, mesh) = mesh(&net);
    for is_dropped in [false, true] {
        mesh.set_peers(&addresses([(B, "b")]));
        let session = wait_until_up(&mesh, B).await;
        received.expect_connected().await;
        let response = mesh.request(B, Bytes::from_static(b"?"), LONG_TIMEOUT);
        let request = received.expect_request().await;
        if is_dropped {
            mesh.set_peers(&BTreeMap::new())
        } else {
            net.break_between(A, B)
        }
        assert_eq!(response.await, Err(CallError::Lost));
        let events = observer.events.borrow().clone();
        assert_eq!(events[events.len() - 2..], [Event::Up(B, session), Event::Down(B)]);
        drop(request);
        received.expect_disconnected().await;
    }
}

#[tokio::test]
async fn messages_carry_the_newest_table_version_even_to_later_peers() {
    let net = SimNet::default();
    let (_listener, mut received) = node(&net, B, "b");
    let (_, mesh) = mesh(&net);
    mesh.set_table_version(9);
    mesh.set_table_version(8);
    mesh.set_peers(&addresses([(B, "b")]));
    wait_until_up(&mesh, B).await;
    received.expect_connected().await;
    mesh.send(B, Bytes::new()).unwrap();
    assert_eq!(received.expect_message().await.table, 9);
    mesh.set_table_version(10);
    mesh.send(B, Bytes::new()).unwrap();
    assert_eq!(received.expect_message().await.table, 10);
}

#[tokio::test]
async fn one_listener_dispatches_each_lane_to_its_handler() {
    let net = SimNet::default();
    let (group, mut group_events) = RecordingHandler::new();
    let (chat, mut chat_events) = RecordingHandler::new();
    let lanes = Lanes { cluster: Arc::new(group), chat: Arc::new(chat) };
    let _listener = Listener::listen(Arc::new(net.join(B, "b")), B, lenient_limits(), Arc::new(lanes));
    let transport = Arc::new(net.join(A, "a"));
    for (lane, received) in [(Lane::Cluster, &mut group_events), (Lane::Chat, &mut chat_events)] {
        let mesh = Mesh::new(transport.clone(), A, lane, lenient_limits(), Arc::new(()));
        mesh.set_peers(&addresses([(B, "b")]));
        assert_eq!(received.expect_connected().await.lane, lane);
        wait_until_up(&mesh, B).await;
        mesh.send(B, Bytes::from_static(b"said")).unwrap();
        assert_eq!(received.expect_message().await.body, "said");
        let response = mesh.request(B, Bytes::from_static(b"asked"), LONG_TIMEOUT);
        received.expect_request().await.respond(Ok(Bytes::from_static(b"answered")), 0);
        assert_eq!(response.await.unwrap(), "answered");
        drop(mesh);
        received.expect_disconnected().await;
    }
    assert!(group_events.drain().is_empty() && chat_events.drain().is_empty());
}

#[tokio::test(start_paused = true)]
async fn redial_now_skips_the_backoff() {
    let net = SimNet::default();
    let (_, mesh) = mesh(&net);
    mesh.set_peers(&addresses([(B, "b")]));
    // Each failed attempt lengthens the backoff.
    for _ in 0..20 {
        tokio::time::advance(Duration::from_secs(1)).await;
        tokio::task::yield_now().await;
    }
    let _b = node(&net, B, "b");
    let started = Instant::now();
    mesh.redial_now(B);
    wait_until_up(&mesh, B).await;
    assert_eq!(started.elapsed(), Duration::ZERO, "the paused clock advances only while all tasks wait");
}

#[tokio::test(start_paused = true)]
async fn alternative_address_is_reached_while_the_recorded_one_drops_packets() {
    let net = SimNet::default();
    net.drop_packets_to("b");
    let _b = node(&net, B, "new-ip");
    let (_, mesh) = mesh(&net);
    mesh.set_peers(&addresses([(B, "b")]));
    assert!(mesh.set_alternative_address(B, "new-ip"));
    tokio::time::timeout(Duration::from_secs(1), wait_until_up(&mesh, B)).await.expect("the dial should not wait for a timeout");
}

#[tokio::test(start_paused = true)]
async fn redial_now_does_not_wait_for_an_alternative_address_that_drops_packets() {
    let net = SimNet::default();
    net.drop_packets_to("old-ip");
    let (_, mesh) = mesh(&net);
    mesh.set_peers(&addresses([(B, "b")]));
    assert!(mesh.set_alternative_address(B, "old-ip"));
    tokio::time::timeout(Duration::from_secs(1), wait_until_up(&mesh, B)).await.expect_err("the node has not started");
    let _b = node(&net, B, "b");
    let started = Instant::now();
    mesh.redial_now(B);
    wait_until_up(&mesh, B).await;
    assert_eq!(started.elapsed(), Duration::ZERO, "the paused clock advances only while all tasks wait");
}

#[tokio::test(start_paused = true)]
async fn new_alternative_address_is_dialled_at_once_while_the_previous_one_drops_packets() {
    let net = SimNet::default();
    net.drop_packets_to("old-ip");
    let _b = node(&net, B, "new-ip");
    let (_, mesh) = mesh(&net);
    mesh.set_peers(&addresses([(B, "b")]));
    assert!(mesh.set_alternative_address(B, "old-ip"));
    tokio::time::timeout(Duration::from_secs(1), wait_until_up(&mesh, B)).await.expect_err("no known address reaches the node");
    let started = Instant::now();
    assert!(mesh.set_alternative_address(B, "new-ip"));
    wait_until_up(&mesh, B).await;
    assert_eq!(started.elapsed(), Duration::ZERO, "the paused clock advances only while all tasks wait");
}
