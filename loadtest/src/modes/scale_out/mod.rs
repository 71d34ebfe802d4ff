//! `hubbub-bench scale-out`: loads clusters of several sizes at the same time, and compares the users that they hold.
//!
//! The CPU time of the same work depends on how busy the machine is, so only clusters that share one round are comparable.

mod results;

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{Parser, value_parser};
use futures_util::future::try_join_all;

use super::node;
use super::run::ScenarioOverrides;
use super::session::Session;
use super::user_limit::{self, Trial};
use crate::process::{self, ConfigOverride, CpuCgroups, CpuQuota, parse_override};
use crate::report::screen::counted;
use crate::report::slow_time::note;
use crate::run::{self, Copies, MonitoredNode, StopSignal};
use crate::scenario::{Scenario, Span, USERS_MAX, built_in};
use crate::slow_time::Measurement;
use results::{Results, Row};

const NODES_MAX: u32 = 64;
/// Keeps a worker well under one core. There are at least two, because a single one would be a thread of this process.
const USERS_PER_WORKER: u32 = 12_000;
/// The open files that a node needs besides its clients' connections.
const FILES_RESERVED: u32 = 1_500;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "scale_out_options")]
pub struct Options {
    /// Server binary
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub", value_name = "FILE")]
    server: PathBuf,
    /// The clusters that run at once; results are relative to the first
    #[arg(long, value_name = "NODES[:USERS]", value_delimiter = ',', default_value = "2,4,8,16", value_parser = parse_cluster)]
    clusters: Vec<ClusterSize>,
    /// Users of each node in a cluster without a number of its own
    #[arg(long, default_value_t = 5_000, value_name = "N", value_parser = value_parser!(u32).range(1..=100_000))]
    users_per_node: u32,
    /// Cores of each node while the load runs; requires permission to create cgroups
    #[arg(long, default_value = "1", value_name = "CORES", value_parser = CpuQuota::parse)]
    node_cpu: CpuQuota,
    /// Afterwards, run the clusters with these numbers of nodes at their estimated limits, such as 2,16
    #[arg(long, value_name = "NODES", value_delimiter = ',')]
    confirm: Vec<u32>,
    /// Maximum number of rounds for --confirm; each narrows the limits
    #[arg(long, default_value_t = 1, value_name = "N", requires = "confirm")]
    steps: u32,
    /// Duration of the unmeasured load in each round [default: 40s]
    #[arg(long, value_name = "TIME")]
    warm_up: Option<Span>,
    /// Measured duration of each round [default: 30s]
    #[arg(long, value_name = "TIME")]
    duration: Option<Span>,
    /// Multiply each user's rate, so that fewer users reach the limit
    #[arg(long, value_name = "FACTOR")]
    load: Option<f64>,
    /// Override a config key of the nodes; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    set: Vec<ConfigOverride>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ClusterSize {
    nodes: u32,
    users: Option<u32>,
}

fn parse_cluster(text: &str) -> Result<ClusterSize, String> {
    let number = |text: &str, max: u32| text.parse().ok().map(NonZeroU32::get).filter(|number| *number <= max);
    let size = match text.split_once(':') {
        Some((nodes, users)) => number(nodes, NODES_MAX).zip(number(users, USERS_MAX)).map(|(nodes, users)| (nodes, Some(users))),
        None => number(text, NODES_MAX).map(|nodes| (nodes, None)),
    };
    let (nodes, users) =
        size.ok_or_else(|| format!("expected 1 to {NODES_MAX} nodes and at most {USERS_MAX} users, such as 4 or 4:20000"))?;
    Ok(ClusterSize { nodes, users })
}

impl Options {
    fn scenario(&self) -> Result<Scenario> {
        let mut scenario = built_in("scale-out").context("the built-in scenario is invalid")?;
        scenario.phase[0].duration = self.warm_up.unwrap_or(scenario.phase[0].duration);
        ScenarioOverrides { duration: self.duration, load: self.load, ..ScenarioOverrides::default() }.apply(scenario)
    }
}

struct Cluster {
    nodes: u32,
    /// Of the next round.
    users: u32,
    copies: Copies,
    session: Session,
    // Declared last, so that they are removed after the nodes have exited.
    cgroups: CpuCgroups,
}

impl Cluster {
    async fn start(options: &Options, scenario: &Scenario, nodes: u32, users: u32) -> Result<Self> {
        let cgroups = user_limit::create_cgroups(options.node_cpu, nodes)?;
        let node = node::Options {
            start: true,
            is_cluster: true,
            nodes,
            server: options.server.clone(),
            set: options.set.clone(),
            needs_api_key: true,
            node_threads: Some(options.node_cpu.whole_cores()),
            ..node::Options::parse_from(["scale-out"])
        };
        let session = Session::prepare(scenario.clone(), "capacity", &node, &StopSignal::default(), |_| {}).await?;
        cgroups.attach(&session.targets.nodes.iter().map(MonitoredNode::pid).collect::<Vec<_>>())?;
        Ok(Self { nodes, users, copies: Copies::new(&session.scenario), session, cgroups })
    }

    /// The number of copies of the scenario's users in the next round.
    fn count(&self) -> u32 {
        self.users / self.session.scenario.population.users
    }

