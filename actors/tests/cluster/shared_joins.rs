//! Simultaneous initial syncs share their `Join` requests, and learn no less than they would alone.

use std::time::Duration;

use futures_util::future::join_all;
use schema::client::{Resume, RoomCommand};
use schema::server::Ready;
use schema::{RoomId, ServerEvent, UserId};

use crate::support::{TestCluster, header};

/// Nodes 2 and 3 own the rooms.
const OWNERS: usize = 2;

/// Ada's session and connections are on node 1, which follows all her rooms. Bob owns them.
struct Fixture {
    cluster: TestCluster,
    ada: UserId,
    bob: UserId,
    rooms: Vec<RoomId>,
}

impl Fixture {
    async fn new(cluster: TestCluster, count: u64) -> Self {
        let ada = cluster.user_owned_by(1);
        let bob = cluster.user_owned_by(2);
        let mut rooms = Vec::new();
        for owner in (0..count).map(|n| 2 + n % 2) {
            rooms.push(cluster.create_group(owner, owner, bob, &[ada]).await);
        }
        tokio::time::sleep(Duration::from_secs(5)).await; // poll: paused time
        let fixture = Self { cluster, ada, bob, rooms };
        fixture.connect(0, 1).await;
        fixture
    }

    /// Returns `ready` and the number of replayed events.
    async fn connect(&self, connection: u32, seq: u64) -> (Ready, usize) {
        let resume = self.rooms.iter().map(|room| Resume { room: *room, seq }).collect();
        self.cluster.node(1).connect(self.ada, connection, resume).await.unwrap();
        let (ready, following) = self.cluster.node(1).wait_for_initial_sync(connection).await;
        assert!(following.iter().all(|frame| !matches!(frame, ServerEvent::Behind(_))), "a room is unavailable");
        (ready, following.iter().filter(|frame| matches!(frame, ServerEvent::Event(_))).count())
    }

    async fn post_everywhere(&self, count: u64, text: &str) {
        for after in 1..=count {
            for room in &self.rooms {
                self.cluster.node(2).post(self.bob, *room, after, text).await.unwrap();
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn thirty_returning_clients_cost_two_requests_per_owner_and_each_gets_its_own_events() {
    let fixture = Fixture::new(TestCluster::without_projection(3).await, 20).await;
    fixture.post_everywhere(2, "missed").await;
    let position = |connection: u32| 1 + u64::from(connection % 3);
    let before = fixture.cluster.node(1).rpc_count();
    let syncs = join_all((1..=30).map(|connection| fixture.connect(connection, position(connection)))).await;
    let requests = fixture.cluster.node(1).rpc_count() - before;
    assert!(requests <= 2 * OWNERS, "{requests} requests");
    for (connection, (ready, replayed)) in (1_u32..).zip(syncs) {
        assert_eq!(ready.rooms.iter().filter(|state| state.head == 3).count(), 20);
        assert_eq!(replayed as u64, 20 * (3 - position(connection)));
    }
}

#[tokio::test(start_paused = true)]
async fn client_whose_rooms_do_not_fit_in_a_shared_response_asks_again() {
    let fixture = Fixture::new(TestCluster::without_projection(3).await, 1).await;
    fixture.post_everywhere(40, &"x".repeat(4_000)).await;
    let before = fixture.cluster.node(1).rpc_count();
    let syncs = join_all((1..=8).map(|connection| fixture.connect(connection, 1))).await;
    assert!(syncs.iter().all(|(_, replayed)| *replayed == 40));
    let requests = fixture.cluster.node(1).rpc_count() - before;
    assert!((3..=8).contains(&requests), "{requests} requests");
}

#[tokio::test(start_paused = true)]
async fn client_does_not_share_a_request_that_was_sent_before_it_connected() {
    let fixture = Fixture::new(TestCluster::new(3).await, 1).await;
    let cluster = &fixture.cluster;
    cluster.node(1).delay_join_responses(Duration::from_millis(80));
    let later = async {
        tokio::time::sleep(Duration::from_millis(40)).await; // poll: paused time
        let before = cluster.node(1).rpc_count();
        fixture.connect(2, 1).await;
        cluster.node(1).rpc_count() - before
    };
    let (_, requests) = tokio::join!(fixture.connect(1, 1), later);
    assert_eq!(requests, 1);
}

#[tokio::test(start_paused = true)]
async fn slow_request_does_not_hold_back_the_next_client() {
    let fixture = Fixture::new(TestCluster::new(3).await, 3).await;
    let cluster = &fixture.cluster;
    cluster.node(1).delay_join_responses(Duration::from_secs(8));
    let later = async {
        tokio::time::sleep(Duration::from_millis(40)).await; // poll: paused time
        cluster.node(1).delay_join_responses(Duration::ZERO);
        let kick = RoomCommand::Kick { user: fixture.ada };
        cluster.node(2).execute(fixture.bob, header(fixture.rooms[0], 1), kick).await.unwrap();
        tokio::time::timeout(Duration::from_secs(1), fixture.connect(2, 1)).await.expect("the second request is sent meanwhile")
    };
    let ((first, _), (second, _)) = tokio::join!(fixture.connect(1, 1), later);
    assert_eq!([first.rooms.len(), second.rooms.len()], [2, 2], "neither gets the room that the user has left");
}
