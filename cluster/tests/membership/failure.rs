//! Tests of crashes, partitions and recovery.

use std::time::Duration;

use cluster::membership::{ClusterStatus, Error};
use cluster::{Command, Outcome, Status};

use crate::membership::fixture::{TestCluster, spec};

#[tokio::test(start_paused = true)]
async fn new_leader_reassigns_the_slots_of_a_dead_leader() {
    let mut cluster = TestCluster::with_nodes(3).await;
    cluster.settle().await;
    let (dead, term) = (cluster.leader().unwrap(), cluster.status("n1").term);
    cluster.kill(&dead).await;
    cluster
        .wait_until("the old leader is down and owns nothing", |cluster| {
            cluster.all_agree(|status| {
                let is_down = cluster.has_status(status, &dead, Status::Down);
                is_down && status.state.slots.iter().all(|slot| status.state.has_status(slot.owner, Status::Active))
            })
        })
        .await;
    assert!(cluster.status(cluster.nodes.keys().next().unwrap()).term > term);
}

#[tokio::test(start_paused = true)]
async fn cluster_commits_when_latency_exceeds_the_heartbeat_interval() {
    let cluster = TestCluster::with_nodes(3).await;
    cluster.settle().await;
    let leader = cluster.leader().unwrap();
    let other = cluster.nodes.iter().find(|(name, _)| **name != leader).unwrap().1.node();
    cluster.net.set_latency(Duration::from_millis(100));
    cluster.nodes[&leader].propose(Command::Drain { node: other }).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn lagging_node_activates_only_once() {
    let mut cluster = TestCluster::with_nodes(1).await;
    cluster.net.set_latency(Duration::from_millis(100));
    let newcomer = cluster.admit("n2").await;
    let node = cluster.start("n2", newcomer).await.unwrap();
    let (seed, before) = (cluster.nodes["n1"].clone(), cluster.status("n1").state.version);
    let others = async {
        for pace in 1..=30 {
            seed.propose(Command::SetMoveLimit { moves_in_flight: pace }).await.unwrap();
            cluster.advance(20).await;
        }
    };
    let (_, active) = tokio::join!(others, tokio::time::timeout(Duration::from_secs(60), node.wait_until_active()));
    active.expect("the node should activate within a minute").unwrap();
    let extra_entries = cluster.status("n1").state.version - before - 30;
    assert!(extra_entries < 10, "{extra_entries} entries for one activation");
}

#[tokio::test(start_paused = true)]
async fn minority_cannot_commit_and_catches_up_after_healing() {
    let cluster = TestCluster::with_nodes(5).await;
    cluster.settle().await;
    let others: Vec<_> = cluster.nodes.keys().filter(|name| Some(*name) != cluster.leader().as_ref()).cloned().collect();
    let leader = cluster.leader().unwrap();
    let side = [leader.as_str(), others[0].as_str()];
    cluster.partition(&side);
    let result = cluster.nodes[&leader].propose(Command::Drain { node: cluster.nodes[&others[1]].node() }).await;
    assert!(matches!(result, Err(Error::Unavailable)), "{result:?}");
    cluster
        .wait_until("the majority marks the minority down", |cluster| {
            side.iter().all(|name| cluster.has_status(&cluster.status(&others[1]), name, Status::Down))
        })
        .await;
    assert!(!cluster.has_status(&cluster.status(&leader), &others[1], Status::Down), "the old leader must not mark any node down");
    cluster.heal();
    cluster
        .wait_until("all are active again", |cluster| {
            cluster.all_agree(|status| status.state.nodes.values().all(|node| node.status == Status::Active))
        })
        .await;
    cluster.settle().await;
    let state = cluster.status("n1").state;
    assert!(state.nodes.keys().all(|node| (12..=13).contains(&state.slot_count_of(*node))));
}

#[tokio::test(start_paused = true)]
async fn a_voter_that_dies_is_replaced_by_a_learner() {
    let mut cluster = TestCluster::with_nodes(4).await;
    let leader = cluster.leader().unwrap();
    let dead = *cluster.status(&leader).voters.iter().find(|id| **id != cluster.nodes[&leader].node()).unwrap();
    let learner = *cluster.status(&leader).learners.first().unwrap();
    let name = cluster.nodes.iter().find(|(_, node)| node.node() == dead).unwrap().0.clone();
    cluster.kill(&name).await;
    cluster
        .wait_until("the learner votes", |cluster| {
            cluster.all_agree(|status| status.voters.contains(&learner) && !status.voters.contains(&dead) && status.voters.len() == 3)
        })
        .await;
}

#[tokio::test(start_paused = true)]
async fn down_node_is_removed_once_its_slots_are_reassigned() {
    let mut cluster = TestCluster::with_nodes(3).await;
    cluster.settle().await;
    let leader = cluster.nodes[&cluster.leader().unwrap()].clone();
    let (name, dead) =
        cluster.nodes.iter().find(|(_, node)| node.node() != leader.node()).map(|(name, node)| (name.clone(), node.node())).unwrap();
    let incarnation = leader.state().nodes[&dead].incarnation;
    cluster.kill(&name).await;
    leader.propose(Command::Down { node: dead, incarnation }).await.unwrap();
    leader.remove(dead).await.unwrap();
    assert!(!leader.state().nodes.contains_key(&dead) && leader.state().slot_count_of(dead) == 0);
}

#[tokio::test(start_paused = true)]
async fn five_nodes_survive_two_consecutive_leader_failures() {
    let mut cluster = TestCluster::with_nodes(5).await;
    for _ in 0..2 {
        let dead = cluster.leader().unwrap();
        cluster.kill(&dead).await;
        cluster
            .wait_until("the old leader is down", |cluster| cluster.all_agree(|status| cluster.has_status(status, &dead, Status::Down)))
            .await;
    }
    cluster.settle().await;
    assert!(cluster.all_agree(|status| status.voters.len() == 5), "a voter that has just failed keeps its vote");
}

#[tokio::test(start_paused = true)]
async fn restarted_node_keeps_its_id_with_a_new_incarnation() {
    let mut cluster = TestCluster::with_nodes(3).await;
    cluster.settle().await;
    let (id, before) = (cluster.nodes["n2"].node(), cluster.status("n1").state);
    cluster.kill("n2").await;
    let restarted = cluster.restart("n2").await;
    restarted.wait_until_active().await.unwrap();
    assert_eq!(restarted.node(), id);
    cluster
        .wait_until("all nodes see it as active", |cluster| cluster.all_agree(|status| status.state.has_status(id, Status::Active)))
        .await;
    assert!(cluster.status("n1").state.nodes[&id].incarnation > before.nodes[&id].incarnation);
}

#[tokio::test(start_paused = true)]
async fn node_with_a_wiped_disk_rejoins_with_a_new_id() {
    let mut cluster = TestCluster::with_nodes(3).await;
    let old = cluster.nodes["n3"].node();
    cluster.kill("n3").await;
    cluster.wipe("n3");
    cluster
        .wait_until("the wiped node is down", |cluster| cluster.all_agree(|status| cluster.has_status(status, "n3", Status::Down)))
        .await;
    cluster.settle().await;
    let new = cluster.join("n3").await;
    assert!(new > old);
    cluster
        .wait_until("the old node is removed and the new one votes", |cluster| {
            cluster
                .all_agree(|status| !status.state.nodes.contains_key(&old) && status.voters.contains(&new) && !status.voters.contains(&old))
        })
        .await;
}

#[tokio::test(start_paused = true)]
async fn cluster_resumes_after_all_nodes_restart() {
    let mut cluster = TestCluster::with_nodes(3).await;
    cluster.settle().await;
    let before = cluster.status("n1").state;
    for name in ["n1", "n2", "n3"] {
        cluster.kill(name).await;
    }
    for name in ["n1", "n2", "n3"] {
        cluster.restart(name).await;
    }
    for node in cluster.nodes.values() {
        node.wait_until_active().await.unwrap();
    }
    cluster
        .wait_until("all are active", |cluster| {
            cluster.all_agree(|status| status.state.nodes.values().all(|node| node.status == Status::Active))
        })
        .await;
    let after = cluster.status("n1").state;
    assert_eq!(after.nodes.keys().collect::<Vec<_>>(), before.nodes.keys().collect::<Vec<_>>());
    assert!(before.slots.iter().zip(&after.slots).all(|(old, new)| new.grant > old.grant), "each process has new grants");
}

#[tokio::test(start_paused = true)]
async fn brief_partition_between_followers_marks_no_node_down() {
    let cluster = TestCluster::with_nodes(3).await;
    let leader = cluster.leader().unwrap();
    let others: Vec<_> = cluster.nodes.keys().filter(|name| **name != leader).cloned().collect();
    let term = cluster.status(&leader).term;
    cluster.partition_pair(&others[0], &others[1]);
    cluster.advance(1_000).await;
    cluster.heal();
    cluster.advance(5_000).await;
    assert!(cluster.all_agree(|status| status.term == term && status.state.nodes.values().all(|node| node.status == Status::Active)));
}

#[tokio::test(start_paused = true)]
async fn node_stays_active_after_a_duplicate_activation() {
    let cluster = TestCluster::with_nodes(3).await;
    let (node, leader) = (cluster.nodes["n2"].node(), cluster.leader().unwrap());
    // A node retries after a lost response, and the first request may arrive after the second.
    let late = Command::Activate { node, spec: spec("n2"), above: 0 };
    let Outcome::Active { incarnation } = cluster.nodes[&leader].propose(late).await.unwrap() else { panic!("the activation failed") };
    cluster
        .wait_until("the node is active under its new incarnation", |cluster| {
            let is_later = |status: &ClusterStatus| status.state.nodes[&node].incarnation >= incarnation;
            cluster.all_agree(|status| is_later(status) && cluster.has_status(status, "n2", Status::Active))
        })
        .await;
    cluster.advance(3_000).await;
    cluster
        .wait_until("the node stays active", |cluster| cluster.all_agree(|status| cluster.has_status(status, "n2", Status::Active)))
        .await;
}
