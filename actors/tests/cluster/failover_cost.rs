//! Recovery after a failover costs store reads per slot and peer messages per node, and active rooms do not wait for it.

use std::time::Duration;

use actors::Config;
use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use cluster::recovery::Work;
use schema::peer::PeerMessage;
use schema::record::Table;
use schema::{RoomId, UserId};

use crate::support::{ClusterNode, TestCluster, user};

const SLOTS: u16 = 64;
/// Node 3 owns a third of the slots.
const MOVED_SLOTS: usize = 21;
const ROOMS: usize = 320;
const RECOVERY_READS_MAX: usize = 8;
const SHORT_TIMEOUT: Duration = Duration::from_millis(50);

async fn pass(duration: Duration) {
    tokio::time::sleep(duration).await; // poll: paused time
}

/// Node 3 owns the rooms, and node 2 is its successor. Ada listens on node 1.
struct Fixture {
    cluster: TestCluster,
    bob: UserId,
    rooms: Vec<RoomId>,
}

impl Fixture {
    async fn new() -> Self {
        let cluster = TestCluster::with_slots(3, Config { slots: SLOTS, ..Config::default() }).await;
        let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
        let mut rooms = Vec::new();
        for _ in 0..ROOMS {
            rooms.push(cluster.create_group(3, 3, bob, &[ada]).await);
        }
        cluster.node(3).node.flush().await.unwrap();
        cluster.node(1).attach(ada, 1, Vec::new()).await;
        pass(Duration::from_secs(10)).await;
        Self { cluster, bob, rooms }
    }

    fn head_reads(&self) -> usize {
        self.cluster.store.get_count(Table::RoomHeads) + self.cluster.store.scan_count(Table::RoomHeads)
    }

    /// Node 2 takes the slots over, but node 1 does not get the table.
    async fn fail_over_without_notifying(&mut self) {
        self.cluster.crash(3);
        self.cluster.move_slots_without_notifying(2, |_, owner| owner == NodeId(3), 1);
        pass(Duration::from_secs(1)).await;
    }

    fn notify_listener(&self) {
        self.cluster.node(1).apply_table(&self.cluster.table.lock());
    }

    /// Takes the rooms that node 2 has confirmed to node 1.
    fn take_confirmed(&self) -> Vec<RoomId> {
        let sent = self.cluster.node(2).take_sent().into_iter();
        sent.filter_map(|(_, message)| if let PeerMessage::Subscribed { room, .. } = message { Some(room) } else { None }).collect()
    }

