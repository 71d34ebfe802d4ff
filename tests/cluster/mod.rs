//! Cluster faults and operations with real processes: removal, loss of quorum, joining, draining and stopping all nodes at once.

mod accounts;
mod balance;
mod binding;
mod fallback;
mod observability;
mod replacement;
mod restore;
mod scale_api;
mod scaling;

use std::io::{Read, Write};
use std::net::TcpStream;

use crate::support::cluster::{Node, ProcessCluster, token, until};
use rustix::process::Signal;
use schema::SlotId;
use store::remote::{Remote, RemoteConfig, Secret};
use store::{Fenced, Journal};

#[test]
fn node_removed_while_paused_logs_it_disconnects_clients_and_exits() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    let node_id = cluster.nodes[2].id();
    let mut socket = open_socket(&cluster.nodes[2], "ann");
    cluster.nodes[2].signal(Signal::STOP);
    until("the node is down and owns no slots", || cluster.nodes[0].view_of(node_id).is_some_and(|seen| seen == ("down".into(), 0)));
    let removed = cluster.nodes[0].command(&["cluster", "remove", &node_id.to_string()]);
    assert!(removed.status.success(), "{removed:?}");
    cluster.nodes[2].signal(Signal::CONT);
    let exit_status = cluster.nodes[2].wait_for_exit();
    let log = cluster.nodes[2].log();
    assert_eq!(exit_status.code(), Some(3), "{log}");
    // The message appears once when the removal is detected, and once as the exit error.
    assert_eq!(log.matches("this node was removed from the cluster").count(), 2, "{log}");
    let mut rest = Vec::new();
    socket.read_to_end(&mut rest).unwrap();
    let rest = String::from_utf8_lossy(&rest);
    assert!(rest.contains("{\"reconnect\":"), "{rest}");
    // Its settings still contain the token with which it first joined.
    cluster.nodes[2].start_and_wait();
    assert_ne!(cluster.nodes[2].id(), node_id);
    until("the new node votes", || cluster.nodes[0].voter_count() == 3);
    // Its earlier identity must not keep it in the cluster.
    cluster.nodes[2].kill();
    for expected in ["has left cluster", "belongs to no store"] {
        assert!(String::from_utf8_lossy(&cluster.nodes[2].command(&["store", "forget"]).stdout).contains(expected));
    }
}

/// Creates a user and opens a socket that has completed its initial sync.
fn open_socket(node: &Node, name: &str) -> TcpStream {
    assert!(node.command(&["user", "add", name]).status.success());
    let token: serde_json::Value = serde_json::from_slice(&node.command(&["--json", "token", name]).stdout).unwrap();
    let access =
        token.pointer("/token/access").or(token.get("access")).and_then(|access| access.as_str()).unwrap_or_else(|| panic!("{token}"));
    let mut stream = TcpStream::connect(node.http).unwrap();
    let head = format!(
        "GET /v1/ws HTTP/1.1\r\nHost: {}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: hubbub.v1.json\r\n\r\n",
        node.http
    );
    stream.write_all(head.as_bytes()).unwrap();
    let mut response = Vec::new();
    while !response.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte).unwrap();
        response.push(byte[0]);
    }
    assert!(response.starts_with(b"HTTP/1.1 101"), "{}", String::from_utf8_lossy(&response));
    let hello = serde_json::json!({ "hello": { "token": access, "device": "01928374-0000-7000-8000-000000000001", "resume": [] } });
    let mut frame = bytes::BytesMut::new();
    loadtest::client::frame::write(&mut frame, 1, hello.to_string().as_bytes(), [7; 4]);
    stream.write_all(&frame).unwrap();
    let mut received = vec![0; 4096];
    let count = stream.read(&mut received).unwrap();
    assert!(String::from_utf8_lossy(&received[..count]).contains("{\"ready\":"), "{}", String::from_utf8_lossy(&received[..count]));
    stream
}

