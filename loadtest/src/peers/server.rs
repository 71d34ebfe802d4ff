//! Starts a server in its own process group on the given cores, measures it with all its descendants, and kills the group on drop.

use std::fs::{self, File};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, bail};
use rustix::process::{Pid, Signal, kill_process_group};

use crate::cluster::LocalCluster;
use crate::process;
use crate::run::MonitoredNode;

const START_TIMEOUT: Duration = Duration::from_secs(60);

pub enum Server {
    /// `Process` manages the node's lifetime.
    Hubbub(process::Process),
    HubbubCluster {
        cluster: Box<LocalCluster>,
        store_pid: Option<u32>,
    },
    Peer {
        child: Child,
        log: PathBuf,
        version: String,
        /// The server's other nodes and the services that it depends on. They are measured as part of the server.
        companions: Vec<Server>,
    },
}

impl Server {
    /// Starts the server with its output in `folder/log`, and waits until `address` accepts connections.
    pub fn start(mut command: Command, folder: &Path, cpus: &[usize], address: SocketAddr, version: String) -> Result<Self, Error> {
        let log = folder.join("log");
        let out = File::options().create(true).append(true).open(&log)?;
        command.stdin(Stdio::null()).stdout(out.try_clone()?).stderr(out).current_dir(folder).process_group(0);
        let program = command.get_program().to_string_lossy().into_owned();
        let spawned = process::spawn_on(command, (!cpus.is_empty()).then(|| cpus.to_vec()));
        let child = spawned.with_context(|| format!("cannot start {program}"))?;
        let mut server = Self::Peer { child, log, version, companions: Vec::new() };
        server.wait_until_ready(address)?;
        Ok(server)
    }

