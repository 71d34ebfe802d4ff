//! An interrupted link costs what changed meanwhile, and nothing is missed.

use std::time::Duration;

use actors::Config;
use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use schema::client::{Draft, Presence, RoomCommand, Status, Watch};
use schema::peer::PeerMessage;
use schema::{ClientEvent, RoomId, ServerEvent, UserId};
use tokio::time::timeout;

use crate::support::{ClusterNode, TestCluster, connection_id, header};

const ROOMS: usize = 60;
const SHORT_TIMEOUT: Duration = Duration::from_secs(2);

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await; // poll: paused time
}

/// Ada is connected to node 1 and watches herself and Bob. Node 2 owns their rooms and both sessions, and has Bob's connection.
struct Fixture {
    cluster: TestCluster,
    ada: UserId,
    bob: UserId,
    rooms: Vec<RoomId>,
}

impl Fixture {
    async fn new() -> Self {
        let cluster = TestCluster::new(3).await;
        let ada = cluster.user_owned_by(2);
        let others = (1..=u8::MAX).map(crate::support::user);
        let bob = others.filter(|user| *user != ada).find(|user| cluster.owner(cluster.session_slot(*user)) == NodeId(2)).unwrap();
        let mut rooms = Vec::new();
        for _ in 0..ROOMS {
            rooms.push(cluster.create_group(2, 2, bob, &[ada]).await);
        }
        cluster.node(1).attach(ada, 1, Vec::new()).await;
        cluster.node(2).attach(bob, 1, Vec::new()).await;
        cluster.node(1).node.handle_client_event(ada, connection_id(1), ClientEvent::Watch(Watch { id: 9, users: vec![ada, bob] }));
        pass(30).await;
        cluster.nodes.iter().for_each(|node| drop(node.take_sent()));
        Self { cluster, ada, bob, rooms }
    }

    fn entry(&self) -> &ClusterNode {
        self.cluster.node(1)
    }

    fn owner(&self) -> &ClusterNode {
        self.cluster.node(2)
    }

    /// Silences node 1 until its links have timed out.
    async fn isolate(&self) {
        [(1, 2), (2, 1), (1, 3), (3, 1)].into_iter().for_each(|(from, to)| self.cluster.net.cut(NodeId(from), NodeId(to)));
        pass(4).await;
    }

    async fn heal(&self) {
        [(1, 2), (2, 1), (1, 3), (3, 1)].into_iter().for_each(|(from, to)| self.cluster.net.heal(NodeId(from), NodeId(to)));
        pass(5).await;
    }

    fn take_renewed(&self) -> Vec<RoomId> {
        let sent = self.entry().take_sent().into_iter();
        sent.filter_map(|(_, message)| if let PeerMessage::Subscribe { room, .. } = message { Some(room) } else { None }).collect()
    }

    async fn assert_live(&self, room: RoomId) {
        let seq = self.owner().post(self.bob, room, 1, "live").await.unwrap().seq;
        timeout(SHORT_TIMEOUT, self.entry().wait_for_broadcast(room, seq)).await.expect("the post arrives");
    }

    async fn status_of_ada(&self) -> Status {
        self.owner().node.presence_of(self.bob, &[self.ada]).await.unwrap()[0].status
    }
}

#[tokio::test(start_paused = true)]
async fn reset_in_which_nothing_happened_costs_nothing_per_room_or_user() {
    let fixture = Fixture::new().await;
    let rpcs = fixture.entry().rpc_count();
    fixture.cluster.net.break_between(NodeId(1), NodeId(2));
    pass(30).await;
    for node in [fixture.entry(), fixture.owner()] {
        assert!(matches!(node.take_sent()[..], [(_, PeerMessage::Begin { .. })]));
    }
    assert_eq!(fixture.entry().rpc_count(), rpcs);
    fixture.assert_live(fixture.rooms[0]).await;
    assert_eq!(fixture.status_of_ada().await, Status::Online);
}

#[tokio::test(start_paused = true)]
async fn traffic_is_acknowledged_at_most_once_a_second_and_silence_never() {
    let fixture = Fixture::new().await;
    let before = fixture.entry().acknowledgement_count();
    for burst in fixture.rooms.chunks(ROOMS / 3) {
        for room in burst {
            fixture.assert_live(*room).await;
        }
        pass(1).await;
    }
    pass(60).await;
    assert!((1..=4).contains(&(fixture.entry().acknowledgement_count() - before)));
}

