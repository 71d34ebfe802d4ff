//! Starts a demo node and checks its readiness.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::home::Home;
use super::store::Store;
use crate::child::{Child, Startup};
use crate::redis::Redis;
use crate::{client, ports};

/// The drain can be short, because no outside clients need to find another node.
const DRAIN_MS: &str = "500";
const CONNECT_TIMEOUT: Duration = Duration::from_millis(100);

/// Whether a node runs alone or in a cluster.
pub enum Mode<'a> {
    /// The node uses the embedded store.
    Standalone,
    /// `nodes` are the browser URLs of all nodes.
    Clustered { store: &'a Store, number: u16, nodes: &'a [String] },
}

pub struct Node {
    pub child: Child,
    port: u16,
    /// The admin port, which serves the metrics.
    pub admin: u16,
    data: PathBuf,
}

/// The settings that every node is started with.
pub struct NodeConfig<'a> {
    pub program: &'a Path,
    pub home: &'a Home,
    pub port: u16,
    pub admin: u16,
    pub redis: Option<&'a Redis>,
    /// Raises the burst limit, so that the demo's messages can be posted at once.
    pub is_first_start: bool,
}

/// Returns the browser URL of the node on this port.
pub fn address(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

impl Node {
    pub fn start(config: &NodeConfig, mode: &Mode) -> Result<Self> {
        let NodeConfig { program, home, port, admin, redis, is_first_start } = *config;
        let mut command = Command::new(program);
        command
            .arg("serve")
            .env("HUBBUB_NODE_WEB_DIR", client::DIST_DIR)
            // The demo's users and those of `hubbub-bench quick` sign up. The node listens only on loopback.
            .env("HUBBUB_AUTH_SIGNUP", "open")
            .env("HUBBUB_NODE_DRAIN_MS", DRAIN_MS)
            .env("HUBBUB_LISTEN_HTTP", format!("127.0.0.1:{port}"))
            .env("HUBBUB_LISTEN_ADMIN", format!("127.0.0.1:{admin}"));
        if !cfg!(target_os = "linux") {
            // Other systems have one loopback address, which all users of `hubbub-bench` then share.
            command.env("HUBBUB_AUTH_SIGNUPS_PER_ADDRESS_BURST", "100000");
            command.env("HUBBUB_LIMITS_CONNECTIONS_PER_ADDRESS_MAX", "10000");
            command.env("HUBBUB_LIMITS_UNAUTHENTICATED_PER_ADDRESS_MAX", "10000");
        }
        if is_first_start {
            command.env("HUBBUB_LIMITS_USER_EVENTS_BURST", "1000");
        }
        if let Some(redis) = redis {
            command.env("HUBBUB_REDIS_URL", redis.url());
        }
        let Mode::Clustered { store, number, nodes } = mode else {
            command.env("HUBBUB_NODE_DATA_DIR", home.data());
            return Ok(Self { child: Child::start("the node", command, &home.path().join("node.log"))?, port, admin, data: home.data() });
        };
        let folder = home.node(*number);
        std::fs::create_dir_all(&folder)?;
        command.env("HUBBUB_NODE_DATA_DIR", data(&folder)).env("HUBBUB_CLUSTER_LISTEN", cluster_address(&folder, port)?);
        command.env("HUBBUB_CLUSTER_SLOTS", "256");
        command.env("HUBBUB_FILES_DIR", home.data().join("files"));
        command.env("HUBBUB_EDGE_NODES", nodes.join(","));
        // Frequent canaries make the latency between nodes visible at once.
        command.env("HUBBUB_CANARY_EVERY_MS", "1000");
        store.configure(&mut command);
        Ok(Self { child: Child::start(format!("node {number}"), command, &folder.join("log"))?, port, admin, data: data(&folder) })
    }

    pub fn address(&self) -> String {
        address(self.port)
    }

    /// Waits until the node serves the web client.
    pub fn wait_ready(&mut self, stop: &mpsc::Receiver<()>) -> Result<Startup> {
        let port = self.port;
        self.child.wait_ready(stop, || is_serving(port))
    }

    /// Makes the user an administrator.
    pub fn promote(&self, program: &Path, name: &str) -> Result<()> {
        let output = Command::new(program).args(["user", "promote", name]).env("HUBBUB_NODE_DATA_DIR", &self.data).output()?;
        ensure!(output.status.success(), "cannot make {name} an administrator: {}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(())
    }

    /// Renames the child after its cluster ID, as `hubbub cluster status` shows it.
    pub fn use_cluster_name(&mut self, program: &Path, folder: &Path) -> Result<()> {
        self.child.rename(format!("node {}", node_id(program, folder)?));
        Ok(())
    }
}

/// Returns the shell command that shows the cluster status of the node in this directory.
pub fn status_command(program: &Path, folder: &Path) -> String {
    let current_dir = std::env::current_dir().unwrap_or_default();
    let short = |path: &Path| path.strip_prefix(&current_dir).unwrap_or(path).display().to_string();
    format!("HUBBUB_NODE_DATA_DIR={} {} cluster status", short(&data(folder)), short(program))
}

/// Returns the cluster ID of the node that runs in this directory.
pub fn node_id(program: &Path, folder: &Path) -> Result<u64> {
    let output = Command::new(program).args(["--json", "cluster", "status"]).env("HUBBUB_NODE_DATA_DIR", data(folder)).output()?;
    let status: serde_json::Value = serde_json::from_slice(&output.stdout)
        .with_context(|| format!("cannot read the node ID: {}", String::from_utf8_lossy(&output.stderr).trim()))?;
    status.pointer("/status/node").or(status.get("node")).and_then(serde_json::Value::as_u64).context("cannot read the node ID")
}

fn data(folder: &Path) -> PathBuf {
    folder.join("data")
}

/// The address must be the same at every start, because other nodes identify this node by it.
fn cluster_address(folder: &Path, port: u16) -> Result<String> {
    let cluster_port = ports::persistent(&folder.join("cluster-port"), port, ports::is_free)?;
    Ok(format!("127.0.0.1:{cluster_port}"))
}

/// Whether `GET /` returns 200.
pub fn is_serving(port: u16) -> bool {
    let address = SocketAddr::from(([127, 0, 0, 1], port));
    let Ok(mut stream) = TcpStream::connect_timeout(&address, CONNECT_TIMEOUT) else { return false };
    let _ = stream.set_read_timeout(Some(Duration::from_secs(5)));
    let mut response = [0; 12];
    let written = stream.write_all(b"GET / HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n");
    written.is_ok() && stream.read_exact(&mut response).is_ok() && response.ends_with(b"200")
}
