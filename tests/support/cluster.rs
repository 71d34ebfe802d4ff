//! Runs a cluster's nodes and one store process as child processes, whose exit status and logs a test can inspect.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::time::Duration;

use loadtest::canary::Log;
use loadtest::process::{free_address, last_lines};
use rustix::process::{Pid, Signal, kill_process};

use super::store_process::{BINARY, StoreProcess};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Kills the process when dropped.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub struct Node {
    pub http: SocketAddr,
    admin: SocketAddr,
    folder: PathBuf,
    envs: BTreeMap<String, String>,
    child: Option<KillOnDrop>,
    log: Log,
}

/// Polls until `condition` holds. The limit only ends a test that would hang; it is not a timing assertion.
pub fn until(what: &str, mut condition: impl FnMut() -> bool) {
    for _ in 0..6_000 {
        if condition() {
            return;
        }
        std::thread::sleep(POLL_INTERVAL); // poll
    }
    panic!("timed out waiting until: {what}");
}

impl Node {
    pub fn start(&mut self) {
        let mut command = Command::new(BINARY);
        command.arg("serve").envs(&self.envs).stdin(Stdio::null());
        self.log.capture(&mut command).unwrap();
        self.child = Some(KillOnDrop(command.spawn().unwrap()));
    }

    pub fn start_and_wait(&mut self) {
        self.start();
        self.wait_until_ready();
    }

    pub fn wait_until_ready(&mut self) {
        until("the node is ready", || {
            assert!(self.child.as_mut().unwrap().0.try_wait().unwrap().is_none(), "the node exited:\n{}", self.log());
            self.get("/readyz").starts_with("HTTP/1.1 200")
        });
    }

    /// Sets an environment variable, which applies from the next start.
    pub fn set_env(&mut self, key: &str, value: String) {
        self.envs.insert(key.to_owned(), value);
    }

    pub fn remove_env(&mut self, key: &str) {
        self.envs.remove(key);
    }

    /// Returns the address that other nodes connect to.
    pub fn cluster_address(&self) -> SocketAddr {
        self.envs["HUBBUB_CLUSTER_LISTEN"].parse().unwrap()
    }

    /// The code of the newest set-up link in the log. A sign-up that passes it as `invite` becomes the administrator.
    pub fn setup_code(&self) -> serde_json::Value {
        let mut code = None;
        until("the node logs a set-up link", || {
            code = self.log().rsplit_once("/signup#").and_then(|(_, rest)| Some(rest.split_once('"')?.0.to_owned()));
            code.is_some()
        });
        code.into()
    }

    pub fn kill(&mut self) {
        self.child = None;
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child.as_ref().unwrap().0), signal).unwrap();
    }

    /// Waits for the process to exit on its own.
    pub fn wait_for_exit(&mut self) -> ExitStatus {
        let mut status = None;
        until("the node exits", || {
            status = self.child.as_mut().unwrap().0.try_wait().unwrap();
            status.is_some()
        });
        status.unwrap()
    }

    /// Returns the admin port's complete response, or an empty string if there is none.
    pub fn get(&self, path: &str) -> String {
        let mut response = String::new();
        let Ok(mut stream) = TcpStream::connect(self.admin) else { return response };
        stream.set_read_timeout(Some(Duration::from_secs(2))).unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n");
        let _ = stream.write_all(request.as_bytes()).and_then(|()| stream.read_to_string(&mut response));
        response
    }

    pub fn command(&self, arguments: &[&str]) -> Output {
        Command::new(BINARY).args(arguments).env("HUBBUB_NODE_DATA_DIR", self.folder.join("data")).output().unwrap()
    }

    /// Like `command`, with all of the node's settings.
    pub fn configured_command(&self, arguments: &[&str]) -> Output {
        self.configured(arguments).output().unwrap()
    }

    /// A command with all of the node's settings, for the caller to run.
    pub fn configured(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(BINARY);
        command.args(arguments).envs(&self.envs);
        command
    }

    pub fn status(&self) -> serde_json::Value {
        let output = self.command(&["--json", "cluster", "status"]);
        serde_json::from_slice(&output.stdout).map_or(serde_json::Value::Null, |mut json: serde_json::Value| json["status"].take())
    }

    /// Returns the node's ID in the cluster.
    pub fn id(&self) -> u64 {
        self.status()["node"].as_u64().unwrap_or_else(|| panic!("{:?}", self.command(&["--json", "cluster", "status"])))
    }

    /// Returns the status and slot count of node `id` as this node sees them, or `None` if it knows no such node.
    pub fn view_of(&self, id: u64) -> Option<(String, u64)> {
        let status = self.status();
        let entry = status["nodes"].as_array()?.iter().find(|entry| entry["node"] == id)?;
        Some((entry["status"].as_str()?.to_owned(), entry["slots"].as_u64()?))
    }

    pub fn voter_count(&self) -> usize {
        let status = self.status();
        status["nodes"].as_array().map_or(0, |nodes| nodes.iter().filter(|entry| entry["votes"] == true).count())
    }

    pub fn log(&self) -> String {
        self.log.text()
    }
}

