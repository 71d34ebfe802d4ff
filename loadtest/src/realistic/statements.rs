//! The realistic workload with all features on a cluster with a database, and the statements that it costs per post.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use serde::Serialize;

use super::dataset::Dataset;
use super::features::Features;
use super::progress::Progress;
use super::receiver::Receiver;
use super::variant::{self, Evidence, Feature};
use super::workload::Workload;
use super::{server, trial};
use crate::client::{Target, Trust};
use crate::cluster::{ClusterSpec, Database, LocalCluster};
use crate::process::{self, Process};
use crate::report::HeadlineMetric;
use crate::report::file::Benchmark;
use crate::report::screen::counted;
use crate::report::table::Table;
use crate::run::{self, Connected, Prepared};
use crate::scenario::{Scenario, Span};

/// Longer than the delay of projections, read markers and feed cursors, whose writes belong to the posts before them.
const SETTLE: Duration = Duration::from_secs(8);
const IDLE: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub(crate) struct ClusterOptions {
    pub server: PathBuf,
    pub nodes: usize,
    pub contact_points: Vec<String>,
    /// Without one, search is off.
    pub opensearch: Option<String>,
    pub users: u32,
    pub duration: Span,
}

/// Statements by kind, summed over the nodes. A batch counts once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Statements {
    pub conditional: f64,
    /// Including serial reads.
    pub reads: f64,
    pub writes: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct StatementReport {
    pub nodes: usize,
    pub features: Vec<Feature>,
    pub users: u32,
    pub posts: u64,
    pub load_s: f64,
    pub deliver_p99_ms: f64,
    /// All statements from the start of the load until deferred work had finished.
    pub total: Statements,
    /// With the users connected, before the load.
    pub idle_per_second: Statements,
    /// Without the idle rate. It includes the read markers and reconnects that accompany a post, and the first use of each room.
    pub per_post: Statements,
    pub evidence: Evidence,
}

impl Statements {
    async fn sent_by(nodes: &[&Process]) -> Result<Self> {
        let mut sum = Self::default();
        for node in nodes {
            for (labels, count) in node.metric_by_labels("hubbub_store_statements_total").await? {
                let kind = match labels {
                    _ if labels.contains("conditional") => &mut sum.conditional,
                    _ if labels.contains("read") => &mut sum.reads,
                    _ => &mut sum.writes,
                };
                *kind += count;
            }
        }
        Ok(sum)
    }

    fn minus(self, other: Self) -> Self {
        Self { conditional: self.conditional - other.conditional, reads: self.reads - other.reads, writes: self.writes - other.writes }
    }

    fn times(self, factor: f64) -> Self {
        Self { conditional: self.conditional * factor, reads: self.reads * factor, writes: self.writes * factor }
    }
}

/// Errors: the cluster could not start, a delivery was wrong, or a feature did not do its work.
pub(crate) async fn count_statements(options: &ClusterOptions) -> Result<StatementReport> {
    process::raise_open_files();
    let workload = Workload::new(options.users, options.duration)?;
    let folder = tempfile::tempdir()?;
    let progress = Progress::start(counted(options.nodes, "node"));
    progress.stage("creating the keyspace and starting the nodes");
    let (cluster, trust) = start(options, folder.path()).await?;
    match measure(options, &cluster, trust, workload, &progress).await {
        Ok(report) => Ok(report),
        Err(error) => Err(anyhow!("{error:#}\nend of the nodes' logs:\n{}", cluster.log_tail().await)),
    }
}

async fn start(options: &ClusterOptions, folder: &Path) -> Result<(LocalCluster, Trust)> {
    let mut keys = server::base_keys();
    let trust = server::enable_tls(folder, &mut keys)?;
    // The canary's posts are not part of the workload.
    keys.push(("canary", "every_ms", "0".to_owned()));
    if let Some(url) = &options.opensearch {
        keys.push(("search", "opensearch_url", format!("{url:?}")));
        keys.push(("search", "opensearch_index", format!("\"bench_{:08x}\"", rand::random::<u32>())));
    }
    let database = Database { contact_points: options.contact_points.clone(), processes: Vec::new() };
    let spec = ClusterSpec { database, ..ClusterSpec::new(options.nodes, &keys) };
    Ok((LocalCluster::start(&options.server, folder, spec).await?, trust))
}