#[test]
fn node_without_a_quorum_stays_ready_and_reports_it() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    assert!(cluster.nodes[0].command(&["user", "add", "ann"]).status.success());
    let mut leader = None;
    until("a leader is elected", || {
        leader = cluster.nodes[0].status()["leader"].as_u64();
        leader.is_some()
    });
    let at = cluster.nodes.iter().position(|node| Some(node.id()) == leader).unwrap();
    let before = cluster.nodes[at].log().len();
    (0..3).filter(|n| *n != at).for_each(|n| cluster.nodes[n].kill());
    let survivor = &cluster.nodes[at];
    until("readyz reports the lost quorum", || survivor.get("/readyz").contains("no quorum since"));
    assert!(survivor.get("/readyz").starts_with("HTTP/1.1 200"), "the node keeps serving its slots");
    assert!(survivor.status()["no_quorum_since"].is_string() && survivor.status()["leader"].is_null(), "{}", survivor.status());
    let output = String::from_utf8(survivor.command(&["cluster", "status"]).stdout).unwrap();
    assert!(output.contains("no quorum since") && !output.contains("leader  "), "{output}");
    until("the metric reports the lost quorum", || survivor.get("/metrics").contains("hubbub_cluster_group_led 0"));
    // Succeeds only for a room in one of this node's slots.
    until("a room is created", || survivor.command(&["room", "create", "ours", "--owner", "ann"]).status.success());
    until("the lost quorum is logged", || survivor.log()[before..].contains("no quorum"));
    let log = survivor.log().split_off(before);
    assert_eq!(log.matches("no quorum").count(), 1, "{log}");
    assert!(!log.contains("openraft"), "{log}");
}

/// Kills every node, restarts one, and returns it once the new process is waiting for the cluster.
fn restart_without_quorum(cluster: &mut ProcessCluster) -> &mut Node {
    cluster.nodes.iter_mut().for_each(Node::kill);
    let node = &mut cluster.nodes[2];
    let before = node.log().len();
    node.start();
    until("the node waits for the cluster", || node.log()[before..].contains("waiting for the cluster"));
    node
}

#[test]
fn node_waiting_for_its_cluster_exits_on_sigterm() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    let node = restart_without_quorum(&mut cluster);
    assert!(node.log().contains("set cluster.join"), "{}", node.log());
    let status_error = |node: &Node| String::from_utf8(node.command(&["cluster", "status"]).stderr).unwrap();
    assert!(status_error(node).contains("is still starting"), "{}", status_error(node));
    node.signal(Signal::TERM);
    assert!(node.wait_for_exit().success(), "{}", node.log());
    assert!(status_error(node).contains("no node is running"), "{}", status_error(node));
}

#[test]
fn a_certificate_reload_signal_does_not_stop_a_node_that_is_starting() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    let node = restart_without_quorum(&mut cluster);
    node.signal(Signal::HUP);
    node.signal(Signal::TERM);
    let status = node.wait_for_exit();
    assert!(status.success(), "{status}\n{}", node.log());
}

#[test]
fn concurrent_starts_form_one_cluster_and_a_wiped_node_rejoins_as_new() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    for _ in 0..3 {
        cluster.add(None).start();
    }
    for node in &cluster.nodes {
        until("all three nodes vote", || node.voter_count() == 3);
    }
    let lost = cluster.nodes[1].id();
    cluster.nodes[1].kill();
    std::fs::remove_dir_all(folder.path().join("1/data")).unwrap();
    cluster.nodes[1].start_and_wait();
    let new = cluster.nodes[1].id();
    assert_ne!(new, lost, "node IDs are never reused");
    until("the new node owns slots", || cluster.nodes[0].view_of(new).is_some_and(|(status, slots)| status == "active" && slots > 0));
}

#[test]
fn node_joins_through_a_host_name() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 1);
    let (join_token, port) = (token(&cluster.nodes[0]), cluster.nodes[0].cluster_address().port());
    let next = cluster.add(Some(join_token));
    next.set_env("HUBBUB_CLUSTER_JOIN", format!("localhost:{port}"));
    next.start_and_wait();
    let joined = next.id();
    until("the new node owns slots", || cluster.nodes[0].view_of(joined).is_some_and(|(_, slots)| slots > 0));
}

#[test]
fn new_cluster_has_256_slots_and_existing_data_keeps_its_count() {
    let folder = tempfile::tempdir().unwrap();
    let new = ProcessCluster::start_with(&folder.path().join("new"), 1, |node| node.remove_env("HUBBUB_CLUSTER_SLOTS"));
    assert_eq!(new.nodes[0].status()["slots"], 256);
    drop(new);
    let data = folder.path().join("existing");
    let mut existing = ProcessCluster::start_with(&data, 1, |node| node.set_env("HUBBUB_CLUSTER_SLOTS", "64".into()));
    let node = &mut existing.nodes[0];
    node.kill();
    node.remove_env("HUBBUB_CLUSTER_SLOTS");
    node.start_and_wait();
    assert_eq!(node.status()["slots"], 64);
}

