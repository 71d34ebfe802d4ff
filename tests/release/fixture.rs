//! Unpacks recorded data and runs this build's node on it.

// The explicit path also works where `tests/cql` includes this file.
#[path = "checks.rs"]
mod checks;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use hyper::Method;
use loadtest::client::Api;
use loadtest::process::{self, Key, LaunchOptions, Process};
use schema::{RoomId, UserId};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tempfile::TempDir;
use uuid::Uuid;

use self::checks::{Check, Replayer, is_subset, totp};

pub const BINARY: &str = env!("CARGO_BIN_EXE_hubbub");
/// The directories in `tests/release`, oldest first.
pub const RELEASES: &[&str] = &["f27fe53", "a2615025", "c6a075ac", "21e59790", "d0518bf8", "de634bc3"];
const PASSWORD: &str = "release fixture password";

#[derive(Deserialize)]
struct Manifest {
    users: BTreeMap<String, UserId>,
    rooms: BTreeMap<String, RoomId>,
    /// A refresh token of the user `ben`, valid for a century.
    refresh: String,
    /// The release's responses to `ben`'s GET requests, by path.
    responses: BTreeMap<String, Value>,
    /// Variables that the data needs, such as its encryption key. The first release has none of the fields from here on.
    #[serde(default)]
    environment: BTreeMap<String, String>,
    #[serde(default)]
    api_keys: BTreeMap<String, String>,
    /// By username.
    #[serde(default)]
    totp_secrets: BTreeMap<String, String>,
    /// Requests to replay in order, by scenario.
    #[serde(default)]
    checks: BTreeMap<String, Vec<Check>>,
}

pub struct Fixture {
    archive: PathBuf,
    directory: TempDir,
    manifest: Manifest,
    /// Configuration for `start`.
    pub keys: Vec<Key<'static>>,
}

impl Fixture {
    /// `name` is that of an archive, such as `embedded`, `backup` or `cql`.
    pub fn unpack(release: &str, name: &str) -> Self {
        let archive = PathBuf::from(format!("tests/release/{release}/{name}.tar.gz"));
        let directory = tempfile::tempdir().unwrap();
        succeed(Command::new("tar").arg("-xzf").arg(&archive).arg("-C").arg(directory.path()));
        let manifest = read_json(&directory.path().join("manifest.json"));
        let mut keys = process::unbounded_keys();
        keys.push(("auth", "refresh_days", "36500".into()));
        Self { archive, directory, manifest, keys }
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

    pub fn environment(&self) -> Vec<(&'static str, String)> {
        self.manifest.environment.iter().map(|(name, value)| (&*name.clone().leak(), value.clone())).collect()
    }

    pub async fn start(&self) -> Process {
        let options = LaunchOptions { environment: self.environment(), ..LaunchOptions::free().unwrap() };
        Process::start_at(Path::new(BINARY), self.directory.path(), &self.keys, options).await.unwrap()
    }

    pub async fn log_in(&self, node: &Process, name: &str) -> Api {
        Api::signed_in(node.target(), &self.access_token(node, name).await)
    }

    async fn access_token(&self, node: &Process, name: &str) -> String {
        let code = self.manifest.totp_secrets.get(name).map(|secret| totp(secret));
        let body = json!({ "name": name, "password": PASSWORD, "device": Uuid::now_v7().to_string(), "code": code }).to_string();
        let tokens: Value = Api::anonymous(node.target()).call(Method::POST, "/v1/auth/login", Some(body.into())).await.unwrap();
        assert_eq!(tokens["user"], json!(self.user(name)));
        tokens["access"].as_str().unwrap().to_owned()
    }

    /// Replays the requests of a scenario, which must exist.
    pub async fn replay(&self, node: &Process, scenario: &str) {
        let (replayer, mut bearers) = (Replayer::new(node), self.manifest.api_keys.clone());
        for check in &self.manifest.checks[scenario] {
            if let Some(user) = check.caller.as_ref().filter(|caller| !bearers.contains_key(caller.as_str())) {
                let access = self.access_token(node, user).await;
                bearers.insert(user.clone(), access);
            }
            // The accused does not see who reported them, so another moderator reads such a report.
            let is_accused = check.caller.as_ref().and_then(|name| self.manifest.users.get(name)).is_some_and(|user| check.accuses(*user));
            let caller = if is_accused { Some("api-key") } else { check.caller.as_deref() };
            let bearer = caller.map(|caller| bearers[caller].as_str());
            if let Err(error) = replayer.replay(check, bearer).await {
                panic!("{}: {error}\n{}", self.archive.display(), node.log_tail());
            }
        }
    }

    /// Checks that logins and all recorded responses are intact, and that new messages continue each room and survive a crash.
    pub async fn verify(&self) {
        let mut node = self.start().await;
        let tokens = Api::anonymous(node.target()).refresh(&self.manifest.refresh).await.unwrap();
        if self.archive.to_string_lossy().ends_with("backup.tar.gz") {
            Replayer::new(&node).send_held_message(&tokens.access).await;
        }
        let ben = Api::signed_in(node.target(), &tokens.access);
        for (path, recorded) in &self.manifest.responses {
            let current: Value = ben.call(Method::GET, path, None).await.unwrap_or_else(|error| panic!("{path}: {error}\n{}", self.log()));
            assert!(is_subset(recorded, &current), "{}: {path}\nrecorded: {recorded}\ncurrent:  {current}", self.archive.display());
        }
        if !self.manifest.checks.is_empty() {
            self.replay(&node, "features").await;
        }
        for name in self.manifest.totp_secrets.keys() {
            self.log_in(&node, name).await;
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
        node.restart().await.unwrap();
        for (room, head) in heads {
            let page: Value = ben.call(Method::GET, &format!("/v1/rooms/{room}/messages?after={head}"), None).await.unwrap();
            assert_eq!(page["events"][0]["body"]["message"]["text"], "after the upgrade");
        }
    }
}

pub fn read_json<T: DeserializeOwned>(path: &Path) -> T {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Runs a command that must succeed and returns its stdout.
pub fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}
