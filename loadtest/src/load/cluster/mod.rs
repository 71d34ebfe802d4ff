//! Benchmarks of a local cluster on one store process.

mod idle;
mod kills;
mod passive_rooms;
mod traffic;

use std::path::Path;

use anyhow::Context;

use super::{Error, Measurement, Options};
use crate::cluster::{ClusterSpec, LocalCluster};
use crate::process::Key;

pub(crate) const BENCHMARKS: [&str; 3] = ["cluster-failover", "cluster-idle", "passive-rooms"];

pub(crate) async fn run_benchmark(name: &str, options: &Options, keys: &[Key<'_>], folder: &Path) -> Result<Vec<Measurement>, Error> {
    let launcher = Launcher { options, keys, folder };
    match name {
        "cluster-failover" => kills::measure(&launcher).await,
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
    /// Starts the nodes and their store. They get all CPUs explicitly, because they would inherit the harness's single one.
    async fn start(&self, name: &str, nodes: usize) -> Result<LocalCluster, Error> {
        eprintln!("{name}: starting {}", crate::report::screen::counted(nodes, "node"));
        let cpus = Some((0..self.options.processors).collect());
        let spec = ClusterSpec { cpus, database: self.options.database.clone(), ..ClusterSpec::new(nodes, self.keys) };
        let folder = self.folder.join(name);
        LocalCluster::start_pinned(&self.options.server, &folder, spec).await.context("cannot start the cluster")
    }
}

async fn with_log_tail<T>(cluster: &LocalCluster, outcome: Result<T, Error>) -> Result<T, Error> {
    match outcome {
        Ok(outcome) => Ok(outcome),
        Err(error) => Err(error.context(cluster.log_tail().await)),
    }
}
