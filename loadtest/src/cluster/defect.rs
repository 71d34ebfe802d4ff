//! Injects faults that are never healed into a cluster in network namespaces, and reports what became of each node. Nodes are identified by
//! their index in [`LocalCluster::nodes`].

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rustix::process::{Pid, Resource, Rlimit, getrlimit};
use tokio::process::Command;

use super::fault::CLOCK_FILE;
use super::net::Host;
use super::{LocalCluster, Member, Net, PEER_PORT, POLL_INTERVAL, STORE_HOST};
use crate::process::{self, Paused};

/// The longest time for which a disk refuses writes. It covers the replication of one Raft entry.
const DISK_FAULT_TIME: Duration = Duration::from_secs(3);
const EXIT_TIMEOUT: Duration = Duration::from_secs(60);
/// The nftables verdict that imitates a closed port.
const RESET: &str = "reject with tcp reset";

/// A command prefix under which a write beyond the file size limit fails instead of killing the process.
pub(super) const IGNORE_SIGXFSZ: [&str; 4] = ["sh", "-c", "trap '' XFSZ; exec \"$@\"", "sh"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// A firewall drops connections to the node's peer port. Its own connections work.
    PeerPortClosed,
    /// The node's connections to the store are reset.
    StoreClosed,
    /// The node's packets to the store are dropped.
    StoreSilent,
    NoPeers,
    /// The node and this other one cannot reach each other.
    CutFrom(usize),
    /// The node's disk refuses writes while one Raft entry is committed. Injection fails unless the node then exits.
    RaftWriteFails,
    /// A copy of the node's data directory starts on a spare host. Injection fails unless the copy exits.
    Cloned,
    /// The node's clock is 40 days ahead.
    ClockAhead,
}

#[derive(Clone, Debug)]
pub struct NodeState {
    pub is_ready: bool,
    /// As in `hubbub cluster status`.
    pub status: String,
    pub slots: usize,
}

impl LocalCluster {
    pub async fn inject_defect(&self, defect: Defect, index: usize) -> Result<()> {
        let net = self.net()?;
        let node = self.member(index)?;
        let mut others = self.members().into_iter().filter(|other| other.host != node.host);
        match defect {
            Defect::PeerPortClosed => net.set_rules(node.host, &format!("tcp dport {PEER_PORT} drop\n"))?,
            Defect::StoreClosed => self.filter_store_traffic(&[node.host], RESET)?,
            Defect::StoreSilent => self.filter_store_traffic(&[node.host], "drop")?,
            Defect::NoPeers => others.try_for_each(|other| net.partition(node.host, other.host))?,
            Defect::CutFrom(other) => net.partition(node.host, self.member(other)?.host)?,
            Defect::RaftWriteFails => self.fail_raft_write(&node).await?,
            Defect::Cloned => self.start_clone(&node).await?,
            Defect::ClockAhead => std::fs::write(self.folder.join(node.host.to_string()).join(CLOCK_FILE), "+40d")?,
        }
        Ok(())
    }

    /// While the store is unreachable, all connections to it are reset.
    pub fn set_store_reachable(&self, is_reachable: bool) -> Result<()> {
        let hosts: Vec<_> = self.members().iter().map(|member| member.host).collect();
        self.filter_store_traffic(&hosts, if is_reachable { "accept" } else { RESET })
    }

    pub async fn leader_index(&self) -> Result<usize> {
        let leader = self.leader().await?;
        self.members().iter().position(|member| member.host == leader.host).context("the leader has left the cluster")
    }

    /// Returns each node's own readiness, with its status and slots as the node `observer` reports them. `None` if that does not respond.
    pub async fn node_states(&self, observer: usize) -> Result<Option<Vec<NodeState>>> {
        let Some(status) = self.status(&self.member(observer)?).await? else { return Ok(None) };
        let mut states = Vec::new();
        for member in self.members() {
            let entry = status.entry(&member.address).with_context(|| format!("{} is no longer a member: {status:?}", member.address))?;
            let is_ready = member.handle.process().await?.is_ready().await;
            states.push(NodeState { is_ready, status: entry.status.clone(), slots: entry.slots });
        }
        Ok(Some(states))
    }

    fn member(&self, index: usize) -> Result<Member> {
        self.members().get(index).cloned().context("the cluster has no such node")
    }

    /// Applies an nftables verdict to the packets from `hosts` to the store.
    fn filter_store_traffic(&self, hosts: &[Host], verdict: &str) -> Result<()> {
        let net = self.net()?;
        if let Some(relay) = self.relays.first() {
            let rule = format!("tcp dport {} {verdict}\n", relay.port);
            return Ok(hosts.iter().try_for_each(|host| net.set_rules(*host, &rule))?);
        }
        let rules: Vec<_> = hosts.iter().map(|host| format!("ip saddr {} meta l4proto tcp {verdict}\n", Net::address(*host))).collect();
        Ok(net.set_rules(STORE_HOST, &rules.concat())?)
    }

    async fn fail_raft_write(&self, node: &Member) -> Result<()> {
        let pid = node.handle.process().await?.pid();
        let target = Pid::from_raw(pid.cast_signed()).context("invalid process ID")?;
        let usual = replace_file_size_limit(target, Rlimit { current: Some(0), ..getrlimit(Resource::Fsize) })?;
        // Creating a token commits a Raft entry.
        self.join_token(&self.other_than(node)?).await?;
        if !exits_within(pid, DISK_FAULT_TIME).await {
            // This fails if the node has just exited.
            replace_file_size_limit(target, usual).ok();
        }
        ensure!(exits_within(pid, EXIT_TIMEOUT).await, "the node still runs after a failed Raft write");
        Ok(())
    }

    async fn start_clone(&self, node: &Member) -> Result<()> {
        let host = self.next_host();
        let folder = self.folder.join(host.to_string());
        let data = self.folder.join(node.host.to_string()).join("data");
        std::fs::create_dir_all(&folder)?;
        // The pause makes the copy consistent, as a disk snapshot is.
        let paused = Paused::new(node.handle.process().await?.pid())?;
        let copied = Command::new("cp").arg("-a").arg(data).arg(folder).status().await?;
        drop(paused);
        ensure!(copied.success(), "cannot copy the data directory");
        let error = match self.start_node(host, None, None).await {
            Ok(clone) => bail!("the clone became ready:\n{}", clone.handle.log_tail().await),
            Err(error) => error,
        };
        match error.downcast_ref::<process::Error>() {
            Some(process::Error::Ended { status, log }) if status != "exit status: 0" && log.contains("is already running") => Ok(()),
            _ => Err(error.context("the clone was not refused")),
        }
    }
}

#[cfg(target_os = "linux")]
fn replace_file_size_limit(pid: Pid, limit: Rlimit) -> Result<Rlimit> {
    Ok(rustix::process::prlimit(Some(pid), Resource::Fsize, limit)?)
}

#[cfg(not(target_os = "linux"))]
fn replace_file_size_limit(_: Pid, _: Rlimit) -> Result<Rlimit> {
    Err(process::requires_linux("a disk fault").into())
}

async fn exits_within(pid: u32, timeout: Duration) -> bool {
    let started = Instant::now();
    while process::is_alive(pid) && started.elapsed() < timeout {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    !process::is_alive(pid)
}
