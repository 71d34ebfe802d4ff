//! Connections move to a node that has too few.

use schema::ServerEvent;
use schema::wire::Format;
use serde_json::{Value, json};

use crate::support::cluster::{Node, ProcessCluster, until};
use crate::support::ws_client::{Client, Received};

const CLIENTS: usize = 200;

/// Returns the client, and the addresses that `ready` lists.
fn connect(node: &Node, access: &Value) -> (Client, Vec<String>) {
    let hello = json!({ "hello": { "token": access, "device": "01928374-0000-7000-8000-000000000001", "resume": [] } }).to_string();
    for _ in 0..20 {
        let mut client = Client::connect(node.http, Format::Json);
        client.send_text(&hello);
        match client.event() {
            ServerEvent::Ready(ready) => return (client, ready.nodes),
            // A stalled machine can cause a failover.
            ServerEvent::Error(refusal) if refusal.code.is_temporary() => {}
            other => panic!("expected `ready`, got {other:?}"),
        }
    }
    panic!("the node keeps refusing:\n{}", node.log());
}

fn next_frame(client: &mut Client) -> Value {
    let Received::Text(frame) = client.next() else { panic!("expected a text frame") };
    serde_json::from_slice(&frame).unwrap()
}

fn moves(node: &Node) -> u64 {
    node.get("/metrics").lines().find_map(|line| line.strip_prefix("hubbub_edge_moves_total ")?.parse().ok()).unwrap_or(0)
}

#[test]
fn a_crowded_node_asks_some_clients_to_reconnect_and_keeps_serving_them() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = ProcessCluster::start_with(folder.path(), 3, |node| {
        node.set_env("HUBBUB_EDGE_NODES", "https://a.example,https://b.example".into());
        let origin = format!("http://{}", node.http);
        node.set_env("HUBBUB_CLUSTER_CLIENT_ORIGIN", origin);
        node.set_env("HUBBUB_LIMITS_HEARTBEAT_MS", "600000".into());
        node.set_env("HUBBUB_LIMITS_CONNECTIONS_PER_USER_MAX", "1000".into());
        node.set_env("HUBBUB_LIMITS_CONNECTIONS_PER_ADDRESS_MAX", "1000".into());
    });
    cluster.wait_until_balanced();
    let crowded = &cluster.nodes[0];
    assert!(crowded.command(&["user", "add", "ann"]).status.success());
    let token: Value = serde_json::from_slice(&crowded.command(&["--json", "token", "ann"]).stdout).unwrap();
    let access = token.pointer("/token/access").or(token.get("access")).unwrap();
    let (mut clients, lists): (Vec<Client>, Vec<Vec<String>>) = (0..CLIENTS).map(|_| connect(crowded, access)).unzip();
    assert!(lists.iter().all(|list| list.len() == 2) && lists.iter().any(|list| *list != lists[0]), "the order must vary");

    // The first request can go to the canary.
    until("clients are asked to move", || moves(crowded) >= 4);
    let emptier: Vec<Value> = cluster.nodes[1..].iter().map(|node| json!(format!("http://{}", node.http))).collect();
    let mut asked = 0;
    for client in &mut clients {
        client.send_text(r#"{"ping":{"id":1}}"#);
        let frames = std::iter::repeat_with(|| next_frame(client)).take_while(|frame| frame.get("pong").is_none());
        for frame in frames.filter(|frame| frame.get("reconnect").is_some()) {
            assert!(emptier.contains(&frame["reconnect"]["node"]), "{frame}");
            asked += 1;
        }
    }
    assert!((1..CLIENTS / 2).contains(&asked), "{asked}");
    assert!(cluster.nodes[1..].iter().all(|node| moves(node) == 0));
}
