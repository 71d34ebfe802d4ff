//! What nodes of a group say and do when something is wrong with the group itself, as processes: removed, left without a quorum,
//! stopped all at once.

mod accounts;
pub mod nodes;
mod observed;

use std::io::{Read, Write};
use std::net::TcpStream;

use nodes::{Group, token, until};
use rustix::process::Signal;
use schema::SlotId;
use store::remote::{Remote, RemoteConfig, Secret};
use store::{Fenced, Journal};

#[test]
fn a_node_that_was_removed_while_it_was_stopped_says_so_sends_its_people_away_and_ends() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    let number = group.nodes[2].number();
    let mut socket = open_socket(&group.nodes[2], "ann");
    group.nodes[2].signal(Signal::STOP);
    until("it is down and owns nothing", || group.nodes[0].sees(number).is_some_and(|seen| seen == ("down".into(), 0)));
    let removed = group.nodes[0].command(&["cluster", "remove", &number.to_string()]);
    assert!(removed.status.success(), "{removed:?}");
    group.nodes[2].signal(Signal::CONT);
    let ended = group.nodes[2].ended();
    let log = group.nodes[2].log();
    assert_eq!(ended.code(), Some(3), "{log}");
    // Once in the log as it happens, once as the last word.
    assert_eq!(log.matches("this node was removed from the cluster").count(), 2, "{log}");
    let mut rest = Vec::new();
    socket.read_to_end(&mut rest).unwrap();
    let rest = String::from_utf8_lossy(&rest);
    assert!(rest.contains("{\"reconnect\":"), "{rest}");
    group.nodes[2].start();
    assert_eq!(group.nodes[2].ended().code(), Some(3), "{}", group.nodes[2].log());
}

/// Somebody's, who is greeted.
fn open_socket(node: &nodes::Node, name: &str) -> TcpStream {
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
    let mut answer = Vec::new();
    while !answer.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte).unwrap();
        answer.push(byte[0]);
    }
    assert!(answer.starts_with(b"HTTP/1.1 101"), "{}", String::from_utf8_lossy(&answer));
    let hello = serde_json::json!({ "hello": { "token": access, "device": "01928374-0000-7000-8000-000000000001", "resume": [] } });
    let mut frame = bytes::BytesMut::new();
    loadtest::client::frame::write(&mut frame, 1, hello.to_string().as_bytes(), [7; 4]);
    stream.write_all(&frame).unwrap();
    let mut said = vec![0; 4096];
    let count = stream.read(&mut said).unwrap();
    assert!(String::from_utf8_lossy(&said[..count]).contains("{\"ready\":"), "{}", String::from_utf8_lossy(&said[..count]));
    stream
}

#[test]
fn whoever_is_left_without_a_quorum_stays_ready_and_says_everywhere_that_there_is_none() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    assert!(group.nodes[0].command(&["user", "add", "ann"]).status.success());
    let mut leader = None;
    until("one leads", || {
        leader = group.nodes[0].status()["leader"].as_u64();
        leader.is_some()
    });
    let at = group.nodes.iter().position(|node| Some(node.number()) == leader).unwrap();
    let before = group.nodes[at].log().len();
    (0..3).filter(|n| *n != at).for_each(|n| group.nodes[n].kill());
    let left = &group.nodes[at];
    until("readyz says it", || left.get("/readyz").contains("no quorum since"));
    assert!(left.get("/readyz").starts_with("HTTP/1.1 200"), "it serves what it has");
    assert!(left.status()["no_quorum_since"].is_string() && left.status()["leader"].is_null(), "{}", left.status());
    let told = String::from_utf8(left.command(&["cluster", "status"]).stdout).unwrap();
    assert!(told.contains("no quorum since") && !told.contains("leader  "), "{told}");
    until("the metric says it", || left.get("/metrics").contains("hubbub_cluster_group_led 0"));
    // Those whose slot it has.
    until("rooms are made", || left.command(&["room", "create", "ours", "--owner", "ann"]).status.success());
    let log = left.log().split_off(before);
    assert_eq!(log.matches("no quorum").count(), 1, "{log}");
    assert!(!log.contains("openraft"), "{log}");
}

/// Kills every node, restarts one, and returns it once the new process is waiting for the cluster.
fn restart_without_quorum(group: &mut Group) -> &mut nodes::Node {
    group.nodes.iter_mut().for_each(nodes::Node::kill);
    let node = &mut group.nodes[2];
    let before = node.log().len();
    node.start();
    until("it waits", || node.log()[before..].contains("waiting for the cluster"));
    node
}

#[test]
fn a_node_that_waits_for_its_group_ends_when_it_is_told_to() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    let node = restart_without_quorum(&mut group);
    node.signal(Signal::TERM);
    assert!(node.ended().success(), "{}", node.log());
}

#[test]
fn a_certificate_reload_signal_does_not_stop_a_node_that_is_starting() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    let node = restart_without_quorum(&mut group);
    node.signal(Signal::HUP);
    node.signal(Signal::TERM);
    let status = node.ended();
    assert!(status.success(), "{status}\n{}", node.log());
}

