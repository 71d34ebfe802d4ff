//! Runs the workload once on a new node with a set of features, and measures it.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};

use super::dataset::Dataset;
use super::features::Features;
use super::progress::Progress;
use super::receiver::Receiver;
use super::report::Trial;
use super::variant::{self, Feature};
use super::{Options, server};
use crate::client::{Target, Trust};
use crate::process::Process;
use crate::report::RunReport;
use crate::run::{self, Connected, Prepared};
use crate::scenario::Scenario;

/// The server's default for `search.commit_ms`. A shorter load commits once, at its end.
const COMMIT_MS: u64 = 15_000;
const WRITES_METRIC: &str = "hubbub_edge_writes_total";

/// Errors: a delivery was wrong, or a feature did not do its work.
pub async fn run(dataset: &Dataset, enabled: &[Feature], options: &Options, progress: &Progress) -> Result<Trial> {
    progress.stage("starting the server");
    let folder = tempfile::tempdir()?;
    dataset.copy_to(folder.path())?;
    let commit_ms = COMMIT_MS.min(dataset.workload.scenario.duration_us() / 1000);
    let mut keys =
        vec![("search", "index", enabled.contains(&Feature::Search).to_string()), ("search", "commit_ms", commit_ms.to_string())];
    let trust = enabled.contains(&Feature::Tls).then(|| server::enable_tls(folder.path(), &mut keys)).transpose()?;
    let receiver = Receiver::start().await?;
    let node = server::start(options, folder.path(), keys).await?;
    let tls = trust.as_ref().map(Trust::build).transpose().map_err(anyhow::Error::msg)?;
    let features = Features { enabled, dataset, nodes: vec![&node], target: Target { tls, ..node.target() }, receiver: &receiver };
    measure(&features, &node, trust, options.drain, progress).await.map_err(|error| {
        let name = variant::name(enabled);
        let users = dataset.online.len();
        let log = node.log_tail();
        let log = if log.trim().is_empty() { String::new() } else { format!("\nend of the node's log:\n{log}") };
        anyhow!("the trial with {users} users and features `{name}` failed: {error:#}{log}")
    })
}

async fn measure(features: &Features<'_>, node: &Process, trust: Option<Trust>, drain: Duration, progress: &Progress) -> Result<Trial> {
    let Features { enabled, dataset, target, .. } = features;
    let scenario = Scenario { tls: trust.is_some(), ..dataset.workload.scenario.clone() };
    let options = run::Options { trust, ..run::Options::new("realistic", target.node) };
    let mut prepared = Prepared::existing(dataset.online.clone(), dataset.rooms.clone(), &options);
    prepared.settings.show = Some(true);
    let is_over_socket = features.attends_over_socket().await?;
    prepared.settings.attention = is_over_socket;
    let on_event = |event| progress.on_event(&event);

    progress.stage("enabling features");
    features.enable().await?;
    let connected = Connected::new(&scenario, &options, prepared, run::unix_us(), &on_event).await?;
    progress.stage("waiting for start-up work");
    features.wait_until_idle().await?;
    features.begin_attention().await?;

    let writes_before = node.metric(WRITES_METRIC).await?;
    let lock_times = run::lock_times::Sample::take(node).await;
    let cpu_before_us = node.cpu_us()?;
    let loaded = features.while_attending(is_over_socket, connected.load()).await?;
    let load_cpu_us = node.cpu_us()? - cpu_before_us;
    let load_ended = Instant::now();
    if let Some(before) = lock_times {
        before.print_share(node).await;
    }
    progress.stage("waiting for deferred work");
    features.wait_until_delivered().await?;
    let catch_up_s = load_ended.elapsed().as_secs_f64();
    tokio::time::sleep(drain).await;
    features.wait_until_idle().await?;
    let cpu_us = node.cpu_us()? - cpu_before_us;
    let socket_writes = node.metric(WRITES_METRIC).await? - writes_before;

    let report = loaded.verify().await?;
    let evidence = features.verify(&report).await?;
    let posts = dataset.workload.posts;

    let (deliver_p50_ms, deliver_p99_ms) = delivery_latency_ms(&report)?;
    let load_us = scenario.duration_us() as f64;
    Ok(Trial {
        features: enabled.to_vec(),
        users: scenario.population.users,
        offline_users: dataset.offline.len() as u32,
        rooms: dataset.rooms.len() as u32,
        load_s: dataset.workload.seconds(),
        posts,
        deliveries: report.integrity.delivered,
        writes_per_delivery: socket_writes / report.integrity.delivered as f64,
        per_second: report.actions.iter().filter(|it| it.name != "connect").map(|it| (it.name.clone(), it.per_second)).collect(),
        deliver_p50_ms,
        deliver_p99_ms,
        cpu_us,
        cpu_us_per_post: cpu_us as f64 / posts as f64,
        server_cpu_percent: load_cpu_us as f64 * 100.0 / load_us,
        catch_up_s,
        generator_cpu_percent: report.generator.cpu_percent,
        generator_lag_p99_ms: report.generator.lag.as_ref().map_or(0.0, |lag| lag.p99_us as f64 / 1000.0),
        generator_certified: report.generator.certified,
        evidence,
    })
}

/// The median and the 99th percentile, from the scheduled send time.
pub(crate) fn delivery_latency_ms(report: &RunReport) -> Result<(f64, f64)> {
    let latency = report.action("deliver").and_then(|action| action.from_intended.as_ref());
    let latency = latency.ok_or_else(|| anyhow!("nothing was delivered in the measured phase; increase the users or the duration"))?;
    Ok((latency.p50_us as f64 / 1000.0, latency.p99_us as f64 / 1000.0))
}
