//! Monitors node processes, started by the harness or found by their port, and injects process faults. Remote nodes are not monitored.

use std::fs;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use futures_util::TryStreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::sync::{Mutex, OwnedMutexGuard};

use super::{RunEvent, RunEventSink};
use crate::process::{self, Process};
use crate::report::{Node, NodeMoment, RunReport};
use crate::scenario::{FaultKind, Scenario};
use crate::users::{self, TestUser};

/// How long a node may take to passivate all its rooms and sessions.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);
/// Memory has settled once it has not fallen for this long.
const SETTLE_TIME: Duration = Duration::from_secs(4);

/// A local node process. Faults can be injected only if the harness started it.
#[derive(Clone)]
pub struct MonitoredNode {
    name: String,
    pid: Arc<AtomicU32>,
    process: Option<Arc<Mutex<Process>>>,
    version: Option<String>,
}

pub(crate) async fn wait_until_all_idle(nodes: &[MonitoredNode], on_event: RunEventSink<'_>) -> anyhow::Result<()> {
    let report_progress = |done| on_event(RunEvent::Preparing { step: "waiting for idle", done, total: nodes.len() as u32 });
    let mut waits = nodes.iter().map(MonitoredNode::wait_until_idle).collect::<FuturesUnordered<_>>();
    let mut done = 0;
    report_progress(done);
    while waits.try_next().await?.is_some() {
        done += 1;
        report_progress(done);
    }
    Ok(())
}

impl MonitoredNode {
    pub async fn started(process: Process) -> Self {
        let pid = process.pid();
        let version = process.version().await;
        let name = format!("node (process {pid})");
        let pid = Arc::new(AtomicU32::new(pid));
        Self { name, pid, process: Some(Arc::new(Mutex::new(process))), version }
    }

    pub fn version(&self) -> Option<&str> {
        self.version.as_deref()
    }

    pub(crate) fn pid(&self) -> u32 {
        self.pid.load(Ordering::Relaxed)
    }

    /// Finds the local process that listens on `address`, if permissions allow inspecting it.
    pub(crate) fn find_local(address: SocketAddr) -> Option<Self> {
        let pid = listening_pid(address)?;
        Some(Self { name: format!("node (process {pid})"), pid: Arc::new(AtomicU32::new(pid)), process: None, version: None })
    }

    /// Creates `count` users through the node's CLI. The harness must have started the node.
    pub async fn create_users(&self, prefix: &str, count: u32, on_progress: users::OnProgress<'_>) -> anyhow::Result<Vec<TestUser>> {
        let process = self.process.as_ref().context("admin commands require a node started by the harness")?;
        users::provision(&*process.lock().await, prefix, count, on_progress).await
    }

    /// Waits until no room or session is active and memory has stopped falling. Returns at once unless the harness started the node.
    pub async fn wait_until_idle(&self) -> anyhow::Result<()> {
        let Some(process) = &self.process else { return Ok(()) };
        let process = process.lock().await;
        let started = Instant::now();
        let mut min_bytes = u64::MAX;
        let mut since = Instant::now();
        while since.elapsed() < SETTLE_TIME {
            tokio::time::sleep(Duration::from_millis(250)).await;
            let active = process.metric("hubbub_actors_sessions_awake").await? + process.metric("hubbub_actors_rooms_awake").await?;
            let memory_bytes = process.private_bytes()?;
            if active > 0.0 || memory_bytes < min_bytes - min_bytes / 4096 {
                (min_bytes, since) = (memory_bytes, Instant::now());
            }
            ensure!(
                started.elapsed() < IDLE_TIMEOUT,
                "{} did not become idle within {} s: {active} rooms and sessions are active",
                self.name,
                IDLE_TIMEOUT.as_secs()
            );
        }
        Ok(())
    }

    /// Runs a scenario on this node alone, without showing progress. An error includes the end of the node's log.
    pub(crate) async fn run(&self, scenario: &Scenario, mode: &str, address: SocketAddr) -> anyhow::Result<RunReport> {
        let options = super::Options { nodes: vec![self.clone()], ..super::Options::new(mode, address) };
        match super::run(scenario, &options, &|_| {}).await {
            Ok(report) => Ok(report),
            Err(error) => Err(error.context(format!("end of the node's log:\n{}", self.log_tail().await))),
        }
    }

    /// Meaningful only while no fault is being injected.
    pub(crate) fn has_exited(&self) -> bool {
        !process::is_alive(self.pid.load(Ordering::Relaxed))
    }

    /// Whether the harness started this node.
    pub(crate) fn is_managed(&self) -> bool {
        self.process.is_some()
    }

    /// Locks the process. Fails unless the harness started it.
    pub async fn process(&self) -> anyhow::Result<OwnedMutexGuard<Process>> {
        let process = self.process.clone().context("faults require a node started by the harness")?;
        Ok(process.lock_owned().await)
    }

    /// Reads a value from each node's process. Fails unless the harness started them.
    pub(crate) async fn read_each<T>(nodes: &[Self], read: fn(&Process) -> T) -> anyhow::Result<Vec<T>> {
        let mut values = Vec::new();
        for node in nodes {
            let process = node.process().await?;
            values.push(read(&process));
        }
        Ok(values)
    }

