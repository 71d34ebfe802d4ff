//! Tests of clean stops, which keep the voters, and of retirement, which gives them up.

use cluster::Status;
use tokio::task::JoinSet;

use crate::membership::fixture::TestCluster;

const NAMES: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];

/// Hands over the node's slots, if the running nodes are a majority, and stops it.
pub async fn stop(cluster: &mut TestCluster, name: &str) {
    let node = cluster.nodes[name].clone();
    if node.drain(node.node()).await.is_ok() {
        cluster.settle().await;
    }
    cluster.advance(1_000).await;
    cluster.kill(name).await;
    cluster.advance(2_000).await;
}

/// Retires the nodes concurrently. Each one stops as soon as it has retired.
fn retire(cluster: &TestCluster, names: &[&str]) -> JoinSet<()> {
    let nodes = names.iter().map(|name| cluster.nodes[*name].clone());
    let tasks = nodes.map(|node| async move {
        node.retire().await.unwrap();
        node.stop().await;
    });
    tasks.collect()
}

async fn expect_members(cluster: &mut TestCluster, retired: &[&str], members: usize, voters: usize) {
    for name in retired {
        cluster.kill(name).await;
    }
    let has_shrunk =
        |cluster: &TestCluster| cluster.all_agree(|status| (status.state.nodes.len(), status.voters.len()) == (members, voters));
    cluster.wait_until("the retired nodes have left", has_shrunk).await;
    cluster.join("new").await;
}

#[tokio::test(start_paused = true)]
async fn any_majority_starts_after_clean_stops() {
    let cases: [(usize, &[&str]); 6] = [
        (3, &["n1", "n2"]),
        (3, &["n1", "n3"]),
        (3, &["n2", "n3"]),
        (4, &["n1", "n2", "n3"]),
        (5, &["n1", "n2", "n3"]),
        (5, &["n1", "n2", "n5"]),
    ];
    for (count, majority) in cases {
        let mut cluster = TestCluster::with_nodes(count).await;
        let voters = cluster.status("n1").voters.len();
        for name in &NAMES[..count] {
            assert_eq!(cluster.status(name).voters.len(), voters, "before {name} of {count} stops");
            stop(&mut cluster, name).await;
        }
        for name in majority {
            cluster.restart(name).await;
        }
        cluster.wait_until("the majority has a leader", |cluster| cluster.all_agree(|_| true)).await;
        for node in cluster.nodes.values() {
            node.wait_until_active().await.unwrap();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn nodes_retire_together_with_or_without_the_leader() {
    for (count, retired) in [(3, &NAMES[1..3]), (3, &NAMES[..2]), (5, &NAMES[3..]), (5, &NAMES[..2]), (5, &NAMES[..4]), (2, &NAMES[..1])] {
        let mut cluster = TestCluster::with_nodes(count).await;
        cluster.settle().await;
        retire(&cluster, retired).join_all().await;
        let remaining = count - retired.len();
        expect_members(&mut cluster, retired, remaining, remaining).await;
    }
}

#[tokio::test(start_paused = true)]
async fn retiring_nodes_wait_for_the_remaining_node_to_restart() {
    let mut cluster = TestCluster::with_nodes(3).await;
    stop(&mut cluster, "n1").await;
    let mut retiring = retire(&cluster, &["n2", "n3"]);
    cluster.advance(15_000).await;
    assert!(retiring.try_join_next().is_none());
    cluster.restart("n1").await.wait_until_active().await.unwrap();
    retiring.join_all().await;
    expect_members(&mut cluster, &["n2", "n3"], 1, 1).await;
}

#[tokio::test(start_paused = true)]
async fn removing_a_running_voter_keeps_the_quorum_while_another_is_down() {
    let mut cluster = TestCluster::with_nodes(3).await;
    cluster.kill("n3").await;
    cluster.wait_until("n3 is down", |cluster| cluster.all_agree(|status| cluster.has_status(status, "n3", Status::Down))).await;
    let second = cluster.nodes["n2"].node();
    cluster.nodes["n1"].drain(second).await.unwrap();
    cluster.settle().await;
    cluster.nodes["n1"].remove(second).await.unwrap();
    expect_members(&mut cluster, &["n2"], 2, 1).await;
}
