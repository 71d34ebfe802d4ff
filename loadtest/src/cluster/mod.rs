//! Runs a cluster as local processes on a store process or a database, monitors it and injects faults. The nodes use loopback, or one
//! network namespace each so that packets between them can be dropped.

mod cpu;
mod database;
pub mod defect;
mod fault;
pub mod net;
mod relay;
mod status;
mod store;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tokio::sync::OwnedMutexGuard;

pub(crate) use cpu::CpuSnapshot;
pub use database::Database;
pub(crate) use net::Net;
pub use status::Status;

use crate::process::{self, Key, LaunchOptions, Process};
use crate::run::MonitoredNode;
use relay::Relay;
use store::Store;

/// How long a cluster may take to become healthy.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A node's port for its peers, in a private network.
const PEER_PORT: u16 = 7000;
/// Up to this size, a cluster gets the 256 slots that the manual recommends for it.
const SMALL_CLUSTER_NODES_MAX: usize = 20;

#[derive(Clone, Debug, Default)]
pub struct ClusterSpec {
    pub nodes: usize,
    /// The number of nodes that may join later.
    pub spare: usize,
    /// Whether each process runs in its own network namespace.
    pub net: bool,
    /// Whether the nodes' clocks can be shifted with libfaketime.
    pub clocks: bool,
    /// Configuration for every node, as `(section, key, value)`.
    pub keys: Vec<(String, String, String)>,
    /// The CPUs that the nodes and the store process are pinned to. With `None` they inherit the caller's affinity.
    pub cpus: Option<Vec<usize>>,
    /// The database to use instead of a store process, if one is configured.
    pub database: Database,
}

impl ClusterSpec {
    pub(crate) fn new(nodes: usize, keys: &[Key<'_>]) -> Self {
        let keys = keys.iter().map(|(section, key, value)| ((*section).to_owned(), (*key).to_owned(), value.clone())).collect();
        Self { nodes, keys, ..Self::default() }
    }
}

#[derive(Clone)]
struct Member {
    handle: MonitoredNode,
    /// The node's host number in the network, which follows the start order.
    host: usize,
    /// The `host:port` on which other nodes reach it.
    address: String,
}

pub struct LocalCluster {
    binary: PathBuf,
    folder: PathBuf,
    spec: ClusterSpec,
    /// The nodes must not move clients to balance their connections.
    pins_clients: bool,
    /// The worker threads of each node's runtime, instead of one per core.
    node_threads: Option<u64>,
    members: Mutex<Vec<Member>>,
    store: tokio::sync::Mutex<Store>,
    /// Empty unless a private network reaches a database.
    relays: Vec<Relay>,
    // Declared last, so that it is dropped after the processes that run in it.
    net: Option<Net>,
}

impl LocalCluster {
    /// Starts the cluster and waits until every node serves. The first node founds it, and the others join. With `spec.net`, the calling
    /// thread and the threads that it spawns afterwards move into the cluster's network.
    pub async fn start(binary: &Path, folder: &Path, spec: ClusterSpec) -> Result<Self> {
        Self::launch(binary, folder, spec, false, None).await
    }

    /// Like [`Self::start`], for a measurement that chooses each client's node.
    pub(crate) async fn start_pinned(binary: &Path, folder: &Path, spec: ClusterSpec) -> Result<Self> {
        Self::launch(binary, folder, spec, true, None).await
    }

    pub(crate) async fn launch(
        binary: &Path,
        folder: &Path,
        spec: ClusterSpec,
        pins_clients: bool,
        node_threads: Option<u64>,
    ) -> Result<Self> {
        let net = if spec.net { Some(Net::create(1 + spec.nodes + spec.spare)?) } else { None };
        let mut relays = Vec::new();
        if let Some(net) = &net {
            for point in &spec.database.contact_points {
                relays.extend(Relay::start_everywhere(net, point)?);
            }
            net.enter()?;
        }
        let at = |port| SocketAddr::from((Net::address(STORE_HOST), port));
        let (address, admin, prefix) = match &net {
            Some(net) => (at(7700), at(9190), net.exec_prefix(STORE_HOST)),
            None => (process::free_address()?, process::free_address()?, Vec::new()),
        };
        // The cache belongs to the store process, which has no configuration file.
        let cache = spec.keys.iter().filter(|(section, key, _)| section == "store" && key == "cache_bytes");
        let environment = cache.map(|(_, _, bytes)| ("HUBBUB_STORE_CACHE_BYTES", bytes.replace('_', ""))).collect();
        let launch = LaunchOptions { http: address, admin, cpus: spec.cpus.clone(), command_prefix: prefix, environment };
        let store = Store::start(binary, &folder.join("store"), launch, &spec.database).await?;
        let binary = binary.to_owned();
        let folder = folder.to_owned();
        let store = tokio::sync::Mutex::new(store);
        let cluster = Self { binary, folder, spec, pins_clients, node_threads, members: Mutex::default(), store, relays, net };
        for _ in 0..cluster.spec.nodes {
            cluster.add_node().await?;
        }
        cluster.wait_until_settled().await?;
        Ok(cluster)
    }