async fn measure(
    options: &ClusterOptions,
    cluster: &LocalCluster,
    trust: Trust,
    workload: Workload,
    progress: &Progress,
) -> Result<StatementReport> {
    let addresses = cluster.addresses().await?;
    let locked = cluster.lock_nodes().await?;
    let nodes: Vec<&Process> = locked.iter().map(|node| &**node).collect();
    let target = Target { tls: Some(trust.build().map_err(anyhow::Error::msg)?), ..nodes[0].target() };
    let dataset = Dataset::create_on(nodes[0], target, workload, progress).await?;
    let receiver = Receiver::start().await?;
    let enabled: Vec<Feature> = Feature::ALL.into_iter().filter(|it| *it != Feature::Search || options.opensearch.is_some()).collect();
    let features = Features { enabled: &enabled, dataset: &dataset, nodes: nodes.clone(), target, receiver: &receiver };

    let scenario = Scenario { tls: true, ..dataset.workload.scenario.clone() };
    let run_options = run::Options { trust: Some(trust), addresses, ..run::Options::new("realistic", target.node) };
    let mut prepared = Prepared::existing(dataset.online.clone(), dataset.rooms.clone(), &run_options);
    prepared.target_config.is_cluster = true;
    let is_over_socket = features.attends_over_socket().await?;
    prepared.settings.attention = is_over_socket;
    let on_event = |event| progress.on_event(&event);
    progress.stage("enabling features");
    features.enable().await?;
    let connected = Connected::new(&scenario, &run_options, prepared, run::unix_us(), &on_event).await?;
    progress.stage("counting idle statements");
    features.wait_until_idle().await?;
    features.begin_attention().await?;
    tokio::time::sleep(SETTLE).await;
    let before_idle = Statements::sent_by(&nodes).await?;
    tokio::time::sleep(IDLE).await;
    let before = Statements::sent_by(&nodes).await?;
    let started = Instant::now();
    let idle_per_second = before.minus(before_idle).times(1.0 / IDLE.as_secs_f64());

    let half = Duration::from_secs_f64(dataset.workload.seconds() / 2.0);
    let count_at_half = async {
        tokio::time::sleep(half).await;
        Statements::sent_by(&nodes).await
    };
    let (loaded, at_half) = tokio::try_join!(features.while_attending(is_over_socket, connected.load()), count_at_half)?;
    let second_half = Statements::sent_by(&nodes).await?.minus(at_half);
    print_second_half(second_half.minus(idle_per_second.times((started.elapsed() - half).as_secs_f64())), dataset.workload.posts);
    progress.stage("waiting for deferred work");
    features.wait_until_delivered().await?;
    tokio::time::sleep(SETTLE).await;
    features.wait_until_idle().await?;
    let total = Statements::sent_by(&nodes).await?.minus(before);
    let elapsed_s = started.elapsed().as_secs_f64();

    let report = loaded.verify().await?;
    let evidence = features.verify(&report).await?;
    let posts = dataset.workload.posts;
    Ok(StatementReport {
        nodes: options.nodes,
        features: enabled.clone(),
        users: options.users,
        posts,
        load_s: dataset.workload.seconds(),
        deliver_p99_ms: trial::delivery_latency_ms(&report)?.1,
        total,
        idle_per_second,
        per_post: total.minus(idle_per_second.times(elapsed_s)).times(1.0 / posts as f64),
        evidence,
    })
}

/// The first half includes most first uses of a room or user. Posts arrive at a constant rate, so each half has about as many.
fn print_second_half(statements: Statements, posts: u64) {
    let Statements { conditional, reads, writes } = statements.times(2.0 / posts as f64);
    eprintln!("second half of the load, per post: {conditional:.2} conditional statements, {reads:.2} reads, {writes:.2} plain writes");
}

impl Benchmark for StatementReport {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let Statements { conditional, reads, writes } = self.per_post;
        let counts = [("conditional statements", conditional), ("reads", reads), ("writes", writes)];
        counts.map(|(name, count)| HeadlineMetric::cost(name, count, "per post")).into()
    }
}

impl fmt::Display for StatementReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { nodes, users, posts, load_s, deliver_p99_ms, evidence: Evidence { indexed, pushes, webhooks, .. }, .. } = self;
        let nodes = counted(nodes, "node");
        writeln!(f, "{nodes}, {users} users, {posts} posts in {load_s:.0} s; features: {}", variant::name(&self.features))?;
        let table = Table::of([("per post", self.per_post), ("idle, per second", self.idle_per_second), ("total", self.total)])
            .text("statements", |(name, _)| name)
            .number("conditional", |(_, counts)| counts.conditional)
            .number("reads", |(_, counts)| counts.reads)
            .number("plain writes", |(_, counts)| counts.writes);
        let work = format!("{indexed} indexed, {pushes} pushes, {webhooks} webhook events");
        writeln!(f, "{table}Every delivery was verified (p99 {deliver_p99_ms:.0} ms): {work}.")
    }
}
