//! A restore beside the original installation, and one that is killed.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::{Value, json};
use tempfile::TempDir;
use uuid::Uuid;

use super::accounts::{call, sign_up};
use crate::support::cluster::{Node, ProcessCluster, until};
use crate::support::collector::MockCollector;
use crate::support::interrupted_restore::{Destination, assert_survives_kills, succeed};
use crate::support::store_process::StoreProcess;

const MASTER_KEY: &str = "BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwc=";
const PAUSE_NOTE: &str = "hubbub outbound resume";

type Settings = Vec<(&'static str, String)>;

/// A running node on an embedded store, with an administrator and a room.
struct Original {
    cluster: ProcessCluster,
    ann: Value,
    room: Uuid,
    folder: TempDir,
}

impl Original {
    fn start(settings: &Settings) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut cluster = ProcessCluster::start(&folder.path().join("original"), 0);
        let node = add_node(&mut cluster, settings);
        use_embedded_store(node);
        node.start_and_wait();
        let ann = sign_up(node.http, "ann", &node.setup_code());
        let room = Uuid::now_v7();
        call(node.http, &ann, "POST /v1/rooms", json!({ "room": room, "kind": "group", "settings": { "name": "ours" } }));
        Self { cluster, ann, room, folder }
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    /// Posts with the original's token.
    fn post_on(&self, node: &Node, text: &str) {
        let posted = call(node.http, &self.ann, &format!("POST /v1/rooms/{}/messages", self.room), json!({ "text": text }));
        assert!(posted["seq"].is_u64(), "{posted}");
    }

    fn back_up(&self) -> PathBuf {
        let backup = self.folder.path().join("backup");
        succeed(self.node().configured(&["backup", backup.to_str().unwrap()]));
        backup
    }

    /// A store process without nodes.
    fn empty_cluster(&self, name: &str) -> ProcessCluster {
        ProcessCluster::start(&self.folder.path().join(name), 0)
    }
}

fn add_node<'a>(cluster: &'a mut ProcessCluster, settings: &Settings) -> &'a mut Node {
    let node = cluster.add(None);
    settings.iter().for_each(|(key, value)| node.set_env(key, value.clone()));
    node
}

fn use_embedded_store(node: &mut Node) {
    for key in ["HUBBUB_STORE_BACKEND", "HUBBUB_STORE_ADDRESS", "HUBBUB_STORE_SECRET_FILE"] {
        node.remove_env(key);
    }
}

fn accepts(node: &Node, tokens: &Value) -> bool {
    call(node.http, tokens, "GET /v1/me", json!({}))["name"] == "ann"
}

fn issue_tokens(node: &Node) -> Value {
    serde_json::from_str(&succeed(node.configured(&["--json", "token", "ann"]))).unwrap()
}

#[test]
fn a_copy_accepts_earlier_tokens_and_the_original_accepts_none_of_the_copy() {
    let original = Original::start(&Vec::new());
    let earlier = issue_tokens(original.node());
    let backup = original.back_up().display().to_string();

    let mut shared = original.empty_cluster("shared");
    let report = succeed(shared.add(None).configured(&["restore", &backup, "--to-store"]));
    assert!(report.contains("are live") && report.contains("--pause-outbound"), "{report}");
    shared.add(None);
    shared.nodes.iter_mut().for_each(Node::start);
    shared.nodes.iter_mut().for_each(Node::wait_until_ready);
    for tokens in shared.nodes.iter().map(issue_tokens) {
        assert!(shared.nodes.iter().all(|node| accepts(node, &tokens) && accepts(node, &original.ann)));
        assert!(!accepts(original.node(), &tokens));
    }

    let mut single = original.empty_cluster("single");
    let node = single.add(None);
    use_embedded_store(node);
    succeed(node.configured(&["restore", &backup]));
    let offline = issue_tokens(node);
    node.start_and_wait();
    assert!(accepts(node, &offline) && !accepts(original.node(), &offline));
    let refreshed = call(node.http, &Value::Null, "POST /v1/auth/refresh", json!({ "refresh": earlier["refresh"] }));
    assert!(accepts(node, &refreshed) && !accepts(original.node(), &refreshed), "{refreshed}");
    assert!(accepts(original.node(), &original.ann));
}