    pub(crate) fn has_net(&self) -> bool {
        self.net.is_some()
    }

    fn members(&self) -> Vec<Member> {
        self.members.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn nodes(&self) -> Vec<MonitoredNode> {
        self.members().into_iter().map(|member| member.handle).collect()
    }

    /// Locks every node's process, which keeps faults away while the guards are held.
    pub(crate) async fn lock_nodes(&self) -> Result<Vec<OwnedMutexGuard<Process>>> {
        let mut guards = Vec::new();
        for node in self.nodes() {
            guards.push(node.process().await?);
        }
        Ok(guards)
    }

    /// Returns the addresses that clients connect to.
    pub async fn addresses(&self) -> Result<Vec<SocketAddr>> {
        MonitoredNode::read_each(&self.nodes(), |node| node.target().node).await
    }

    /// Starts another node and waits until it serves.
    pub async fn add_node(&self) -> Result<()> {
        self.add_node_at(None).await
    }

    /// Like [`Self::add_node`]. `http` replaces the address on which the node would accept clients.
    pub(crate) async fn add_node_at(&self, http: Option<SocketAddr>) -> Result<()> {
        let token = match self.members().first() {
            Some(first) => Some(self.join_token(first).await?),
            None => None,
        };
        let member = self.start_node(self.next_host(), token, http).await?;
        self.members.lock().unwrap_or_else(PoisonError::into_inner).push(member);
        Ok(())
    }

    fn next_host(&self) -> usize {
        self.members().iter().map(|member| member.host).max().unwrap_or(STORE_HOST) + 1
    }

    async fn start_node(&self, host: usize, token: Option<String>, http: Option<SocketAddr>) -> Result<Member> {
        let (mut launch, address) = self.launch_options(host)?;
        launch.http = http.unwrap_or(launch.http);
        let mut keys: Vec<Key<'_>> = self.spec.keys.iter().map(|(section, key, value)| (&**section, &**key, value.clone())).collect();
        let has_tls = keys.iter().any(|(section, key, _)| *section == "listen" && *key == "tls_cert");
        // A variable rather than a key, which earlier releases would reject.
        let origin = format!("{}://{}", if has_tls { "https" } else { "http" }, launch.http);
        launch.environment.push(("HUBBUB_CLUSTER_CLIENT_ORIGIN", origin));
        keys.extend(self.store.lock().await.keys.clone());
        keys.push(("cluster", "listen", format!("\"{address}\"")));
        if let Some(token) = token {
            keys.push(("cluster", "token", format!("\"{token}\"")));
        }
        let started = Process::start_at(&self.binary, &self.folder.join(host.to_string()), &keys, launch).await?;
        Ok(Member { handle: MonitoredNode::started(started).await, host, address: address.to_string() })
    }

    fn launch_options(&self, host: usize) -> Result<(LaunchOptions, SocketAddr)> {
        let mut launch = LaunchOptions { cpus: self.spec.cpus.clone(), ..LaunchOptions::free()? };
        let mut listen = process::free_address()?;
        if let Some(net) = &self.net {
            let at = |port| SocketAddr::from((Net::address(host), port));
            (launch.http, launch.admin, listen) = (at(8080), at(9090), at(PEER_PORT));
            launch.command_prefix = net.exec_prefix(host);
            launch.command_prefix.extend(defect::IGNORE_SIGXFSZ.map(str::to_owned));
        }
        if self.spec.clocks {
            let folder = self.folder.join(host.to_string());
            std::fs::create_dir_all(&folder)?;
            launch.environment = fault::faketime_environment(&folder)?;
        }
        if self.pins_clients {
            // Earlier releases ignore an unknown variable, but reject an unknown key in the file.
            launch.environment.push(("HUBBUB_CLUSTER_BALANCE_CONNECTIONS", "false".into()));
        }
        launch.environment.extend(self.node_threads.map(|threads| ("TOKIO_WORKER_THREADS", threads.to_string())));
        let chooses_slots = self.spec.keys.iter().any(|(section, key, _)| section == "cluster" && key == "slots");
        if self.spec.nodes + self.spec.spare <= SMALL_CLUSTER_NODES_MAX && !chooses_slots {
            launch.environment.push(("HUBBUB_CLUSTER_SLOTS", "256".into()));
        }
        Ok((launch, listen))
    }

    async fn join_token(&self, member: &Member) -> Result<String> {
        let command = member.handle.process().await?.command(&["cluster", "token"]);
        process::output(command).await.context("cannot create a join token")
    }

    /// Returns the cluster status as one node reports it, or `None` if it does not respond.
    async fn status(&self, member: &Member) -> Result<Option<Status>> {
        let command = member.handle.process().await?.command(&["--json", "cluster", "status"]);
        let output = tokio::process::Command::from(command).kill_on_drop(true).output();
        let Ok(output) = tokio::time::timeout(Duration::from_secs(5), output).await else { return Ok(None) };
        Ok(serde_json::from_slice::<status::StatusOutput>(&output?.stdout).ok().map(|parsed| parsed.status))
    }

    /// Waits until every node is ready and reports that all nodes are active, have their slots, and no slot is moving.
    pub async fn wait_until_settled(&self) -> Result<()> {
        let started = Instant::now();
        let members = self.members();
        for member in &members {
            loop {
                let is_ready = member.handle.process().await?.is_ready().await;
                let status = if is_ready { self.status(member).await? } else { None };
                if status.as_ref().is_some_and(|status| status.is_settled(members.len())) {
                    break;
                }
                ensure!(
                    started.elapsed() < SETTLE_TIMEOUT,
                    "the cluster did not recover within {} s: node {} reports {status:?}\n{}",
                    SETTLE_TIMEOUT.as_secs(),
                    member.host,
                    self.log_tail().await
                );
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Waits until a running node is reported as the leader, and returns it.
    async fn leader(&self) -> Result<Member> {
        let started = Instant::now();
        loop {
            for member in self.members() {
                if !member.handle.process().await?.is_running() {
                    continue;
                }
                let Some(status) = self.status(&member).await? else { continue };
                let address = status.leader_address();
                let leader = self.members().into_iter().find(|member| address == Some(member.address.as_str()));
                if let Some(leader) = leader
                    && leader.handle.process().await?.is_running()
                {
                    return Ok(leader);
                }
            }
            ensure!(started.elapsed() < SETTLE_TIMEOUT, "the cluster has no leader:\n{}", self.log_tail().await);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the sum of a metric over all nodes.
    pub async fn metric(&self, name: &str) -> Result<f64> {
        let mut sum = 0.0;
        for node in self.nodes() {
            sum += node.process().await?.metric(name).await?;
        }
        Ok(sum)
    }

    /// Kills the store process and starts it again, without waiting for the nodes.
    pub async fn restart_store(&self) -> Result<()> {
        self.store.lock().await.kill(Duration::ZERO).await
    }

    /// Returns a metric of the store process, by labels.
    pub(crate) async fn store_metric(&self, name: &str) -> Result<Vec<(String, f64)>> {
        self.store.lock().await.metric(name).await
    }

    /// Returns the user and system CPU time of the store process or of the database's processes.
    pub(crate) async fn store_cpu_us(&self) -> Result<u64> {
        self.store.lock().await.cpu_us()
    }

    /// `None` on a database.
    pub(crate) async fn store_pid(&self) -> Option<u32> {
        self.store.lock().await.pid()
    }

    pub async fn log_tail(&self) -> String {
        let mut logs = self.store.lock().await.log_tail();
        for member in self.members() {
            logs += &format!("node {}:\n{}\n", member.host, member.handle.log_tail().await);
        }
        logs
    }

    fn net(&self) -> Result<&Net> {
        self.net.as_ref().context("this cluster does not run in network namespaces")
    }
}

/// The store process's host number in the network.
const STORE_HOST: usize = 0;

impl Drop for LocalCluster {
    fn drop(&mut self) {
        self.members.get_mut().unwrap_or_else(PoisonError::into_inner).clear();
    }
}
