//! The commands that write a store: they can be killed at any moment and repeated, and an encrypting one leaves no plaintext.

mod copy;
mod maintenance;
mod plaintext;

use std::path::Path;
use std::process::Command;

use loadtest::client::{Api, Target};
use serde_json::{Value, json};
use store::{Embedded, EmbeddedConfig};
use tempfile::TempDir;
use uuid::Uuid;

use crate::support::cluster::{Node, ProcessCluster, until};
use crate::support::store_process::StoreProcess;

const SECRET: &str = "confidential";
const KEY: &str = "HUBBUB_ENCRYPTION_KEY_FILE";
const DATA_DIR: &str = "HUBBUB_NODE_DATA_DIR";
const FILES_DIR: &str = "HUBBUB_FILES_DIR";

fn open_store(path: &str) -> Embedded {
    Embedded::open(path, EmbeddedConfig { reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() }).unwrap()
}

/// A stopped node with an embedded store in `source`, whose room has one message for each file.
struct Fixture {
    cluster: ProcessCluster,
    folder: TempDir,
    access: String,
    room: String,
    files: Vec<String>,
}

impl Fixture {
    async fn new(files: usize) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut cluster = ProcessCluster::start(folder.path(), 0);
        let node = cluster.add(None);
        for key in ["HUBBUB_STORE_BACKEND", "HUBBUB_STORE_ADDRESS", "HUBBUB_STORE_SECRET_FILE"] {
            node.remove_env(key);
        }
        node.set_env("HUBBUB_LIMITS_USER_EVENTS_BURST", "10000".into());
        node.set_env("HUBBUB_STORE_BALLAST_BYTES", "0".into());
        let mut fixture = Self { cluster, folder, access: String::new(), room: String::new(), files: Vec::new() };
        fixture.set(DATA_DIR, "source");
        fixture.succeed(&["user", "add", "ann"]);
        fixture.room = fixture.json(&["room", "create", "ours", "--owner", "ann"])["room"].as_str().unwrap().to_owned();
        fixture.access = fixture.json(&["token", "ann"])["access"].as_str().unwrap().to_owned();
        fixture.post_files(files).await;
        fixture
    }

    fn node(&mut self) -> &mut Node {
        &mut self.cluster.nodes[0]
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Points a setting at a path in the fixture's directory.
    fn set(&mut self, key: &str, name: &str) {
        let path = self.path(name);
        self.node().set_env(key, path);
    }

    /// Writes a master key to `key<number>`, and returns that name.
    fn write_key(&self, number: u8) -> String {
        let name = format!("key{number}");
        std::fs::write(self.path(&name), data_encoding::BASE64.encode(&[number; 32])).unwrap();
        name
    }

    fn use_key(&mut self, number: u8) {
        let name = self.write_key(number);
        self.set(KEY, &name);
    }

    fn use_store(&mut self, store: &StoreProcess) {
        self.node().set_env("HUBBUB_STORE_BACKEND", "remote".into());
        self.node().set_env("HUBBUB_STORE_ADDRESS", store.address.to_string());
        self.node().set_env("HUBBUB_STORE_SECRET_FILE", store.secret().display().to_string());
    }

    /// Adds the content of one directory to another.
    fn clone_directory(&self, from: &str, to: &str) {
        assert!(Command::new("cp").args(["-aT", &self.path(from), &self.path(to)]).status().unwrap().success());
    }

    fn command(&self, arguments: &[&str]) -> Command {
        self.cluster.nodes[0].configured(arguments)
    }

    /// Returns stdout and stderr.
    fn succeed(&self, arguments: &[&str]) -> (String, String) {
        let output = self.command(arguments).output().unwrap();
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
    }

    fn json(&self, arguments: &[&str]) -> Value {
        serde_json::from_str(&self.succeed(&[&["--json"], arguments].concat()).0).unwrap()
    }

    fn assert_fails(&self, arguments: &[&str], expected: &str) {
        let output = self.command(arguments).output().unwrap();
        assert!(!output.status.success() && String::from_utf8_lossy(&output.stderr).contains(expected), "{arguments:?}: {output:?}");
    }

    fn copy_into(&self, name: &str) -> (String, String) {
        self.succeed(&["store", "copy", "--to", "embedded", "--into", &self.path(name)])
    }

    async fn call(&self, method: &str, path: &str, body: Option<Value>) -> Value {
        let api = Api::signed_in(Target::new(self.cluster.nodes[0].http), &self.access);
        api.call(method.parse().unwrap(), path, body.map(|body| body.to_string().into())).await.unwrap()
    }

    /// Runs the node meanwhile, and kills it, so that its journal is not flushed.
    async fn post_files(&mut self, count: usize) {
        self.node().start_and_wait();
        for _ in 0..count {
            let uploaded = self.call("POST", &format!("/v1/rooms/{}/files?name=note.txt", self.room), Some(json!(SECRET))).await;
            let message = json!({ "text": SECRET, "attachments": [uploaded["attachment"]] });
            self.call("POST", &format!("/v1/rooms/{}/messages", self.room), Some(message)).await;
            self.files.push(uploaded["attachment"]["id"].as_str().unwrap().to_owned());
        }
        self.node().kill();
    }

    /// Starts the node. Returns `false` if it refuses the store for `reason`.
    fn starts(&mut self, reason: &str) -> bool {
        let node = self.node();
        let logged = node.log().len();
        node.start();
        let mut is_ready = false;
        until("the node serves or refuses its store", || {
            is_ready = node.get("/readyz").starts_with("HTTP/1.1 200");
            is_ready || node.log()[logged..].contains(reason)
        });
        if !is_ready {
            assert_eq!(node.wait_for_exit().code(), Some(1));
        }
        is_ready
    }

    /// Asserts that the running node has every message and file, and accepts the first token. Then stops it.
    async fn assert_serves_everything(&mut self) {
        let page = self.call("GET", &format!("/v1/rooms/{}/messages", self.room), None).await.to_string();
        assert!(self.files.iter().all(|file| page.contains(file)), "{page}");
        let check = self.json(&["store", "check-files"]);
        assert_eq!((&check["files"], &check["unencrypted"]), (&json!(self.files.len()), &json!(0)));
        self.node().kill();
    }

    /// The files below a directory that contain the secret.
    fn readable(&self, name: &str) -> Vec<String> {
        let found = Command::new("grep").args(["-rl", SECRET, &self.path(name)]).output().unwrap();
        assert!(found.stderr.is_empty(), "{found:?}");
        String::from_utf8(found.stdout).unwrap().lines().map(str::to_owned).collect()
    }

    /// Opens a clone of a data directory's store, because opening may repair what a kill has left.
    fn inspect(&self, name: &str) -> Option<Embedded> {
        let store = format!("{name}/store");
        let clone = Uuid::now_v7().to_string();
        Path::new(&self.path(&store)).exists().then(|| {
            self.clone_directory(&store, &clone);
            open_store(&self.path(&clone))
        })
    }
}
