//! The chat traffic of a failover in a large cluster.

use std::time::Duration;

use actors::Config;
use tokio::time::sleep;

use crate::support::{TestCluster, user};

const NODES: u8 = 100;
/// Longer than the delay of a rescan.
const SETTLE: Duration = Duration::from_secs(3);

#[tokio::test(start_paused = true)]
async fn a_failover_costs_each_node_a_few_messages_and_loses_nothing() {
    let mut cluster = TestCluster::with_slots(NODES.into(), Config { slots: 128, ..Config::default() }).await;
    let users = Vec::from_iter((1..NODES).map(user));
    let room = cluster.create_group(1, NODES.into(), users[0], &users[1..]).await;
    sleep(SETTLE).await;
    for (node, user) in cluster.nodes.iter().zip(&users) {
        node.attach(*user, 1, Vec::new()).await;
    }
    sleep(SETTLE).await;
    cluster.node(1).post(users[0], room, 1, "before").await.unwrap();

    let rpcs = |cluster: &TestCluster| cluster.nodes[..users.len()].iter().map(|node| node.rpc_count()).sum::<usize>();
    let rpcs_before = rpcs(&cluster);
    cluster.nodes.iter().for_each(|node| drop(node.take_sent()));
    cluster.fail_over(NODES.into(), 2);
    assert_eq!(cluster.node(1).post(users[0], room, 2, "after").await.unwrap().seq, 3);
    sleep(SETTLE).await;
    for node in &cluster.nodes {
        assert_eq!(node.wait_for_broadcast(room, 3).await.len(), 2, "{:?}", node.id);
    }
    let (messages, rpcs) = (cluster.nodes.iter().map(|node| node.take_sent().len()).sum::<usize>(), rpcs(&cluster) - rpcs_before);
    println!("{messages} messages and {rpcs} RPCs");
    assert!(messages + rpcs <= 15 * usize::from(NODES), "{messages} messages and {rpcs} RPCs");
}