    async fn create_dataset(&mut self) -> Result<()> {
        let count = self.count();
        let (accounts, rooms) = self.copies.size(count);
        self.session.deployment.extend_to(accounts, rooms);
        self.session.targets.options.workers.workers = self.users.div_ceil(USERS_PER_WORKER).max(2);
        self.copies.create(count, &self.session.targets.options, &self.session.deployment, &|_| {}).await?;
        eprintln!("{}: created {accounts} accounts and {rooms} rooms", counted(self.nodes, "node"));
        Ok(())
    }

    async fn sign_in(&mut self) -> Result<run::Prepared> {
        let count = self.count();
        self.copies.prepared(count, &self.session.targets.options, &self.session.deployment, &|_| {}).await
    }
}

/// Returns the results, and a description of each size that held no round.
pub async fn measure(options: &Options) -> Result<(Results, Vec<String>)> {
    let scenario = options.scenario()?;
    let unit = scenario.population.users;
    let files = u32::try_from(process::raise_open_files()).unwrap_or(u32::MAX).saturating_sub(FILES_RESERVED);
    let users_max = |nodes: u32| files.saturating_mul(nodes).min(USERS_MAX) / unit * unit;
    let first_users = |size: &ClusterSize| size.users.unwrap_or(size.nodes * options.users_per_node).next_multiple_of(unit);
    for nodes in &options.confirm {
        ensure!(options.clusters.iter().any(|size| size.nodes == *nodes), "--confirm {nodes} is not one of --clusters");
    }
    for size @ ClusterSize { nodes, .. } in &options.clusters {
        let max = users_max(*nodes);
        let nodes = counted(nodes, "node");
        ensure!(first_users(size) <= max, "{nodes} can have at most {max} users here; raise `ulimit -n`, or use fewer with --load");
    }
    let mut clusters = Vec::new();
    for size in &options.clusters {
        eprintln!("starting a cluster of {}", counted(size.nodes, "node"));
        clusters.push(Cluster::start(options, &scenario, size.nodes, first_users(size)).await?);
    }
    // All rounds share one clock, so that their request IDs differ.
    let started_us = run::unix_us();
    let mut results = Results::new(options.node_cpu.cores());
    for round in 1..=options.steps.saturating_add(1) {
        let rows = run_round(round, &mut clusters, started_us).await.with_context(|| format!("in round {round}"))?;
        results.rounds.extend(rows);
        clusters.retain_mut(|cluster| {
            let next = results.next_users(cluster.nodes, unit, users_max(cluster.nodes));
            cluster.users = next.unwrap_or(0);
            next.is_some() && options.confirm.contains(&cluster.nodes)
        });
        if clusters.is_empty() || round > options.steps {
            break;
        }
        eprintln!("{results}");
        tokio::time::sleep(user_limit::RECOVERY).await;
    }
    let failures =
        results.sizes_that_held_nothing().map(|nodes| format!("{} held no round; use fewer users", counted(nodes, "node"))).collect();
    Ok((results, failures))
}

/// Each stage waits for all clusters, so that their loads start together.
async fn run_round(round: u32, clusters: &mut [Cluster], started_us: u64) -> Result<Vec<Row>> {
    eprintln!("round {round}: creating accounts and rooms");
    try_join_all(clusters.iter_mut().map(Cluster::create_dataset)).await?;
    let prepared = try_join_all(clusters.iter_mut().map(Cluster::sign_in)).await?;
    let clusters = &*clusters;
    let scenarios: Vec<_> = clusters.iter().map(|cluster| cluster.session.scenario.copies(cluster.count())).collect();

    eprintln!("round {round}: connecting {} users", clusters.iter().map(|cluster| cluster.users).sum::<u32>());
    let connecting = clusters.iter().zip(&scenarios).zip(prepared);
    let connecting =
        connecting.map(|((cluster, scenario), prepared)| user_limit::connect(&cluster.session, scenario, prepared, started_us, &|_| {}));
    let connected = try_join_all(connecting).await?;

    let real_duration = Duration::from_micros(scenarios[0].duration_us()) * crate::slow_time::factor();
    eprintln!("round {round}: the load runs for {} s of real time", real_duration.as_secs());
    let measurement = Measurement::start();
    let loads = clusters.iter().zip(&scenarios).zip(connected).map(|((cluster, scenario), connected)| async move {
        let trial = match connected {
            Ok(connected) => user_limit::load(&cluster.session, scenario, connected, Some(&cluster.cgroups)).await?,
            Err(failure) => Trial::refused(cluster.users, failure),
        };
        ensure!(!trial.has_violation(), "the integrity check failed on {}: {:?}", counted(cluster.nodes, "node"), trial.violations());
        anyhow::Ok(Row::new(round, cluster.nodes, &trial))
    });
    let rows = try_join_all(loads).await?;
    note(&measurement.metrics()).into_iter().for_each(|note| eprintln!("round {round}: {note}"));
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_its_nodes_and_optionally_its_users() {
        assert_eq!(parse_cluster("4"), Ok(ClusterSize { nodes: 4, users: None }));
        assert_eq!(parse_cluster("16:90000"), Ok(ClusterSize { nodes: 16, users: Some(90_000) }));
        for text in ["", "0", "65", "2:", "2:0", ":5", "2:1000001", "2x5"] {
            assert!(parse_cluster(text).is_err(), "{text}");
        }
    }
}
