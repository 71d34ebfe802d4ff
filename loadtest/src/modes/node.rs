//! Selects the nodes under test: running ones, or temporary ones that are started for the run.

use std::net::{SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::client::Trust;
use crate::cluster::{ClusterSpec, Database, LocalCluster};
use crate::process::{self, ConfigOverride, Process, parse_override};
use crate::run::{self, MonitoredNode, RemoteWorkers, WorkerKind, WorkerOptions};

#[derive(Clone, Debug, clap::Args)]
#[group(id = "node_options")]
pub struct Options {
    /// Node URL, such as https://chat.example.com; defaults to the `cargo xtask up` node. Multiple nodes are treated as independent, with
    /// users and rooms divided among them
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8080", value_parser = parse_node_address, value_delimiter = ',')]
    pub node: Vec<Address>,
    /// PEM file of trusted CA certificates; defaults to the system roots
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Skip TLS certificate verification
    #[arg(long, conflicts_with = "ca")]
    pub insecure_any_certificate: bool,
    /// Start a node for this run in a temporary directory, with raised limits
    #[arg(long)]
    pub start: bool,
    /// Number of nodes to start
    #[arg(long, default_value_t = 1, value_name = "N")]
    pub nodes: u32,
    /// Run the started nodes as one cluster on a shared store process
    #[arg(long = "cluster", alias = "group")]
    pub group: bool,
    /// Run the cluster in network namespaces to allow network faults; requires Linux, root and nftables
    #[arg(long, requires = "group")]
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
}

impl Options {
    /// Returns the TLS trust settings, or `None` for plain HTTP. Fails if the nodes differ in scheme or TLS host name.
    fn trust(&self) -> Result<Option<Trust>> {
        let name = &self.node[0].tls;
        ensure!(
            self.node.iter().all(|node| node.tls == *name),
            "all nodes must use the same scheme and, with https://, the same host name"
        );
        let Some(name) = name else { return Ok(None) };
        let trust = if self.insecure_any_certificate { Ok(Trust::insecure(name)) } else { Trust::of(name, self.ca.as_deref()) };
        Ok(Some(trust.map_err(anyhow::Error::msg)?))
    }

    fn worker_options(&self) -> Result<WorkerOptions> {
        let remote_workers = self.listen.filter(|_| self.join > 0).map(|listen| RemoteWorkers { listen, count: self.join });
        let worker_options = WorkerOptions { workers: self.workers, kind: WorkerKind::Process, guests: remote_workers };
        ensure!(worker_options.total() > 0, "--workers or --join must be greater than 0");
        Ok(worker_options)
    }
}

impl Default for Options {
    fn default() -> Self {
        let server = std::env::var_os("HUBBUB_BIN").map_or_else(|| "hubbub".into(), PathBuf::from);
        Self {
            node: vec![Address { socket: ([127, 0, 0, 1], 8080).into(), tls: None }],
            ca: None,
            insecure_any_certificate: false,
            start: false,
            nodes: 1,
            group: false,
            net: false,
            set: Vec::new(),
            database: Database::default(),
            server,
            workers: 1,
            join: 0,
            listen: None,
        }
    }
}

/// A node's socket address, and its host name if it uses TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    socket: SocketAddr,
    tls: Option<String>,
}

/// Accepts an `http://` or `https://` URL, or a bare `host:port`.
fn parse_node_address(text: &str) -> Result<Address, String> {
    let Some(rest) = text.strip_prefix("https://") else { return Ok(Address { socket: parse_address(text)?, tls: None }) };
    let host = rest.trim_end_matches('/');
    let (name, port) = match host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()) {
        Some((name, _)) => (name, ""),
        None => (host, ":443"),
    };
    Ok(Address { socket: parse_address(&format!("{host}{port}"))?, tls: Some(name.trim_matches(['[', ']']).to_owned()) })
}