#[test]
fn a_paused_copy_holds_its_webhooks_until_any_node_resumes_them() {
    let settings = vec![("HUBBUB_OUTBOUND_ALLOW", "127.0.0.1/32".to_owned()), ("HUBBUB_ENCRYPTION_KEY", MASTER_KEY.to_owned())];
    let original = Original::start(&settings);
    let endpoint = MockCollector::start();
    let webhook = json!({ "url": endpoint.url(), "events": ["message.created"] });
    let created = call(original.node().http, &original.ann, "POST /v1/webhooks", webhook);
    assert!(created["secret"].is_string(), "{created}");
    let backup = original.back_up().display().to_string();

    for (name, node_count) in [("single", 1), ("shared", 2)] {
        let mut copy = original.empty_cluster(name);
        for _ in 0..node_count {
            add_node(&mut copy, &settings);
        }
        let mut restore = vec!["--json", "restore", &backup, "--pause-outbound"];
        if node_count == 1 {
            use_embedded_store(&mut copy.nodes[0]);
        } else {
            restore.push("--to-store");
        }
        let report: Value = serde_json::from_str(&succeed(copy.nodes[0].configured(&restore))).unwrap();
        assert_eq!(report["outbound"], "paused");
        copy.nodes[0].start_and_wait();
        original.post_on(&copy.nodes[0], &format!("held on {name}"));
        copy.nodes[0].kill();
        copy.nodes.iter_mut().for_each(Node::start_and_wait);
        assert!(copy.nodes.iter().all(|node| node.get("/readyz").contains(PAUSE_NOTE)));

        original.post_on(original.node(), "live");
        assert!(endpoint.next().1.contains("\"live\""), "the copy has sent its earlier message");
        succeed(copy.nodes[node_count - 1].configured(&["outbound", "resume"]));
        assert!(endpoint.next().1.contains(&format!("held on {name}")));
        until("all nodes have resumed", || copy.nodes.iter().all(|node| !node.get("/readyz").contains(PAUSE_NOTE)));
    }
}

/// The backup has files, and events that are only in the journal.
fn assert_restore_survives_kills<T>(empty_store: impl Fn(&Path) -> (T, Settings)) {
    let original = Original::start(&Vec::new());
    let room = original.room;
    for number in 0..4 {
        let file = call(original.node().http, &original.ann, &format!("POST /v1/rooms/{room}/files?name={number}.txt"), json!("content"));
        let message = json!({ "text": "", "attachments": [file["attachment"]] });
        let posted = call(original.node().http, &original.ann, &format!("POST /v1/rooms/{room}/messages"), message);
        assert!(posted["seq"].is_u64(), "{posted}");
    }
    original.post_on(original.node(), "last");
    assert_survives_kills(&original.back_up(), &room.to_string(), empty_store);
}

fn store_process(folder: &Path) -> (StoreProcess, Settings) {
    let store = StoreProcess::start(folder);
    let settings = vec![
        ("HUBBUB_STORE_BACKEND", "remote".to_owned()),
        ("HUBBUB_STORE_ADDRESS", store.address.to_string()),
        ("HUBBUB_STORE_SECRET_FILE", store.secret().display().to_string()),
    ];
    (store, settings)
}

#[test]
fn a_killed_restore_into_a_data_directory_is_not_served_until_it_is_repeated() {
    assert_restore_survives_kills(|_| ((), Vec::new()));
}

#[test]
fn a_killed_restore_into_a_store_process_is_not_served_until_it_is_repeated() {
    assert_restore_survives_kills(store_process);
}

#[test]
fn the_destination_is_marked_before_the_backup_is_read_but_not_for_a_wrong_path() {
    let original = Original::start(&Vec::new());
    let backup = original.back_up().display().to_string();
    let folder = original.folder.path();
    let (_store, shared) = store_process(&folder.join("store"));
    for (name, settings) in [("single", Vec::new()), ("shared", shared)] {
        let destination = Destination::new(&folder.join(name), settings);
        let mut restore = destination.restore("-").stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        // More than a pipe holds, so the command has begun to read. Zeros end an archive, and it then waits for the end of its input.
        restore.stdin.as_mut().unwrap().write_all(&vec![0; 4 << 20]).unwrap();
        restore.kill().unwrap();
        restore.wait().unwrap();
        assert!(destination.is_refused(), "{name}");
        succeed(destination.restore(&backup));
        assert!(!destination.is_refused(), "{name}");
        assert!(!destination.restore(&backup).output().unwrap().status.success(), "{name}: a finished restore is overwritten");
    }
    let mistyped = Destination::new(&folder.join("mistyped"), Vec::new());
    assert!(!mistyped.restore(&format!("{backup}-2")).output().unwrap().status.success());
    assert!(!mistyped.is_refused());
}
