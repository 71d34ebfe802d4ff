//! Hubbub under the same conditions as its peers: every member has an account, belongs to one group room and posts through the full stack.
//! The report lists the config overrides, which let all members connect from one machine without being disconnected.

use anyhow::Error;

use super::server::Server;
use super::{Layout, RunningServer, Setup};
use crate::cluster::{ClusterSpec, LocalCluster};
use crate::counting::adapter::Adapter;
use crate::counting::hubbub;
use crate::load::{create_groups, create_users};
use crate::process::{self, Key, LaunchOptions, Process};

pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    eprintln!("hubbub: starting");
    launch_with(setup, process::benchmark_keys())
}

/// Starts one node on its embedded store, or several on a store process. The setup's overrides apply on top of `keys`.
pub(super) fn launch_with(setup: &Setup<'_>, keys: Vec<Key<'static>>) -> Result<RunningServer, Error> {
    let cpus = (!setup.cpus.is_empty()).then(|| setup.cpus.to_vec());
    let keys = process::with_overrides(keys, setup.overrides);
    let runtime = process::runtime()?;
    if setup.nodes == 1 { runtime.block_on(start_node(setup, &keys, cpus)) } else { runtime.block_on(start_cluster(setup, &keys, cpus)) }
}

async fn start_node(setup: &Setup<'_>, keys: &[Key<'_>], cpus: Option<Vec<usize>>) -> Result<RunningServer, Error> {
    let variables = setup.environment.iter().map(|(name, value)| format!("{name}={value}"));
    let command_prefix =
        if setup.environment.is_empty() { Vec::new() } else { std::iter::once("env".to_owned()).chain(variables).collect() };
    let launch = LaunchOptions { cpus, command_prefix, ..LaunchOptions::free()? };
    let mut node = Process::start_at(setup.program, setup.folder, keys, launch).await?;
    let adapter = populate(&[&node], setup.layout, setup.cold).await?;
    if setup.cold {
        node.terminate().await?;
        node.restart().await?;
    }
    Ok(RunningServer { server: Server::Hubbub(node), adapter })
}

async fn start_cluster(setup: &Setup<'_>, keys: &[Key<'_>], cpus: Option<Vec<usize>>) -> Result<RunningServer, Error> {
    let spec = ClusterSpec { cpus, ..ClusterSpec::new(setup.nodes, keys) };
    let cluster = LocalCluster::start_pinned(setup.program, setup.folder, spec).await?;
    let adapter = {
        let guards = cluster.lock_nodes().await?;
        let nodes: Vec<&Process> = guards.iter().map(|node| &**node).collect();
        populate(&nodes, setup.layout, setup.cold).await?
    };
    if setup.cold {
        cluster.restart_nodes().await?;
    }
    let store_pid = cluster.store_pid().await;
    Ok(RunningServer { server: Server::HubbubCluster { cluster: Box::new(cluster), store_pid }, adapter })
}

/// Creates the layout's users and rooms, and spreads the members evenly over `nodes`. An owner connects to create a room, so a `cold` start
/// gets owners who are not among the members.
async fn populate(nodes: &[&Process], layout: Layout, cold: bool) -> Result<Adapter, Error> {
    let users = create_users(nodes[0], "member", layout.connections() + if cold { layout.rooms } else { 0 }).await?;
    let extra_owner = |room| cold.then_some(layout.connections() + room);
    let members: Vec<_> = (0..layout.rooms).map(|room| extra_owner(room).into_iter().chain(layout.members_of(room)).collect()).collect();
    let rooms = create_groups(nodes[0], &users, &members).await?;
    Ok(hubbub::adapter(&rooms, &users, |member| nodes[layout.node_of(member, nodes.len())].target()))
}
