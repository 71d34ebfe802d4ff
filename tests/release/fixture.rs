//! Unpacks recorded data and runs this build's node on it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use hyper::Method;
use loadtest::client::Api;
use loadtest::process::{self, Key, Process};
use schema::{DeviceId, RoomId, UserId};
use serde::Deserialize;
use serde_json::Value;
use tempfile::TempDir;
use uuid::Uuid;

pub const BINARY: &str = env!("CARGO_BIN_EXE_hubbub");
pub const RECORDED: &str = "tests/release/f27fe53";
const PASSWORD: &str = "release fixture password";

#[derive(Deserialize)]
struct Manifest {
    users: BTreeMap<String, UserId>,
    rooms: BTreeMap<String, RoomId>,
    /// A refresh token of the user `ben`, valid for a century.
    refresh: String,
    /// The release's responses to `ben`'s GET requests, by path.
    responses: BTreeMap<String, Value>,
}

pub struct Fixture {
    directory: TempDir,
    manifest: Manifest,
    /// Configuration for `start`.
    pub keys: Vec<Key<'static>>,
}

impl Fixture {
    /// `name` is `embedded`, `backup` or `cql`.
    pub fn unpack(name: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        succeed(Command::new("tar").arg("-xzf").arg(format!("{RECORDED}/{name}.tar.gz")).arg("-C").arg(directory.path()));
        let manifest = serde_json::from_slice(&std::fs::read(directory.path().join("manifest.json")).unwrap()).unwrap();
        let mut keys = process::unbounded_keys();
        keys.push(("auth", "refresh_days", "36500".into()));
        Self { directory, manifest, keys }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }
    pub fn room(&self, name: &str) -> RoomId {
        self.manifest.rooms[name]
    }
    pub fn user(&self, name: &str) -> UserId {
        self.manifest.users[name]
    }
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap()
    }

    pub async fn start(&self) -> Process {
        Process::start(Path::new(BINARY), self.directory.path(), &self.keys, None).await.unwrap()
    }

    pub async fn log_in(&self, node: &Process, name: &str) -> Api {
        let tokens = Api::nobody(node.target()).log_in(name, PASSWORD, DeviceId(Uuid::now_v7())).await.unwrap();
        assert_eq!(tokens.user, self.user(name));
        Api::signed_in(node.target(), &tokens.access)
    }

    /// Checks that logins and all recorded responses are intact, and that new messages continue each room and survive a crash.
    pub async fn verify(&self) {
        let mut node = self.start().await;
        let tokens = Api::nobody(node.target()).refresh(&self.manifest.refresh).await.unwrap();
        let ben = Api::signed_in(node.target(), &tokens.access);
        for (path, recorded) in &self.manifest.responses {
            let current: Value = ben.call(Method::GET, path, None).await.unwrap_or_else(|error| panic!("{path}: {error}\n{}", self.log()));
            assert!(is_subset(recorded, &current), "{path}\nrecorded: {recorded}\ncurrent:  {current}");
        }
        let ada = self.log_in(&node, "ada").await;
        let mut heads = Vec::new();
        for room in ["general", "group", "direct"].map(|name| self.room(name)) {
            let path = format!("/v1/rooms/{room}/messages");
            let head = self.manifest.responses[&path]["head"].as_u64().unwrap();
            let posted: Value = ada.call(Method::POST, &path, Some(r#"{"text":"after the upgrade"}"#.into())).await.unwrap();
            assert_eq!(posted["seq"], head + 1);
            heads.push((room, head));
        }
        node.kill().unwrap();
        node.start_again().await.unwrap();
        for (room, head) in heads {
            let page: Value = ben.call(Method::GET, &format!("/v1/rooms/{room}/messages?after={head}"), None).await.unwrap();
            assert_eq!(page["events"][0]["body"]["message"]["text"], "after the upgrade");
        }
    }
}

/// Runs a command that must succeed and returns its stdout.
pub fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Objects may gain fields. Everything else must be equal.
fn is_subset(old: &Value, new: &Value) -> bool {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => old.iter().all(|(key, old)| new.get(key).is_some_and(|new| is_subset(old, new))),
        (Value::Array(old), Value::Array(new)) => old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_subset(old, new)),
        _ => old == new,
    }
}
