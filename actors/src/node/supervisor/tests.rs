//! Recovery from actor failures. These are unit tests because they make actors fail from the inside.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use cluster::NodeId;
use schema::client::{RequestHeader, RoomCommand};
use schema::error::RequestError;
use schema::{Cmid, ConnectionId, ErrorCode, Event, EventBody, RoomId, RoomKind, RoomSettings, ServerEvent, SlotId, UserId, rest};
use store::Appended;
use store::op::Op;
use store::sim::{Fault, SimStore};
use tokio::sync::oneshot;
use uuid::Uuid;

use crate::delivery::worker_queue::{WorkerCommand, WorkerQueue};
use crate::journal::SlotMessage;
use crate::journal::core::Input;
use crate::room::RoomMessage;
use crate::routing::directory::Mailbox;
use crate::{CommitListener, Config, Destination, Node, Submission};

async fn node(store: &SimStore) -> Node {
    node_with(store, Vec::new()).await
}

async fn node_with(store: &SimStore, worker_queues: Vec<WorkerQueue>) -> Node {
    let config = Config { slots: 2, ..Config::default() };
    Node::start(config, Arc::new(store.clone()), Arc::new(store.clone()), worker_queues).await.unwrap()
}

fn submit(node: &Node, header: RequestHeader, command: RoomCommand) -> oneshot::Receiver<Result<rest::Committed, RequestError>> {
    let (sender, receiver) = oneshot::channel();
    node.submit([Submission { user: UserId::default(), header, command, destination: Destination::Caller(sender) }]);
    receiver
}

/// Returns a closure that fails an assertion in the room by applying an event twice.
async fn break_room(node: &Node, room: RoomId) -> impl Fn() {
    let first = Arc::new(node.export(room, 0, 1).await.unwrap().events.remove(0));
    let services = node.services.clone();
    move || services.rooms.send_to_room(room, RoomMessage::Applied(vec![first.clone()]))
}

async fn execute(node: &Node, header: RequestHeader, command: RoomCommand) -> Result<rest::Committed, ErrorCode> {
    loop {
        match submit(node, header, command.clone()).await.unwrap() {
            Ok(committed) => return Ok(committed),
            Err(refusal) if refusal.code.is_temporary() => tokio::task::yield_now().await,
            Err(refusal) => return Err(refusal.code),
        }
    }
}

fn header(room: RoomId, after: u64) -> RequestHeader {
    RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after, prev: None }
}

fn post(text: &str) -> RoomCommand {
    RoomCommand::Post { text: text.into(), reply: None, origin: None }
}

async fn create_group(node: &Node) -> RoomId {
    let room = RoomId(Uuid::now_v7());
    let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
    execute(node, header(room, 0), create).await.unwrap();
    room
}

#[tokio::test]
async fn failed_room_restarts_and_returns_only_temporary_errors() {
    let node = node(&SimStore::default()).await;
    let room = create_group(&node).await;
    let break_room = break_room(&node, room).await;
    for n in 1..=10 {
        break_room();
        assert_eq!(execute(&node, header(room, n), post(&n.to_string())).await.unwrap().seq, n + 1);
    }
    assert_eq!(node.head(room).await.unwrap(), 11);
}

#[tokio::test]
async fn failed_session_restarts_on_the_next_request() {
    let node = node(&SimStore::default()).await;
    let room = create_group(&node).await;
    node.rooms(UserId::default()).await.unwrap();
    node.services.sessions.directory.for_each_active(|_, session| session.kill());
    // Requests to the failed session get a temporary error.
    while node.rooms(UserId::default()).await.is_err() {}
    assert_eq!(node.rooms(UserId::default()).await.unwrap()[0].room, room);
}

#[tokio::test]
async fn failed_slot_restarts_with_its_rooms() {
    let node = node(&SimStore::default()).await;
    let room = create_group(&node).await;
    let slot = node.services.reader.slot(room);
    // An unexpected append result fails an assertion in the slot.
    let input = Box::new(Input::Appended(Ok(Appended::Applied)));
    node.services.env.router.slot(slot).cast(SlotMessage::Step { activation: 1, input }).unwrap();
    assert_eq!(execute(&node, header(room, 1), post("still here")).await.unwrap().seq, 2);
}

