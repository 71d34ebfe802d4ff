//! Connecting and disconnecting cost peer messages per node, not per room.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use schema::client::{Resume, RoomCommand, Show, Typing};
use schema::peer::PeerMessage;
use schema::server::Ready;
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent, UserId};
use store::Journal;
use store::op::Op;
use store::sim::Fault;

use crate::support::{ClusterNode, TestCluster, connection_id, header};

/// Nodes 2 and 3 own the rooms.
const OWNERS: usize = 2;
const MESSAGES_PER_OWNER: usize = 4;
const LATENCY: Duration = Duration::from_millis(100);

async fn pass(duration: Duration) {
    tokio::time::sleep(duration).await; // poll: paused time
}

/// Ada's session and connections are on node 1. Bob owns the rooms.
struct Fixture {
    cluster: TestCluster,
    ada: UserId,
    bob: UserId,
    rooms: Vec<RoomId>,
}

impl Fixture {
    async fn new(cluster: TestCluster, count: u64) -> Self {
        let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
        let mut rooms = Vec::new();
        for owner in (0..count).map(|n| 2 + n % 2) {
            rooms.push(cluster.create_group(owner, owner, bob, &[ada]).await);
        }
        pass(Duration::from_secs(5)).await;
        Self { cluster, ada, bob, rooms }
    }

    fn messages(&self) -> usize {
        self.cluster.nodes.iter().map(ClusterNode::link_message_count).sum()
    }

    /// Returns `ready`, the frames after it, and the peer messages that it took.
    async fn connect(&self, connection: u32, resumed_at: Option<u64>) -> (Ready, Vec<ServerEvent>, usize) {
        let resume = self.rooms.iter().filter_map(|room| Some(Resume { room: *room, seq: resumed_at? })).collect();
        let before = self.messages();
        self.cluster.node(1).connect(self.ada, connection, resume).await.unwrap();
        let (ready, following) = self.cluster.node(1).wait_for_initial_sync(connection).await;
        (ready, following, self.messages() - before)
    }

    fn disconnect(&self, connection: u32) {
        let node = &self.cluster.node(1).node;
        node.detach(self.ada, connection_id(connection));
        self.rooms.iter().for_each(|room| node.unsubscribe(*room, 0, 1));
    }

    async fn post_everywhere(&self, after: u64, text: &str) {
        for room in &self.rooms {
            self.cluster.node(2).post(self.bob, *room, after, text).await.unwrap();
        }
    }

    async fn assert_every_room_is_live(&self, head: u64) {
        self.post_everywhere(head, "live").await;
        for room in &self.rooms {
            self.cluster.node(1).wait_for_broadcast(*room, head + 1).await;
        }
    }

    fn rooms_with_online_count(&self, count: u32) -> usize {
        self.cluster.node(1).count_commands(|command| match command {
            WorkerCommand::Ephemeral { event, .. } => matches!(event.event(), ServerEvent::Online(online) if online.count == count),
            _ => false,
        })
    }

    /// The rooms for which node 1 has sent its own `Subscribe`.
    fn followed_singly(&self) -> Vec<RoomId> {
        let mut rooms = Vec::new();
        for (_, message) in self.cluster.node(1).take_sent() {
            if let PeerMessage::Subscribe { room, .. } = message
                && !rooms.contains(&room)
            {
                rooms.push(room);
            }
        }
        rooms
    }
}

fn count_events(frames: &[ServerEvent]) -> usize {
    frames.iter().filter(|frame| matches!(frame, ServerEvent::Event(_))).count()
}

#[tokio::test(start_paused = true)]
async fn connecting_costs_four_messages_per_owner_whatever_the_rooms() {
    for count in [1, 20, 200] {
        let fixture = Fixture::new(TestCluster::new(3).await, count).await;
        fixture.post_everywhere(1, "unread").await;
        let (ready, _, first) = fixture.connect(1, None).await;
        assert_eq!(ready.rooms.iter().filter(|state| state.head == 2).count() as u64, count);
        fixture.disconnect(1);
        let (_, following, unchanged) = fixture.connect(2, Some(2)).await;
        assert_eq!(following, []);
        fixture.disconnect(2);
        fixture.post_everywhere(2, "missed").await;
        pass(Duration::from_secs(10)).await;
        let (_, following, changed) = fixture.connect(3, Some(2)).await;
        assert_eq!(count_events(&following) as u64, count);
        let costs = [first, unchanged, changed];
        assert!(costs.iter().all(|cost| *cost <= OWNERS * MESSAGES_PER_OWNER), "{costs:?} messages for {count} rooms");
        fixture.assert_every_room_is_live(3).await;
    }
}

