//! Tests dashboards and alerts on three nodes under load: every query of every panel and rule returns data, every metric has help text, and
//! each of six faults fires its alert. The database panels are checked on Cassandra.

mod faults;
mod prometheus;
mod queries;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use self::prometheus::{Prometheus, QueryResult};
use self::queries::Query;
use super::tally::Tally;
use super::task::{READY_LINE, TaskProcess};
use super::up::free_ports;
use crate::monitoring::{Monitoring, promql};
use crate::up::rest::Api;
use crate::up::{node, talk};
use crate::{repo, run};

/// Rates need several samples, and the load needs time to perform every action once.
const DATA_TIMEOUT: Duration = Duration::from_secs(45);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Prefixes of the metrics that Prometheus adds for each scrape.
const SCRAPE_METRICS: &[&str] = &["up", "scrape_"];

/// `node` is the server that the tests built. The load harness is beside it.
pub fn run_stage(node: &Path) -> Result<Tally> {
    let monitoring = Monitoring::read(Path::new("."))?;
    let mut tally = Tally::default();
    let mut check = |behaviour: &str, outcome: Result<()>| {
        outcome.with_context(|| format!("failed: {behaviour}"))?;
        println!("ok: {behaviour}");
        tally.add(Tally::success());
        anyhow::Ok(())
    };
    let (cql_queries, general_queries): (Vec<_>, Vec<_>) = queries::all(&monitoring).into_iter().partition(|query| query.needs_database);
    let folder = std::path::absolute(run::target_folder()?)?;
    let home = folder.join("observe");
    let cluster = start(node, &home, &["--nodes", "3"])?;
    let prometheus = &cluster.prometheus;
    check("every panel and rule query returns data", check_queries(&cluster, &general_queries))?;
    check("every metric has help text, and panels use only metrics that exist", check_metrics(prometheus, &monitoring))?;
    check("no alert fires on a healthy cluster, and a 2 s store stall fires only its own", faults::stall(prometheus, &home))?;
    check("each outage activates its alert at once", faults::outages(node, prometheus, &home))?;
    cluster.up.ctrl_c()?;
    let on_database = start(node, &folder.join("observe-database"), &["--store", "cassandra"])?;
    check("every database query returns data on Cassandra", check_queries(&on_database, &cql_queries))?;
    on_database.up.ctrl_c()?;
    Ok(tally)
}

pub fn test_rules() -> Result<()> {
    let folder = Path::new("monitoring/prometheus");
    let promtool = |arguments: &[&str]| run::capture(Command::new("promtool").current_dir(folder).args(arguments));
    promtool(&["check", "config", "prometheus.yml"])?;
    promtool(&["test", "rules", "alerts_test.yml", "../tests/faults.yml", "../tests/panels.yml"])?;
    promtool(&["test", "rules", "../tests/budget.yml", "../tests/discovery.yml", "../tests/names.yml", "../tests/push.yml"])?;
    let tests = Monitoring::read(Path::new("."))?.scrape_interval_tests(&std::path::absolute(folder)?.to_string_lossy())?;
    let target = run::target_folder()?;
    let file = target.join("scrape_intervals_test.yml");
    std::fs::create_dir_all(&target)?;
    std::fs::write(&file, tests)?;
    promtool(&["test", "rules", &file.to_string_lossy()])?;
    Ok(())
}

/// A running `cargo xtask up --observe`.
struct Cluster {
    up: TaskProcess,
    prometheus: Prometheus,
    /// The first node's port.
    port: u16,
}

fn start(node: &Path, home: &Path, extra_args: &[&str]) -> Result<Cluster> {
    let port = free_ports()?;
    let arguments = ["up", "--observe", "--fresh", "--port", &port.to_string(), "--home"].map(OsString::from);
    let arguments = arguments.into_iter().chain([home.into(), "--node".into(), node.into()]);
    let mut up = TaskProcess::start(arguments.chain(extra_args.iter().map(OsString::from)))?;
    let output = up.read_until(READY_LINE)?;
    let address = output.iter().find_map(|line| line.strip_prefix("Prometheus is at ")).context("the Prometheus address is not printed")?;
    let prometheus = Prometheus::new(address);
    Ok(Cluster { up, prometheus, port })
}

/// Repeats the queries until all of them return data.
fn check_queries(cluster: &Cluster, queries: &[Query]) -> Result<()> {
    let deadline = Instant::now() + DATA_TIMEOUT;
    let api = Api::new(node::address(cluster.port));
    let visitor = &talk::roster()?.people[0].name;
    let mut pending: Vec<&Query> = queries.iter().collect();
    loop {
        // The load uses only WebSockets, so load the page and sign in to produce HTTP metrics.
        node::is_serving(cluster.port);
        api.log_in(visitor)?;
        let mut empty = Vec::new();
        for query in pending {
            match cluster.prometheus.query(&query.query)? {
                QueryResult::Error(error) => bail!("{}: {error}\n{}", query.origin, query.query),
                QueryResult::NoValue | QueryResult::Empty if query.may_be_empty => {}
                QueryResult::NoValue | QueryResult::Empty => empty.push(query),
                QueryResult::Values => {}
            }
        }
        if empty.is_empty() {
            println!("{} queries, all with data", queries.len());
            return Ok(());
        }
        if Instant::now() > deadline {
            let lines: Vec<_> = empty.iter().map(|query| format!("{}: {}", query.origin, query.query)).collect();
            bail!("{} of {} queries returned no data:\n{}", empty.len(), queries.len(), lines.join("\n"));
        }
        pending = empty;
        sleep(POLL_INTERVAL);
    }
}

/// Checks that dashboards use only existing metrics and that all metrics have help text. A metric that this cluster does not export must
/// appear in the sources.
fn check_metrics(prometheus: &Prometheus, monitoring: &Monitoring) -> Result<()> {
    let names = prometheus.names(r#"{job=~"hubbub.*"}"#)?;
    let is_scrape_metric = |name: &str| SCRAPE_METRICS.iter().any(|own| name.starts_with(own));
    let exported: BTreeSet<String> =
        names.iter().filter(|name| !is_scrape_metric(name)).map(|name| promql::family(name).to_owned()).collect();
    let shown = queries::shown_metrics(monitoring);
    let sources = repo::sources()?;
    let is_in_sources = |name: &str| {
        let quoted = format!("\"{name}\"");
        sources.iter().any(|source| source.extension() == "rs" && source.text.contains(&quoted))
    };
    let unknown = shown.difference(&exported).filter(|name| !name.starts_with("hubbub:") && !is_in_sources(name));
    let unknown: Vec<_> = unknown.cloned().collect();
    ensure!(unknown.is_empty(), "no process exports {}", unknown.join(", "));
    let without_help = prometheus.metrics_without_help()?;
    ensure!(without_help.is_empty(), "these metrics have no help text: {}", without_help.join(", "));
    println!("{} metrics, all with help text", exported.len());
    Ok(())
}
