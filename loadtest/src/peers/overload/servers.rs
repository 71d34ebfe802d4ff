//! Starts the servers of the overload scenario.

use std::path::Path;

use anyhow::Result;
use tokio::runtime::Runtime;

use super::Options;
use crate::cluster::{ClusterSpec, LocalCluster};
use crate::counting::adapter::Adapter;
use crate::peers::usage::process_resident_bytes;
use crate::peers::{Layout, RunningServer, Server, Setup, hubbub, server_cpus};
use crate::process::{self, Process};

pub struct Target {
    pub name: String,
    /// Without a cluster's store process.
    pids: Vec<u32>,
    processes: Processes,
}

enum Processes {
    One(Server),
    Cluster(Box<LocalCluster>, Runtime),
}

impl Target {
    pub fn resident_bytes(&self) -> u64 {
        self.pids.iter().copied().map(process_resident_bytes).sum()
    }

    pub fn log_tail(&self) -> String {
        match &self.processes {
            Processes::One(server) => server.log_tail(),
            Processes::Cluster(cluster, runtime) => runtime.block_on(cluster.log_tail()),
        }
    }
}

/// The queues keep their default sizes. Members are spread evenly over the nodes.
pub fn hubbub(options: &Options, nodes: usize, folder: &Path, processors: usize, layout: Layout) -> Result<(Target, Adapter)> {
    let name = if nodes == 1 { "hubbub".to_owned() } else { format!("hubbub, {nodes} nodes") };
    eprintln!("{name}: starting");
    let runtime = process::runtime()?;
    let cpus = Some(server_cpus(processors).to_vec()).filter(|cpus| !cpus.is_empty());
    let mut keys = process::quiet_keys();
    keys.push(("limits", "heartbeat_ms", "600000".to_owned()));
    let keys = process::with_overrides(keys, &options.set);
    if nodes == 1 {
        let node = runtime.block_on(Process::start(&options.server, folder, &keys, cpus))?;
        let adapter = runtime.block_on(hubbub::populate(&[&node], layout, false))?;
        return Ok((Target { name, pids: vec![node.pid()], processes: Processes::One(Server::Hubbub(node)) }, adapter));
    }
    let spec = ClusterSpec { cpus, ..ClusterSpec::new(nodes, &keys) };
    let cluster = runtime.block_on(LocalCluster::start_pinned(&options.server, folder, spec))?;
    let guards = runtime.block_on(cluster.lock_nodes())?;
    let adapter = runtime.block_on(hubbub::populate(&guards.iter().map(|node| &**node).collect::<Vec<_>>(), layout, false))?;
    let pids = guards.iter().map(|node| node.pid()).collect();
    Ok((Target { name, pids, processes: Processes::Cluster(Box::new(cluster), runtime) }, adapter))
}

pub fn centrifugo(program: &Path, folder: &Path, processors: usize, layout: Layout) -> Result<(Target, Adapter)> {
    eprintln!("centrifugo: starting");
    let RunningServer { server, adapter } = crate::peers::centrifugo::launch(&Setup::new(program, folder, processors, layout, false))?;
    let name = format!("centrifugo {}", server.version());
    Ok((Target { name, pids: server.pids()?, processes: Processes::One(server) }, adapter))
}