#[tokio::test(start_paused = true)]
async fn online_counts_and_ended_subscriptions_are_batched_per_node() {
    let fixture = Fixture::new(TestCluster::without_offline_delay(3).await, 200).await;
    fixture.connect(1, None).await;
    let before = fixture.messages();
    pass(Duration::from_secs(20)).await;
    assert!(fixture.rooms_with_online_count(1) >= 200);
    // A share to each owner, and its total before and after that share.
    let counts = OWNERS * 3;
    assert!(fixture.messages() - before <= counts, "{} messages after connecting", fixture.messages() - before);

    let before = fixture.messages();
    fixture.disconnect(1);
    pass(Duration::from_secs(60)).await;
    // A share, its total, the muting and the end of the subscriptions.
    assert!(fixture.messages() - before <= OWNERS * 4, "{} messages after disconnecting", fixture.messages() - before);
    let sent = fixture.cluster.node(1).take_sent();
    assert_eq!(sent.iter().filter(|(_, message)| matches!(message, PeerMessage::Unsubscribe { .. })).count(), 200);
    fixture.post_everywhere(1, "for nobody").await;
    assert!(!fixture.cluster.node(3).take_sent().iter().any(|(_, message)| matches!(message, PeerMessage::Events { .. })));
}

#[tokio::test(start_paused = true)]
async fn tails_that_exceed_a_frame_take_several_responses() {
    let fixture = Fixture::new(TestCluster::without_projection(3).await, 20).await;
    let text = "x".repeat(4_000);
    for after in 1..=30 {
        fixture.post_everywhere(after, &text).await;
    }
    let (ready, following, messages) = fixture.connect(1, Some(1)).await;
    assert!(ready.rooms.iter().all(|state| state.head == 31) && count_events(&following) > 0);
    assert!(messages > OWNERS * MESSAGES_PER_OWNER && messages < 20, "{messages} messages");
    assert_eq!(fixture.followed_singly(), []);
    fixture.assert_every_room_is_live(31).await;
}

#[tokio::test(start_paused = true)]
async fn slot_that_hangs_does_not_hold_back_its_owners_other_rooms() {
    let fixture = Fixture::new(TestCluster::new(3).await, 40).await;
    let reader = fixture.cluster.node(1).node.reader();
    let hung = reader.slot(fixture.rooms[0]);
    fixture
        .cluster
        .store
        .set_faults(move |op| if matches!(op, Op::Fence { slot, .. } if *slot == hung) { Fault::Slow } else { Fault::None });
    pass(Duration::from_secs(4)).await;
    let (ready, following, _) = fixture.connect(1, Some(1)).await;
    let affected = fixture.rooms.iter().filter(|room| reader.slot(**room) == hung).count();
    assert_eq!((ready.rooms.len(), following.len()), (40, affected), "only the slot's rooms are behind");
    assert_eq!(fixture.followed_singly(), []);
    pass(Duration::from_secs(10)).await;
    let (entry, room) = (fixture.cluster.node(1), fixture.rooms[0]);
    assert_eq!(entry.node.wait_for_owner(room).await, Err(ErrorCode::Unavailable), "reads that need the silent store take no permit");
    entry.time_out_rpcs();
    pass(Duration::from_secs(10)).await;
    assert_eq!(entry.node.wait_for_owner(room).await, Ok(()), "a busy owner's rooms may still be read");
}