#[test]
fn node_without_a_cluster_address_creates_the_configured_slot_count() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    let node = cluster.add(None);
    node.set_env("HUBBUB_CLUSTER_SLOTS", "16".into());
    node.set_env("HUBBUB_CLUSTER_LISTEN", String::new());
    node.start_and_wait();
    assert_eq!(node.status()["slots"], 16);
}

#[test]
fn slot_count_from_cluster_init_applies_to_every_node() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    let founder = cluster.add(None);
    let refused = founder.command(&["cluster", "init", "--slots", "100"]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("must be a power of two"), "{refused:?}");
    assert!(founder.command(&["cluster", "init", "--slots", "64"]).status.success());
    founder.start_and_wait();
    cluster.add(None).start_and_wait();
    let node_ids = [cluster.nodes[0].id(), cluster.nodes[1].id()];
    until("the slots are balanced", || node_ids.iter().all(|node| cluster.nodes[1].view_of(*node) == Some(("active".into(), 32))));
    assert!(cluster.nodes[1].command(&["user", "add", "ann"]).status.success());
    assert!(cluster.nodes[0].command(&["room", "create", "ours", "--owner", "ann"]).status.success());
}

#[test]
fn node_that_would_compete_for_a_cluster_store_is_told_to_join() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 1);
    until("the join token is published", || cluster.nodes[0].status()["version"].as_u64() > Some(2));
    let standalone = cluster.add(None);
    standalone.set_env("HUBBUB_CLUSTER_LISTEN", String::new());
    standalone.start();
    assert_eq!(standalone.wait_for_exit().code(), Some(1));
    assert!(standalone.log().contains("this store belongs to a cluster; set cluster.listen"), "{}", standalone.log());
    let founder = cluster.add(None);
    assert!(founder.command(&["cluster", "init"]).status.success());
    founder.start();
    assert_eq!(founder.wait_for_exit().code(), Some(1));
    assert!(founder.log().contains("already has a running cluster"), "{}", founder.log());
}

#[test]
fn cluster_init_founds_a_new_cluster_after_all_nodes_are_lost() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    assert!(cluster.nodes[0].command(&["user", "add", "ann"]).status.success());
    cluster.nodes.iter_mut().for_each(Node::kill);
    for node in ["0", "1", "2"] {
        std::fs::remove_dir_all(folder.path().join(node).join("data")).unwrap();
    }
    found_new_cluster(&mut cluster, 1, 0);
}

#[test]
fn survivor_founds_a_new_cluster_after_the_majority_is_lost() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    assert!(cluster.nodes[0].command(&["user", "add", "ann"]).status.success());
    cluster.nodes.iter_mut().for_each(Node::kill);
    let data = |node: &str| folder.path().join(node).join("data");
    for lost in ["1", "2"] {
        std::fs::remove_dir_all(data(lost)).unwrap();
    }
    std::fs::rename(data("0").join("cluster"), folder.path().join("cluster.old")).unwrap();
    found_new_cluster(&mut cluster, 0, 2);
}

/// Founds a cluster on one node, joins another to it, and checks that the earlier account still exists.
fn found_new_cluster(cluster: &mut ProcessCluster, founder: usize, next: usize) {
    let output = cluster.nodes[founder].command(&["cluster", "init"]);
    assert!(output.status.success(), "{output:?}");
    for node in [founder, next] {
        cluster.nodes[node].set_env("HUBBUB_CLUSTER_TOKEN", String::new());
        cluster.nodes[node].start_and_wait();
    }
    let next_id = cluster.nodes[next].id();
    until("both nodes are in one cluster", || cluster.nodes[founder].view_of(next_id).is_some_and(|(status, _)| status == "active"));
    assert!(String::from_utf8_lossy(&cluster.nodes[next].command(&["user", "list"]).stdout).contains("ann"), "on the same data");
}

#[test]
fn unreachable_node_does_not_consume_its_join_token() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 1);
    let (token, listen) = (token(&cluster.nodes[0]), loadtest::process::free_address().unwrap());
    let node = cluster.add(Some(token));
    node.set_env("HUBBUB_CLUSTER_LISTEN", String::new());
    node.start();
    assert!(!node.wait_for_exit().success());
    assert!(node.log().contains("set cluster.listen to an address and port of this machine"), "{}", node.log());
    node.set_env("HUBBUB_CLUSTER_LISTEN", listen.to_string());
    node.start_and_wait();
}

