//! Replaces every machine of a cluster, and follows the advice of `hubbub health`.

use rustix::process::Signal;
use serde_json::{Value, json};
use uuid::Uuid;

use super::accounts::{call, sign_up};
use crate::support::cluster::{Node, ProcessCluster, until};

const ROOMS: usize = 12;

/// The node must be ready, with or without the note.
fn quorum_note(node: &Node) -> Option<String> {
    let output = node.configured_command(&["health"]);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stderr).unwrap().lines().find(|line| line.contains("quorum: one more failure")).map(str::to_owned)
}

#[test]
fn health_names_the_removals_after_which_a_replaced_cluster_survives_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start_with(folder.path(), 3, |node| node.set_env("HUBBUB_CLUSTER_SLOTS", "32".into()));
    for _ in 0..3 {
        cluster.add(None).start_and_wait();
    }
    let (old, new) = cluster.nodes.split_at_mut(3);
    until("five nodes vote", || new[0].voter_count() == 5);
    let tokens = sign_up(new[0].http, "ann", &Value::Null);
    let rooms: Vec<Uuid> = (0..ROOMS).map(|_| Uuid::now_v7()).collect();
    for room in &rooms {
        call(new[0].http, &tokens, "POST /v1/rooms", json!({ "room": room, "kind": "group", "settings": { "name": "ours" } }));
    }
    for node in old {
        let id = node.id();
        node.signal(Signal::TERM);
        assert!(node.wait_for_exit().success(), "{}", node.log());
        until("the old node is down", || new[0].view_of(id).is_some_and(|(status, _)| status == "down"));
    }

    let note = quorum_note(&new[0]).expect("three of five voters are running");
    assert!(new[0].get("/metrics").contains("hubbub_health_failing{check=\"quorum\"} 1\n"));
    let commands: Vec<&str> = note.split('`').filter_map(|part| part.strip_prefix("hubbub ")).collect();
    assert_eq!(commands.len(), 2, "{note}");
    for command in commands {
        let output = new[0].command(&Vec::from_iter(command.split(' ')));
        assert!(output.status.success(), "{output:?}");
    }
    until("the new nodes are the only voters", || new.iter().all(|node| node.voter_count() == 3) && quorum_note(&new[0]).is_none());

    let crashed = new[2].id();
    new[2].kill();
    for room in &rooms {
        let posted = call(new[0].http, &tokens, &format!("POST /v1/rooms/{room}/messages"), json!({ "text": "hello" }));
        assert!(posted["seq"].is_u64(), "{posted}");
    }
    let advice = format!("add a node and run `hubbub cluster remove {crashed}`");
    until("health reports the crash", || quorum_note(&new[0]).is_some_and(|note| note.ends_with(&advice)));
}