#[tokio::test(start_paused = true)]
async fn slow_store_adds_no_request() {
    let fixture = Fixture::new(TestCluster::new(3).await, 60).await;
    let cluster = &fixture.cluster;
    // Activates the session, so that only the rooms' owners read the store.
    cluster.node(1).node.rooms(fixture.ada).await.unwrap();
    cluster.nodes.iter().for_each(|node| fixture.rooms.iter().for_each(|room| node.node.reader().forget_room(*room)));
    cluster.store.stall_reads(true);
    let slow_store = async {
        pass(Duration::from_secs(6)).await;
        cluster.store.stall_reads(false);
    };
    let before = cluster.node(1).rpc_count();
    let ((ready, following, _), ()) = tokio::join!(fixture.connect(1, Some(1)), slow_store);
    assert_eq!((ready.rooms.len(), following), (60, Vec::new()));
    assert_eq!((cluster.node(1).rpc_count() - before, fixture.followed_singly()), (OWNERS, Vec::new()));
    fixture.assert_every_room_is_live(1).await;
}

#[tokio::test(start_paused = true)]
async fn slow_attachment_is_requested_once_and_joins_nothing_for_a_client_that_left() {
    let fixture = Fixture::new(TestCluster::new(3).await, 20).await;
    let cluster = &fixture.cluster;
    cluster.store.stall_reads(true);
    let departure = async {
        pass(Duration::from_secs(6)).await;
        cluster.node(1).node.detach(fixture.bob, connection_id(1));
        cluster.store.stall_reads(false);
    };
    let before = cluster.node(1).rpc_count();
    let (outcome, ()) = tokio::join!(cluster.node(1).connect(fixture.bob, 1, Vec::new()), departure);
    assert!(outcome.is_err());
    assert_eq!(cluster.node(1).rpc_count() - before, 1);
}

/// Ada reconnects when the first room's confirmation has expired, and the others expire while the store confirms it. `meanwhile` runs then.
async fn reconnect_while_confirmations_expire(fixture: &Fixture, meanwhile: impl Future<Output = ()>) -> (Vec<ServerEvent>, usize) {
    let (cluster, store) = (&fixture.cluster, &fixture.cluster.store);
    cluster.node(2).post(fixture.bob, fixture.rooms[0], 1, "confirms the slot").await.unwrap();
    pass(Duration::from_secs(1)).await;
    fixture.connect(1, None).await;
    // Confirmations last 3 s.
    pass(Duration::from_secs(3) - LATENCY).await;
    let slow = cluster.node(2).node.reader().slot(fixture.rooms[0]);
    store.set_faults(move |op| if matches!(op, Op::Fence { slot, .. } if *slot == slow) { Fault::Slow } else { Fault::None });
    let slow_store = async {
        pass(2 * LATENCY).await;
        assert_eq!(store.held().len(), 1);
        meanwhile.await;
        store.set_faults(|_| Fault::None);
        store.release_all();
    };
    let before = cluster.node(1).rpc_count();
    let ((ready, following, _), ()) = tokio::join!(fixture.connect(2, None), slow_store);
    assert_eq!(ready.rooms.len(), fixture.rooms.len());
    (following, cluster.node(1).rpc_count() - before)
}

#[tokio::test(start_paused = true)]
async fn confirmations_that_expire_during_the_request_cost_no_messages() {
    let fixture = Fixture::new(TestCluster::new(3).await, 40).await;
    assert_eq!(reconnect_while_confirmations_expire(&fixture, async {}).await, (Vec::new(), OWNERS));
}

#[tokio::test(start_paused = true)]
async fn slot_that_is_superseded_during_the_request_is_not_served() {
    let fixture = Fixture::new(TestCluster::new(3).await, 40).await;
    let reader = fixture.cluster.node(2).node.reader();
    let is_in_other_slot = |room: &RoomId| reader.owner(*room).is_none() && reader.slot(*room) != reader.slot(fixture.rooms[0]);
    let lost = fixture.rooms.iter().copied().find(is_in_other_slot).unwrap();
    let takeover = async {
        fixture.cluster.store.fence(reader.slot(lost), 1 << 40).await.unwrap();
        assert!(tokio::time::timeout(LATENCY, reader.view(lost)).await.is_err(), "the owner learns of the takeover");
    };
    let (following, _) = reconnect_while_confirmations_expire(&fixture, takeover).await;
    assert!(following.iter().any(|frame| matches!(frame, ServerEvent::Behind(behind) if behind.room == lost)), "{following:?}");
}

