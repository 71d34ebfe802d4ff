//! A change of the cluster rereads only the room lists that it may have affected, closes no connection, and loses no membership change.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use schema::client::RoomCommand;
use schema::record::Table;
use schema::{RoomId, ServerEvent, UserId};

use crate::support::{TestCluster, connection_id, header, user};

const USERS: u8 = 60;

/// Connects user `n` as connection `n`, to node 1 or 2. The users share a room.
async fn connected_cluster() -> TestCluster {
    let cluster = TestCluster::without_projection(3).await;
    let users = Vec::from_iter((1..=USERS).map(user));
    cluster.create_group(1, 1, users[0], &users[1..]).await;
    cluster.node(1).node.flush().await.unwrap();
    settle().await;
    for n in 1..=USERS {
        cluster.node(entry_node(n)).attach(user(n), n.into(), Vec::new()).await;
    }
    settle().await;
    cluster
}

fn entry_node(n: u8) -> u64 {
    u64::from(n % 2) + 1
}

async fn settle() {
    tokio::time::sleep(Duration::from_secs(15)).await; // poll: paused time, until links are back and every rescan is over
}

fn reads(cluster: &TestCluster) -> usize {
    cluster.store.scan_count(Table::RoomList)
}

fn sessions_on(cluster: &TestCluster, node: u64) -> Vec<u8> {
    (1..=USERS).filter(|n| cluster.owner(cluster.session_slot(user(*n))) == NodeId(node)).collect()
}

fn has_received(cluster: &TestCluster, n: u8, room: RoomId) -> bool {
    let is_room_state = |command: &WorkerCommand| match command {
        WorkerCommand::Send { connection, event } if *connection == connection_id(n.into()) => {
            matches!(event.event(), ServerEvent::Room(state) if state.room == room)
        }
        _ => false,
    };
    cluster.node(entry_node(n)).count_commands(is_room_state) > 0
}

fn closed_connections(cluster: &TestCluster) -> usize {
    cluster.nodes.iter().map(|node| node.count_commands(|command| matches!(command, WorkerCommand::Close { .. }))).sum()
}

/// Adds a user whose session is on node 2 to a new room on node 3. The notification does not arrive.
async fn join_unnoticed(cluster: &TestCluster) -> (u8, RoomId) {
    let n = sessions_on(cluster, 2)[0];
    cluster.net.cut(NodeId(3), NodeId(2));
    (n, cluster.create_group(3, 3, user(n), &[]).await)
}

fn reset_link(cluster: &TestCluster, a: u64, b: u64) {
    cluster.net.break_between(NodeId(a), NodeId(b));
    cluster.net.heal(NodeId(a), NodeId(b));
}

async fn is_listed(cluster: &TestCluster, user: UserId, room: RoomId) -> bool {
    cluster.node(2).node.rooms(user).await.unwrap().iter().any(|state| state.room == room)
}

#[tokio::test(start_paused = true)]
async fn new_node_rereads_at_most_the_sessions_that_move_to_it() {
    let mut cluster = connected_cluster().await;
    let before = reads(&cluster);
    cluster.start_node(4).await;
    settle().await;
    assert_eq!(reads(&cluster), before);
    cluster.move_slots(4, |slot, _| slot.0 < 2);
    settle().await;
    let moved = sessions_on(&cluster, 4).len();
    assert!(moved > 0 && reads(&cluster) - before <= moved, "{} reads for {moved} sessions", reads(&cluster) - before);
}

#[tokio::test(start_paused = true)]
async fn link_reset_rereads_nothing() {
    let cluster = connected_cluster().await;
    let before = reads(&cluster);
    for (a, b) in [(1, 2), (1, 3), (2, 3)] {
        reset_link(&cluster, a, b);
        settle().await;
    }
    assert_eq!((reads(&cluster), closed_connections(&cluster)), (before, 0));
}

#[tokio::test(start_paused = true)]
async fn crash_and_return_reread_only_the_sessions_of_that_node() {
    let mut cluster = connected_cluster().await;
    let (before, moved) = (reads(&cluster), sessions_on(&cluster, 3).len());
    cluster.fail_over(3, 1);
    settle().await;
    cluster.start_node(3).await;
    settle().await;
    assert_eq!((reads(&cluster) - before, closed_connections(&cluster)), (moved, 0));
}

#[tokio::test(start_paused = true)]
async fn confirmed_change_causes_no_reread_even_if_its_owner_crashes() {
    let mut cluster = connected_cluster().await;
    let n = sessions_on(&cluster, 2)[0];
    let before = reads(&cluster);
    let room = cluster.create_group(3, 3, user(n), &[]).await;
    cluster.node(3).node.flush().await.unwrap();
    settle().await;
    assert!(has_received(&cluster, n, room));
    assert_eq!(reads(&cluster), before);
    let moved = sessions_on(&cluster, 3).len();
    cluster.fail_over(3, 1);
    settle().await;
    assert_eq!(reads(&cluster) - before, moved);
}

