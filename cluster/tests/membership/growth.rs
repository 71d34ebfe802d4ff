//! Tests of joining, draining and removing nodes.

use cluster::Status;

use crate::membership::fixture::TestCluster;

#[tokio::test(start_paused = true)]
async fn nodes_that_join_get_slots_and_votes() {
    let cluster = TestCluster::with_nodes(5).await;
    cluster.settle().await;
    let state = cluster.status("n1").state;
    assert_eq!(state.nodes.len(), 5);
    assert!(state.nodes.keys().all(|node| (12..=13).contains(&state.slot_count_of(*node))));
}

#[tokio::test(start_paused = true)]
async fn sixth_and_seventh_nodes_are_learners() {
    let cluster = TestCluster::with_nodes(7).await;
    cluster
        .wait_until("there are five voters and two learners", |cluster| {
            cluster.all_agree(|status| status.learners.len() == 2 && status.voters.len() == 5)
        })
        .await;
    let state = cluster.status("n7").state;
    assert_eq!(state, cluster.status("n1").state, "a learner knows the state as well as a voter");
}

#[tokio::test(start_paused = true)]
async fn concurrent_joins_get_distinct_ids() {
    let mut cluster = TestCluster::with_nodes(1).await;
    // Both are admitted before either one starts.
    let (second, third) = {
        let (second, third) = (cluster.admit("n2").await, cluster.admit("n3").await);
        let second = cluster.start("n2", second).await.unwrap();
        let third = cluster.start("n3", third).await.unwrap();
        (second, third)
    };
    let (one, other) = tokio::join!(second.wait_until_active(), third.wait_until_active());
    assert!(one.is_ok() && other.is_ok());
    assert_ne!(second.node(), third.node());
    cluster.wait_until("there are three voters", |cluster| cluster.all_agree(|status| status.voters.len() == 3)).await;
}

#[tokio::test(start_paused = true)]
async fn late_joiner_receives_a_snapshot_after_compaction() {
    let mut cluster = TestCluster::with_nodes(1).await;
    let first = cluster.nodes["n1"].clone();
    for highest_grant in 0..1_500 {
        let slot = schema::SlotId(1);
        first.propose(cluster::Command::RaiseGrant { slot, owner: first.node(), highest_grant }).await.unwrap();
    }
    cluster.join("n2").await;
    cluster.wait_until("both nodes have the same state", |cluster| cluster.all_agree(|_| true)).await;
    assert!(cluster.status("n2").state.slots[1].grant > 1_500);
}

#[tokio::test(start_paused = true)]
async fn drained_node_loses_slots_and_vote_and_can_be_removed() {
    let cluster = TestCluster::with_nodes(4).await;
    cluster.settle().await;
    let voter = *cluster.status("n1").voters.iter().find(|id| Some(**id) != cluster.status("n1").leader).unwrap();
    let leader = cluster.nodes[&cluster.leader().unwrap()].clone();
    leader.drain(voter).await.unwrap();
    cluster.settle().await;
    cluster
        .wait_until("another node votes in its place", |cluster| {
            cluster.all_agree(|status| status.voters.len() == 3 && !status.voters.contains(&voter))
        })
        .await;
    assert_eq!(leader.state().slot_count_of(voter), 0);
    leader.remove(voter).await.unwrap();
    cluster
        .wait_until("the node has left the cluster", |cluster| {
            let status = cluster.status(&cluster.leader().unwrap_or("n1".into()));
            !status.state.nodes.contains_key(&voter) && !status.learners.contains(&voter)
        })
        .await;
}

#[tokio::test(start_paused = true)]
async fn removed_node_is_rejected_when_it_returns() {
    let mut cluster = TestCluster::with_nodes(4).await;
    let removed = cluster.nodes["n4"].node();
    cluster.kill("n4").await;
    cluster.wait_until("the node is down", |cluster| cluster.all_agree(|status| cluster.has_status(status, "n4", Status::Down))).await;
    cluster.settle().await;
    cluster.nodes["n1"].remove(removed).await.unwrap();
    let restarted = cluster.restart("n4").await;
    // It still has its ID but no longer receives the log, so it learns of the removal from its rejected activation.
    let error = restarted.wait_until_active().await.unwrap_err().to_string();
    assert!(error.contains("was removed"), "{error}");
}
