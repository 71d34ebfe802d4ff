//! Cluster-wide views from any node: message traces, `hubbub top` and canary metrics.

use hyper::Method;
use loadtest::client::{Api, Client, Target};
use loadtest::history::{Clock, Recorder};
use loadtest::users::{self, TestUser};
use schema::rest::Committed;

use crate::support::cluster::{Node, ProcessCluster, token, until};

/// Limits the search for a room on the node that has none of its members, which is true of one room in three.
const ROOMS_MAX: usize = 100;

async fn connect(node: &Node, user: &TestUser) -> Client {
    let client = Client::start(user.settings(Target::new(node.http)), Clock::start(), Recorder::disabled());
    client.wait_until(loadtest::client::Core::is_ready).await.unwrap();
    client
}

fn output_of(node: &Node, arguments: &[&str]) -> String {
    let output = node.command(arguments);
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn trace_covers_the_sender_the_room_owner_and_the_reader() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = ProcessCluster::start(folder.path(), 3);
    // A message whose slot moves is sequenced on two nodes, and its trace shows both.
    cluster.wait_until_balanced();
    let [first, second, third] = &cluster.nodes[..] else { panic!("three nodes") };
    let users = users::sign_up(Target::new(first.http), None, "person", 2, &|_| {}).await.unwrap();
    let started = output_of(second, &["trace", "--user", &users[0].name]);
    assert!(started.starts_with("tracing on 3 nodes for 10 minutes"), "{started}");
    let (author, reader) = (connect(first, &users[0]).await, connect(second, &users[1]).await);
    let forwarded = format!("forwarded to the room's owner, node {}", third.id());
    let mut trace = String::new();
    for _ in 0..ROOMS_MAX {
        let room = author.create_group("a room", vec![users[1].settings(Target::new(second.http)).user]).await.unwrap();
        // A client that learns of the room late, even its creator, gets earlier messages from history, which the trace does not count.
        for client in [&author, &reader] {
            client.wait_until(move |core| core.room(room).is_some()).await.unwrap();
        }
        let seq = author.post(room, "where is it?").await.unwrap().unwrap();
        reader.wait_until(move |core| core.room(room).is_some_and(|log| log.last_seq() >= seq)).await.unwrap();
        let message_ref = format!("{room}/{seq}");
        until("the trace includes the reader's node", || {
            trace = output_of(third, &["trace", &message_ref]);
            trace.contains("written to 2 connections")
        });
        if trace.contains(&forwarded) {
            break;
        }
    }
    let steps = [
        "received from its sender",
        &forwarded,
        "received from node",
        "sequenced in the room",
        "sent to the store",
        "durable",
        "broadcast locally and to node",
        "acknowledged after",
    ];
    let positions: Vec<Option<usize>> = steps.iter().map(|step| trace.find(step)).collect();
    assert!(positions.iter().all(Option::is_some) && positions.is_sorted(), "{positions:?}\n{trace}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn trace_is_found_by_seq_when_the_entry_node_has_no_room_members() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = ProcessCluster::start(folder.path(), 3);
    cluster.wait_until_balanced();
    let user = users::sign_up(Target::new(cluster.nodes[0].http), None, "person", 1, &|_| {}).await.unwrap().remove(0);
    assert!(output_of(&cluster.nodes[0], &["trace", "--user", &user.name]).starts_with("tracing on 3 nodes"));
    let author = connect(&cluster.nodes[0], &user).await;
    let remote_api = Api::signed_in(Target::new(cluster.nodes[1].http), &user.tokens.access);
    // Any of the three nodes may own the room.
    for _ in 0..10 {
        let room = author.create_group("a room", Vec::new()).await.unwrap();
        let body = serde_json::json!({ "text": "where is it?" }).to_string().into();
        let committed: Committed = remote_api.call(Method::POST, &format!("/v1/rooms/{room}/messages"), Some(body)).await.unwrap();
        let trace = output_of(&cluster.nodes[2], &["trace", &format!("{room}/{}", committed.seq)]);
        assert!(trace.contains("received from its sender") && trace.contains("acknowledged after"), "{trace}");
        let all = output_of(&cluster.nodes[2], &["trace"]);
        assert!(all.lines().any(|line| line.contains(&format!("{room}/{}", committed.seq))), "{all}");
    }
}

#[test]
fn canaries_measure_every_node_pair_and_top_lists_all_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = ProcessCluster::start(folder.path(), 3);
    let node_ids: Vec<u64> = cluster.nodes.iter().map(Node::id).collect();
    for node in &cluster.nodes {
        for other in node_ids.iter().filter(|id| **id != node.id()) {
            until("the pair has a latency sample", || {
                node.get("/metrics").contains(&format!("hubbub_canary_seconds_count{{to=\"{other}\"}}"))
            });
        }
        let top: serde_json::Value = serde_json::from_slice(&node.command(&["--json", "top", "--once"]).stdout).unwrap();
        assert!(node_ids.iter().all(|id| top.to_string().contains(&format!("\"node\":{id},"))), "{top}");
    }
}

#[test]
fn canary_losses_count_only_for_nodes_with_a_responder() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    // The first node's rate limit refuses every probe of a peer after the first.
    for (every_ms, burst, per_minute) in [(1_000, 1, 1), (0, 100, 600), (3_600_000, 100, 600)] {
        let token = cluster.nodes.first().map(token);
        let node = cluster.add(token);
        node.set_env("HUBBUB_CANARY_EVERY_MS", every_ms.to_string());
        node.set_env("HUBBUB_LIMITS_USER_EVENTS_BURST", burst.to_string());
        node.set_env("HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE", per_minute.to_string());
        node.start_and_wait();
    }
    let lost_to = |index: usize| {
        let series = format!("hubbub_canary_lost_total{{to=\"{}\"}} ", cluster.nodes[index].id());
        cluster.nodes[0].get("/metrics").lines().find_map(|line| line.strip_prefix(&series)?.parse::<u64>().ok())
    };
    until("a canary is lost", || lost_to(2).is_some_and(|lost| lost > 0));
    assert_eq!(lost_to(1), Some(0));
}
