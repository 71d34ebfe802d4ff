//! Benchmarks that run built-in scenarios on a cluster as their subcommands do. A run that fails any integrity check yields no result.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Context;

use super::{Launcher, with_log_tail};
use crate::cluster::LocalCluster;
use crate::load::scenarios::{certification_note, ensure_green, scenario};
use crate::load::{Error, Measurement};
use crate::report::RunReport;
use crate::run;
use crate::scenario::Scenario;

/// The store process's row and range reads, by table.
const READS_METRIC: &str = "hubbub_store_reads_total";
const TABLES_SHOWN: usize = 6;

/// Runs the same scenario twice: without faults, and with a rolling restart.
pub(crate) async fn rolling_restart(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let rolled = scenario("rolling-restart")?;
    let quiet = Scenario { fault: Vec::new(), ..rolled.clone() };
    let users = f64::from(rolled.population.users);
    let sum = |reads: &BTreeMap<String, f64>| reads.values().sum::<f64>() / users;
    let mut runs = Vec::new();
    for (name, scenario) in [("quiet", quiet), ("rolled", rolled)] {
        let cluster = Arc::new(launcher.start(name, &[100; 3], 0, launcher.all_cpus()).await?);
        let report = run_scenario(&cluster, &scenario).await?;
        runs.push((report, BTreeMap::from_iter(cluster.store_metric(READS_METRIC).await?)));
    }
    let [(_, quiet), (report, rolled)] = &runs[..] else { unreachable!("there are exactly two runs") };
    let before = sum(quiet);
    let after = sum(rolled);
    let detail = format!(
        "{before:.1} reads per client without restarts, {after:.1} with a rolling restart, both including setup; extra reads: {}",
        top_extra_reads(quiet, rolled, users)
    );
    Ok(vec![
        refusal_result("rolling restart", report),
        latency_result("rolling restart", report),
        Measurement::new("rolling restart: store reads a client", after / before * 100.0 - 100.0, "% more", detail),
    ])
}

/// Lists the tables whose reads per client grew most.
fn top_extra_reads(before: &BTreeMap<String, f64>, after: &BTreeMap<String, f64>, users: f64) -> String {
    let extra = |(table, reads): (&String, &f64)| ((reads - before.get(table).unwrap_or(&0.0)) / users, table.clone());
    let mut extra: Vec<(f64, String)> = after.iter().map(extra).collect();
    extra.sort_by(|(one, _), (other, _)| other.total_cmp(one));
    let entries = extra.iter().take(TABLES_SHOWN).map(|(reads, table)| format!("{} {reads:+.1}", table.trim_matches(|c| "{}".contains(c))));
    entries.collect::<Vec<_>>().join(", ")
}

pub(crate) async fn storm(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let cluster = Arc::new(launcher.start("cluster-storm", &[100; 4], 0, launcher.all_cpus()).await?);
    let report = run_scenario(&cluster, &scenario("cluster-storm")?).await?;
    let resume = report.action("resume").and_then(|action| action.from_intended.as_ref()).context("no client reconnected")?;
    let detail = format!(
        "{} connections on the killed node (one of four), {} in total; reconnect p50 {:.2} s, p99 {:.2}",
        resume.count,
        scenario("cluster-storm")?.population.users,
        resume.p50_us as f64 / 1e6,
        resume.p99_us as f64 / 1e6
    );
    Ok(vec![
        Measurement::new("kill -9 of one of four: until the last was back", resume.max_us as f64 / 1e6, "s", detail),
        refusal_result("kill -9 of one of four", &report),
        latency_result("kill -9 of one of four", &report),
    ])
}

async fn run_scenario(cluster: &Arc<LocalCluster>, scenario: &Scenario) -> Result<RunReport, Error> {
    let nodes = cluster.nodes();
    let addresses = cluster.addresses().await?;
    let first = *addresses.first().context("the cluster has no nodes")?;
    let options = run::Options { addresses, nodes, local_cluster: Some(Arc::clone(cluster)), ..run::Options::new(&scenario.name, first) };
    let outcome = run::run(scenario, &options, &|_| {}).await;
    let report = with_log_tail(cluster, outcome).await?;
    ensure_green(&report)?;
    Ok(report)
}

fn refusal_result(label: &str, report: &RunReport) -> Measurement {
    let refused: u64 = report.actions.iter().map(|action| action.refused).sum();
    let integrity = &report.integrity;
    let reconnects = report.action("resume").map_or(0, |action| action.count);
    let detail = format!("{reconnects} reconnects; {} of {} deliveries received", integrity.delivered, integrity.due);
    Measurement::new(format!("{label}: requests refused"), refused as f64, "refusals", detail)
}

fn latency_result(label: &str, report: &RunReport) -> Measurement {
    let latency = report.action("post").and_then(|action| action.from_intended.as_ref());
    let [p50, p99, max] = latency.map_or([0; 3], |it| [it.p50_us, it.p99_us, it.max_us]).map(|us| us as f64 / 1e3);
    let certified = certification_note(report);
    Measurement::new(
        format!("{label}: wait for an ack"),
        p99,
        "ms p99",
        format!("p50 {p50:.1} ms, max {max:.0} ms, over the whole run{certified}"),
    )
}
