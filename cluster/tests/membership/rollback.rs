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
