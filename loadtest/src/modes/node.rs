//! Selects the nodes under test: running ones, or temporary ones that are started for the run.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::future::join_all;
use tokio::net::{TcpStream, lookup_host};

use crate::client::{NodeUrl, Target, Trust};
use crate::cluster::{ClusterSpec, Database, LocalCluster};
use crate::deployment::ServerApi;
use crate::process::{self, ConfigOverride, Process, parse_override};
use crate::run::{self, MonitoredNode, RemoteWorkers, TargetConfig, WorkerKind, WorkerOptions};
use crate::users::accepts_other_sources;

// How to reach a running server.
#[derive(Clone, Debug, clap::Args)]
pub struct Connection {
    /// URL of a node or load balancer, such as https://example.com/chat; defaults to the `cargo xtask up` node. All addresses of a name
    /// get load. Without --cluster or an API key, URLs with one address each are independent nodes, with users and rooms divided among them
    #[arg(long, value_name = "URL", default_value = "127.0.0.1:8080", value_delimiter = ',')]
    pub node: Vec<NodeUrl>,
    /// PEM file of trusted CA certificates; defaults to the system roots
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Skip TLS certificate verification
    #[arg(long, conflicts_with = "ca")]
    pub insecure_any_certificate: bool,
    /// File with an API key that has the scopes users, tokens, rooms, messages and privacy; without one, sign-up must be open
    #[arg(long, value_name = "FILE")]
    pub api_key_file: Option<PathBuf>,
}

#[derive(Clone, Debug, clap::Parser)]
#[group(id = "node_options")]
pub struct Options {
    #[command(flatten)]
    pub connection: Connection,
    /// Admin ports of the nodes, whose metrics show what limits the run; a host name stands for all its addresses
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',', conflicts_with = "start")]
    pub admin: Vec<String>,
    /// Start a node for this run in a temporary directory, with raised limits
    #[arg(long)]
    pub start: bool,
    /// Number of nodes to start
    #[arg(long, default_value_t = 1, value_name = "N")]
    pub nodes: u32,
    /// The nodes form one cluster; with --start, they share a store process
    #[arg(long = "cluster")]
    pub is_cluster: bool,
    /// Run the cluster in network namespaces to allow network faults; requires Linux, root and nftables
    #[arg(long, requires = "is_cluster")]
    pub net: bool,
    /// Override a config key of the started nodes; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    pub set: Vec<ConfigOverride>,
    #[command(flatten)]
    pub database: Database,
    /// Server binary for --start
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub", value_name = "FILE")]
    pub server: PathBuf,
    /// Number of local load generator processes
    #[arg(long, default_value_t = 1, value_name = "N")]
    pub workers: u32,
    /// Number of remote workers (`hubbub-bench worker`) to wait for
    #[arg(long, default_value_t = 0, value_name = "N", requires = "listen")]
    pub join: u32,
    /// Address to listen on for remote workers
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    pub listen: Option<SocketAddr>,
    /// Whether started nodes get an API key, and shared file storage.
    #[arg(skip)]
    pub needs_api_key: bool,
    #[arg(skip)]
    pub needs_files: bool,
    /// Whether a started cluster leaves its clients where they connect, and the cores of the started processes.
    #[arg(skip)]
    pub pins_clients: bool,
    #[arg(skip)]
    pub cpus: Option<Vec<usize>>,
    /// The runtime threads and I/O workers of each node of a started cluster, instead of one per core.
    #[arg(skip)]
    pub node_threads: Option<u64>,
}

impl Connection {
    pub fn api_key(&self) -> Result<Option<String>> {
        let Some(file) = &self.api_key_file else { return Ok(None) };
        let key = hubbub_credentials::read_text(file)?.trim().to_owned();
        ensure!(!key.is_empty() && key.bytes().all(|byte| byte.is_ascii_graphic()), "{} must contain only an API key", file.display());
        Ok(Some(key))
    }

    /// Returns a target for each reachable address. Fails if a URL has none.
    pub async fn targets(&self) -> Result<Vec<Target>> {
        let trust = self.trust()?;
        let mut config = TargetConfig { nodes: Vec::new(), urls: Vec::new(), is_cluster: false, sources: None, trust };
        for url in &self.node {
            let resolved = lookup_host((url.host.as_str(), url.port)).await.with_context(|| format!("cannot resolve {}", url.host))?;
            let reachable = reachable(resolved.collect()).await;
            ensure!(
                !reachable.is_empty(),
                "cannot connect to {}; check that a server listens there, choose another with --node, or use --start",
                url.authority()
            );
            config.urls.extend(reachable.iter().map(|_| url.clone()));
            config.nodes.extend(reachable);
        }
        Ok(config.build()?.all().to_vec())
    }

    /// Fails only if no node accepts connections.
    pub(crate) async fn reachable_targets(&self) -> Result<Vec<Target>> {
        let mut reachable = Vec::new();
        for url in &self.node {
            let single = Self { node: vec![url.clone()], ..self.clone() };
            reachable.extend(single.targets().await.unwrap_or_default());
        }
        if reachable.is_empty() { self.targets().await } else { Ok(reachable) }
    }

