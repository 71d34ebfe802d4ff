//! Tests of members that stop and are never removed, as when machines are replaced.

use cluster::Status;
use cluster::plan::ABSENCE_MS;

use crate::membership::fixture::TestCluster;
use crate::membership::scaling::stop;

async fn crash(cluster: &mut TestCluster, name: &str) {
    cluster.kill(name).await;
    cluster.wait_until("the node is down", |cluster| cluster.all_agree(|status| cluster.has_status(status, name, Status::Down))).await;
}

async fn expect_voters(cluster: &TestCluster, count: usize) {
    cluster.wait_until(&format!("{count} nodes vote"), |cluster| cluster.all_agree(|status| status.voters.len() == count)).await;
}

fn warnings(cluster: &TestCluster) -> usize {
    cluster.nodes.values().filter(|node| node.quorum_risk().is_some()).count()
}

#[tokio::test(start_paused = true)]
async fn replaced_cluster_survives_a_crash_and_old_nodes_can_return() {
    let mut cluster = TestCluster::with_nodes(6).await;
    stop(&mut cluster, "n1").await;
    stop(&mut cluster, "n2").await;
    assert_eq!(warnings(&cluster), 0);
    crash(&mut cluster, "n3").await;
    assert_eq!(warnings(&cluster), 3);
    cluster.advance(ABSENCE_MS).await;
    expect_voters(&cluster, 3).await;
    assert_eq!(warnings(&cluster), 0);

    let leader = cluster.leader().unwrap();
    crash(&mut cluster, &leader).await;
    cluster.settle().await;
    assert_eq!(warnings(&cluster), 2);

    // Their logs still list them as voters.
    for name in ["n2", "n3", &leader] {
        cluster.restart(name).await.wait_until_active().await.unwrap();
    }
    expect_voters(&cluster, 5).await;
}

#[tokio::test(start_paused = true)]
async fn stopped_voter_of_three_is_reported_once_it_is_absent_and_keeps_its_vote() {
    let mut cluster = TestCluster::with_nodes(3).await;
    stop(&mut cluster, "n1").await;
    cluster.wait_until("n1 is down", |cluster| cluster.all_agree(|status| cluster.has_status(status, "n1", Status::Down))).await;
    assert_eq!(warnings(&cluster), 0, "this may be a rolling restart");
    cluster.advance(ABSENCE_MS + 1_000).await;
    assert_eq!(warnings(&cluster), 2);
    assert_eq!(cluster.status("n2").voters.len(), 3);
    cluster.join("new").await;
    cluster.wait_until("the new node has taken the vote", |cluster| warnings(cluster) == 0).await;
}

#[tokio::test(start_paused = true)]
async fn leader_without_a_quorum_takes_no_votes() {
    let mut cluster = TestCluster::with_nodes(5).await;
    let leader = cluster.leader().unwrap();
    let others: Vec<String> = cluster.nodes.keys().filter(|name| **name != leader).cloned().collect();
    for name in &others[..2] {
        crash(&mut cluster, name).await;
    }
    // The state keeps listing these two as active.
    for name in &others[2..] {
        cluster.kill(name).await;
    }
    cluster.advance(ABSENCE_MS + 1_000).await;
    for name in &others[..2] {
        cluster.restart(name).await;
    }
    cluster
        .wait_until("the nodes that returned form a quorum", |cluster| {
            cluster.all_agree(|status| cluster.has_status(status, &others[3], Status::Down))
        })
        .await;
}
