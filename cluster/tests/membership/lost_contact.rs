//! Tests of a node that has lost contact: it reports the lost quorum, detects its own removal and finds peers at new addresses.

use std::time::Duration;

use cluster::link::SimNet;
use cluster::member::{Error, Token};
use cluster::{NodeId, Status};

use crate::membership::fixture::temp_dir;
use crate::membership::member::{TestNode, config, start_at, start_at_with, start_on, wait_for_state};

/// Starts three nodes and waits until each sees all three as active voters.
async fn start_three(net: &SimNet, dirs: &[tempfile::TempDir; 3]) -> Vec<TestNode> {
    let mut nodes: Vec<TestNode> = Vec::new();
    for (name, dir) in ["n1", "n2", "n3"].into_iter().zip(dirs) {
        let token = match nodes.first() {
            Some(first) => Some(first.member.create_token().await.unwrap()),
            None => None,
        };
        nodes.push(start_at(net, name, dir, token).await);
    }
    let ids = ids(&nodes);
    for node in &nodes {
        wait_for_state(node, |state| ids.iter().all(|id| state.has_status(*id, Status::Active))).await;
        let mut status = tokio::time::interval(Duration::from_millis(10));
        while node.member.membership().status().voters.len() != 3 {
            status.tick().await;
        }
    }
    nodes
}

fn ids(nodes: &[TestNode]) -> Vec<NodeId> {
    nodes.iter().map(|node| node.member.membership().node()).collect()
}