    /// Returns the TLS trust settings, or `None` for plain HTTP. Fails if the nodes differ in scheme.
    fn trust(&self) -> Result<Option<Trust>> {
        let NodeUrl { is_tls, host, .. } = &self.node[0];
        ensure!(self.node.iter().all(|url| url.is_tls == *is_tls), "all nodes must use the same scheme");
        if !is_tls {
            return Ok(None);
        }
        let trust = if self.insecure_any_certificate { Ok(Trust::insecure(host)) } else { Trust::of(host, self.ca.as_deref()) };
        Ok(Some(trust.map_err(anyhow::Error::msg)?))
    }
}

/// Returns the addresses that accept connections, and warns of the others, which a client would skip too.
/// It tries IPv6 only if IPv4 fails, because a node with both would otherwise get a double share.
async fn reachable(mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    addresses.sort();
    addresses.dedup();
    for family in addresses.chunk_by(|one, other| one.is_ipv4() == other.is_ipv4()) {
        let attempts = family.iter().map(|address| tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(*address)));
        let results = family.iter().zip(join_all(attempts).await);
        let open: Vec<_> = results.filter(|(_, result)| matches!(result, Ok(Ok(_)))).map(|(address, _)| *address).collect();
        if !open.is_empty() {
            for address in family.iter().filter(|address| !open.contains(address)) {
                eprintln!("warning: cannot connect to {address}, so it gets no load");
            }
            return open;
        }
    }
    Vec::new()
}

impl Options {
    fn worker_options(&self) -> Result<WorkerOptions> {
        let remote_workers = self.listen.filter(|_| self.join > 0).map(|listen| RemoteWorkers { listen, count: self.join });
        let worker_options = WorkerOptions { workers: self.workers, kind: WorkerKind::Process, remote: remote_workers };
        ensure!(worker_options.total() > 0, "--workers or --join must be greater than 0");
        Ok(worker_options)
    }
}

/// Resolves `host:port`.
pub(super) fn parse_address(text: &str) -> Result<SocketAddr, String> {
    Ok(resolve_all(text)?[0])
}

/// Returns at least one address, all of one IP version.
pub(super) fn resolve_all(text: &str) -> Result<Vec<SocketAddr>, String> {
    let host = text.trim_start_matches("http://").trim_end_matches('/');
    let resolved = host.to_socket_addrs().map_err(|error| format!("{error}; expected an address such as 127.0.0.1:8080"))?;
    // IPv4 is preferred, because a node listens on it by default.
    let mut resolved: Vec<_> = resolved.collect();
    resolved.sort_by_key(SocketAddr::is_ipv6);
    let is_ipv6 = resolved.first().ok_or_else(|| format!("cannot resolve {host}"))?.is_ipv6();
    resolved.retain(|address| address.is_ipv6() == is_ipv6);
    resolved.dedup();
    Ok(resolved)
}

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The other modes measure a started node's memory or CPU time, which sampling its metrics would change, or stop it on purpose.
const DIAGNOSED_MODES: [&str; 4] = ["quick", "run", "capacity", "soak"];

/// The nodes under test. Dropping this removes the directory of any nodes that were started.
pub struct TargetNodes {
    pub options: run::Options,
    pub nodes: Vec<MonitoredNode>,
    /// The nodes or load balancers that were already running.
    pub running: Vec<Target>,
    /// The admin ports to sample.
    pub admins: Vec<SocketAddr>,
    /// The values of `--admin`, whose addresses can change during a run.
    pub admin_names: Vec<String>,
    pub api_key: Option<String>,
    /// Whether users may connect to any of the nodes.
    pub is_cluster: bool,
    folder: Option<tempfile::TempDir>,
}

impl TargetNodes {
    async fn connect(options: &Options, mode: &str) -> Result<Self> {
        let workers = options.worker_options()?;
        let connection = &options.connection;
        ensure!(options.nodes <= 1 && !options.net && options.set.is_empty(), "--nodes, --net and --set require --start");
        let api_key = connection.api_key()?;
        let running = connection.targets().await?;
        let mut admins = Vec::new();
        for admin in &options.admin {
            admins.extend(resolve_all(admin).map_err(|error| anyhow::anyhow!("--admin {admin}: {error}"))?);
        }
        let addresses: Vec<_> = running.iter().map(|target| target.node).collect();
        // The metrics also cover the nodes on other machines, so they take precedence.
        let nodes = if admins.is_empty() { MonitoredNode::find_local(&addresses) } else { Vec::new() };
        // The addresses of one name serve the same users.
        let is_cluster = options.is_cluster || api_key.is_some() || running.len() > connection.node.len();
        let run = run::Options {
            addresses,
            urls: running.iter().filter_map(|target| target.url.cloned()).collect(),
            trust: connection.trust()?,
            nodes: nodes.clone(),
            workers,
            spreads_sources: accepts_other_sources(running[0]).await,
            ..run::Options::new(mode, running[0].node)
        };
        Ok(Self { nodes, options: run, running, admins, admin_names: options.admin.clone(), api_key, is_cluster, folder: None })
    }