/// Resolves `host:port`.
pub(super) fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let host = text.trim_start_matches("http://").trim_end_matches('/');
    let resolved = host.to_socket_addrs().map_err(|error| format!("{error}; expected an address such as 127.0.0.1:8080"))?;
    // IPv4 is preferred, because a node listens on it by default.
    let mut resolved: Vec<_> = resolved.collect();
    resolved.sort_by_key(SocketAddr::is_ipv6);
    resolved.first().copied().ok_or_else(|| format!("cannot resolve {host}"))
}

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The nodes under test. Dropping this removes the directory of any nodes that were started.
pub struct TargetNodes {
    pub options: run::Options,
    pub nodes: Vec<MonitoredNode>,
    folder: Option<tempfile::TempDir>,
}

impl TargetNodes {
    pub async fn prepare(options: &Options, mode: &str) -> Result<Self> {
        let worker_options = options.worker_options()?;
        if !options.start {
            let requires_start = options.nodes > 1 || options.group || !options.set.is_empty();
            ensure!(!requires_start, "--nodes, --cluster and --set require --start");
            for Address { socket: address, .. } in &options.node {
                let connect_result = tokio::time::timeout(CONNECT_TIMEOUT, tokio::net::TcpStream::connect(address)).await;
                ensure!(
                    connect_result.is_ok_and(|connected| connected.is_ok()),
                    "cannot connect to {address}; start a node with `cargo xtask up`, choose another with --node, or use --start"
                );
            }
            let addresses: Vec<_> = options.node.iter().map(|address| address.socket).collect();
            let nodes: Vec<_> = addresses.iter().filter_map(|address| MonitoredNode::find_local(*address)).collect();
            let (first, trust) = (addresses[0], options.trust()?);
            let run = run::Options { addresses, trust, nodes: nodes.clone(), hiring: worker_options, ..run::Options::new(mode, first) };
            return Ok(Self { nodes, options: run, folder: None });
        }
        let keys = process::with_overrides(process::quiet_keys(), &options.set);
        let folder = tempfile::tempdir()?;
        ensure!(options.group || !options.database.is_configured(), "--cql requires --cluster (a single-node cluster is allowed)");
        ensure!(!options.net || !options.database.is_configured(), "a cluster in network namespaces cannot reach an external database");
        let start_error = || format!("cannot start a node with {} (use --server to choose the binary)", options.server.display());
        let (mut nodes, mut addresses, mut cluster) = (Vec::new(), Vec::new(), None);
        if options.group {
            let to_owned_key = |(section, key, value): &process::Key<'_>| (section.to_string(), key.to_string(), value.clone());
            let keys = keys.iter().map(to_owned_key).collect();
            let spec = ClusterSpec {
                nodes: options.nodes as usize,
                spare: 1,
                net: options.net,
                keys,
                database: options.database.clone(),
                ..ClusterSpec::default()
            };
            let started = Arc::new(LocalCluster::start(&options.server, folder.path(), spec).await.with_context(start_error)?);
            (nodes, addresses) = (started.nodes(), started.addresses().await?);
            cluster = Some(started);
        } else {
            for number in 0..options.nodes {
                let folder = folder.path().join(number.to_string());
                let process = Process::start(&options.server, &folder, &keys, None).await.with_context(start_error)?;
                addresses.push(process.target().node);
                nodes.push(MonitoredNode::started(process).await);
            }
        }
        let config = keys.iter().map(|(section, key, value)| format!("{section}.{key}={value}")).collect();
        let first = *addresses.first().context("--nodes must be greater than 0")?;
        let run = run::Options {
            addresses,
            nodes: nodes.clone(),
            group: cluster,
            hiring: worker_options,
            config,
            ..run::Options::new(mode, first)
        };
        Ok(Self { nodes, options: run, folder: Some(folder) })
    }

    /// Appends the end of the first node's log to `error`, if the harness started that node.
    pub async fn with_log_tail(&self, error: anyhow::Error) -> anyhow::Error {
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
            assert_eq!(parse_address(text), Ok(Options::default().node[0].socket), "{text}");
        }
        assert!(parse_address("127.0.0.1").unwrap_err().contains("such as 127.0.0.1:8080"));
        let node = parse_node_address("https://localhost:8443/").unwrap();
        assert_eq!((node.socket.port(), node.tls.as_deref()), (8443, Some("localhost")));
        assert_eq!(parse_node_address("https://localhost").unwrap().socket.port(), 443);
        assert_eq!(parse_node_address("http://localhost:8080").unwrap().tls, None);
    }
}