/// Waits until the third node's slots are reassigned, then removes it.
async fn remove_third(nodes: &[TestNode], third: NodeId) {
    let first = nodes[0].member.membership();
    wait_for_state(&nodes[0], |state| state.has_status(third, Status::Down) && state.slot_count_of(third) == 0).await;
    first.remove(third).await.unwrap();
    // Wait until it no longer receives the log, from which it could learn of its removal.
    let mut ticks = tokio::time::interval(Duration::from_millis(10));
    while [first.status().voters, first.status().learners].iter().any(|members| members.contains(&third)) {
        ticks.tick().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_removed_during_a_partition_detects_it_after_healing() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let nodes = start_three(&net, &dirs).await;
    let ids = ids(&nodes);
    for other in &ids[..2] {
        net.cut(ids[2], *other);
        net.cut(*other, ids[2]);
    }
    remove_third(&nodes, ids[2]).await;
    for other in &ids[..2] {
        net.heal(ids[2], *other);
        net.heal(*other, ids[2]);
    }
    let message = nodes[2].member.removed().await.to_string();
    assert!(message.contains("was removed from the cluster") && message.contains("join as a new node"), "{message}");
    assert!(nodes[2].member.is_removed() && !nodes[0].member.is_removed() && !nodes[1].member.is_removed());
    nodes[2].member.stop().await;
    // The removal is persisted, so a restart fails even with no other node running.
    for node in &nodes[..2] {
        node.member.stop().await;
    }
    let error = start_at_with(&net, "n3", config(dirs[2].path(), None)).await.err();
    assert!(matches!(error, Some(Error::Removed(_))), "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_removed_while_stopped_fails_to_start() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let nodes = start_three(&net, &dirs).await;
    let ids = ids(&nodes);
    nodes[2].member.stop().await;
    remove_third(&nodes, ids[2]).await;
    let error = start_at_with(&net, "n3", config(dirs[2].path(), None)).await.err();
    assert!(matches!(error, Some(Error::Removed(_))), "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_of_a_running_node_is_refused() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let mut nodes = start_three(&net, &dirs).await;
    let original = nodes[2].member.membership().node();
    nodes[2].member.stop().await;
    let copy = temp_dir();
    std::fs::create_dir(copy.path().join("cluster")).unwrap();
    for file in std::fs::read_dir(dirs[2].path().join("cluster")).unwrap().map(Result::unwrap) {
        std::fs::copy(file.path(), copy.path().join("cluster").join(file.file_name())).unwrap();
    }
    nodes[2] = start_at(&net, "n3", &dirs[2], None).await;
    let error = start_at_with(&net, "n4", config(copy.path(), None)).await.err().unwrap().to_string();
    assert!(error.contains("is already running"), "{error}");
    assert_eq!(nodes[0].member.membership().state().nodes[&original].spec.address, "n3");
    // Without the original, the copy is a node that has moved to another machine.
    nodes[2].member.stop().await;
    assert_eq!(start_at(&net, "n4", &copy, None).await.member.membership().node(), original);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quorum_loss_is_reported_and_cleared_on_recovery() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let nodes = start_three(&net, &dirs).await;
    let leader = nodes[0].member.membership().status().leader.unwrap();
    // Keep the leader running, because it must detect the loss by itself.
    let (survivors, stopped): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| node.member.membership().node() == leader);
    let survivor = survivors[0].member.membership();
    assert!(survivor.no_quorum_since().is_none());
    for node in &stopped {
        node.member.stop().await;
    }
    survivor.watch_quorum().wait_for(Option::is_some).await.unwrap();
    let status = survivor.status();
    assert!(status.no_quorum_since.is_some() && status.leader.is_none(), "{status:?}");
    let mut logs = Vec::new();
    for _ in 0..2 {
        let error = survivor.drain(survivor.node()).await;
        assert!(matches!(error, Err(cluster::membership::Error::Unavailable)), "{error:?}");
        logs.push(survivor.status().log);
    }
    assert_eq!(logs[0], logs[1], "proposals without a quorum must not grow the log");
    let returning_id = stopped[0].member.membership().node();
    let index = ids(&nodes).iter().position(|id| *id == returning_id).unwrap();
    let restarted = start_at(&net, ["n1", "n2", "n3"][index], &dirs[index], None).await;
    for membership in [survivor, restarted.member.membership()] {
        membership.watch_quorum().wait_for(Option::is_none).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_with_new_addresses_find_each_other_through_dns() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let nodes = start_three(&net, &dirs).await;
    let before = ids(&nodes);
    for node in &nodes {
        node.member.stop().await;
    }
    for old in ["n1", "n2", "n3"] {
        drop(net.open(old));
    }
    net.set_dns("hubbub.internal:7000", &["m1", "m2", "m3"]);
    let start = |n: usize| {
        let seeds = vec!["hubbub.internal:7000".to_owned()];
        let config = cluster::member::Config { seeds, ..config(dirs[n].path(), None) };
        start_at_with(&net, ["m1", "m2", "m3"][n], config)
    };
    let (first, second, third) = tokio::join!(start(0), start(1), start(2));
    let nodes = [first.unwrap(), second.unwrap(), third.unwrap()];
    assert_eq!(ids(&nodes), before);
    wait_for_state(&nodes[0], |state| state.nodes.values().all(|node| node.spec.address.starts_with('m') && node.status == Status::Active))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_keeps_its_name_is_reached_after_its_ip_address_changes() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let nodes = start_three(&net, &dirs).await;
    let start_first_at = |address| {
        net.set_dns("n1", &[address]);
        start_on(net.open(address), cluster::member::Config { advertise: "n1".into(), ..config(dirs[0].path(), None) })
    };
    nodes[0].member.stop().await;
    let first = start_first_at("old-ip").await.unwrap();
    // While the name does not resolve, the peers restart and find the first node through their seeds.
    net.set_dns("n1", &[]);
    let mut peers = Vec::new();
    for (n, name) in [(1, "n2"), (2, "n3")] {
        nodes[n].member.stop().await;
        let config = cluster::member::Config { seeds: vec!["old-ip".into()], ..config(dirs[n].path(), None) };
        peers.push(start_at_with(&net, name, config).await.unwrap());
    }

    first.member.stop().await;
    // The peers commit this, so they have a leader and no reason to look for other addresses.
    wait_for_state(&peers[0], |state| state.has_status(NodeId(1), Status::Down)).await;
    let moved = tokio::time::timeout(Duration::from_secs(30), start_first_at("new-ip")).await;
    assert_eq!(moved.expect("the leader should dial the name again").unwrap().member.membership().node(), NodeId(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn joining_node_uses_only_the_configured_seeds() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let first = start_at(&net, "n1", &dirs[0], None).await;
    let join = |token: Token, seeds: &[&str]| cluster::member::Config {
        seeds: seeds.iter().map(|seed| (*seed).to_owned()).collect(),
        ..config(dirs[1].path(), Some(token))
    };
    let error = start_at_with(&net, "n2", join(first.member.create_token().await.unwrap(), &["nobody:1"])).await.err().unwrap().to_string();
    assert!(error.contains("nobody:1"), "{error}");
    // The node skips its own address and the unreachable one.
    net.set_dns("all:7000", &["n2", "n9", "n1"]);
    let wrong_address_token = Token { address: "n9".into(), ..first.member.create_token().await.unwrap() };
    let second = start_at_with(&net, "n2", join(wrong_address_token, &["all:7000"])).await.unwrap();
    wait_for_state(&second, |state| state.nodes.len() == 2).await;
}