#[tokio::test(start_paused = true)]
async fn owner_that_fails_during_the_request_costs_no_event() {
    let fixture = Fixture::new(TestCluster::new(3).await, 20).await;
    fixture.post_everywhere(1, "missed").await;
    let cluster = &fixture.cluster;
    cluster.net.set_latency(LATENCY);
    let failure = async {
        cluster.node(1).wait_for_join_request(3).await;
        cluster.net.cut(NodeId(3), NodeId(1));
        cluster.net.break_between(NodeId(1), NodeId(3));
        cluster.net.set_latency(Duration::ZERO);
        cluster.reassign_slots(2, 3);
    };
    cluster.node(1).node.rooms(fixture.ada).await.unwrap();
    let before = cluster.node(1).rpc_count();
    let ((ready, following, _), ()) = tokio::join!(fixture.connect(1, Some(1)), failure);
    assert_eq!((ready.rooms.len(), count_events(&following)), (20, 20));
    assert_eq!(fixture.cluster.node(1).rpc_count() - before, OWNERS + 1, "the new owner gets one batch");
    fixture.assert_every_room_is_live(2).await;
}

/// Node 3 answers at once, and node 2 only when the store does, so that node 3's response is out of date when the joins begin.
#[tokio::test(start_paused = true)]
async fn changes_after_an_owners_response_are_not_missed() {
    let fixture = Fixture::new(TestCluster::without_projection(3).await, 4).await;
    let (cluster, bob) = (&fixture.cluster, fixture.bob);
    let (hung, posted, left) = (cluster.node(1).node.reader().slot(fixture.rooms[0]), fixture.rooms[1], fixture.rooms[3]);
    cluster.store.set_faults(move |op| if matches!(op, Op::Fence { slot, .. } if *slot == hung) { Fault::Slow } else { Fault::None });
    pass(Duration::from_secs(4)).await;
    let changes = async {
        cluster.node(1).wait_for_join_request(3).await;
        pass(LATENCY).await;
        cluster.node(3).post(bob, posted, 1, "after the response").await.unwrap();
        cluster.node(3).execute(bob, header(left, 1), RoomCommand::Kick { user: fixture.ada }).await.unwrap();
        pass(LATENCY).await;
        cluster.store.set_faults(|_| Fault::None);
        cluster.store.release_all();
    };
    let ((ready, following, _), ()) = tokio::join!(fixture.connect(1, Some(1)), changes);
    assert!(ready.rooms.len() == 3 && ready.rooms.iter().all(|state| state.room != left), "{:?}", ready.rooms);
    assert!(matches!(&following[..], [ServerEvent::Event(event)] if (event.room, event.seq) == (posted, 2)), "{following:?}");
}

#[tokio::test(start_paused = true)]
async fn event_that_overtakes_the_response_is_not_lost() {
    let fixture = Fixture::new(TestCluster::new(3).await, 1).await;
    let cluster = &fixture.cluster;
    cluster.node(1).delay_join_responses(2 * LATENCY);
    let post = async {
        cluster.node(1).wait_for_join_request(2).await;
        pass(LATENCY).await;
        fixture.post_everywhere(1, "faster than the response").await;
    };
    let ((ready, following, _), ()) = tokio::join!(fixture.connect(1, Some(1)), post);
    assert_eq!((ready.rooms[0].head, count_events(&following)), (2, 1));
    fixture.assert_every_room_is_live(2).await;
}

#[tokio::test(start_paused = true)]
async fn online_count_that_overtakes_the_response_is_not_lost() {
    let fixture = Fixture::new(TestCluster::new(3).await, 1).await;
    let cluster = &fixture.cluster;
    cluster.node(3).attach(fixture.ada, 2, Vec::new()).await;
    pass(Duration::from_secs(20)).await;
    cluster.node(1).delay_join_responses(Duration::from_millis(1_200));
    let arrival = async {
        cluster.node(1).wait_for_join_request(2).await;
        pass(LATENCY).await;
        cluster.node(2).attach(fixture.bob, 3, Vec::new()).await;
    };
    let ((ready, ..), ()) = tokio::join!(fixture.connect(1, None), arrival);
    assert_eq!(ready.rooms[0].online, 2);
}

