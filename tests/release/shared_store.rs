//! Nodes start on the data that a release left in a store process: a cluster of three, and a halted installation. They
//! also keep the release's record of which store they belong to.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use futures_util::future::try_join_all;
use hyper::Method;
use loadtest::cluster::Status;
use loadtest::process::{self, Key, LaunchOptions, Process};
use serde::Deserialize;
use serde_json::{Value, json};

use super::fixture::{BINARY, Fixture, RELEASES, read_json, succeed};
use crate::access::eventually;
use crate::support::cluster::until;
use crate::support::store_process::StoreProcess;

#[derive(Deserialize)]
struct RecordedCluster {
    slots: usize,
    /// Node IDs by directory.
    nodes: BTreeMap<String, u64>,
}

/// The first three releases have no such fixtures.
fn releases() -> &'static [&'static str] {
    &RELEASES[3..]
}

/// From the fifth release on, a store and its nodes record each other.
fn releases_with_store_identity() -> &'static [&'static str] {
    &RELEASES[4..]
}

async fn start_node(fixture: &Fixture, name: &str, keys: Vec<Key<'static>>) -> Result<Process, process::Error> {
    let options = LaunchOptions { environment: fixture.environment(), ..LaunchOptions::free()? };
    Process::start_at(Path::new(BINARY), &fixture.path(name), &keys, options).await
}

/// Starts the nodes together, because none is ready without a quorum. They find each other's new ports through `cluster.join`.
async fn start_cluster(fixture: &Fixture, store: &StoreProcess, recorded: &RecordedCluster) -> Vec<Process> {
    let addresses: Vec<String> = recorded.nodes.keys().map(|_| process::free_address().unwrap().to_string()).collect();
    let starts = recorded.nodes.keys().zip(&addresses).map(|(name, address)| {
        let mut keys = store.keys();
        keys.push(("cluster", "listen", format!("{address:?}")));
        keys.push(("cluster", "join", format!("{addresses:?}")));
        start_node(fixture, name, keys)
    });
    try_join_all(starts).await.unwrap()
}

/// Returns the node's ID and its view of the cluster.
fn status(node: &Process) -> (u64, Status) {
    let output: Value = serde_json::from_str(&succeed(&mut node.command(&["--json", "cluster", "status"]))).unwrap();
    (output["status"]["node"].as_u64().unwrap(), Status::deserialize(&output["status"]).unwrap())
}

fn assert_same_members(nodes: &[Process], recorded: &RecordedCluster) {
    let members: BTreeSet<u64> = recorded.nodes.values().copied().collect();
    for (node, recorded_id) in nodes.iter().zip(recorded.nodes.values()) {
        until("every node is active and owns slots", || status(node).1.is_settled(nodes.len()));
        let (id, view) = status(node);
        assert_eq!(id, *recorded_id);
        assert_eq!(view.slots, recorded.slots);
        assert_eq!(view.nodes.iter().map(|entry| entry.node).collect::<BTreeSet<_>>(), members);
    }
}

/// Posts to every room through one node, and reads the posts through the other.
async fn assert_rooms_continue(fixture: &Fixture, writer: &Process, reader: &Process) {
    let ada = fixture.log_in(writer, "ada").await;
    let ben = fixture.log_in(reader, "ben").await;
    let list: Value = ben.call(Method::GET, "/v1/rooms", None).await.unwrap();
    for room in list["rooms"].as_array().unwrap() {
        let path = format!("/v1/rooms/{}/messages", room["room"].as_str().unwrap());
        let page: Value = ada.call(Method::GET, &path, None).await.unwrap();
        let head = page["head"].as_u64().unwrap();
        let body = json!({ "text": "after the upgrade" }).to_string();
        let posted: Value = ada.call(Method::POST, &path, Some(body.into())).await.unwrap();
        assert_eq!(posted["seq"], head + 1);
        let newer = format!("{path}?after={head}");
        eventually("another node returns the post", async || {
            let page = ben.call::<Value>(Method::GET, &newer, None).await;
            page.is_ok_and(|page| page["events"][0]["body"]["message"]["text"] == "after the upgrade")
        })
        .await;
    }
}

async fn verify_cluster(archive: &str) {
    for release in releases() {
        let fixture = Fixture::unpack(release, archive);
        let recorded: RecordedCluster = read_json(&fixture.path("cluster.json"));
        let store = StoreProcess::start(&fixture.path("store/data"));
        let nodes = start_cluster(&fixture, &store, &recorded).await;
        assert_same_members(&nodes, &recorded);
        for node in &nodes {
            fixture.replay(node, "cluster").await;
        }
        for (writer, reader) in nodes.iter().zip(nodes.iter().cycle().skip(1)) {
            assert_rooms_continue(&fixture, writer, reader).await;
        }
    }
}

#[tokio::test]
async fn a_released_cluster_restarts_after_a_shutdown() {
    verify_cluster("cluster").await;
}

#[tokio::test]
async fn a_released_cluster_restarts_after_a_crash() {
    verify_cluster("crashed-cluster").await;
}

#[tokio::test]
async fn a_released_halt_holds_until_the_store_is_resumed() {
    for release in releases() {
        let fixture = Fixture::unpack(release, "halted");
        let store = StoreProcess::start(&fixture.path("store/data"));
        let refusal = start_node(&fixture, "node1", store.keys()).await.unwrap_err();
        assert!(matches!(&refusal, process::Error::Ended { log, .. } if log.contains("has gone backwards")), "{refusal}");

        succeed(Command::new(BINARY).args(["store", "resume", "--config"]).arg(fixture.path("node1/hubbub.toml")));
        let node = start_node(&fixture, "node1", store.keys()).await.unwrap();
        fixture.replay(&node, "resumed").await;
    }
}

/// The ID of the store, as the first node recorded it.
fn known_store(fixture: &Fixture) -> String {
    let known: Value = read_json(&fixture.path("node1/data/cluster/store.json"));
    known["id"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn a_released_node_refuses_the_store_of_another_installation() {
    for release in releases_with_store_identity() {
        let ours = Fixture::unpack(release, "halted");
        let theirs = Fixture::unpack(release, "cluster");
        let store = StoreProcess::start(&theirs.path("store/data"));
        let refusal = start_node(&ours, "node1", store.keys()).await.unwrap_err().to_string();
        assert!(refusal.contains(&format!("this node belongs to store {}", known_store(&ours))), "{refusal}");
        assert!(refusal.contains(&format!("is store {} of cluster", known_store(&theirs))), "{refusal}");
    }
}

/// The node compares the copy with its records of its last start and of the last offline command.
#[tokio::test]
async fn a_released_single_node_moves_to_a_copy_of_its_store() {
    for release in releases_with_store_identity() {
        let mut fixture = Fixture::unpack(release, "jobs");
        assert!(fixture.path("data/offline-write.json").exists());
        let store = StoreProcess::start(&fixture.path("store"));
        let files = fixture.path("data/files").display().to_string();
        let mut copy = Command::new(BINARY);
        copy.args(["store", "copy", "--to", "remote"]).envs(fixture.environment());
        copy.env("HUBBUB_NODE_DATA_DIR", fixture.path("data")).env("HUBBUB_FILES_DIR", &files);
        copy.env("HUBBUB_STORE_BACKEND", "remote").env("HUBBUB_STORE_ADDRESS", store.address.to_string());
        succeed(copy.env("HUBBUB_STORE_SECRET_FILE", store.secret()));

        fixture.keys = store.keys();
        fixture.keys.push(("files", "dir", format!("{files:?}")));
        let node = fixture.start().await;
        fixture.replay(&node, "jobs").await;
    }
}