    /// Injects the fault and returns when the node is ready again.
    pub async fn inject_fault(&self, kind: FaultKind, duration: Duration) -> anyhow::Result<()> {
        let mut process = self.process().await?;
        match kind {
            FaultKind::Pause => {
                process.pause()?;
                tokio::time::sleep(duration).await;
                return Ok(process.resume()?);
            }
            FaultKind::Kill => process.kill()?,
            FaultKind::Restart => process.terminate().await?,
            other => anyhow::bail!("`{}` is not a single-node fault", other.text()),
        }
        tokio::time::sleep(duration).await;
        drop(process);
        self.restart().await
    }

    pub async fn restart(&self) -> anyhow::Result<()> {
        let mut process = self.process().await?;
        process.restart().await?;
        self.pid.store(process.pid(), Ordering::Relaxed);
        Ok(())
    }

    pub async fn log_tail(&self) -> String {
        match &self.process {
            Some(process) => process.lock().await.log_tail(),
            None => String::new(),
        }
    }
}

/// Samples the CPU and memory use of all nodes in a run.
#[derive(Clone)]
pub(crate) struct ResourceMonitor {
    readings: Vec<(MonitoredNode, Reading)>,
    sampled_us: u64,
}

/// The last reading of a process. Its pid reveals a restart, which would otherwise give a negative CPU time.
#[derive(Clone, Debug, Default)]
struct Reading {
    pid: u32,
    cpu_us: u64,
    total_cpu_us: u64,
    memory_bytes_before: u64,
    memory_bytes_max: u64,
}

impl ResourceMonitor {
    /// Takes the baseline sample. It must be called before any user connects.
    pub fn new(nodes: &[MonitoredNode]) -> Self {
        let readings = nodes.iter().map(|node| {
            let mut reading = Reading::default();
            reading.memory_bytes_before = reading.sample(node, 1).memory_bytes;
            (node.clone(), reading)
        });
        Self { readings: readings.collect(), sampled_us: 0 }
    }

    /// Starts counting CPU time towards the run.
    pub fn start(&mut self, now_us: u64) {
        self.sample(now_us);
        self.readings.iter_mut().for_each(|(_, reading)| reading.total_cpu_us = 0);
    }

    /// Returns each node's CPU use since the last sample, and its current memory.
    pub fn sample(&mut self, now_us: u64) -> Vec<NodeMoment> {
        let interval_us = now_us - std::mem::replace(&mut self.sampled_us, now_us);
        self.readings.iter_mut().map(|(node, reading)| reading.sample(node, interval_us)).collect()
    }

    /// CPU time per delivery is reported only for a single node, because deliveries are not attributed to nodes.
    pub fn summary(&self, delivered: u64) -> Vec<Node> {
        let delivered = if self.readings.len() == 1 { delivered } else { 0 };
        let nodes = self.readings.iter().map(|(node, reading)| {
            let Reading { total_cpu_us: cpu_us, memory_bytes_before, memory_bytes_max, .. } = *reading;
            let cpu_us_per_delivery = (delivered > 0).then(|| cpu_us as f64 / delivered as f64);
            Node { name: node.name.clone(), cpu_us, cpu_us_per_delivery, memory_bytes_before, memory_bytes_max }
        });
        nodes.collect()
    }
}

impl Reading {
    fn sample(&mut self, node: &MonitoredNode, interval_us: u64) -> NodeMoment {
        let pid = node.pid.load(Ordering::Relaxed);
        let cpu_us = process::cpu_us(pid).unwrap_or(0);
        let used = if pid == self.pid { cpu_us.saturating_sub(self.cpu_us) } else { cpu_us };
        let memory_bytes = process::private_bytes(pid).unwrap_or(0);
        self.memory_bytes_max = self.memory_bytes_max.max(memory_bytes);
        self.total_cpu_us += used;
        (self.pid, self.cpu_us) = (pid, cpu_us);
        NodeMoment { cpu_percent: used as f64 * 100.0 / interval_us.max(1) as f64, memory_bytes }
    }
}

/// Finds the listening socket's inode in /proc/net/tcp, and then the process that has it open.
fn listening_pid(address: SocketAddr) -> Option<u32> {
    let table = fs::read_to_string(if address.is_ipv4() { "/proc/net/tcp" } else { "/proc/net/tcp6" }).ok()?;
    let port = format!(":{:04X}", address.port());
    let listening = table.lines().skip(1).map(|line| line.split_whitespace().collect::<Vec<_>>());
    let inode = listening
        .filter(|fields| fields.len() > 9 && fields[1].ends_with(&port) && fields[3] == "0A")
        .map(|fields| fields[9].to_owned())
        .next()?;
    let socket = format!("socket:[{inode}]");
    let processes = fs::read_dir("/proc").ok()?.flatten();
    let mut pids = processes.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    pids.find(|pid| {
        let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
        files.filter_map(|file| fs::read_link(file.path()).ok()).any(|link| link.to_str() == Some(&socket))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listening_process_is_found_by_its_port() {
        let listening = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let found = MonitoredNode::find_local(listening.local_addr().unwrap()).unwrap();
        assert_eq!(found.pid.load(Ordering::Relaxed), std::process::id());
        assert!(!found.is_managed() && !found.has_exited());
    }
}
