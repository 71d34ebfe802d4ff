//! Monitors node processes, started by the harness or found by their port, and injects process faults. Remote nodes are not monitored.

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, SocketAddr, UdpSocket};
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

const IO_THREAD_PREFIX: &str = "io-worker-";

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

    /// Finds the node processes that listen on `addresses`. Returns none unless every address is a node on this machine that may be
    /// inspected, because a proxy's usage, or that of some nodes, would be taken for the cost of the whole load.
    pub(crate) fn find_local(addresses: &[SocketAddr]) -> Vec<Self> {
        let pids: Option<BTreeSet<u32>> = addresses.iter().map(|address| listening_pid(*address).filter(|pid| is_node(*pid))).collect();
        let node =
            |pid: u32| Self { name: format!("node (process {pid})"), pid: Arc::new(AtomicU32::new(pid)), process: None, version: None };
        pids.into_iter().flatten().map(node).collect()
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

    pub fn summary(&self) -> Vec<Node> {
        let nodes = self.readings.iter().map(|(node, reading)| {
            let Reading { total_cpu_us: cpu_us, memory_bytes_before, memory_bytes_max, .. } = *reading;
            Node { name: node.name.clone(), cpu_us, memory_bytes_before, memory_bytes_max, ..Node::default() }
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

/// Whether the process has a node's I/O workers. The name of its binary proves nothing.
fn is_node(pid: u32) -> bool {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    threads.filter_map(|thread| fs::read_to_string(thread.path().join("comm")).ok()).any(|name| name.starts_with(IO_THREAD_PREFIX))
}

/// Formats an address as /proc/net/tcp does: in hexadecimal words of the machine's byte order.
fn proc_address(ip: IpAddr, port: u16) -> String {
    let octets = match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let words: Vec<_> = octets.chunks(4).map(|it| format!("{:08X}", u32::from_ne_bytes([it[0], it[1], it[2], it[3]]))).collect();
    format!("{}:{port:04X}", words.concat())
}

/// Finds the listening socket's inode in /proc/net/tcp, and then the process that has it open.
fn listening_pid(address: SocketAddr) -> Option<u32> {
    // Only an address of this machine can be bound. A local node may have the same port as a remote one.
    UdpSocket::bind((address.ip(), 0)).ok()?;
    let table = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| fs::read_to_string(path).unwrap_or_default()).concat();
    let wanted = [address.ip(), IpAddr::from([0u8; 4]), IpAddr::from([0u8; 16])].map(|ip| proc_address(ip, address.port()));
    let sockets = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let listening: Vec<_> = sockets.filter(|fields| fields.len() > 9 && fields[3] == "0A").collect();
    let inode = wanted.iter().find_map(|wanted| listening.iter().find(|fields| fields[1] == wanted.as_str()))?[9];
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

    #[cfg(target_os = "linux")]
    #[test]
    fn a_listening_process_is_found_by_its_address_and_measured_only_if_it_is_a_node() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let other = SocketAddr::from(([127, 0, 0, 2], address.port()));
        assert_eq!([address, other].map(listening_pid), [Some(std::process::id()), None]);
        assert!(MonitoredNode::find_local(&[address]).is_empty());
        let worker = std::thread::Builder::new().name(format!("{IO_THREAD_PREFIX}0"));
        let find = move || [[address, address], [address, other]].map(|addresses| MonitoredNode::find_local(&addresses).len());
        assert_eq!(worker.spawn(find).unwrap().join().unwrap(), [1, 0]);
    }
}