#[test]
fn nodes_that_begin_at_once_on_one_store_become_one_group_and_one_that_lost_its_disk_joins_it_as_a_new_one() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 0);
    for _ in 0..3 {
        group.add(None).start();
    }
    for node in &group.nodes {
        until("all three are in it", || node.votes() == 3);
    }
    let lost = group.nodes[1].number();
    group.nodes[1].kill();
    std::fs::remove_dir_all(folder.path().join("1/data")).unwrap();
    group.nodes[1].start_and_wait();
    let new = group.nodes[1].number();
    assert_ne!(new, lost, "numbers are not given again");
    until("the others give it slots", || group.nodes[0].sees(new).is_some_and(|(status, slots)| status == "active" && slots > 0));
}

#[test]
fn a_node_joins_where_a_name_leads_to() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 1);
    let (invitation, port) = (token(&group.nodes[0]), group.nodes[0].listens_at().port());
    let next = group.add(Some(invitation));
    next.set("HUBBUB_CLUSTER_JOIN", format!("localhost:{port}"));
    next.start_and_wait();
    let joined = next.number();
    until("it has some slots", || group.nodes[0].sees(joined).is_some_and(|(_, slots)| slots > 0));
}

#[test]
fn data_are_divided_into_as_many_slots_as_their_operator_chose_for_every_node() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 0);
    let founder = group.add(None);
    let refused = founder.command(&["cluster", "init", "--slots", "100"]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("must be a power of two"), "{refused:?}");
    assert!(founder.command(&["cluster", "init", "--slots", "64"]).status.success());
    founder.start_and_wait();
    group.add(None).start_and_wait();
    let numbers = [group.nodes[0].number(), group.nodes[1].number()];
    until("each has its share", || numbers.iter().all(|node| group.nodes[1].sees(*node) == Some(("active".into(), 32))));
    assert!(group.nodes[1].command(&["user", "add", "ann"]).status.success());
    assert!(group.nodes[0].command(&["room", "create", "ours", "--owner", "ann"]).status.success());
}

#[test]
fn a_node_that_would_fight_with_a_group_for_its_store_is_told_how_to_join_it() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 1);
    until("it is invited", || group.nodes[0].status()["version"].as_u64() > Some(2));
    let forgetful = group.add(None);
    forgetful.set("HUBBUB_CLUSTER_LISTEN", String::new());
    forgetful.start();
    assert_eq!(forgetful.ended().code(), Some(1));
    assert!(forgetful.log().contains("this store belongs to a cluster; set cluster.listen"), "{}", forgetful.log());
    let founder = group.add(None);
    assert!(founder.command(&["cluster", "init"]).status.success());
    founder.start();
    assert_eq!(founder.ended().code(), Some(1));
    assert!(founder.log().contains("already has a running cluster"), "{}", founder.log());
}

#[test]
fn a_store_whose_nodes_are_all_gone_gets_a_new_group_where_an_operator_says_so() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    assert!(group.nodes[0].command(&["user", "add", "ann"]).status.success());
    group.nodes.iter_mut().for_each(nodes::Node::kill);
    for node in ["0", "1", "2"] {
        std::fs::remove_dir_all(folder.path().join(node).join("data")).unwrap();
    }
    begin_anew(&mut group, 1, 0);
}

#[test]
fn who_is_left_when_most_machines_are_lost_begins_a_new_group_on_the_same_data() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    assert!(group.nodes[0].command(&["user", "add", "ann"]).status.success());
    group.nodes.iter_mut().for_each(nodes::Node::kill);
    let data = |node: &str| folder.path().join(node).join("data");
    for lost in ["1", "2"] {
        std::fs::remove_dir_all(data(lost)).unwrap();
    }
    std::fs::rename(data("0").join("cluster"), folder.path().join("cluster.old")).unwrap();
    begin_anew(&mut group, 0, 2);
}

/// One founds a group, another joins it, and the account that was there before is there.
fn begin_anew(group: &mut Group, founder: usize, next: usize) {
    let made = group.nodes[founder].command(&["cluster", "init"]);
    assert!(made.status.success(), "{made:?}");
    for node in [founder, next] {
        group.nodes[node].set("HUBBUB_CLUSTER_TOKEN", String::new());
        group.nodes[node].start_and_wait();
    }
    let there = group.nodes[next].number();
    until("they are one group", || group.nodes[founder].sees(there).is_some_and(|(status, _)| status == "active"));
    assert!(String::from_utf8_lossy(&group.nodes[next].command(&["user", "list"]).stdout).contains("ann"), "on the same data");
}

