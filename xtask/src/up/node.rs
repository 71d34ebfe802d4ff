//! A node: its command, its ports, and when it answers.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use anyhow::{Context, Result};

use super::home::Home;
use super::store::Store;
use crate::child::{Came, Child};
use crate::redis::Redis;
use crate::{client, ports};

/// Nobody else's clients have to find another node here.
const DRAIN_MS: &str = "500";
const CONNECT_WITHIN: Duration = Duration::from_millis(100);

/// What a node is to the others.
pub enum Is<'a> {
    /// It has the data itself.
    Alone,
    /// `nodes`: where browsers reach them all.
    OnStore { store: &'a Store, number: u16, nodes: &'a [String] },
}

pub struct Node {
    pub child: Child,
    port: u16,
    /// For its metrics.
    pub admin: u16,
}

/// What every node is started with.
pub struct Start<'a> {
    pub program: &'a Path,
    pub home: &'a Home,
    pub port: u16,
    pub admin: u16,
    pub redis: Option<&'a Redis>,
    /// With room for the demo's people to say all their lines at once.
    pub first: bool,
}

/// Where a browser reaches the node of this port.
pub fn address(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

impl Node {
    pub fn start(start: &Start, is: &Is) -> Result<Self> {
        let Start { program, home, port, admin, redis, first } = *start;
        let mut command = Command::new(program);
        command
            .arg("serve")
            .env("HUBBUB_NODE_WEB_DIR", client::BUILT)
            .env("HUBBUB_NODE_DRAIN_MS", DRAIN_MS)
            .env("HUBBUB_LISTEN_HTTP", format!("127.0.0.1:{port}"))
            .env("HUBBUB_LISTEN_ADMIN", format!("127.0.0.1:{admin}"));
        if first {
            command.env("HUBBUB_LIMITS_USER_EVENTS_BURST", "1000");
        }
        if let Some(redis) = redis {
            command.env("HUBBUB_REDIS_URL", redis.url());
        }
        let Is::OnStore { store, number, nodes } = is else {
            command.env("HUBBUB_NODE_DATA_DIR", home.data());
            return Ok(Self { child: Child::start("the node", command, &home.path().join("node.log"))?, port, admin });
        };
        let folder = home.node(*number);
        std::fs::create_dir_all(&folder)?;
        command.env("HUBBUB_NODE_DATA_DIR", data(&folder)).env("HUBBUB_CLUSTER_LISTEN", cluster_address(&folder, port)?);
        command.env("HUBBUB_FILES_DIR", home.data().join("files"));
        command.env("HUBBUB_EDGE_NODES", nodes.join(","));
        // Who looks at it wants to see at once how long messages take between nodes.
        command.env("HUBBUB_CANARY_EVERY_MS", "1000");
        store.tell(&mut command);
        Ok(Self { child: Child::start(format!("node {number}"), command, &folder.join("log"))?, port, admin })
    }

    pub fn address(&self) -> String {
        address(self.port)
    }

    /// Waits until the page answers.
    pub fn wait_ready(&mut self, stop: &mpsc::Receiver<()>) -> Result<Came> {
        let port = self.port;
        self.child.wait_ready(stop, || answers(port))
    }

    /// From now on it is called what its group calls it, as `hubbub cluster status` does.
    pub fn name_as_in_group(&mut self, program: &Path, folder: &Path) -> Result<()> {
        self.child.rename(format!("node {}", number(program, folder)?));
        Ok(())
    }
}

/// What a person types to hear of the group from the node that runs in this folder.
pub fn status_command(program: &Path, folder: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    let short = |path: &Path| path.strip_prefix(&here).unwrap_or(path).display().to_string();
    format!("HUBBUB_NODE_DATA_DIR={} {} cluster status", short(&data(folder)), short(program))
}

/// The group's number of the node that runs in this folder.
pub fn number(program: &Path, folder: &Path) -> Result<u64> {
    let asked = Command::new(program).args(["--json", "cluster", "status"]).env("HUBBUB_NODE_DATA_DIR", data(folder)).output()?;
    let told: serde_json::Value = serde_json::from_slice(&asked.stdout)
        .with_context(|| format!("cannot read the node ID: {}", String::from_utf8_lossy(&asked.stderr).trim()))?;
    told.pointer("/status/node").or(told.get("node")).and_then(serde_json::Value::as_u64).context("cannot read the node ID")
}

fn data(folder: &Path) -> PathBuf {
    folder.join("data")
}

/// Where others reach this node: the same at every start, since they know it by it.
fn cluster_address(folder: &Path, port: u16) -> Result<String> {
    let kept = ports::kept(&folder.join("cluster-port"), port, ports::is_free)?;
    Ok(format!("127.0.0.1:{kept}"))
}

/// Whether the page is there.
pub fn answers(port: u16) -> bool {
    let address = SocketAddr::from(([127, 0, 0, 1], port));
    let Ok(mut stream) = TcpStream::connect_timeout(&address, CONNECT_WITHIN) else { return false };
    let _ = stream.set_read_timeout(Some(Duration::from_secs(5)));
    let mut answer = [0; 12];
    let asked = stream.write_all(b"GET / HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n");
    asked.is_ok() && stream.read_exact(&mut answer).is_ok() && answer.ends_with(b"200")
}