#[tokio::test]
async fn stale_restart_timer_does_not_drop_a_restarted_slots_rooms() {
    let node = node(&SimStore::default()).await;
    let room = create_group(&node).await;
    node.services.env.router.slot(node.services.reader.slot(room)).cast(SlotMessage::Restart { activation: 0 }).unwrap();
    assert_eq!(execute(&node, header(room, 1), post("answered")).await.unwrap().seq, 2);
}

#[tokio::test]
async fn waiters_are_released_when_a_slot_moves_during_takeover() {
    let store = SimStore::default();
    let node = node(&store).await;
    let (slot, wait_until_serving) = (SlotId(0), || {
        let (sender, receiver) = oneshot::channel();
        node.services.env.router.slot(SlotId(0)).cast(SlotMessage::WaitUntilServing(sender)).unwrap();
        receiver
    });
    store.stall_reads(true);
    node.services.env.router.slot(slot).cast(SlotMessage::Restart { activation: 1 }).unwrap();
    while node.services.slot_context.activations[0].load(Ordering::Relaxed) < 2 {
        tokio::task::yield_now().await;
    }
    let mut first_wait = wait_until_serving();
    let mut table = (*node.services.env.ring.table()).clone();
    (table.version, table.slots[0].owner) = (table.version + 1, NodeId(2));
    assert!(node.services.env.ring.update(table));
    // The slot notices the new table in its next step, before it is notified.
    node.services.env.router.slot(slot).cast(SlotMessage::Restart { activation: 2 }).unwrap();
    assert_eq!(wait_until_serving().await, Ok(Ok(())));
    assert_eq!(first_wait.try_recv(), Err(oneshot::error::TryRecvError::Closed));
}

#[tokio::test]
async fn events_submitted_by_a_failed_room_are_not_journaled() {
    let node = node(&SimStore::default()).await;
    let room = create_group(&node).await;
    let break_room = break_room(&node, room).await;
    let mut failed = None;
    node.services.rooms.directory.for_each_active(|_, actor| failed = Some(actor.id()));
    break_room();
    while !node.services.rooms.directory.is_passive(room) {
        tokio::task::yield_now().await;
    }
    // A submission that waited in the mailbox is handled after the failure, which has priority.
    let created = node.export(room, 0, 1).await.unwrap().events.remove(0);
    let events = vec![Arc::new(Event { seq: 2, cmid: Cmid(Uuid::now_v7()), body: EventBody::Erased, ..created })];
    let (slot, from) = (node.services.reader.slot(room), failed.unwrap());
    node.services.env.router.slot(slot).cast(SlotMessage::Submit { activation: 1, from, room, events }).unwrap();
    assert_eq!(execute(&node, header(room, 1), post("next")).await.unwrap().seq, 2);
    assert_eq!(node.head(room).await.unwrap(), 2);
}

#[tokio::test]
async fn events_submitted_directly_to_a_later_activation_are_not_journaled() {
    let node = node(&SimStore::default()).await;
    let room = create_group(&node).await;
    let (slot, mut table) = (node.services.reader.slot(room), (*node.services.env.ring.table()).clone());
    table.version += 1;
    table.slots[usize::from(slot.0)].grant += 1;
    assert!(node.services.env.ring.update(table));
    // The slot runs first and starts its next activation. The room handles the request before it learns of that.
    node.services.env.router.slot(slot).cast(SlotMessage::PlacementChanged { previous_owner: node.services.env.ring.node() }).unwrap();
    let handle = node.services.rooms.directory.active(room).unwrap();
    let lost = handle.try_turn().map(|_busy| submit(&node, header(room, 1), post("of an activation that has ended"))).unwrap();
    assert!(lost.await.unwrap().unwrap_err().code.is_temporary());
    assert_eq!(execute(&node, header(room, 1), post("next")).await.unwrap().seq, 2);
}