#[test]
fn a_node_that_others_could_not_reach_does_not_use_its_token_up() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 1);
    let (token, listen) = (token(&group.nodes[0]), loadtest::process::free_address().unwrap());
    let node = group.add(Some(token));
    node.set("HUBBUB_CLUSTER_LISTEN", String::new());
    node.start();
    assert!(!node.ended().success());
    assert!(node.log().contains("set cluster.listen to an address and port of this machine"), "{}", node.log());
    node.set("HUBBUB_CLUSTER_LISTEN", listen.to_string());
    node.start_and_wait();
}

#[test]
fn nodes_that_are_stopped_all_at_once_do_not_wait_for_each_other() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    group.nodes.iter().for_each(|node| node.signal(Signal::TERM));
    for node in &mut group.nodes {
        assert!(node.ended().success(), "{}", node.log());
        assert!(!["in time", "timed out"].iter().any(|text| node.log().contains(text)), "{}", node.log());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slots_for_which_the_store_has_a_higher_epoch_than_the_group_are_granted_above_it_and_served() {
    let folder = tempfile::tempdir().unwrap();
    let group = Group::start(folder.path(), 1);
    let node = &group.nodes[0];
    assert!(node.command(&["user", "add", "ann"]).status.success());
    let made = |name: &str| node.command(&["room", "create", name, "--owner", "ann"]).status.success();
    assert!(made("before"));
    // As by a group that was lost, on the same store.
    let secret = Secret::read(&folder.path().join("store/secret")).unwrap();
    let store = Remote::open(RemoteConfig::new(group.store.to_string(), secret)).await.unwrap();
    for slot in (0..256).map(SlotId) {
        assert!(matches!(store.fence(slot, 70_000 << 16).await, Ok(Fenced::Ok { .. })));
    }
    until("rooms are made again", || made("after"));
    assert!(node.log().contains("granting the slot above it"), "{}", node.log());
}

#[test]
fn a_node_that_was_drained_goes_on_without_slots_and_has_some_again_when_it_is_told_to() {
    let folder = tempfile::tempdir().unwrap();
    let group = Group::start(folder.path(), 3);
    let number = group.nodes[2].number();
    assert!(group.nodes[0].command(&["cluster", "drain", &number.to_string()]).status.success());
    until("it has none", || group.nodes[0].sees(number) == Some(("draining".into(), 0)));
    let refusal = |node: usize, words: &[&str]| {
        let refused = group.nodes[node].command(&[&["cluster"], words].concat());
        assert!(!refused.status.success());
        String::from_utf8(refused.stderr).unwrap()
    };
    assert!(refusal(0, &["activate", &number.to_string()]).contains("run `hubbub cluster activate` on its machine"));
    assert!(group.nodes[0].command(&["cluster", "drain", &group.nodes[1].number().to_string()]).status.success());
    assert!(refusal(0, &["drain", &group.nodes[0].number().to_string()]).contains("or activate one that is drained"));
    let told = group.nodes[2].command(&["cluster", "activate", &number.to_string()]);
    assert!(told.status.success(), "{told:?}");
    until("it has some", || group.nodes[0].sees(number).is_some_and(|(status, slots)| status == "active" && slots > 0));
}

#[test]
fn moves_are_held_and_let_go_by_an_operator_and_end_with_even_shares() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 1);
    let said = |group: &Group, words: &[&str]| {
        let told = group.nodes[0].command(&[&["cluster", "rebalance"], words].concat());
        assert!(told.status.success(), "{told:?}");
        String::from_utf8(told.stdout).unwrap()
    };
    assert!(said(&group, &["--at-once", "0"]).contains("moves are paused"));
    let invitation = token(&group.nodes[0]);
    group.add(Some(invitation)).start_and_wait();
    let (first, second) = (group.nodes[0].number(), group.nodes[1].number());
    assert_eq!(group.nodes[0].sees(second), Some(("active".into(), 0)));
    assert!(said(&group, &["--at-once", "0"]).starts_with("128 slots to move; moves are paused"));
    let refused = group.nodes[0].command(&["cluster", "rebalance", "--at-once", "300"]);
    assert!(!refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("at most 256"), "{refused:?}");
    assert!(said(&group, &["--at-once", "64"]).contains("at most 64 move at once"));
    until("each has its share", || [first, second].iter().all(|node| group.nodes[1].sees(*node) == Some(("active".into(), 128))));
    assert!(said(&group, &[]).starts_with("slots are balanced; at most 4"));
}

#[test]
fn every_node_knows_how_many_were_active_on_all_of_them_after_all_were_restarted() {
    let folder = tempfile::tempdir().unwrap();
    let mut group = Group::start(folder.path(), 3);
    let _sockets = [open_socket(&group.nodes[0], "ann"), open_socket(&group.nodes[1], "bob")];
    group.nodes.iter().for_each(|node| node.signal(Signal::TERM));
    group.nodes.iter_mut().for_each(|node| assert!(node.ended().success(), "{}", node.log()));
    group.nodes.iter_mut().for_each(nodes::Node::start);
    for node in &group.nodes {
        // The test may run over midnight.
        until("two people were there", || node.get("/metrics").contains("hubbub_users_active{window=\"week\"} 2\n"));
    }
}