#[tokio::test(start_paused = true)]
async fn lost_notification_of_a_projected_join_rereads_only_that_user() {
    let cluster = connected_cluster().await;
    let before = reads(&cluster);
    let (n, room) = join_unnoticed(&cluster).await;
    cluster.node(3).node.flush().await.unwrap();
    assert!(!has_received(&cluster, n, room));
    reset_link(&cluster, 3, 2);
    settle().await;
    assert!(has_received(&cluster, n, room));
    assert!(reads(&cluster) - before <= 1, "{} reads", reads(&cluster) - before);
}

#[tokio::test(start_paused = true)]
async fn lost_notification_of_a_projected_removal_takes_the_room_from_the_session() {
    let cluster = connected_cluster().await;
    let n = sessions_on(&cluster, 2)[0];
    let room = cluster.create_group(3, 3, user(200), &[user(n)]).await;
    settle().await;
    assert!(is_listed(&cluster, user(n), room).await);
    cluster.net.cut(NodeId(3), NodeId(2));
    cluster.node(3).execute(user(200), header(room, 1), RoomCommand::Kick { user: user(n) }).await.unwrap();
    cluster.node(3).node.flush().await.unwrap();
    reset_link(&cluster, 3, 2);
    settle().await;
    let ready = cluster.node(2).attach(user(n), 1_000, Vec::new()).await;
    assert!(ready.rooms.iter().all(|state| state.room != room) && !is_listed(&cluster, user(n), room).await);
    let is_removal = |command: &WorkerCommand| matches!(command, WorkerCommand::Batch { removed: Some(id), .. } if *id == user(n));
    assert_eq!(cluster.node(entry_node(n)).count_commands(is_removal), 1);
}

#[tokio::test(start_paused = true)]
async fn unconfirmed_change_follows_its_session_to_a_new_owner() {
    for new_owner in [1, 3] {
        let cluster = connected_cluster().await;
        let n = *sessions_on(&cluster, 2).iter().find(|n| entry_node(**n) == 1).unwrap();
        cluster.net.cut(NodeId(3), NodeId(2));
        let room = cluster.create_group(3, 3, user(n), &[]).await;
        cluster.node(3).node.flush().await.unwrap();
        cluster.move_slots(new_owner, |slot, _| slot == cluster.session_slot(user(n)));
        settle().await;
        assert!(has_received(&cluster, n, room), "on node {new_owner}");
    }
}

#[tokio::test(start_paused = true)]
async fn successor_notifies_a_lost_change_from_the_tail() {
    let mut cluster = connected_cluster().await;
    let (before, moved) = (reads(&cluster), sessions_on(&cluster, 3).len());
    let (n, room) = join_unnoticed(&cluster).await;
    cluster.fail_over(3, 1);
    settle().await;
    assert!(has_received(&cluster, n, room));
    assert!(reads(&cluster) - before <= moved + 1, "{} reads for {moved} sessions", reads(&cluster) - before);
}

#[tokio::test(start_paused = true)]
async fn crash_with_a_projected_unconfirmed_change_causes_one_rescan() {
    let mut cluster = connected_cluster().await;
    let (n, room) = join_unnoticed(&cluster).await;
    cluster.node(3).node.flush().await.unwrap();
    cluster.fail_over(3, 1);
    settle().await;
    assert!(has_received(&cluster, n, room));
    let before = reads(&cluster);
    cluster.start_node(3).await;
    settle().await;
    assert_eq!(reads(&cluster), before);
}

#[tokio::test(start_paused = true)]
async fn change_stays_in_the_tail_if_neither_peer_nor_store_records_it() {
    let cluster = connected_cluster().await;
    let (n, room) = join_unnoticed(&cluster).await;
    cluster.store.fail_reads(usize::MAX);
    assert!(cluster.node(3).node.flush().await.is_err());
    cluster.store.fail_reads(0);
    reset_link(&cluster, 3, 2);
    settle().await;
    assert!(has_received(&cluster, n, room));
}

#[tokio::test(start_paused = true)]
async fn connections_outlast_a_session_owner_that_is_slow_to_serve() {
    let mut cluster = connected_cluster().await;
    let (n, room) = (sessions_on(&cluster, 3)[0], cluster.create_group(1, 1, user(1), &[user(2)]).await);
    // Node 4 is in the table before it runs.
    cluster.move_slots(4, |slot, _| slot == cluster.session_slot(user(n)));
    settle().await;
    cluster.node(1).post(user(1), room, 1, "meanwhile").await.unwrap();
    cluster.node(entry_node(1)).wait_for_broadcast(room, 2).await;
    let joined = cluster.create_group(1, 1, user(n), &[]).await;
    cluster.start_node(4).await;
    settle().await;
    assert!(has_received(&cluster, n, joined));
    assert_eq!(closed_connections(&cluster), 0);
}

#[tokio::test(start_paused = true)]
async fn connections_are_closed_if_their_session_owner_never_serves() {
    let cluster = connected_cluster().await;
    cluster.move_slots(4, |_, owner| owner == NodeId(3));
    tokio::time::sleep(Duration::from_secs(90)).await; // poll: paused time, until the last attempt has failed
    assert_eq!(closed_connections(&cluster), sessions_on(&cluster, 4).len());
}
