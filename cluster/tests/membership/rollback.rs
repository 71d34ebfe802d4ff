//! Tests of a node whose disk returns to an earlier state.

use cluster::Command;

use crate::membership::fixture::TestCluster;

#[tokio::test(start_paused = true)]
async fn follower_with_an_older_disk_catches_up_after_a_purge() {
    let mut cluster = TestCluster::with_nodes(3).await;
    let leader = cluster.leader().unwrap();
    let follower = if leader == "n3" { "n2" } else { "n3" };
    cluster.kill(follower).await;
    let older = std::fs::read(cluster.raft_file(follower)).unwrap();
    cluster.restart(follower).await.wait_until_active().await.unwrap();
    // The log is purged every 1,000 entries.
    for _ in 0..1_100 {
        cluster.nodes[&leader].propose(Command::Invite { invite: [1; 32] }).await.unwrap();
    }
    let caught_up = |cluster: &TestCluster| cluster.all_agree(|status| status.log > 1_100);
    cluster.wait_until("the follower has all entries", caught_up).await;

    cluster.kill(follower).await;
    std::fs::write(cluster.raft_file(follower), older).unwrap();
    cluster.restart(follower).await.wait_until_active().await.unwrap();
    cluster.wait_until("the follower has caught up", caught_up).await;
}

#[tokio::test(start_paused = true)]
async fn leader_with_an_older_disk_does_not_resume_its_term() {
    let mut cluster = TestCluster::with_nodes(3).await;
    let leader = cluster.leader().unwrap();
    // All nodes are idle, so this is a consistent copy.
    cluster.advance(1_000).await;
    let older = std::fs::read(cluster.raft_file(&leader)).unwrap();
    for number in 0..20 {
        cluster.nodes[&leader].propose(Command::Invite { invite: [number; 32] }).await.unwrap();
    }
    let before = cluster.status(&leader);
    cluster.wait_until("all nodes have the entries", |cluster| cluster.all_agree(|status| status.log >= before.log)).await;

    for name in ["n1", "n2", "n3"] {
        cluster.kill(name).await;
    }
    std::fs::write(cluster.raft_file(&leader), older).unwrap();
    for name in ["n1", "n2", "n3"] {
        cluster.restart(name).await;
    }
    assert_ne!(cluster.leader(), Some(leader));
    let has_recovered = |cluster: &TestCluster| cluster.all_agree(|status| status.term > before.term && status.log > before.log);
    cluster.wait_until("a new term continues the log", has_recovered).await;
}