    fn assert_received(&self, node: u64, room: RoomId, expected: &[u64]) {
        let node = self.cluster.node(node);
        assert_eq!(node.broadcast_events(room).iter().map(|event| event.seq).collect::<Vec<_>>(), expected);
        assert_eq!(node.count_commands(|command| matches!(command, WorkerCommand::CloseSubscribers { .. })), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn idle_rooms_cost_a_scan_and_a_message_per_slot() {
    let mut fixture = Fixture::new().await;
    fixture.cluster.node(2).attach(fixture.bob, 1, Vec::new()).await;
    let frames = |fixture: &Fixture| [1, 2].map(|n| fixture.cluster.node(n)).map(ClusterNode::link_message_count).iter().sum::<usize>();
    let (reads_before, frames_before) = (fixture.head_reads(), frames(&fixture));
    fixture.cluster.fail_over(3, 2);
    pass(Duration::from_secs(10)).await;
    assert_eq!(fixture.take_confirmed().len(), ROOMS);
    let (reads, frames) = (fixture.head_reads() - reads_before, frames(&fixture) - frames_before);
    assert!(reads <= MOVED_SLOTS, "{reads} reads");
    assert!(frames <= 6 * MOVED_SLOTS, "{frames} frames");
}

#[tokio::test(start_paused = true)]
async fn active_rooms_are_served_while_the_recovery_waits_for_the_store() {
    let mut fixture = Fixture::new().await;
    fixture.fail_over_without_notifying().await;
    let (owner, early, late) = (fixture.cluster.node(2), fixture.rooms[0], fixture.rooms[1]);
    owner.post(fixture.bob, early, 1, "before the request").await.unwrap();
    // A refused post activates the room without an event.
    owner.post(user(0), late, 1, "from a stranger").await.unwrap_err();

    fixture.cluster.store.stall_scans(Some(Table::RoomHeads));
    let scans_before = fixture.cluster.store.scan_count(Table::RoomHeads);
    fixture.cluster.node(1).take_sent();
    fixture.notify_listener();
    pass(SHORT_TIMEOUT).await;
    fixture.assert_received(1, early, &[2]);
    owner.post(fixture.bob, late, 1, "after the request").await.unwrap();
    pass(SHORT_TIMEOUT).await;
    fixture.assert_received(1, late, &[2]);

    pass(Duration::from_secs(30)).await;
    assert_eq!(fixture.cluster.store.scan_count(Table::RoomHeads) - scans_before, RECOVERY_READS_MAX);
    let requests =
        fixture.cluster.node(1).take_sent().iter().filter(|(_, message)| matches!(message, PeerMessage::Subscribe { .. })).count();
    assert!(requests <= 4 * ROOMS, "{requests} requests");

    fixture.cluster.store.stall_scans(None);
    pass(SHORT_TIMEOUT).await;
    let confirmed = fixture.take_confirmed();
    assert!(fixture.rooms.iter().all(|room| confirmed.contains(room)));
}

#[tokio::test(start_paused = true)]
async fn posts_do_not_wait_for_the_scan_of_their_slot() {
    let mut fixture = Fixture::new().await;
    fixture.cluster.node(2).attach(fixture.bob, 1, Vec::new()).await;
    fixture.cluster.net.cut(NodeId(3), NodeId(2));
    let (unchanged, behind, silent) = (fixture.rooms[0], fixture.rooms[1], fixture.rooms[2]);
    for room in [behind, silent] {
        fixture.cluster.node(3).post(fixture.bob, room, 1, "undelivered").await.unwrap();
    }
    fixture.cluster.node(3).node.flush().await.unwrap();
    // The scans wait for their turn.
    let recovery = fixture.cluster.node(2).node.recovery();
    let mut permits = Vec::new();
    while let Ok(permit) = tokio::time::timeout(Duration::ZERO, recovery.admit(Work::Takeover, 1_000)).await {
        permits.push(permit);
    }
    fixture.cluster.fail_over(3, 2);
    for (room, after) in [(unchanged, 1), (behind, 2)] {
        let post = fixture.cluster.node(2).post(fixture.bob, room, after, "new owner");
        tokio::time::timeout(SHORT_TIMEOUT * 2, post).await.expect("the post does not wait").unwrap();
    }
    fixture.assert_received(2, unchanged, &[2]);
    fixture.assert_received(2, behind, &[2, 3]);
    fixture.assert_received(2, silent, &[]);

    drop(permits);
    pass(SHORT_TIMEOUT).await;
    fixture.assert_received(2, behind, &[2, 3]);
    fixture.assert_received(2, silent, &[2]);
}

#[tokio::test(start_paused = true)]
async fn undelivered_posts_of_the_failed_owner_arrive_in_order() {
    let mut fixture = Fixture::new().await;
    fixture.cluster.node(2).attach(fixture.bob, 1, Vec::new()).await;
    [1, 2].into_iter().for_each(|n| fixture.cluster.net.cut(NodeId(3), NodeId(n)));
    let (projected, unprojected, continued) = (fixture.rooms[0], fixture.rooms[1], fixture.rooms[2]);
    for room in [projected, continued] {
        fixture.cluster.node(3).post(fixture.bob, room, 1, "projected").await.unwrap();
    }
    fixture.cluster.node(3).node.flush().await.unwrap();
    fixture.cluster.node(3).post(fixture.bob, unprojected, 1, "unprojected").await.unwrap();
    fixture.assert_received(1, projected, &[]);
    fixture.cluster.fail_over(3, 2);
    fixture.cluster.node(2).post(fixture.bob, continued, 2, "new owner").await.unwrap();
    pass(Duration::from_millis(500)).await;
    for node in [1, 2] {
        fixture.assert_received(node, projected, &[2]);
        fixture.assert_received(node, unprojected, &[2]);
        fixture.assert_received(node, continued, &[2, 3]);
    }
}

#[tokio::test(start_paused = true)]
async fn failing_store_is_retried_per_slot_with_backoff() {
    let mut fixture = Fixture::new().await;
    let room = fixture.rooms[0];
    fixture.cluster.net.cut(NodeId(3), NodeId(1));
    fixture.cluster.node(3).post(fixture.bob, room, 1, "undelivered").await.unwrap();
    fixture.cluster.node(3).node.flush().await.unwrap();
    fixture.fail_over_without_notifying().await;
    fixture.cluster.store.fail_reads(usize::MAX);
    let before = fixture.head_reads();
    fixture.notify_listener();
    pass(Duration::from_secs(10)).await;
    let reads = fixture.head_reads() - before;
    assert!(reads <= 15 * MOVED_SLOTS, "{reads} reads");
    fixture.assert_received(1, room, &[]);

    fixture.cluster.store.fail_reads(0);
    pass(Duration::from_millis(2_100)).await;
    fixture.assert_received(1, room, &[2]);
}

#[tokio::test(start_paused = true)]
async fn scan_skips_the_rooms_that_have_no_listener() {
    let mut cluster = TestCluster::with_slots(3, Config { slots: 4, ..Config::default() }).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let mut rooms = Vec::new();
    for _ in 0..3 {
        rooms.push(cluster.create_group(3, 3, bob, &[ada]).await);
        for _ in 0..200 {
            cluster.create_group(3, 3, bob, &[]).await;
        }
    }
    cluster.node(3).node.flush().await.unwrap();
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    let expected = [cluster.store.scan_count(Table::RoomHeads) + rooms.len(), cluster.store.get_count(Table::RoomHeads)];
    cluster.fail_over(3, 2);
    pass(Duration::from_secs(1)).await;
    assert_eq!([cluster.store.scan_count(Table::RoomHeads), cluster.store.get_count(Table::RoomHeads)], expected);
    let confirmed = cluster.node(2).take_sent().iter().filter(|(_, message)| matches!(message, PeerMessage::Subscribed { .. })).count();
    assert_eq!(confirmed, rooms.len());
}
