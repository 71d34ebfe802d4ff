//! A subscription must not start while the local broadcast head is behind the room.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use actors::history::{Confirmation, Reader, View};
use actors::journal::Tails;
use actors::remote::serve_excerpt;
use actors::routing::{PeerTransport, Peers};
use actors::subscribers::Subscribers;
use actors::worker_queue::WorkerQueue;
use bytes::Bytes;
use cluster::{NodeId, Placement, Ring, Table};
use futures_util::FutureExt;
use schema::peer::PeerResponse;
use schema::wire::to_msgpack;
use schema::{Event, EventBody, RoomId};
use tokio::sync::Notify;

use crate::support::{TestNode, TestReader, connection_id, user};

const LOCAL: NodeId = NodeId(1);
const OWNER: NodeId = NodeId(2);

/// An owner that reports its broadcast head while the events are still in flight.
struct FakeOwner {
    broadcast_head: u64,
    tail_requested: Arc<Notify>,
    sent: Arc<AtomicU64>,
}

impl PeerTransport for FakeOwner {
    fn send_message(&self, _: NodeId, _: Bytes) -> bool {
        self.sent.fetch_add(1, Ordering::Relaxed);
        true
    }
    fn send_request(&self, _: NodeId, _: Bytes, _: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        self.tail_requested.notify_one();
        let response = PeerResponse::Tail { events: Vec::new(), more: false, head: Some(self.broadcast_head) };
        Box::pin(std::future::ready(Some(to_msgpack(&response))))
    }
    fn reachable_nodes(&self) -> Vec<NodeId> {
        vec![OWNER]
    }
    fn set_table_version(&self, _: u64) {}
}

struct SubscriberNode {
    fixture: TestNode,
    room: RoomId,
    reader: Reader,
    tails: Arc<Tails>,
    ring: Arc<Ring>,
    subscribers: Subscribers,
    tail_requested: Arc<Notify>,
    /// The number of peer messages sent to the owner.
    sent: Arc<AtomicU64>,
}

fn table(version: u64, owner: NodeId) -> Table {
    let placement = Placement::new(owner, version);
    Table { version, slots: vec![placement; 4] }
}

/// The store holds one event of the room, but its owner has broadcast two.
async fn subscriber_node() -> SubscriberNode {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.node.flush().await.unwrap();
    let (tail_requested, sent, peers) = (Arc::new(Notify::new()), Arc::<AtomicU64>::default(), Arc::<Peers>::default());
    peers.set_transport(Arc::new(FakeOwner { broadcast_head: 2, tail_requested: tail_requested.clone(), sent: sent.clone() }));
    let ring = Arc::new(Ring::new(LOCAL, table(2, OWNER)));
    let TestReader { reader, tails, .. } = TestReader::new(Arc::new(fixture.store.clone()), ring.clone(), peers.clone());
    let subscribers = Subscribers::new(vec![WorkerQueue::new(0, 1 << 20, || {})], peers);
    SubscriberNode { fixture, room, reader, tails, ring, subscribers, tail_requested, sent }
}

impl SubscriberNode {
    fn second_event(&self) -> Arc<Event> {
        let body = EventBody::React { target: 1, emoji: "+1".into(), on: true };
        Arc::new(Event { room: self.room, seq: 2, ordinal: 0, at: 2, user: user(1), cmid: Default::default(), body })
    }
    async fn first_view(&self) -> View {
        let ring = Arc::new(Ring::new(LOCAL, table(1, LOCAL)));
        let TestReader { reader, tails, .. } = TestReader::new(Arc::new(self.fixture.store.clone()), ring, Arc::default());
        tails.slot(reader.slot(self.room)).open(1, 0, Vec::new());
        reader.view(self.room).await.unwrap().unwrap()
    }
    async fn join(&self, index: u32) -> u64 {
        self.subscribers.join(&self.reader, (user(2), 0), self.room, connection_id(index)).await.unwrap().expect("a member").head
    }
    async fn wait_for_subscribe_request(&self) {
        while self.sent.load(Ordering::Relaxed) == 0 {
            tokio::task::yield_now().await;
        }
    }
    /// Joins while the owner confirms at head 1 and then sends event 2. Returns the head that the join starts at.
    async fn subscribe(&self) -> u64 {
        let view = self.first_view().await;
        let broadcast = async {
            while self.subscribers.view(self.room).is_none() {
                self.subscribers.handle_subscribed(&self.reader, self.room, OWNER, view.clone(), 0);
                tokio::task::yield_now().await;
            }
            self.tail_requested.notified().await;
            tokio::task::yield_now().await;
            self.subscribers.handle_remote_events(self.room, OWNER, vec![self.second_event()]);
        };
        tokio::join!(self.join(1), broadcast).0
    }
}

