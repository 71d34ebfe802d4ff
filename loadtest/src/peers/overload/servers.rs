//! Starts the servers of the overload scenario.

use std::path::Path;

use anyhow::Result;

use super::Options;
use crate::counting::adapter::Adapter;
use crate::peers::usage::process_resident_bytes;
use crate::peers::{Layout, RunningServer, Server, Setup, hubbub};
use crate::process;

pub struct Target {
    pub name: String,
    /// Without a cluster's store process.
    pids: Vec<u32>,
    server: Server,
}

impl Target {
    pub(crate) fn resident_bytes(&self) -> u64 {
        self.pids.iter().copied().map(process_resident_bytes).sum()
    }

    pub fn log_tail(&self) -> String {
        self.server.log_tail()
    }
}

/// The queues keep their default sizes. Members are spread evenly over the nodes.
pub fn hubbub(options: &Options, nodes: usize, folder: &Path, processors: usize, layout: Layout) -> Result<(Target, Adapter)> {
    let name = if nodes == 1 { "hubbub".to_owned() } else { format!("hubbub, {nodes} nodes") };
    eprintln!("{name}: starting");
    let mut keys = process::quiet_keys();
    keys.push(("limits", "heartbeat_ms", "600000".to_owned()));
    let setup = Setup { nodes, overrides: &options.set, ..Setup::new(&options.server, folder, processors, layout, false) };
    let RunningServer { server, adapter } = hubbub::launch_with(&setup, keys)?;
    Ok((Target { name, pids: server.own_pids(), server }, adapter))
}

pub fn centrifugo(program: &Path, folder: &Path, processors: usize, layout: Layout) -> Result<(Target, Adapter)> {
    eprintln!("centrifugo: starting");
    let RunningServer { server, adapter } = crate::peers::centrifugo::launch(&Setup::new(program, folder, processors, layout, false))?;
    let name = format!("centrifugo {}", server.version());
    Ok((Target { name, pids: server.pids()?, server }, adapter))
}