    pub async fn prepare(options: &Options, mode: &str) -> Result<Self> {
        if !options.start {
            return Self::connect(options, mode).await;
        }
        let worker_options = options.worker_options()?;
        let needs_api_key = options.needs_api_key;
        ensure!(options.connection.api_key_file.is_none(), "--api-key-file is for a running server, but this run starts its own");
        ensure!(
            !needs_api_key || options.is_cluster || options.nodes == 1,
            "viewers and the actions `server_post` and `view` require one node or --cluster"
        );
        let folder = tempfile::tempdir()?;
        let mut keys = process::quiet_keys();
        if needs_api_key {
            keys.extend(["anonymous_per_address_max", "anonymous_requests_per_minute"].map(|key| ("limits", key, "100000".to_owned())));
        }
        let has_bucket = options.set.iter().any(|(_, key, _)| key == "s3_bucket");
        if options.is_cluster && !has_bucket && options.needs_files {
            keys.push(("files", "dir", serde_json::to_string(&folder.path().join("files"))?));
        }
        keys.extend(options.node_threads.map(|threads| ("edge", "io_workers", threads.to_string())));
        let keys = process::with_overrides(keys, &options.set);
        ensure!(options.is_cluster || !options.database.is_configured(), "--cql requires --cluster (a single-node cluster is allowed)");
        ensure!(!options.net || !options.database.is_configured(), "a cluster in network namespaces cannot reach an external database");
        let start_error = || format!("cannot start a node with {} (use --server to choose the binary)", options.server.display());
        let mut nodes = Vec::new();
        let mut addresses = Vec::new();
        let mut cluster = None;
        if options.is_cluster {
            let base = ClusterSpec::new(options.nodes as usize, &keys);
            let spec = ClusterSpec { spare: 1, net: options.net, database: options.database.clone(), cpus: options.cpus.clone(), ..base };
            let started = LocalCluster::launch(&options.server, folder.path(), spec, options.pins_clients, options.node_threads).await;
            let started = Arc::new(started.with_context(start_error)?);
            (nodes, addresses) = (started.nodes(), started.addresses().await?);
            cluster = Some(started);
        } else {
            for number in 0..options.nodes {
                let folder = folder.path().join(number.to_string());
                let process = Process::start(&options.server, &folder, &keys, options.cpus.clone()).await.with_context(start_error)?;
                addresses.push(process.target().node);
                nodes.push(MonitoredNode::started(process).await);
            }
        }
        let config = process::describe_keys(&keys);
        let first = *addresses.first().context("--nodes must be greater than 0")?;
        let run = run::Options {
            addresses,
            nodes: nodes.clone(),
            local_cluster: cluster,
            workers: worker_options,
            config,
            ..run::Options::new(mode, first)
        };
        let diagnosed = if DIAGNOSED_MODES.contains(&mode) { &nodes[..] } else { &[] };
        let admins = MonitoredNode::read_each(diagnosed, Process::admin_address).await?;
        let api_key = if needs_api_key { Some(nodes[0].process().await?.create_api_key(ServerApi::SCOPES).await?) } else { None };
        let is_cluster = options.is_cluster || needs_api_key;
        Ok(Self { nodes, options: run, running: Vec::new(), admins, admin_names: Vec::new(), api_key, is_cluster, folder: Some(folder) })
    }

    /// Appends the end of the first node's log to `error`, if the harness started that node.
    pub(crate) async fn with_log_tail(&self, error: anyhow::Error) -> anyhow::Error {
        match (self.nodes.first(), &self.folder) {
            (Some(node), Some(_)) => match node.log_tail().await {
                log if log.trim().is_empty() => error,
                log => anyhow::anyhow!("{error:#}\nend of the node's log:\n{log}"),
            },
            _ => error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_accept_urls_and_host_port_pairs() {
        for text in ["127.0.0.1:8080", "http://127.0.0.1:8080", "http://127.0.0.1:8080/", "localhost:8080"] {
            assert_eq!(parse_address(text), Ok(([127, 0, 0, 1], 8080).into()), "{text}");
        }
        assert!(parse_address("127.0.0.1").unwrap_err().contains("such as 127.0.0.1:8080"));
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn every_address_that_accepts_connections_is_used_once() {
        let listeners = ["127.0.0.2:0", "127.0.0.3:0"].map(|address| std::net::TcpListener::bind(address).unwrap());
        let [first, second] = listeners.each_ref().map(|listener| listener.local_addr().unwrap());
        let closed = std::net::TcpListener::bind("127.0.0.4:0").unwrap().local_addr().unwrap();
        assert_eq!(reachable(vec![second, closed, first, second]).await, [first, second]);
        assert!(reachable(vec![closed]).await.is_empty());
    }
}
