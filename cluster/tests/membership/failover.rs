//! Tests of the simulated time and the traffic that reassigning a crashed node's slots takes, with 3 and 100 nodes.

use cluster::detector::{CHECK_INTERVAL_MS, TIMEOUT_MS};
use cluster::{State, Status};

use crate::membership::fixture::TestCluster;

/// The failure timeout, the check that notices it, and timer rounding.
const FAILOVER_MS: u64 = TIMEOUT_MS + CHECK_INTERVAL_MS + 10;

/// Kills a node and asserts that all others learn the new owners of its slots in time, and that no other slot or node is affected.
async fn fail_over(cluster: &mut TestCluster, name: &str) {
    let (dead, before) = (cluster.nodes[name].node(), cluster.nodes[name].state());
    assert!(before.slot_count_of(dead) > 0);
    cluster.kill(name).await;
    cluster.advance(FAILOVER_MS).await;
    for node in cluster.nodes.values() {
        let after = node.state();
        assert_eq!(after.slot_count_of(dead), 0, "{name} still owns slots");
        assert!(before.slots.iter().zip(&after.slots).all(|(old, new)| old.owner == dead || old.grant == new.grant));
        assert_eq!(active_count(&after), cluster.nodes.len());
    }
}

fn active_count(state: &State) -> usize {
    state.nodes.values().filter(|node| node.status == Status::Active).count()
}

#[tokio::test(start_paused = true)]
async fn crashed_leader_or_follower_loses_its_slots_within_one_timeout() {
    for (name, offset_ms) in ["n1", "n2"].into_iter().flat_map(|name| [0, 20, 40, 60, 80].map(|offset_ms| (name, offset_ms))) {
        let mut cluster = TestCluster::with_nodes(3).await;
        cluster.settle().await;
        cluster.advance(1_000 + offset_ms).await;
        assert_eq!(cluster.leader().unwrap(), "n1");
        fail_over(&mut cluster, name).await;
    }
}

/// To the other nodes, a partition that loses no bytes is a pause.
#[tokio::test(start_paused = true)]
async fn silence_of_under_a_second_moves_no_slot() {
    for (count, name) in [(3, "n1"), (3, "n2"), (2, "n2")] {
        let cluster = TestCluster::with_nodes(count).await;
        cluster.settle().await;
        cluster.advance(1_000).await;
        let before = cluster.status("n1").state;
        cluster.partition(&[name]);
        cluster.advance(900).await;
        cluster.heal();
        cluster.advance(5_000).await;
        assert!(cluster.all_agree(|status| status.state.slots == before.slots), "{name} of {count}");
    }
}

#[tokio::test(start_paused = true)]
async fn late_node_does_not_delay_the_failover_of_another() {
    let mut cluster = TestCluster::with_nodes(5).await;
    cluster.settle().await;
    let (leader, late) = (cluster.nodes["n1"].node(), cluster.nodes["n2"].node());
    // Each round is a false positive, which raises the adaptive timeout. The witnesses keep the node up.
    for _ in 0..2 {
        cluster.net.block_dialling(late, leader);
        cluster.advance(1_400).await;
        cluster.net.allow_dialling(late, leader);
        cluster.advance(6_000).await;
    }
    assert_eq!(cluster.leader().unwrap(), "n1");
    fail_over(&mut cluster, "n3").await;
}

#[tokio::test(start_paused = true)]
async fn reset_connections_cause_no_election_or_failover() {
    let cluster = TestCluster::with_nodes(3).await;
    cluster.settle().await;
    let before = cluster.status("n1");
    for follower in ["n2", "n3"] {
        cluster.net.break_between(before.node, cluster.nodes[follower].node());
        cluster.advance(1_000).await;
    }
    assert!(cluster.all_agree(|status| status.term == before.term && status.state == before.state));
}

#[tokio::test(start_paused = true)]
async fn hundred_nodes_fail_over_with_bounded_traffic() {
    const BYTES_PER_NODE_MAX: u64 = 32 << 10;
    let mut cluster = TestCluster::with_nodes(5).await;
    let mut admitted = Vec::new();
    for name in (6..=100).map(|n| format!("n{n}")) {
        admitted.push((cluster.admit(&name).await, name));
    }
    let mut activations = tokio::task::JoinSet::new();
    for (identity, name) in admitted {
        let node = cluster.start(&name, identity).await.unwrap();
        activations.spawn(async move { node.wait_until_active().await.unwrap() });
    }
    activations.join_all().await;
    cluster.wait_until("all are active", |cluster| cluster.all_agree(|status| active_count(&status.state) == 100)).await;

    // The founder leads and still owns every slot. The second node to crash is a learner that took over one of them.
    let mut victim = "n1".to_owned();
    for _ in 0..2 {
        let before = cluster.net.delivered_bytes();
        fail_over(&mut cluster, &victim).await;
        let bytes_per_node = (cluster.net.delivered_bytes() - before) / 100;
        println!("{victim}: {bytes_per_node} bytes per node");
        assert!(bytes_per_node < BYTES_PER_NODE_MAX, "{bytes_per_node} bytes per node");
        let status = cluster.status("n2");
        let owner = status.learners.iter().rfind(|node| status.state.slot_count_of(**node) > 0).unwrap();
        victim.clone_from(&status.state.nodes[owner].spec.address);
    }
}
