//! Room-list lookups: their cost in RPCs, and that they include acknowledged changes that are not projected yet.

use std::time::Duration;

use cluster::NodeId;
use schema::client::RoomCommand;
use schema::{RoomId, UserId};

use crate::support::ClusterNode;
use crate::support::{TestCluster, header};

/// Nothing is projected, and node 1 owns the user's session and has asked every node once.
async fn stable_cluster(nodes: u64) -> (TestCluster, UserId) {
    let cluster = TestCluster::without_projection(nodes).await;
    let user = cluster.user_owned_by(1);
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, until the new links are quiet
    assert_eq!(rooms(&cluster, 1, user).await, []);
    (cluster, user)
}

async fn rooms(cluster: &TestCluster, node: u64, user: UserId) -> Vec<RoomId> {
    cluster.node(node).node.reader().rooms_of(user).await.unwrap().into_keys().collect()
}

/// The RPCs of all nodes for one lookup.
async fn cost(cluster: &TestCluster, node: u64, user: UserId) -> usize {
    let total = || cluster.nodes.iter().map(ClusterNode::rpc_count).sum::<usize>();
    let before = total();
    rooms(cluster, node, user).await;
    total() - before
}

#[tokio::test(start_paused = true)]
async fn the_rpcs_per_lookup_do_not_depend_on_the_number_of_nodes() {
    for nodes in [3, 5, 8] {
        let (cluster, user) = stable_cluster(nodes).await;
        assert_eq!([cost(&cluster, 1, user).await, cost(&cluster, 2, user).await], [0, 1], "{nodes} nodes");
        cluster.create_group(3, 3, user, &[]).await;
        tokio::time::sleep(Duration::from_millis(10)).await; // poll: paused time, until the notification has arrived
        assert_eq!([cost(&cluster, 1, user).await, cost(&cluster, 2, user).await], [1, 2], "{nodes} nodes, after a join");
    }
}

#[tokio::test(start_paused = true)]
async fn every_node_sees_an_acknowledged_join_and_leave() {
    let (cluster, user) = stable_cluster(4).await;
    let room = cluster.create_group(2, 3, cluster.user_owned_by(2), &[user]).await;
    for node in 1..=4 {
        assert_eq!(rooms(&cluster, node, user).await, [room], "node {node}");
    }
    cluster.node(2).execute(user, header(room, 1), RoomCommand::Leave).await.unwrap();
    for node in 1..=4 {
        assert_eq!(rooms(&cluster, node, user).await, [], "node {node}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_entry_node_sees_a_join_whose_notification_is_delayed() {
    for entry in [2, 3] {
        let (cluster, user) = stable_cluster(4).await;
        cluster.net.cut(NodeId(3), NodeId(1));
        let room = cluster.create_group(entry, 3, user, &[]).await;
        assert_eq!(rooms(&cluster, entry, user).await, [room], "through node {entry}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lookup_asks_every_owner_if_the_session_owner_cannot_reach_one() {
    let (cluster, user) = stable_cluster(4).await;
    cluster.net.cut(NodeId(3), NodeId(1));
    cluster.net.break_between(NodeId(3), NodeId(1));
    let room = cluster.create_group(3, 3, user, &[]).await;
    assert_eq!(rooms(&cluster, 2, user).await, [room]);
}

#[tokio::test(start_paused = true)]
async fn a_lookup_asks_every_owner_if_the_session_owner_is_down() {
    let (mut cluster, user) = stable_cluster(4).await;
    let room = cluster.create_group(3, 3, user, &[]).await;
    cluster.crash(1);
    assert_eq!(rooms(&cluster, 2, user).await, [room]);
}

#[tokio::test(start_paused = true)]
async fn a_session_owner_with_an_older_table_is_not_trusted() {
    let (cluster, user) = stable_cluster(4).await;
    let moved = schema::SlotId(2);
    cluster.move_slots_without_notifying(4, |slot, _| slot == moved, 1);
    cluster.net.cut(NodeId(4), NodeId(1));
    let room = cluster.create_group(4, 4, user, &[]).await;
    assert_eq!(rooms(&cluster, 2, user).await, [room]);
}

#[tokio::test(start_paused = true)]
async fn a_routed_lookup_asks_only_the_session_owner_and_never_answers_incompletely() {
    let (mut cluster, user) = stable_cluster(6).await;
    let room = cluster.create_group(3, 3, user, &[]).await;
    tokio::time::sleep(Duration::from_millis(10)).await; // poll: paused time, until the notification has arrived
    let total = |cluster: &TestCluster| cluster.nodes.iter().map(ClusterNode::rpc_count).sum::<usize>();
    let before = total(&cluster);
    assert_eq!(cluster.node(2).node.reader().routed_rooms_of(user).await.unwrap(), Some(vec![room]));
    assert_eq!(total(&cluster) - before, 2, "the session owner, and the owner of the new room");
    cluster.crash(1);
    assert_eq!(cluster.node(2).node.reader().routed_rooms_of(user).await.unwrap(), None);
}