#[tokio::test]
async fn panic_on_the_direct_path_restarts_the_slot_and_keeps_the_committed_event() {
    struct PanicsOnce(AtomicBool);
    impl CommitListener for PanicsOnce {
        fn committed(&self, _: SlotId, _: &[Arc<Event>]) {
            assert!(self.0.swap(true, Ordering::Relaxed), "the first commit interrupts the slot's update");
        }
        fn opened(&self, _: SlotId) {}
    }
    let node = node(&SimStore::default()).await;
    let room = create_group(&node).await;
    let listener: Arc<dyn CommitListener> = Arc::new(PanicsOnce(AtomicBool::new(false)));
    node.services.tails.commits.subscribe(Arc::downgrade(&listener));
    assert_eq!(execute(&node, header(room, 1), post("retried")).await.unwrap().seq, 2);
    assert_eq!(execute(&node, header(room, 2), post("next")).await.unwrap().seq, 3);
    let slot = node.services.reader.slot(room);
    assert_eq!(node.services.slot_context.activations[usize::from(slot.0)].load(Ordering::Relaxed), 2);
}

/// Otherwise the embedded store's writer could drop the last reference to the store, and would then join itself.
#[tokio::test]
async fn append_in_flight_does_not_own_the_slots_context() {
    let store = SimStore::default();
    let node = node(&store).await;
    let room = create_group(&node).await;
    let owners = Arc::strong_count(&node.services.slot_context);
    store.set_faults(|op| if matches!(op, Op::Append(_)) { Fault::Slow } else { Fault::None });
    let _response = submit(&node, header(room, 1), post("held"));
    while store.held().is_empty() {
        tokio::task::yield_now().await;
    }
    assert_eq!(Arc::strong_count(&node.services.slot_context), owners);
}

/// Rooms and append results compete for two slots' locks, so submissions alternate between the direct path and the mailbox.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn concurrent_rooms_keep_their_order_on_both_paths_to_the_slot() {
    let node = node(&SimStore::default()).await;
    let rooms = (0..16).map(|_| {
        let node = node.clone();
        tokio::spawn(async move {
            let (room, mut responses) = (create_group(&node).await, Vec::new());
            for _ in 0..100 {
                responses.push(submit(&node, header(room, 1), post("in order")));
                tokio::task::yield_now().await;
            }
            for (seq, response) in (2..).zip(responses) {
                assert_eq!(response.await.unwrap().unwrap().seq, seq);
            }
        })
    });
    futures_util::future::try_join_all(rooms).await.unwrap();
}

#[tokio::test]
async fn committed_event_is_broadcast_although_its_room_failed() {
    let (store, worker_queue) = (SimStore::default(), WorkerQueue::new(0, 1 << 20, || {}));
    let node = node_with(&store, vec![worker_queue.clone()]).await;
    let room = create_group(&node).await;
    let break_room = break_room(&node, room).await;
    let connection = ConnectionId { worker: 0, generation: 0, index: 1 };
    let joined = node.services.subscribers.join(&node.services.reader, (UserId::default(), 0), room, connection);
    assert!(joined.await.unwrap().is_some());
    store.set_faults(|op| if matches!(op, Op::Append(_)) { Fault::Slow } else { Fault::None });
    let unanswered = submit(&node, header(room, 1), post("landed"));
    let ticket = loop {
        let append = store.held().into_iter().find(|(_, op)| matches!(op, Op::Append(_)));
        match append {
            Some((ticket, _)) => break ticket,
            None => tokio::task::yield_now().await,
        }
    };
    store.set_faults(|_| Fault::None);
    // The append commits, but the slot's notification is queued behind the message that fails the room.
    store.with(|core| core.release(ticket));
    let input = Box::new(Input::Appended(Ok(Appended::Applied)));
    node.services.env.router.slot(node.services.reader.slot(room)).cast(SlotMessage::Step { activation: 1, input }).unwrap();
    break_room();
    assert!(unanswered.await.unwrap().unwrap_err().code.is_temporary());
    assert_eq!(execute(&node, header(room, 2), post("next")).await.unwrap().seq, 3);
    assert_eq!(broadcast_seqs(&worker_queue), [2, 3]);
}

/// The seqs that were broadcast to the I/O worker, in order.
fn broadcast_seqs(worker_queue: &WorkerQueue) -> Vec<u64> {
    let mut commands = Vec::new();
    worker_queue.take(&mut commands);
    let events = commands.into_iter().filter_map(|command| match command {
        WorkerCommand::Batch { events, .. } => Some(events),
        _ => None,
    });
    let seq = |event: &ServerEvent| if let ServerEvent::Event(event) = event { Some(event.seq) } else { None };
    events.flatten().filter_map(|event| seq(event.event())).collect()
}