#[tokio::test(start_paused = true)]
async fn join_of_a_remote_room_waits_for_the_owners_broadcast_head() {
    assert_eq!(subscriber_node().await.subscribe().await, 2);
}

#[tokio::test(start_paused = true)]
async fn join_after_a_takeover_waits_for_missed_events() {
    let node = subscriber_node().await;
    node.subscribe().await;
    // The old owner committed a third event before the room moved.
    let third = Arc::new(Event { seq: 3, at: 3, ..(*node.second_event()).clone() });
    assert!(node.ring.update(table(3, LOCAL)));
    node.subscribers.resubscribe(&node.reader, &|_| true);
    node.tails.slot(node.reader.slot(node.room)).open(3, 0, vec![(1, vec![node.second_event(), third.clone()])]);
    let broadcast = async {
        for _ in 0..10 {
            tokio::task::yield_now().await;
        }
        node.subscribers.broadcast(node.room, &[third]);
        node.tails.slot(node.reader.slot(node.room)).mark_caught_up(3);
    };
    assert_eq!(tokio::join!(node.join(2), broadcast).0, 3);
}

#[tokio::test(start_paused = true)]
async fn room_is_caught_up_only_under_the_current_grant() {
    let node = subscriber_node().await;
    node.subscribe().await;
    let tail = node.tails.slot(node.reader.slot(node.room));
    assert!(node.ring.update(table(3, LOCAL)));
    tail.open(3, 0, Vec::new());
    assert!(!node.reader.is_room_caught_up(node.room));
    tail.mark_caught_up(3);
    // The slot saw the new table before the rest of the node did.
    node.subscribers.resubscribe(&node.reader, &|_| true);
    assert!(node.reader.is_room_caught_up(node.room));
    assert_eq!(node.join(2).await, 2);
    assert!(node.ring.update(table(4, LOCAL)));
    assert!(!node.reader.is_room_caught_up(node.room), "another node may have owned the room in between");
    tail.open(4, 0, Vec::new());
    tail.mark_caught_up(3);
    assert!(!node.reader.is_room_caught_up(node.room));
}

#[tokio::test(start_paused = true)]
async fn confirmation_from_a_former_owner_is_ignored() {
    let node = subscriber_node().await;
    let view = node.first_view().await;
    let late = async {
        node.wait_for_subscribe_request().await;
        assert!(node.ring.update(table(3, LOCAL)));
        node.subscribers.handle_subscribed(&node.reader, node.room, OWNER, view, 0);
        assert!(node.subscribers.view(node.room).is_none());
        node.tails.slot(node.reader.slot(node.room)).open(3, 0, vec![(1, vec![node.second_event()])]);
        node.tails.slot(node.reader.slot(node.room)).mark_caught_up(3);
    };
    assert_eq!(tokio::join!(node.join(1), late).0, 2);
}

#[tokio::test(start_paused = true)]
async fn former_owner_redirects_a_tail_request_at_once() {
    let node = subscriber_node().await;
    let request_tail = |version| serve_excerpt(&node.reader, (node.room, 0), actors::history::ALL_MESSAGES, version, Confirmation::Recent);
    assert_eq!(request_tail(1).now_or_never(), Some(PeerResponse::NotOwner), "the caller has an older table");
    assert_eq!(request_tail(3).now_or_never(), None, "a newer table may assign the room to this node");
}