/// The field order stops the nodes before the store.
pub struct ProcessCluster {
    pub nodes: Vec<Node>,
    pub store: StoreProcess,
    folder: PathBuf,
}

impl ProcessCluster {
    /// Returns once all nodes are serving and vote.
    pub fn start(folder: &Path, count: usize) -> Self {
        Self::start_with(folder, count, |_| {})
    }

    /// Like `start`, and lets `configure` change each node before it starts.
    pub fn start_with(folder: &Path, count: usize, configure: impl Fn(&mut Node)) -> Self {
        let mut cluster = Self { nodes: Vec::new(), store: StoreProcess::start(&folder.join("store")), folder: folder.to_owned() };
        for _ in 0..count {
            let node = cluster.add(cluster.nodes.first().map(token));
            configure(node);
            node.start_and_wait();
        }
        until("all nodes vote", || cluster.nodes.first().is_none_or(|node| node.voter_count() == count));
        cluster
    }

    /// After `start`, slots are still moving to the newer nodes. Returns once every node sees the final placement.
    pub fn wait_until_balanced(&self) {
        for node in &self.nodes {
            until("the slots are balanced", || {
                let status = node.status();
                let shares: Vec<u64> =
                    status["nodes"].as_array().into_iter().flatten().filter_map(|entry| entry["slots"].as_u64()).collect();
                let is_even = shares.iter().all(|share| shares.iter().all(|other| share.abs_diff(*other) <= 1));
                status["moving"] == 0 && shares.len() == self.nodes.len() && is_even
            });
        }
    }

    pub fn log_tails(&self) -> String {
        self.nodes.iter().enumerate().map(|(n, node)| format!("node {n}:\n{}\n", last_lines(&node.log()))).collect()
    }

    /// Adds a node without starting it.
    pub fn add(&mut self, token: Option<String>) -> &mut Node {
        let folder = self.folder.join(self.nodes.len().to_string());
        std::fs::create_dir_all(&folder).unwrap();
        let (http, admin, listen) = (free_address().unwrap(), free_address().unwrap(), free_address().unwrap());
        let envs = [
            ("HUBBUB_NODE_DATA_DIR", folder.join("data").display().to_string()),
            ("HUBBUB_AUTH_SIGNUP", "open".into()),
            ("HUBBUB_NODE_DRAIN_MS", "200".into()),
            ("HUBBUB_LISTEN_HTTP", http.to_string()),
            ("HUBBUB_LISTEN_ADMIN", admin.to_string()),
            ("HUBBUB_CLUSTER_LISTEN", listen.to_string()),
            ("HUBBUB_CLUSTER_SLOTS", "256".into()),
            ("HUBBUB_CLUSTER_TOKEN", token.unwrap_or_default()),
            ("HUBBUB_STORE_BACKEND", "remote".into()),
            ("HUBBUB_STORE_ADDRESS", self.store.address.to_string()),
            ("HUBBUB_STORE_SECRET_FILE", self.store.secret().display().to_string()),
        ];
        let (envs, log) = (envs.map(|(key, value)| (key.to_owned(), value)).into(), Log::open(&folder).unwrap());
        self.nodes.push(Node { http, admin, folder, envs, child: None, log });
        self.nodes.last_mut().unwrap()
    }
}

pub fn token(node: &Node) -> String {
    let output = node.command(&["cluster", "token"]);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}