#[test]
fn nodes_stopped_together_do_not_wait_for_each_other() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    cluster.nodes.iter().for_each(|node| node.signal(Signal::TERM));
    for node in &mut cluster.nodes {
        assert!(node.wait_for_exit().success(), "{}", node.log());
        assert!(!["in time", "timed out"].iter().any(|text| node.log().contains(text)), "{}", node.log());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slots_with_a_higher_epoch_in_the_store_are_regranted_and_served() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = ProcessCluster::start(folder.path(), 1);
    let node = &cluster.nodes[0];
    assert!(node.command(&["user", "add", "ann"]).status.success());
    let create_room = |name: &str| node.command(&["room", "create", name, "--owner", "ann"]).status.success();
    assert!(create_room("before"));
    // Simulates the epochs that a lost cluster left in the store.
    let secret = Secret::read(&folder.path().join("store/secret")).unwrap();
    let store = Remote::open(RemoteConfig::new(cluster.store.address.to_string(), secret)).await.unwrap();
    for slot in (0..256).map(SlotId) {
        assert!(matches!(store.fence(slot, 70_000 << 16).await, Ok(Fenced::Ok { .. })));
    }
    until("a room can be created again", || create_room("after"));
    until("the grant is logged", || node.log().contains("granting the slot above it"));
}

#[test]
fn drained_node_runs_without_slots_until_it_is_activated() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = ProcessCluster::start(folder.path(), 3);
    let node_id = cluster.nodes[2].id();
    assert!(cluster.nodes[0].command(&["cluster", "drain", &node_id.to_string()]).status.success());
    until("the node owns no slots", || cluster.nodes[0].view_of(node_id) == Some(("draining".into(), 0)));
    let refusal = |node: usize, args: &[&str]| {
        let refused = cluster.nodes[node].command(&[&["cluster"], args].concat());
        assert!(!refused.status.success());
        String::from_utf8(refused.stderr).unwrap()
    };
    assert!(refusal(0, &["activate", &node_id.to_string()]).contains("run `hubbub cluster activate` on its machine"));
    assert!(cluster.nodes[0].command(&["cluster", "drain", &cluster.nodes[1].id().to_string()]).status.success());
    assert!(refusal(0, &["drain", &cluster.nodes[0].id().to_string()]).contains("or activate one that is drained"));
    let output = cluster.nodes[2].command(&["cluster", "activate", &node_id.to_string()]);
    assert!(output.status.success(), "{output:?}");
    until("the node owns slots again", || cluster.nodes[0].view_of(node_id).is_some_and(|(status, slots)| status == "active" && slots > 0));
}

#[test]
fn operator_pauses_and_resumes_moves_until_slots_are_balanced() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 1);
    let rebalance = |cluster: &ProcessCluster, args: &[&str]| {
        let output = cluster.nodes[0].command(&[&["cluster", "rebalance"], args].concat());
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(rebalance(&cluster, &["--max-moves", "0"]).contains("moves are paused"));
    let join_token = token(&cluster.nodes[0]);
    cluster.add(Some(join_token)).start_and_wait();
    let (first, second) = (cluster.nodes[0].id(), cluster.nodes[1].id());
    assert_eq!(cluster.nodes[0].view_of(second), Some(("active".into(), 0)));
    assert!(rebalance(&cluster, &["--max-moves", "0"]).starts_with("128 slots to move; moves are paused"));
    let refused = cluster.nodes[0].command(&["cluster", "rebalance", "--max-moves", "300"]);
    assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("at most 256"), "{refused:?}");
    assert!(rebalance(&cluster, &["--max-moves", "64"]).contains("at most 64 move at once"));
    until("the slots are balanced", || [first, second].iter().all(|node| cluster.nodes[1].view_of(*node) == Some(("active".into(), 128))));
    assert!(rebalance(&cluster, &[]).starts_with("slots are balanced; at most 4"));
}

#[test]
fn active_user_count_survives_a_restart_of_all_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    let _sockets = [open_socket(&cluster.nodes[0], "ann"), open_socket(&cluster.nodes[1], "bob")];
    cluster.nodes.iter().for_each(|node| node.signal(Signal::TERM));
    cluster.nodes.iter_mut().for_each(|node| assert!(node.wait_for_exit().success(), "{}", node.log()));
    cluster.nodes.iter_mut().for_each(Node::start);
    for node in &cluster.nodes {
        // The test may run over midnight.
        until("two active users are counted", || node.get("/metrics").contains("hubbub_users_active{window=\"week\"} 2\n"));
    }
}