#[tokio::test(start_paused = true)]
async fn counts_stop_where_nobody_displays_them_until_a_show_or_a_join() {
    let fixture = Fixture::new(TestCluster::without_offline_delay(3).await, 20).await;
    let (cluster, bob, shown) = (&fixture.cluster, fixture.bob, fixture.rooms[0]);
    let settle = || pass(Duration::from_secs(20));
    cluster.node(1).set_ignores_counts(true);
    fixture.connect(1, None).await;
    settle().await;
    cluster.node(2).attach(bob, 9, Vec::new()).await;
    settle().await;
    assert_eq!(fixture.rooms_with_online_count(2), 0);

    cluster.node(1).set_ignores_counts(false);
    cluster.node(1).node.handle_client_event(fixture.ada, connection_id(1), ClientEvent::Show(Show { rooms: vec![shown] }));
    pass(LATENCY).await;
    assert_eq!(fixture.rooms_with_online_count(2), 1, "the shown room gets the current count");

    let (ready, _, messages) = fixture.connect(2, None).await;
    assert!(ready.rooms.iter().all(|state| state.online == 2), "{:?}", ready.rooms);
    assert!(messages <= OWNERS * MESSAGES_PER_OWNER, "{messages} messages");
    let before = fixture.rooms_with_online_count(1);
    cluster.node(2).node.detach(bob, connection_id(9));
    settle().await;
    assert_eq!(fixture.rooms_with_online_count(1) - before, 20, "a connection without `show` gets every count");
}

#[tokio::test(start_paused = true)]
async fn typing_notices_skip_a_node_until_it_displays_the_room() {
    let fixture = Fixture::new(TestCluster::without_offline_delay(3).await, 1).await;
    let (cluster, bob, room) = (&fixture.cluster, fixture.bob, fixture.rooms[0]);
    let is_typing = |event: &ServerEvent| matches!(event, ServerEvent::Typing(typing) if typing.users == [bob]);
    let received = |node| {
        cluster.node(node).count_commands(|command| matches!(command, WorkerCommand::Ephemeral { event, .. } if is_typing(event.event())))
    };
    cluster.node(1).set_ignores_counts(true);
    fixture.connect(1, None).await;
    cluster.node(3).attach(bob, 9, Vec::new()).await;
    pass(Duration::from_secs(20)).await;

    cluster.node(3).node.handle_client_event(bob, connection_id(9), ClientEvent::Typing(Typing { room, on: true }));
    pass(Duration::from_secs(1)).await;
    assert_eq!([received(1), received(3)], [0, 1]);

    cluster.node(1).set_ignores_counts(false);
    cluster.node(1).node.handle_client_event(fixture.ada, connection_id(1), ClientEvent::Show(Show { rooms: vec![room] }));
    pass(Duration::from_secs(3)).await;
    assert_eq!(received(1), 1, "the notice is repeated while the user types");
}

#[tokio::test(start_paused = true)]
async fn hung_slot_delays_only_the_first_sync_and_its_rooms_return_in_batches() {
    let fixture = Fixture::new(TestCluster::new(3).await, 60).await;
    let store = &fixture.cluster.store;
    let hung = fixture.cluster.node(1).node.reader().slot(fixture.rooms[0]);
    store.set_faults(move |op| if matches!(op, Op::Fence { slot, .. } if *slot == hung) { Fault::Slow } else { Fault::None });
    pass(Duration::from_secs(4)).await;
    fixture.connect(1, Some(1)).await;
    pass(Duration::from_secs(4)).await;
    tokio::time::timeout(LATENCY, fixture.connect(2, Some(1))).await.expect("the slot is known to be unavailable");
    store.set_faults(|_| Fault::None);
    store.release_all();
    pass(Duration::from_secs(1)).await;
    fixture.assert_every_room_is_live(1).await;
    assert_eq!(fixture.followed_singly(), []);
}
