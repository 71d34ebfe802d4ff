//! Benchmarks of one node and of a cluster. Each creates its own users and rooms, counts every delivery and checks every sequence. A run
//! that loses anything fails instead of reporting a result.

mod cluster;
mod database;
mod growth;
mod history;
mod idle;
mod posts;
mod progress;
mod report;
mod slow_readers;

use std::path::{Path, PathBuf};

use anyhow::Context;
pub use anyhow::Error;
use clap::builder::PossibleValuesParser;
use posts::Pace;
use schema::RoomId;

pub use progress::progress;
pub(crate) use progress::progress_callback;
pub use report::{Measurement, Report};

use crate::cluster::Database;
use crate::process::{self, Process};
use crate::users::{self, TestUser};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    pub server: PathBuf,
    /// Duration of each timed benchmark
    #[arg(long, default_value_t = 10)]
    pub seconds: u64,
    /// Number of idle connections, one per user
    #[arg(long, default_value_t = 10_000)]
    pub connections: usize,
    /// Run only these benchmarks; defaults to all single-node benchmarks
    #[arg(long, value_name = "BENCHMARK", value_parser = PossibleValuesParser::new(benchmark_names()))]
    pub only: Vec<String>,
    /// Number of node kills in `cluster-failover`
    #[arg(long, default_value_t = 30)]
    pub kills: usize,
    #[command(flatten)]
    pub database: Database,
    /// Number of inactive rooms in `passive-rooms`
    #[arg(long, default_value_t = 100_000)]
    pub rooms: usize,
    /// Minimum number of messages copied by `database-copy`
    #[arg(long, default_value_t = 1_000_000)]
    pub messages: u64,
    /// How many times larger the large installation of `growth` is than the small one
    #[arg(long, default_value_t = 50)]
    pub factor: usize,
    /// The machine's CPU count before this process pinned itself to one. The node may use all of them.
    #[arg(skip = process::processors())]
    pub processors: usize,
}

/// The single-node benchmarks, in run order.
const SINGLE_NODE: [&str; 5] = ["posts", "history", "slow-readers", "idle", "idle-20"];

/// Returns all benchmarks: single-node, then cluster, then those that compare a node on a database with the database alone, and `growth`.
fn benchmark_names() -> Vec<&'static str> {
    [&SINGLE_NODE[..], &cluster::BENCHMARKS, &["database-room", "database-rooms", "database-copy", "growth"]].concat()
}

/// Runs the selected benchmarks, each on a new node with empty data.
pub async fn bench(options: &Options) -> Result<Report, Error> {
    let files_max = process::raise_open_files();
    let keys = process::benchmark_keys();
    let idle_keys = idle::keys();
    let mut results = Vec::new();
    let is_wanted =
        |name: &&str| if options.only.is_empty() { SINGLE_NODE.contains(name) } else { options.only.iter().any(|only| only == name) };
    for name in benchmark_names().into_iter().filter(is_wanted) {
        let folder = tempfile::tempdir()?;
        let overrides = match name {
            "idle" | "idle-20" | "passive-rooms" => idle_keys.clone(),
            "slow-readers" => slow_readers::keys(),
            "database-room" | "database-rooms" => database::keys(),
            "cluster-failover" if options.database.is_configured() => database::keys(),
            _ => Vec::new(),
        };
        let is_overridden = |(section, key, _): &process::Key<'_>| overrides.iter().any(|(s, k, _)| (s, k) == (section, key));
        let mut keys: Vec<_> = keys.iter().filter(|key| !is_overridden(key)).cloned().collect();
        keys.extend(overrides);
        let outcome = run_benchmark(name, options, &keys, folder.path(), files_max).await;
        results.extend(outcome.with_context(|| format!("benchmark `{name}` failed"))?);
    }
    let mut changed: Vec<String> = keys.iter().map(|(section, key, value)| format!("{section}.{key}={value}")).collect();
    for (name, keys) in [("idle users", idle_keys), ("slow readers", slow_readers::keys())] {
        changed.extend(keys.iter().map(|(section, key, value)| format!("for {name} {section}.{key}={value}")));
    }
    Ok(Report { machine: machine(options.processors), changed, metrics: results })
}

async fn run_benchmark(
    name: &str,
    options: &Options,
    keys: &[process::Key<'_>],
    folder: &Path,
    files_max: u64,
) -> Result<Vec<Measurement>, Error> {
    if cluster::BENCHMARKS.contains(&name) {
        return cluster::run_benchmark(name, options, keys, folder).await;
    }
    if name == "database-copy" {
        return database::copy(options, folder, keys).await;
    }
    if name == "growth" {
        return growth::measure(options, folder, keys).await;
    }
    let mut keys = keys.to_vec();
    if options.database.is_configured() {
        keys.extend(options.database.prepare(&options.server)?);
    }
    eprintln!("{name}: starting a node");
    // Cost benchmarks pin the node to one CPU and the harness to another. The others give the node all CPUs explicitly, because a child
    // would inherit the harness's single CPU.
    let cpus = match name {
        "history" | "slow-readers" => vec![0],
        _ => (0..options.processors).collect(),
    };
    let node = Process::start(&options.server, folder, &keys, Some(cpus)).await?;
    let outcome = match name {
        "posts" => measure_posts(&node, options.seconds).await,
        "history" => history::measure(&node, options.seconds).await,
        "slow-readers" => slow_readers::measure(&node).await,
        "database-room" => database::one_room(&node, options).await,
        "database-rooms" => database::many_rooms(&node, options).await,
        "idle" => idle::measure(&node, options.connections, 1, files_max).await,
        _ => idle::measure(&node, options.connections, 20, files_max).await,
    };
    outcome.with_context(|| format!("end of the node's log:\n{}", node.log_tail()))
}

/// Measures posts in one room and across 1,000 rooms.
async fn measure_posts(node: &Process, seconds: u64) -> Result<Vec<Measurement>, Error> {
    let users = create_users(node, "poster", 50).await?;
    let one = create_groups(node, &users, &[vec![0, 1, 2, 3]]).await?;
    let many = create_pairs(node, &users, 1000).await?;
    let mut results = Vec::new();
    for (label, users, rooms) in [("in one room", &users[..4], &one), ("over 1,000 rooms", &users[..], &many)] {
        results.push(posts::run(node, users, rooms, Pace::Closed, seconds)?.throughput(label));
    }
    Ok(results)
}

pub(crate) async fn create_users(node: &Process, prefix: &str, count: usize) -> Result<Vec<TestUser>, Error> {
    users::provision(node, prefix, count as u32, &progress_callback("creating users", count)).await
}

pub(crate) async fn create_groups(node: &Process, users: &[TestUser], members: &[Vec<usize>]) -> Result<Vec<RoomId>, Error> {
    let rooms = users::create_rooms(node.target(), None, users, members, &progress_callback("creating rooms", members.len())).await?;
    Ok(rooms.into_iter().map(|(room, _)| room).collect())
}

/// Creates rooms of two. Room `n` belongs to user `n % users.len()`, and its other member is the next user.
async fn create_pairs(node: &Process, users: &[TestUser], count: usize) -> Result<Vec<RoomId>, Error> {
    let members: Vec<_> = (0..count).map(|n| vec![n % users.len(), (n + 1) % users.len()]).collect();
    create_groups(node, users, &members).await
}

pub(crate) fn machine(processors: usize) -> String {
    format!("{processors} cores, {}", crate::run::machine().system)
}