    fn wait_until_ready(&mut self, address: SocketAddr) -> Result<(), Error> {
        let started = Instant::now();
        while TcpStream::connect(address).is_err() {
            if let Self::Peer { child, .. } = self
                && let Some(status) = child.try_wait()?
            {
                bail!("the server exited during start-up ({status}); {}", self.log_tail());
            }
            anyhow::ensure!(
                started.elapsed() < START_TIMEOUT,
                "the server was not ready after {} s; {}",
                START_TIMEOUT.as_secs(),
                self.log_tail()
            );
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    pub(crate) fn with_companion(mut self, companion: Self) -> Self {
        if let Self::Peer { companions, .. } = &mut self {
            companions.push(companion);
        }
        self
    }

    /// The process id of the first node.
    pub fn pid(&self) -> u32 {
        self.own_pids()[0]
    }

    /// The process ids without a store process, companions and descendants.
    pub(crate) fn own_pids(&self) -> Vec<u32> {
        match self {
            Self::Hubbub(node) => vec![node.pid()],
            Self::HubbubCluster { cluster, .. } => cluster.nodes().iter().map(MonitoredNode::pid).collect(),
            Self::Peer { child, .. } => vec![child.id()],
        }
    }

    pub fn version(&self) -> &str {
        match self {
            Self::Hubbub(_) | Self::HubbubCluster { .. } => env!("CARGO_PKG_VERSION"),
            Self::Peer { version, .. } => version,
        }
    }

    pub fn log_tail(&self) -> String {
        let tail = match self {
            Self::Hubbub(node) => node.log_tail(),
            Self::HubbubCluster { cluster, .. } => {
                process::runtime().map(|runtime| runtime.block_on(cluster.log_tail())).unwrap_or_default()
            }
            Self::Peer { log, companions, .. } => {
                let mut tails = vec![process::last_lines(&fs::read_to_string(log).unwrap_or_default())];
                tails.extend(companions.iter().map(Self::log_tail));
                tails.join("\n")
            }
        };
        format!("end of the server's log:\n{tail}")
    }

    /// User and system CPU time of all [`Self::pids`], in microseconds.
    pub fn cpu_us(&self) -> Result<u64, Error> {
        let ticks: u64 = self.process_tree()?.iter().map(|process| process.ticks).sum();
        Ok(ticks * 1_000_000 / rustix::param::clock_ticks_per_second())
    }

    /// The process ids of the server, its store process or companions, and their descendants.
    pub fn pids(&self) -> Result<Vec<u32>, Error> {
        Ok(self.process_tree()?.iter().map(|process| process.pid).collect())
    }

    fn process_tree(&self) -> Result<Vec<Usage>, Error> {
        let mut roots = self.own_pids();
        match self {
            Self::Hubbub(_) => {}
            Self::HubbubCluster { store_pid, .. } => roots.extend(*store_pid),
            Self::Peer { companions, .. } => roots.extend(companions.iter().map(Self::pid)),
        }
        with_descendants(roots)
    }
}

fn with_descendants(mut tree: Vec<u32>) -> Result<Vec<Usage>, Error> {
    let all = processes()?;
    let mut at = 0;
    while let Some(parent) = tree.get(at).copied() {
        tree.extend(all.iter().filter(|process| process.parent == parent).map(|process| process.pid));
        at += 1;
    }
    Ok(all.into_iter().filter(|process| tree.contains(&process.pid)).collect())
}

/// Kills every process that the harness has started, for when it exits without dropping its servers.
pub(crate) fn kill_all() -> Result<(), Error> {
    let own = std::process::id();
    for descendant in with_descendants(vec![own])?.iter().filter(|process| process.pid != own) {
        process::signal(descendant.pid, Signal::KILL).ok();
    }
    Ok(())
}

#[derive(Debug, PartialEq, Eq)]
struct Usage {
    pid: u32,
    parent: u32,
    /// Includes children that have exited and were waited for.
    ticks: u64,
}

fn processes() -> Result<Vec<Usage>, Error> {
    let folders = fs::read_dir("/proc").context("cannot read CPU time without /proc")?;
    let numbered = folders.flatten().filter(|entry| entry.file_name().to_string_lossy().bytes().all(|byte| byte.is_ascii_digit()));
    // Processes that exit during the scan are skipped.
    Ok(numbered.filter_map(|entry| parse_stat(&fs::read_to_string(entry.path().join("stat")).ok()?)).collect())
}

/// Parses a line of `/proc/<pid>/stat`, in which the program name may contain any character.
fn parse_stat(stat: &str) -> Option<Usage> {
    let (pid, rest) = stat.split_once(' ')?;
    let (_, after_name) = rest.rsplit_once(')')?;
    let fields: Vec<&str> = after_name.split_whitespace().collect();
    let ticks = fields.get(11..15)?.iter().map(|field| field.parse::<u64>().ok()).sum::<Option<u64>>()?;
    Some(Usage { pid: pid.parse().ok()?, parent: fields.get(1)?.parse().ok()?, ticks })
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Self::Peer { child, .. } = self {
            if let Some(group) = Pid::from_raw(child.id() as i32) {
                kill_process_group(group, Signal::KILL).ok();
            }
            child.wait().ok();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn companions_are_measured_and_stopped_with_their_server() {
        let start = || {
            let child = Command::new("cat").stdin(Stdio::piped()).process_group(0).spawn().unwrap();
            Server::Peer { child, log: PathBuf::new(), version: String::new(), companions: Vec::new() }
        };
        let servers = [start(), start(), start()];
        let expected = servers.each_ref().map(Server::pid);
        let pids = servers.into_iter().reduce(Server::with_companion).unwrap().pids().unwrap();
        assert!(pids.len() == 3 && expected.iter().all(|pid| pids.contains(pid)), "{pids:?}");
        assert!(!expected.into_iter().any(process::is_alive));
    }

    #[test]
    fn stat_line_is_parsed_despite_parentheses_in_the_name() {
        let line = "4711 (a (b) c) S 1 4711 4711 0 -1 4194304 100 0 0 0 25 17 3 2 20 0 4 0 100 1 1";
        assert_eq!(parse_stat(line), Some(Usage { pid: 4711, parent: 1, ticks: 47 }));
        assert_eq!(parse_stat("4711 (a) S 1"), None);
    }
}
