//! Tests of quiet learners: what they send while idle, and that failures are still told from silence.

use std::sync::Arc;

use cluster::detector::{CHECK_INTERVAL_MS, TIMEOUT_MS};
use cluster::link::{Lane, Limits, LinkHandler, Mesh};
use cluster::{NodeId, State, Status};

use crate::membership::fixture::TestCluster;

/// Heartbeats, responses to appends, and pings and pongs on the cluster lane.
const QUIET_WRITES_MAX: u64 = 8;

/// Five voters, and the quiet learners n6 and n7.
async fn quiet_cluster() -> TestCluster {
    let cluster = TestCluster::with_nodes(7).await;
    cluster.settle().await;
    cluster.advance(4_000).await;
    assert_eq!(cluster.status("n1").learners, ["n6", "n7"].map(|name| cluster.nodes[name].node()).into());
    cluster
}

async fn writes_per_second(cluster: &TestCluster, name: &str) -> u64 {
    let node = cluster.nodes[name].node();
    let before = cluster.net.writes_by(node);
    cluster.advance(6_000).await;
    (cluster.net.writes_by(node) - before) / 6
}

/// Asserts that no node except `lost` has been marked down since `before`.
fn assert_only_loss(cluster: &TestCluster, before: &State, lost: NodeId) {
    let after = cluster.status("n3").state;
    for (id, node) in &before.nodes {
        let expected = if *id == lost { Status::Down } else { Status::Active };
        assert_eq!((after.nodes[id].status, after.nodes[id].incarnation), (expected, node.incarnation), "{id:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn idle_learner_sends_little_at_any_size() {
    let mut cluster = quiet_cluster().await;
    assert!(writes_per_second(&cluster, "n7").await <= QUIET_WRITES_MAX);
    for n in 8..=16 {
        cluster.join(&format!("n{n}")).await;
    }
    cluster.settle().await;
    cluster.advance(4_000).await;
    let before = cluster.status("n1");
    assert!(writes_per_second(&cluster, "n7").await <= QUIET_WRITES_MAX);
    assert!(writes_per_second(&cluster, "n2").await >= 30, "a voter keeps the full pace");
    assert!(cluster.all_agree(|status| status.term == before.term && status.state == before.state));
}

#[tokio::test(start_paused = true)]
async fn crashed_learner_loses_its_slots_as_quickly_as_a_voter() {
    for offset_ms in [0, 120, 240] {
        let mut cluster = quiet_cluster().await;
        cluster.advance(offset_ms).await;
        let (dead, before) = (cluster.nodes["n7"].node(), cluster.status("n1").state);
        cluster.kill("n7").await;
        cluster.advance(TIMEOUT_MS + CHECK_INTERVAL_MS + 10).await;
        assert!(cluster.all_agree(|status| status.state.slot_count_of(dead) == 0));
        assert_only_loss(&cluster, &before, dead);
    }
}

#[tokio::test(start_paused = true)]
async fn learner_survives_resets_and_brief_silence_but_not_two_seconds() {
    let cluster = quiet_cluster().await;
    let (learner, before) = (cluster.nodes["n7"].node(), cluster.status("n1"));
    for _ in 0..5 {
        cluster.net.break_between(before.leader.unwrap(), learner);
        cluster.advance(2_060).await;
    }
    cluster.partition(&["n7"]);
    cluster.advance(990).await;
    cluster.heal();
    cluster.advance(3_000).await;
    assert!(cluster.all_agree(|status| status.state == before.state));

    cluster.partition(&["n7"]);
    cluster.advance(2_000).await;
    assert_eq!(cluster.status("n1").state.slot_count_of(learner), 0);
    assert_only_loss(&cluster, &before.state, learner);
    assert!(cluster.nodes["n7"].no_quorum_since().is_some());
}

#[tokio::test(start_paused = true)]
async fn links_between_learners_stay_open_and_silent_without_a_quorum() {
    let cluster = quiet_cluster().await;
    let (lost, other) = (&cluster.nodes["n7"], &cluster.nodes["n6"]);
    let transport = Arc::new(cluster.net.join(other.node(), "chat"));
    let chat = Mesh::with_quiet_links(transport, other.node(), Lane::Chat, Limits::default(), Arc::new(()), other.quiet_links());
    chat.set_peers(&[(lost.node(), "n7".into())].into());
    cluster.advance(4_000).await;
    let mut status = chat.status(lost.node()).unwrap();
    assert_ne!(*status.borrow_and_update(), cluster::link::Status::Unreachable);

    cluster.partition(&["n1", "n2", "n3", "n4", "n5"]);
    cluster.advance(6_000).await;
    assert!(lost.no_quorum_since().is_some() && other.no_quorum_since().is_some());
    let before = cluster.net.writes_by(other.node());
    cluster.advance(30_000).await;
    let writes = cluster.net.writes_by(other.node()) - before;
    assert!(!status.has_changed().unwrap(), "the link was reset");
    // The voters are unreachable, so what remains is a ping and a pong on each lane, for two rounds of probes.
    assert!(writes <= 12, "{writes} writes");
}

#[tokio::test(start_paused = true)]
async fn change_of_leader_and_promotion_cost_no_learner_its_slots_or_quorum() {
    let mut cluster = quiet_cluster().await;
    let (before, quorum) = (cluster.status("n1"), cluster.nodes["n7"].watch_quorum());
    assert_eq!(cluster.leader().unwrap(), "n1");
    cluster.kill("n1").await;
    let promoted = cluster.nodes["n6"].node();
    cluster.wait_until("a learner votes", |cluster| cluster.all_agree(|status| status.voters.contains(&promoted))).await;
    let term = cluster.status("n3").term;
    cluster.advance(4_000).await;
    assert!(writes_per_second(&cluster, "n6").await >= 30);
    assert!(writes_per_second(&cluster, "n7").await <= QUIET_WRITES_MAX);
    assert_only_loss(&cluster, &before.state, before.node);
    assert!(cluster.all_agree(|status| status.term == term) && !quorum.has_changed().unwrap());
}