#[tokio::test(start_paused = true)]
async fn briefly_unresponsive_node_renews_only_what_changed() {
    let fixture = Fixture::new().await;
    let Fixture { cluster, ada, bob, rooms } = &fixture;
    fixture.isolate().await;
    cluster.reassign_slots(3, 1);
    fixture.owner().post(*bob, rooms[0], 1, "missed").await.unwrap();
    fixture.owner().execute(*bob, header(rooms[1], 1), RoomCommand::Kick { user: *ada }).await.unwrap();
    fixture.owner().post(*bob, rooms[1], 2, "not for Ada").await.unwrap();
    let busy = ClientEvent::Presence(Presence { id: 3, status: Status::Busy });
    fixture.owner().node.handle_client_event(*bob, connection_id(1), busy);
    let joined = cluster.create_group(2, 2, *bob, &[*ada]).await;
    fixture.heal().await;

    let mut renewed = fixture.take_renewed();
    renewed.retain(|room| *room != joined);
    renewed.sort_unstable();
    renewed.dedup();
    assert_eq!(renewed, rooms[..2]);
    assert_eq!(fixture.entry().broadcast_events(rooms[0]).len(), 1);
    let batches = fixture.entry().find_all(|command| match command {
        WorkerCommand::Batch { room, removed, .. } if *room == rooms[1] => Some(*removed),
        _ => None,
    });
    assert_eq!(batches[0], Some(*ada), "the removal ends her subscription before the next event");
    let has_received = async |filter: &dyn Fn(&ServerEvent) -> bool| {
        timeout(SHORT_TIMEOUT, fixture.entry().wait_for_event(1, |event| filter(event).then_some(()))).await.is_ok()
    };
    assert!(has_received(&|event| matches!(event, ServerEvent::Room(state) if state.room == joined)).await);
    assert!(
        has_received(
            &|event| matches!(event, ServerEvent::Presence(update) if update.users.iter().any(|user| user.status == Status::Busy))
        )
        .await
    );
    fixture.assert_live(rooms[2]).await;
}

#[tokio::test(start_paused = true)]
async fn room_that_a_status_announces_first_still_reaches_the_connection() {
    let fixture = Fixture::new().await;
    // Only the link from the session owner stays up, and it carries Ada's status with her rooms.
    fixture.cluster.net.block_dialling(NodeId(1), NodeId(2));
    pass(4).await;
    let joined = fixture.cluster.create_group(2, 2, fixture.bob, &[fixture.ada]).await;
    pass(1).await;
    fixture.cluster.net.allow_dialling(NodeId(1), NodeId(2));
    pass(5).await;
    fixture.assert_live(joined).await;
}

#[tokio::test(start_paused = true)]
async fn disconnect_during_an_interruption_is_not_lost() {
    let fixture = Fixture::new().await;
    fixture.isolate().await;
    fixture.entry().node.detach(fixture.ada, connection_id(1));
    fixture.heal().await;
    pass(Config::default().offline_after.as_secs()).await;
    assert_eq!(fixture.status_of_ada().await, Status::Offline);
}

#[tokio::test(start_paused = true)]
async fn long_outage_sets_users_offline_on_time_and_renews_everything() {
    let fixture = Fixture::new().await;
    fixture.isolate().await;
    pass(Config::default().offline_after.as_secs() + 2).await;
    assert_eq!(fixture.status_of_ada().await, Status::Offline);
    fixture.heal().await;
    let renewed = fixture.take_renewed();
    assert!(fixture.rooms.iter().all(|room| renewed.contains(room)));
    assert_eq!(fixture.status_of_ada().await, Status::Online);
    fixture.assert_live(fixture.rooms[0]).await;
}

#[tokio::test(start_paused = true)]
async fn restarted_node_gets_nothing_for_the_connections_of_its_previous_process() {
    let mut fixture = Fixture::new().await;
    fixture.owner().attach(fixture.ada, 2, Vec::new()).await;
    fixture.cluster.crash(1);
    pass(1).await;
    // The owner reaches the new process before it learns that this is a new one.
    fixture.cluster.net.block_dialling(NodeId(1), NodeId(2));
    fixture.cluster.start_node(1).await;
    pass(5).await;
    assert!(fixture.owner().mesh.connected_nodes().contains(&NodeId(1)));
    let room = fixture.rooms[0];
    fixture.owner().node.handle_client_event(fixture.ada, connection_id(2), ClientEvent::Draft(Draft { id: 4, room, text: "mine".into() }));
    fixture.owner().post(fixture.bob, room, 1, &format!("<@{}>", fixture.ada)).await.unwrap();
    pass(2).await;
    assert_eq!(fixture.entry().count_commands(|command| matches!(command, WorkerCommand::Send { .. })), 0);
}

#[tokio::test(start_paused = true)]
async fn batch_that_a_reset_lost_is_repeated_as_a_batch() {
    let fixture = Fixture::new().await;
    let node = fixture.cluster.node(3);
    fixture.cluster.net.set_latency(Duration::from_millis(20));
    let rpcs = node.rpc_count();
    let reset = async {
        node.wait_for_join_request(2).await;
        fixture.cluster.net.break_between(NodeId(2), NodeId(3));
    };
    let (ready, ()) = tokio::join!(node.attach(fixture.ada, 1, Vec::new()), reset);
    assert_eq!((ready.rooms.len(), node.wait_for_initial_sync(1).await.1), (ROOMS, Vec::new()));
    assert!(!node.take_sent().iter().any(|(_, message)| matches!(message, PeerMessage::Subscribe { .. })));
    assert_eq!(node.rpc_count() - rpcs, 3, "one attachment and two batches");
}

#[tokio::test(start_paused = true)]
async fn posts_stay_on_time_when_links_reset_faster_than_the_cpu_could_renew_everything() {
    let fixture = Fixture::new().await;
    // The renewal of one room takes its owner about 200 ms.
    fixture.cluster.nodes.iter().for_each(|node| node.limit_cpu(Duration::from_millis(1)));
    for room in &fixture.rooms[..20] {
        fixture.cluster.net.break_between(NodeId(1), NodeId(2));
        fixture.assert_live(*room).await;
        pass(1).await;
    }
    assert_eq!(
        fixture.entry().count_commands(|command| matches!(command, WorkerCommand::CloseSubscribers { .. } | WorkerCommand::Close { .. })),
        0
    );
}
