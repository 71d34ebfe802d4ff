//! Starts, supervises and stops the nodes of a Cassandra cluster. Their data stays in their directories for the next start.

use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::jars;
use super::settings::{self, ClusterSettings};
use crate::child::Child;
use crate::{doctor, ports};

/// Three nodes take about ten seconds on two idle cores.
const READY_TIMEOUT: Duration = Duration::from_secs(240);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The outage after a kill lasts this long, to show how the other nodes cope.
const RESTART_DELAY: Duration = Duration::from_secs(15);

/// The cluster to start.
pub struct Plan {
    pub nodes: u16,
    pub home: PathBuf,
    /// The CQL port.
    pub port: u16,
    /// See [`ClusterSettings`].
    pub quick_tables: bool,
    pub paxos: settings::Paxos,
}

/// A running cluster. Dropping it kills the nodes; [`Cassandra::stop`] shuts them down gracefully.
pub struct Cassandra {
    cluster: ClusterSettings,
    jars: PathBuf,
    home: PathBuf,
    nodes: Vec<Child>,
    /// The restart time and index of each node that has exited.
    restarts: Vec<(Instant, usize)>,
}

impl Cassandra {
    /// Starts the nodes and waits until each sees all others. Returns `None` if a stop was requested first.
    pub fn start(plan: &Plan, stop: &mpsc::Receiver<()>) -> Result<Option<Self>> {
        let Plan { nodes, port, quick_tables, paxos, .. } = *plan;
        let home = std::path::absolute(&plan.home)?;
        ensure_idle(&home)?;
        ensure_node_count(&home, nodes)?;
        for number in 1..=nodes {
            ensure_free(number, port)?;
        }
        let jars = match jars::fetch() {
            // Ctrl-C reached Maven too, so this is an interruption and not a failure.
            Err(_) if stop.try_recv().is_ok() => return Ok(None),
            fetched => fetched?,
        };
        std::fs::create_dir_all(&home).with_context(|| format!("cannot create {}", home.display()))?;
        let is_free = |port| (1..=nodes).all(|number| ports::is_free_on(settings::address(number), port));
        let storage_port = ports::persistent(&storage_port_file(&home), ports::free()?, is_free)?;
        let cluster = ClusterSettings { nodes, port, storage_port, quick_tables, paxos };
        println!("starting Cassandra {}: {}", jars::VERSION, if nodes == 1 { "one node".into() } else { format!("{nodes} nodes") });
        let mut cassandra = Self { cluster, jars, home, nodes: Vec::new(), restarts: Vec::new() };
        for number in 1..=nodes {
            let node = cassandra.start_node(number)?;
            cassandra.nodes.push(node);
        }
        if cassandra.wait_ready(stop)? {
            return Ok(Some(cassandra));
        }
        cassandra.stop()?;
        Ok(None)
    }

    fn start_node(&self, number: u16) -> Result<Child> {
        let folder = folder(&self.home, number);
        std::fs::create_dir_all(&folder)?;
        std::fs::write(folder.join("cassandra.yaml"), self.cluster.yaml(number))?;
        std::fs::write(folder.join("logback.xml"), include_str!("logback.xml"))?;
        let java = doctor::cassandra_java().with_context(|| doctor::missing_program("java"))?;
        // JMX has no authentication here, so only the nodes of tests offer it, on loopback.
        let jmx_port = self.cluster.quick_tables.then(ports::free).transpose()?;
        if let Some(port) = jmx_port {
            std::fs::write(folder.join("nodetool.args"), settings::nodetool_arguments(&self.jars, port))?;
            let link = folder.join("java");
            if link.is_symlink() {
                std::fs::remove_file(&link)?;
            }
            std::os::unix::fs::symlink(&java, link)?;
        }
        let name = format!("the Cassandra node {}", settings::address(number));
        Child::start(name, self.cluster.command(&java, &self.jars, &folder, jmx_port), &folder.join("log"))
    }

