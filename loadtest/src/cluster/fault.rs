//! Injects faults into a local cluster. Each fault ends when the cluster has recovered.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use tokio::time::{Instant, sleep};

use super::{LocalCluster, Member, POLL_INTERVAL, STORE_HOST};
use crate::process;
use crate::scenario::{Fault, FaultKind, FaultTarget};

const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);

impl LocalCluster {
    /// `fault_index` is the number of earlier faults. It rotates the target node.
    pub async fn inject(&self, fault: &Fault, fault_index: usize) -> Result<()> {
        let members = self.members();
        let duration = fault.duration.duration();
        let node = match fault.node {
            FaultTarget::Turn => members.get(fault_index % members.len().max(1)).cloned(),
            FaultTarget::Leader => Some(self.leader().await?),
            FaultTarget::Follower => {
                let leader = self.leader().await?;
                members.iter().find(|member| member.host != leader.host).cloned()
            }
        };
        let node = node.context("the cluster has no such node")?;
        match fault.kind {
            FaultKind::Kill | FaultKind::Pause | FaultKind::Restart => node.handle.inject_fault(fault.kind, duration).await?,
            FaultKind::KillTwo => self.kill_two(&node, duration).await?,
            FaultKind::Roll => self.restart_nodes().await?,
            FaultKind::Drain => {
                self.drain(&node).await?;
                node.handle.inject_fault(FaultKind::Restart, duration).await?;
            }
            FaultKind::Replace => self.replace(&node).await?,
            FaultKind::StoreKill => self.store.lock().await.kill(duration).await?,
            FaultKind::StorePause => self.store.lock().await.pause(duration).await?,
            FaultKind::Clock => {
                for shift in ["+3600", "-3600", "+0"] {
                    std::fs::write(self.folder.join(node.host.to_string()).join(CLOCK_FILE), shift)?;
                    sleep(duration / 2).await;
                }
            }
            FaultKind::Cut => bail!("connection cuts are performed by workers"),
            _ => {
                self.inject_network_fault(fault, &node, &members)?;
                sleep(duration).await;
                self.net()?.heal()?;
            }
        }
        self.wait_until_settled().await
    }

    /// Restarts the nodes one at a time, and waits for the cluster to recover after each.
    pub(crate) async fn restart_nodes(&self) -> Result<()> {
        for node in self.nodes() {
            node.inject_fault(FaultKind::Restart, Duration::ZERO).await?;
            self.wait_until_settled().await?;
        }
        Ok(())
    }

    fn inject_network_fault(&self, fault: &Fault, node: &Member, members: &[Member]) -> Result<()> {
        let net = self.net()?;
        let hosts: Vec<_> = members.iter().map(|member| member.host).collect();
        let others = hosts.iter().copied().filter(|host| *host != node.host);
        let position = hosts.iter().position(|host| *host == node.host).unwrap_or_default();
        match fault.kind {
            FaultKind::Split => others.clone().try_for_each(|other| net.partition(node.host, other))?,
            FaultKind::DropIncoming => others.clone().try_for_each(|other| net.set_loss(other, node.host, 100))?,
            FaultKind::DropOutgoing => others.clone().try_for_each(|other| net.set_loss(node.host, other, 100))?,
            FaultKind::Isolated => others.clone().chain([STORE_HOST]).try_for_each(|other| net.partition(node.host, other))?,
            FaultKind::Between => net.partition(node.host, hosts[(position + 1) % hosts.len()])?,
            FaultKind::Ring => {
                ensure!(hosts.len() > 3, "a ring of {} nodes is fully connected; start more nodes", hosts.len());
                for (one, host) in hosts.iter().enumerate() {
                    for other in one + 2..hosts.len() {
                        if (one, other) != (0, hosts.len() - 1) {
                            net.partition(*host, hosts[other])?;
                        }
                    }
                }
            }
            FaultKind::Loss => {
                let percent = (fault.share * 100.0).round() as u32;
                for from in &hosts {
                    hosts.iter().filter(|to| *to != from).try_for_each(|to| net.set_loss(*from, *to, percent))?;
                }
            }
            FaultKind::StoreCut => hosts.iter().try_for_each(|host| net.partition(*host, STORE_HOST))?,
            other => bail!("`{}` is not a network fault", other.text()),
        }
        Ok(())
    }

    /// Kills `first`, then whichever node leads afterwards. A three-node cluster so loses its majority.
    async fn kill_two(&self, first: &Member, duration: Duration) -> Result<()> {
        first.handle.process().await?.kill()?;
        let second = self.leader().await?;
        second.handle.process().await?.kill()?;
        sleep(duration).await;
        tokio::try_join!(first.handle.restart(), second.handle.restart())?;
        Ok(())
    }

    /// Drains a node and waits until another node reports that it has no slots.
    async fn drain(&self, node: &Member) -> Result<()> {
        let other = self.other_than(node)?;
        self.run_node_command(&other, node, "drain").await?;
        let started = Instant::now();
        while self.status(&other).await?.and_then(|status| Some(status.entry(&node.address)?.slots)) != Some(0) {
            ensure!(started.elapsed() < DRAIN_TIMEOUT, "a drained node still has slots:\n{}", self.log_tail().await);
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    async fn replace(&self, node: &Member) -> Result<()> {
        self.add_node().await?;
        self.wait_until_settled().await?;
        self.remove_node(node).await
    }

    /// Stops the newest node and removes it from the cluster.
    pub(crate) async fn remove_last_node(&self) -> Result<()> {
        let last = self.members().pop().context("the cluster has no nodes")?;
        self.remove_node(&last).await
    }

    async fn remove_node(&self, node: &Member) -> Result<()> {
        node.handle.process().await?.terminate().await?;
        let other = self.other_than(node)?;
        self.run_node_command(&other, node, "remove").await?;
        self.members.lock().unwrap_or_else(std::sync::PoisonError::into_inner).retain(|member| member.host != node.host);
        Ok(())
    }

    pub(super) fn other_than(&self, node: &Member) -> Result<Member> {
        self.members().into_iter().find(|member| member.host != node.host).context("the cluster has only one node")
    }

    async fn run_node_command(&self, via: &Member, node: &Member, subcommand: &str) -> Result<()> {
        let status = self.status(via).await?.context("a node did not report cluster status")?;
        let number = status.entry(&node.address).context("the node is not a cluster member")?.node.to_string();
        let command = via.handle.process().await?.command(&["cluster", subcommand, &number]);
        process::output(command).await.map(drop).with_context(|| format!("`cluster {subcommand} {number}`"))
    }
}

/// The file in a node's directory that holds its clock offset.
pub(super) const CLOCK_FILE: &str = "clock";

/// Returns the environment that makes a node read its clock offset from the file in `folder`. Fails if libfaketime is missing.
pub(crate) fn faketime_environment(folder: &Path) -> Result<Vec<(&'static str, String)>> {
    let libraries = std::fs::read_dir("/usr/lib").into_iter().flatten().flatten();
    let library = libraries.map(|entry| entry.path().join("faketime/libfaketimeMT.so.1")).find(|library| library.exists());
    let library = library.context("libfaketime is missing: `apt-get install libfaketime`")?;
    let file = folder.join(CLOCK_FILE);
    std::fs::write(&file, "+0")?;
    Ok(vec![
        ("LD_PRELOAD", library.display().to_string()),
        ("FAKETIME_TIMESTAMP_FILE", file.display().to_string()),
        ("FAKETIME_CACHE_DURATION", "1".to_owned()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
        ("DONT_FAKE_MONOTONIC", "1".to_owned()),
    ])
}
