//! Room subscriptions on one node, and their cleanup.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use actors::history::Reader;
use actors::journal::Tail;
use actors::routing::{PeerTransport, Peers};
use actors::subscribers::idle::IDLE_RETENTION;
use actors::subscribers::{SubscribeRequest, Subscribers};
use actors::worker_queue::{WorkerCommand, WorkerQueue};
use bytes::Bytes;
use cluster::{NodeId, Placement, Ring, Table};
use parking_lot::Mutex;
use schema::client::RoomCommand;
use schema::peer::PeerMessage;
use schema::wire::from_msgpack;
use schema::{Event, EventBody, Role, RoomId};
use tokio::time::Instant;

use crate::support::{TestNode, TestReader, connection_id, header, user};

/// Returns a reader for a single node that serves the room, and the tail of the room's slot.
fn serving_reader(fixture: &TestNode, room: RoomId) -> (Reader, Arc<Tail>) {
    let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), 1, 4)));
    let node = TestReader::new(Arc::new(fixture.store.clone()), ring, Arc::default());
    let tail = node.tail_of(room);
    tail.open(1, 0, Vec::new());
    tail.mark_caught_up(1);
    (node.reader, tail)
}

#[tokio::test]
async fn user_removed_during_the_membership_check_is_not_subscribed() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.node.flush().await.unwrap();
    let (reader, tail) = serving_reader(&fixture, room);
    let queue = WorkerQueue::new(0, 1 << 20, || {});
    let subscribers = Subscribers::new(vec![queue.clone()], Arc::default());
    assert!(subscribers.join(&reader, (user(1), 0), room, connection_id(2)).await.unwrap().is_some());
    fixture.store.stall_reads(true);
    let mut join = pin!(subscribers.join(&reader, (user(2), 0), room, connection_id(1)));
    let mut context = Context::from_waker(Waker::noop());
    assert!(join.as_mut().poll(&mut context).is_pending(), "the tail has been read and the store read is pending");
    let body = EventBody::Member { user: user(2), role: None, members: 1, previous: None };
    let removal = Arc::new(Event { room, seq: 2, ordinal: 0, at: 1, user: user(1), cmid: Default::default(), body });
    tail.push(1, vec![removal.clone()]);
    subscribers.broadcast(room, &[removal]);
    fixture.store.stall_reads(false);
    assert_eq!(join.await.unwrap(), None);
    let mut commands = Vec::new();
    queue.take(&mut commands);
    assert!(
        !commands.iter().any(|command| matches!(command, WorkerCommand::Join { connection, .. } if *connection == connection_id(1))),
        "{commands:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn join_skips_the_store_if_no_member_was_removed_since() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2), user(3)]).await;
    fixture.node.flush().await.unwrap();
    let (reader, _) = serving_reader(&fixture, room);
    let subscribers = Subscribers::new(vec![WorkerQueue::new(0, 1 << 20, || {})], Arc::default());
    assert!(subscribers.join(&reader, (user(1), 0), room, connection_id(1)).await.unwrap().is_some());
    fixture.store.stall_reads(true);
    let join = pin!(subscribers.join(&reader, (user(2), 1), room, connection_id(2)));
    assert!(matches!(join.poll(&mut Context::from_waker(Waker::noop())), Poll::Ready(Ok(Some(_)))));
    fixture.store.stall_reads(false);
    fixture.execute(user(1), header(room, 1), RoomCommand::Kick { user: user(2) }).await.unwrap();
    fixture.node.flush().await.unwrap();
    // The session owner has not been notified of the removal, which has already left the tail.
    let (reader, _) = serving_reader(&fixture, room);
    let subscribers = Subscribers::new(vec![WorkerQueue::new(0, 1 << 20, || {})], Arc::default());
    assert_eq!(subscribers.join(&reader, (user(2), 1), room, connection_id(3)).await.unwrap(), None);
    assert!(subscribers.join(&reader, (user(3), 1), room, connection_id(4)).await.unwrap().is_some());
}

#[tokio::test]
async fn readmitted_user_receives_events_only_from_the_new_join() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.node.flush().await.unwrap();
    let (reader, tail) = serving_reader(&fixture, room);
    let subscribers = Subscribers::new(vec![WorkerQueue::new(0, 1 << 20, || {})], Arc::default());
    assert!(subscribers.join(&reader, (user(1), 0), room, connection_id(1)).await.unwrap().is_some());
    let member = |role| EventBody::Member { user: user(2), role, members: 2, previous: None };
    let secret = EventBody::React { target: 1, emoji: "+1".into(), on: true };
    let bodies = [(2, member(None)), (3, secret), (4, member(Some(Role::Member)))];
    let event = |(seq, body)| Arc::new(Event { room, seq, ordinal: 0, at: 2, user: user(1), cmid: Default::default(), body });
    let events = bodies.map(event);
    // The room has applied all three events but broadcast only the removal.
    tail.push(1, events.to_vec());
    subscribers.broadcast(room, &events[..1]);
    let mut join = pin!(subscribers.join(&reader, (user(2), 0), room, connection_id(2)));
    assert!(join.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending(), "the next event precedes the user's new join");
    subscribers.broadcast(room, &events[1..]);
    assert_eq!(join.await.unwrap().map(|view| view.head), Some(4));
}

