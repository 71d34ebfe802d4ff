//! Tests of crashes, partitions and recovery.

use std::time::Duration;

use cluster::membership::{ClusterStatus, Error};
use cluster::{Command, Outcome, Status};

use crate::membership::fixture::{TestCluster, spec};

#[tokio::test(start_paused = true)]
async fn new_leader_reassigns_the_slots_of_a_dead_leader() {
    let mut test_cluster = TestCluster::with_nodes(3).await;
    test_cluster.settle().await;
    let (dead, term) = (test_cluster.leader().unwrap(), test_cluster.status("n1").term);
    test_cluster.kill(&dead).await;
    test_cluster
        .wait_until("the old leader is down and owns nothing", |test_cluster| {
            test_cluster.all_agree(|status| {
                let is_down = test_cluster.has_status(status, &dead, Status::Down);
                is_down && status.state.slots.iter().all(|slot| status.state.has_status(slot.owner, Status::Active))
            })
        })
        .await;
    assert!(test_cluster.status(test_cluster.nodes.keys().next().unwrap()).term > term);
}

#[tokio::test(start_paused = true)]
async fn cluster_commits_when_latency_exceeds_the_heartbeat_interval() {
    let test_cluster = TestCluster::with_nodes(3).await;
    test_cluster.settle().await;
    let leader = test_cluster.leader().unwrap();
    let other = test_cluster.nodes.iter().find(|(name, _)| **name != leader).unwrap().1.node();
    test_cluster.net.set_latency(Duration::from_millis(100));
    test_cluster.nodes[&leader].propose(Command::Drain { node: other }).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn lagging_node_announces_itself_only_once() {
    let mut test_cluster = TestCluster::with_nodes(1).await;
    test_cluster.net.set_latency(Duration::from_millis(100));
    let newcomer = test_cluster.admit("n2").await;
    let node = test_cluster.start("n2", newcomer).await.unwrap();
    let (seed, before) = (test_cluster.nodes["n1"].clone(), test_cluster.status("n1").state.version);
    let others = async {
        for pace in 1..=30 {
            seed.propose(Command::Pace { moves_in_flight: pace }).await.unwrap();
            test_cluster.advance(20).await;
        }
    };
    let (_, active) = tokio::join!(others, tokio::time::timeout(Duration::from_secs(60), node.wait_until_active()));
    active.expect("the node should activate within a minute").unwrap();
    let extra_entries = test_cluster.status("n1").state.version - before - 30;
    assert!(extra_entries < 10, "{extra_entries} entries for one activation");
}

#[tokio::test(start_paused = true)]
async fn minority_cannot_commit_and_catches_up_after_healing() {
    let test_cluster = TestCluster::with_nodes(5).await;
    test_cluster.settle().await;
    let others: Vec<_> = test_cluster.nodes.keys().filter(|name| Some(*name) != test_cluster.leader().as_ref()).cloned().collect();
    let leader = test_cluster.leader().unwrap();
    let side = [leader.as_str(), others[0].as_str()];
    test_cluster.partition(&side);
    let result = test_cluster.nodes[&leader].propose(Command::Drain { node: test_cluster.nodes[&others[1]].node() }).await;
    assert!(matches!(result, Err(Error::Unavailable)), "{result:?}");
    test_cluster
        .wait_until("the majority marks the minority down", |test_cluster| {
            side.iter().all(|name| test_cluster.has_status(&test_cluster.status(&others[1]), name, Status::Down))
        })
        .await;
    assert!(
        !test_cluster.has_status(&test_cluster.status(&leader), &others[1], Status::Down),
        "the old leader must not mark any node down"
    );
    test_cluster.heal();
    test_cluster
        .wait_until("all are active again", |test_cluster| {
            test_cluster.all_agree(|status| status.state.nodes.values().all(|node| node.status == Status::Active))
        })
        .await;
    test_cluster.settle().await;
    let state = test_cluster.status("n1").state;
    assert!(state.nodes.keys().all(|node| (12..=13).contains(&state.slot_count_of(*node))));
}

#[tokio::test(start_paused = true)]
async fn a_voter_that_dies_is_replaced_by_a_learner() {
    let mut test_cluster = TestCluster::with_nodes(4).await;
    let leader = test_cluster.leader().unwrap();
    let dead = *test_cluster.status(&leader).voters.iter().find(|id| **id != test_cluster.nodes[&leader].node()).unwrap();
    let learner = *test_cluster.status(&leader).learners.first().unwrap();
    let name = test_cluster.nodes.iter().find(|(_, node)| node.node() == dead).unwrap().0.clone();
    test_cluster.kill(&name).await;
    test_cluster
        .wait_until("the learner votes", |test_cluster| {
            test_cluster.all_agree(|status| status.voters.contains(&learner) && !status.voters.contains(&dead) && status.voters.len() == 3)
        })
        .await;
}

#[tokio::test(start_paused = true)]
async fn down_node_is_removed_once_its_slots_are_reassigned() {
    let mut test_cluster = TestCluster::with_nodes(3).await;
    test_cluster.settle().await;
    let leader = test_cluster.nodes[&test_cluster.leader().unwrap()].clone();
    let (name, dead) =
        test_cluster.nodes.iter().find(|(_, node)| node.node() != leader.node()).map(|(name, node)| (name.clone(), node.node())).unwrap();
    let incarnation = leader.state().nodes[&dead].incarnation;
    test_cluster.kill(&name).await;
    leader.propose(Command::Down { node: dead, incarnation }).await.unwrap();
    leader.remove(dead).await.unwrap();
    assert!(!leader.state().nodes.contains_key(&dead) && leader.state().slot_count_of(dead) == 0);
}

#[tokio::test(start_paused = true)]
async fn five_nodes_survive_two_consecutive_leader_failures() {
    let mut test_cluster = TestCluster::with_nodes(5).await;
    for _ in 0..2 {
        let dead = test_cluster.leader().unwrap();
        test_cluster.kill(&dead).await;
        test_cluster
            .wait_until("the old leader is down", |test_cluster| {
                test_cluster.all_agree(|status| test_cluster.has_status(status, &dead, Status::Down))
            })
            .await;
    }
    test_cluster.wait_until("there are three voters", |test_cluster| test_cluster.all_agree(|status| status.voters.len() == 3)).await;
    test_cluster.settle().await;
}

#[tokio::test(start_paused = true)]
async fn restarted_node_keeps_its_id_with_a_new_incarnation() {
    let mut test_cluster = TestCluster::with_nodes(3).await;
    test_cluster.settle().await;
    let (id, before) = (test_cluster.nodes["n2"].node(), test_cluster.status("n1").state);
    test_cluster.kill("n2").await;
    let restarted = test_cluster.restart("n2").await;
    restarted.wait_until_active().await.unwrap();
    assert_eq!(restarted.node(), id);
    test_cluster
        .wait_until("all nodes see it as active", |test_cluster| {
            test_cluster.all_agree(|status| status.state.has_status(id, Status::Active))
        })
        .await;
    assert!(test_cluster.status("n1").state.nodes[&id].incarnation > before.nodes[&id].incarnation);
}

#[tokio::test(start_paused = true)]
async fn node_with_a_wiped_disk_rejoins_with_a_new_id() {
    let mut test_cluster = TestCluster::with_nodes(3).await;
    let old = test_cluster.nodes["n3"].node();
    test_cluster.kill("n3").await;
    test_cluster.wipe("n3");
    test_cluster
        .wait_until("the wiped node is down", |test_cluster| {
            test_cluster.all_agree(|status| test_cluster.has_status(status, "n3", Status::Down))
        })
        .await;
    test_cluster.settle().await;
    let new = test_cluster.join("n3").await;
    assert!(new > old);
    test_cluster
        .wait_until("the old node is removed and the new one votes", |test_cluster| {
            test_cluster
                .all_agree(|status| !status.state.nodes.contains_key(&old) && status.voters.contains(&new) && !status.voters.contains(&old))
        })
        .await;
}

#[tokio::test(start_paused = true)]
async fn cluster_resumes_after_all_nodes_restart() {
    let mut test_cluster = TestCluster::with_nodes(3).await;
    test_cluster.settle().await;
    let before = test_cluster.status("n1").state;
    for name in ["n1", "n2", "n3"] {
        test_cluster.kill(name).await;
    }
    for name in ["n1", "n2", "n3"] {
        test_cluster.restart(name).await;
    }
    for node in test_cluster.nodes.values() {
        node.wait_until_active().await.unwrap();
    }
    test_cluster
        .wait_until("all are active", |test_cluster| {
            test_cluster.all_agree(|status| status.state.nodes.values().all(|node| node.status == Status::Active))
        })
        .await;
    let after = test_cluster.status("n1").state;
    assert_eq!(after.nodes.keys().collect::<Vec<_>>(), before.nodes.keys().collect::<Vec<_>>());
    assert!(
        before.slots.iter().zip(&after.slots).all(|(old_slot, new_slot)| new_slot.grant > old_slot.grant),
        "each process has new grants"
    );
}

#[tokio::test(start_paused = true)]
async fn partition_between_followers_marks_no_node_down() {
    let test_cluster = TestCluster::with_nodes(3).await;
    let leader = test_cluster.leader().unwrap();
    let others: Vec<_> = test_cluster.nodes.keys().filter(|name| **name != leader).cloned().collect();
    let term = test_cluster.status(&leader).term;
    test_cluster.partition_pair(&others[0], &others[1]);
    test_cluster.advance(3_000).await;
    assert!(test_cluster.all_agree(|status| status.term == term && status.state.nodes.values().all(|node| node.status == Status::Active)));
}

#[tokio::test(start_paused = true)]
async fn node_stays_active_after_a_duplicate_activation() {
    let test_cluster = TestCluster::with_nodes(3).await;
    let (node, leader) = (test_cluster.nodes["n2"].node(), test_cluster.leader().unwrap());
    // A node retries after a lost response, and the first request may arrive after the second.
    let late = Command::Activate { node, spec: spec("n2"), above: 0 };
    let Outcome::Active { incarnation } = test_cluster.nodes[&leader].propose(late).await.unwrap() else {
        panic!("the activation should succeed")
    };
    test_cluster
        .wait_until("the node is active under its new incarnation", |test_cluster| {
            let is_later = |status: &ClusterStatus| status.state.nodes[&node].incarnation >= incarnation;
            test_cluster.all_agree(|status| is_later(status) && test_cluster.has_status(status, "n2", Status::Active))
        })
        .await;
    test_cluster.advance(3_000).await;
    test_cluster
        .wait_until("the node stays active", |test_cluster| {
            test_cluster.all_agree(|status| test_cluster.has_status(status, "n2", Status::Active))
        })
        .await;
}
