//! Tests of a one-node cluster.

use std::sync::mpsc;
use std::time::Duration;

use cluster::link::SimNet;
use cluster::membership::Error;
use cluster::{Membership, NodeId, Status};

use crate::membership::fixture::{self, FOUNDER, TestCluster};

/// Starts a node on its own thread, as the server does.
async fn start(dir: &tempfile::TempDir, above: u64) -> Membership {
    let path = dir.path().join("cluster");
    let start_node = move || async move { fixture::start(&SimNet::default(), &path, "n1", FOUNDER, above).await };
    let (node, _listener) = Membership::start_on_thread::<_, _, Error>(start_node).await.expect("the node should found a cluster");
    node.wait_until_active().await.expect("the node should activate");
    node
}

#[tokio::test]
async fn single_node_owns_all_slots_above_the_stored_grant() {
    let dir = fixture::temp_dir();
    let node = start(&dir, 4_711).await;
    let state = node.state();
    assert!(state.has_status(NodeId(1), Status::Active) && state.slots.len() == 64);
    assert!(state.slots.iter().all(|slot| slot.owner == NodeId(1) && slot.grant > 4_711));
    node.stop().await;
}

#[tokio::test]
async fn stalled_name_lookups_do_not_block_the_raft_log() {
    let dir = fixture::temp_dir();
    let path = dir.path().join("cluster");
    // Like a lookup, each task holds a blocking thread until its sender is dropped.
    let (_senders, lookups): (Vec<_>, Vec<_>) = (0..16).map(|_| mpsc::channel::<()>()).unzip();
    let start_node = move || async move {
        for lookup in lookups {
            tokio::task::spawn_blocking(move || lookup.recv());
        }
        fixture::start(&SimNet::default(), &path, "n1", FOUNDER, 0).await
    };
    let activate = async {
        let (node, _listener) = Membership::start_on_thread::<_, _, Error>(start_node).await.unwrap();
        node.wait_until_active().await.unwrap();
        node
    };
    let node = tokio::time::timeout(Duration::from_secs(30), activate).await.expect("the node should write its log");
    assert!(node.state().has_status(NodeId(1), Status::Active));
    node.stop().await;
}

#[tokio::test]
async fn each_restart_gets_higher_grants() {
    let dir = fixture::temp_dir();
    let mut granted = 0;
    for start_number in 1..=4 {
        let node = start(&dir, 0).await;
        let grant = node.state().slots[0].grant;
        assert!(grant > granted, "start {start_number} has {grant}, the one before had {granted}");
        granted = grant;
        node.stop().await;
    }
}

#[tokio::test]
async fn restoring_a_newer_store_raises_the_grants() {
    let dir = fixture::temp_dir();
    start(&dir, 10).await.stop().await;
    let node = start(&dir, 9_000).await;
    assert!(node.state().slots.iter().all(|slot| slot.grant > 9_000));
    node.stop().await;
}

#[tokio::test]
async fn the_ring_follows_the_state() {
    let dir = fixture::temp_dir();
    let node = start(&dir, 0).await;
    let ring = node.ring();
    assert!(ring.is_local(schema::SlotId(3)));
    let mut watch = node.watch();
    node.propose(cluster::Command::RaiseGrant { slot: schema::SlotId(3), owner: NodeId(1), highest_grant: 500 }).await.unwrap();
    watch.wait_for(|state| state.slots[3].grant > 500).await.unwrap();
    while ring.placement(schema::SlotId(3)).grant <= 500 {
        tokio::task::yield_now().await;
    }
    node.stop().await;
}

/// Checks that the runtime hardly wakes during a minute of virtual time, and that `name` still leads afterwards.
async fn assert_sleeps(cluster: &TestCluster, name: &str) {
    let runtime = tokio::runtime::Handle::current().metrics();
    // Raised timeouts must decay first, and closed links must time out.
    cluster.advance(120_000).await;
    let parks_before = runtime.worker_park_count(0);
    cluster.advance(60_000).await;
    let wake_ups = runtime.worker_park_count(0) - parks_before;
    assert!(wake_ups < 20, "{wake_ups} wake-ups in a minute");
    assert_eq!(cluster.leader().as_deref(), Some(name));
}

#[tokio::test(start_paused = true)]
async fn single_node_sleeps_after_founding_restarting_and_shrinking() {
    let mut cluster = TestCluster::with_nodes(1).await;
    assert_sleeps(&cluster, "n1").await;

    cluster.kill("n1").await;
    cluster.restart("n1").await.wait_until_active().await.unwrap();
    assert_sleeps(&cluster, "n1").await;

    let second = cluster.join("n2").await;
    cluster.settle().await;
    cluster.kill("n2").await;
    cluster.wait_until("n2 is down", |cluster| cluster.has_status(&cluster.status("n1"), "n2", Status::Down)).await;
    cluster.nodes["n1"].remove(second).await.unwrap();
    assert_sleeps(&cluster, "n1").await;
}

#[tokio::test(start_paused = true)]
async fn cluster_that_grew_from_a_sleeping_node_is_stable_and_fails_over() {
    let mut cluster = TestCluster::with_nodes(1).await;
    assert_sleeps(&cluster, "n1").await;
    let term = cluster.status("n1").term;

    cluster.join("n2").await;
    cluster.join("n3").await;
    cluster.wait_until("there are three voters", |cluster| cluster.all_agree(|status| status.voters.len() == 3)).await;
    cluster.settle().await;
    cluster.advance(3_000).await;
    assert!(cluster.all_agree(|status| status.term == term), "the leader must resume its Raft heartbeats");

    cluster.kill("n1").await;
    cluster.wait_until("n1 is down", |cluster| cluster.all_agree(|status| cluster.has_status(status, "n1", Status::Down))).await;
}

#[tokio::test(start_paused = true)]
async fn restart_resumes_from_the_snapshot_after_compaction() {
    let mut cluster = TestCluster::with_nodes(1).await;
    let node = cluster.nodes["n1"].clone();
    for highest_grant in 0..1_300 {
        node.propose(cluster::Command::RaiseGrant { slot: schema::SlotId(0), owner: NodeId(1), highest_grant }).await.unwrap();
    }
    let (before, log) = (node.state().slots[0].grant, node.status().log);
    drop(node);
    cluster.kill("n1").await;
    cluster.restart("n1").await.wait_until_active().await.unwrap();
    let status = cluster.status("n1");
    assert!(status.log > log && status.state.slots[0].grant > before);
}