#[tokio::test]
async fn cancelled_join_leaves_no_entry() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.node.flush().await.unwrap();
    let (reader, _) = serving_reader(&fixture, room);
    let subscribers = Subscribers::new(vec![WorkerQueue::new(0, 1 << 20, || {})], Arc::default());
    fixture.store.stall_reads(true);
    {
        let join = pin!(subscribers.join(&reader, (user(1), 0), room, connection_id(1)));
        assert!(join.poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }
    fixture.store.stall_reads(false);
    assert!(subscribers.join(&reader, (user(1), 0), room, connection_id(2)).await.unwrap().is_some());
    subscribers.unsubscribe(room, 0, 1);
    subscribers.evict_idle(Instant::now() + IDLE_RETENTION);
    assert!(subscribers.view(room).is_none(), "the room has no subscriber left");
}

#[tokio::test(start_paused = true)]
async fn quick_rejoin_finds_the_updated_view_without_a_store_read() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.node.flush().await.unwrap();
    let (reader, tail) = serving_reader(&fixture, room);
    let subscribers = Subscribers::new(vec![WorkerQueue::new(0, 1 << 20, || {})], Arc::default());
    assert!(subscribers.join(&reader, (user(1), 1), room, connection_id(1)).await.unwrap().is_some());
    subscribers.unsubscribe(room, 0, 1);
    let body = EventBody::React { target: 1, emoji: "+1".into(), on: true };
    let meanwhile = Arc::new(Event { room, seq: 2, ordinal: 0, at: 2, user: user(1), cmid: Default::default(), body });
    tail.push(1, vec![meanwhile.clone()]);
    subscribers.broadcast(room, &[meanwhile]);
    subscribers.evict_idle(Instant::now());
    fixture.store.stall_reads(true);
    let rejoin = pin!(subscribers.join(&reader, (user(1), 1), room, connection_id(2)));
    let Poll::Ready(Ok(Some(view))) = rejoin.poll(&mut Context::from_waker(Waker::noop())) else { panic!("the join read from the store") };
    assert_eq!(view.head, 2);
    subscribers.evict_idle(Instant::now() + IDLE_RETENTION);
    assert!(subscribers.view(room).is_some(), "the room has a subscriber again");
}

/// Records peer messages. All RPCs fail.
#[derive(Default)]
struct RecordingTransport(Mutex<Vec<(NodeId, PeerMessage)>>);

impl PeerTransport for RecordingTransport {
    fn send_message(&self, to: NodeId, message: Bytes) -> bool {
        self.0.lock().push((to, from_msgpack(&message).unwrap()));
        true
    }
    fn send_request(&self, _: NodeId, _: Bytes, _: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        Box::pin(async { None })
    }
    fn reachable_nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }
    fn set_table_version(&self, _: u64) {}
}

#[tokio::test]
async fn former_owner_without_local_subscribers_does_not_subscribe() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.node.flush().await.unwrap();
    let table = Table::single_node(NodeId(1), 1, 4);
    let ring = Arc::new(Ring::new(NodeId(1), table.clone()));
    let TestReader { reader, tails, .. } = TestReader::new(Arc::new(fixture.store.clone()), ring.clone(), Arc::default());
    tails.slot(reader.slot(room)).open(1, 0, Vec::new());
    let (peers, transport) = (Arc::<Peers>::default(), Arc::<RecordingTransport>::default());
    peers.set_transport(transport.clone());
    let subscribers = Subscribers::new(Vec::new(), peers);
    subscribers
        .add_remote_subscriber(&reader, room, NodeId(2), SubscribeRequest { request_id: 1, ..SubscribeRequest::default() })
        .await
        .unwrap();
    assert!(matches!(transport.0.lock()[..], [(NodeId(2), PeerMessage::Subscribed { .. })]));
    let remote = Placement::new(NodeId(2), 2);
    assert!(ring.update(Table { version: table.version + 1, slots: vec![remote; 4] }));
    subscribers.resubscribe(&reader, &|_| true);
    assert_eq!(transport.0.lock().len(), 1, "no further message is sent");
    assert!(subscribers.view(room).is_none());
}

#[tokio::test]
async fn gap_is_not_broadcast_and_disconnects_the_subscribers() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    fixture.node.flush().await.unwrap();
    let (reader, _) = serving_reader(&fixture, room);
    let queue = WorkerQueue::new(0, 1 << 20, || {});
    let subscribers = Subscribers::new(vec![queue.clone()], Arc::default());
    assert_eq!(subscribers.join(&reader, (user(1), 0), room, connection_id(1)).await.unwrap().map(|view| view.head), Some(1));
    let body = EventBody::React { target: 1, emoji: "+1".into(), on: true };
    let third = Arc::new(Event { room, seq: 3, ordinal: 0, at: 2, user: user(1), cmid: Default::default(), body });
    subscribers.broadcast(room, &[third]);
    let mut commands = Vec::new();
    queue.take(&mut commands);
    assert!(
        matches!(commands[..], [WorkerCommand::Join { .. }, WorkerCommand::CloseSubscribers { room: target, .. }] if target == room),
        "{commands:?}"
    );
    assert!(subscribers.view(room).is_none(), "the next join reloads the view");
}