    /// Returns `false` if a stop was requested first. All nodes are watched together, because none becomes ready without the others.
    fn wait_ready(&mut self, stop: &mpsc::Receiver<()>) -> Result<bool> {
        let deadline = Instant::now() + READY_TIMEOUT;
        while !(1..).zip(&self.nodes).all(|(number, node)| self.is_ready(number, node)) {
            for node in &mut self.nodes {
                if let Some(status) = node.try_wait()? {
                    bail!("{} did not start ({status}); {}", node.name(), node.describe_log_tail());
                }
            }
            ensure!(Instant::now() < deadline, "the Cassandra cluster did not form within {} s", READY_TIMEOUT.as_secs());
            if stop.recv_timeout(POLL_INTERVAL).is_ok() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn is_ready(&self, number: u16, node: &Child) -> bool {
        let log = std::fs::read(node.log()).unwrap_or_default();
        self.cluster.is_ready(number, &String::from_utf8_lossy(&log))
            && TcpStream::connect((settings::address(number), self.cluster.port)).is_ok()
    }

    pub fn contact_points(&self) -> Vec<String> {
        (1..=self.cluster.nodes).map(|number| format!("{}:{}", settings::address(number), self.cluster.port)).collect()
    }

    /// Returns the nodes' PIDs, in node order.
    pub fn processes(&self) -> Vec<u32> {
        self.nodes.iter().map(Child::id).collect()
    }

    /// Reports nodes that exited, and restarts them after `RESTART_DELAY`. Fails if no node is left.
    pub fn supervise(&mut self) -> Result<()> {
        for at in 0..self.nodes.len() {
            if self.restarts.iter().any(|(_, index)| *index == at) {
                continue;
            }
            let Some(status) = self.nodes[at].try_wait()? else { continue };
            self.restarts.push((Instant::now() + RESTART_DELAY, at));
            let exited = &self.nodes[at];
            if self.restarts.len() == self.nodes.len() {
                bail!("{} exited unexpectedly ({status}); {}", exited.name(), exited.describe_log_tail());
            }
            println!("{} ended ({status}); restarting in {} s", exited.name(), RESTART_DELAY.as_secs());
        }
        let due: Vec<usize> = self.restarts.extract_if(.., |(when, _)| *when <= Instant::now()).map(|(_, at)| at).collect();
        for at in due {
            self.nodes[at] = self.start_node(at as u16 + 1)?;
            println!("{} restarted: process {}", self.nodes[at].name(), self.nodes[at].id());
        }
        Ok(())
    }

    /// Stops all nodes at once, because none has to hand anything over.
    pub fn stop(&mut self) -> Result<()> {
        let requested = self.nodes.iter_mut().map(Child::request_stop).fold(Ok(()), Result::and);
        self.nodes.iter_mut().map(Child::wait_stopped).fold(requested, Result::and)
    }
}

/// Deletes a Cassandra data directory, including the data of the `up` nodes that used it.
pub fn delete_data(home: &Path) -> Result<()> {
    ensure_idle(home)?;
    if storage_port_file(home).exists() {
        std::fs::remove_dir_all(home).with_context(|| format!("cannot delete {}", home.display()))?;
    }
    Ok(())
}

/// Fails if a Cassandra is running on this directory.
pub fn ensure_idle(home: &Path) -> Result<()> {
    let port = std::fs::read_to_string(storage_port_file(home)).ok().and_then(|port| port.trim().parse().ok());
    ensure!(port.is_none_or(ports::is_free), "a Cassandra is running on the data in {}: stop it first", home.display());
    Ok(())
}

/// The node count cannot change, because the existing data is not rebalanced.
fn ensure_node_count(home: &Path, nodes: u16) -> Result<()> {
    let stored = stored_node_count(home);
    ensure!(
        stored == 0 || stored == nodes,
        "the data in {} belongs to a {stored}-node Cassandra: start that many nodes, or delete the data with `--fresh`",
        home.display()
    );
    Ok(())
}

/// Returns a CQL port that is free on the addresses of all `nodes` nodes.
pub fn free_port(nodes: u16) -> Result<u16> {
    let is_free = |port: &u16| (1..=nodes).all(|number| ports::is_free_on(settings::address(number), *port));
    let mut tries = (0..100).filter_map(|_| ports::free().ok());
    tries.find(is_free).context("no port is free on all addresses of the Cassandra nodes")
}

fn ensure_free(number: u16, port: u16) -> Result<()> {
    let address = settings::address(number);
    match std::net::TcpListener::bind((address, port)) {
        Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => {
            bail!("port {port} of {address} is taken, perhaps by another Cassandra: stop it, or choose another with `--port N`")
        }
        // Some systems configure only the first loopback address.
        Err(error) => bail!("cannot listen on {address} ({error}): on macOS, run `sudo ifconfig lo0 alias {address}`"),
        Ok(_) => Ok(()),
    }
}

pub fn folder(home: &Path, number: u16) -> PathBuf {
    home.join(format!("cassandra-{number}"))
}

/// Returns the number of nodes that have data from earlier starts.
pub fn stored_node_count(home: &Path) -> u16 {
    (1..).take_while(|number| folder(home, *number).exists()).last().unwrap_or(0)
}

/// Nodes identify each other by this port, so it must be the same at every start.
fn storage_port_file(home: &Path) -> PathBuf {
    home.join("storage-port")
}
