//! Benchmarks of a local cluster on one store process, with single-node baselines.

mod cpu;
mod idle;
mod kills;
mod message;
mod moves;
mod passive_rooms;
mod peer_messages;
mod scenarios;
mod traffic;

use std::path::Path;

use anyhow::Context;

use super::{Error, Measurement, Options};
use crate::cluster::{ClusterSpec, LocalCluster};
use crate::process::Key;

pub(crate) const BENCHMARKS: [&str; 9] = [
    "cluster-latency",
    "cluster-peer-messages",
    "cluster-cpu",
    "cluster-rebalance",
    "cluster-rolling-restart",
    "cluster-failover",
    "cluster-storm",
    "cluster-idle",
    "passive-rooms",
];

pub(crate) async fn run_benchmark(name: &str, options: &Options, keys: &[Key<'_>], folder: &Path) -> Result<Vec<Measurement>, Error> {
    let launcher = Launcher { options, keys, folder };
    match name {
        "cluster-latency" => message::measure(&launcher).await,
        "cluster-peer-messages" => peer_messages::measure(&launcher).await,
        "cluster-cpu" => cpu::measure(&launcher).await,
        "cluster-rebalance" => moves::measure(&launcher).await,
        "cluster-rolling-restart" => scenarios::rolling_restart(&launcher).await,
        "cluster-failover" => kills::measure(&launcher).await,
        "cluster-storm" => scenarios::storm(&launcher).await,
        "cluster-idle" => idle::measure(&launcher).await,
        _ => passive_rooms::measure(&launcher).await,
    }
}

/// The settings from which clusters are started.
struct Launcher<'a> {
    options: &'a Options,
    keys: &'a [Key<'a>],
    folder: &'a Path,
}

impl Launcher<'_> {
    /// Starts one node per weight and a store process, pinned to `cpus`.
    async fn start(&self, name: &str, weights: &[u16], spare: usize, cpus: Vec<usize>) -> Result<LocalCluster, Error> {
        let nodes = crate::report::screen::counted(weights.len(), "node");
        eprintln!("{name}: starting {nodes}");
        let base = ClusterSpec::new(weights.len(), self.keys);
        let spec = ClusterSpec { spare, weights: weights.to_vec(), cpus: Some(cpus), database: self.options.database.clone(), ..base };
        let folder = self.folder.join(name);
        LocalCluster::start_pinned(&self.options.server, &folder, spec).await.context("cannot start the cluster")
    }

    fn all_cpus(&self) -> Vec<usize> {
        (0..self.options.processors).collect()
    }
}

async fn with_log_tail<T>(cluster: &LocalCluster, outcome: Result<T, Error>) -> Result<T, Error> {
    match outcome {
        Ok(outcome) => Ok(outcome),
        Err(error) => Err(error.context(cluster.log_tail().await)),
    }
}
