//! Runs a cluster and its store, each process in its own network namespace. Each case injects one fault. Most heal it under load, and the
//! history checker must then find no violation in any client's history. The `service` cases assert service while the fault persists.
//!
//! Run cases with `cargo test --workspace --test net -- small` (or `all`, `healed`, `service`, or names). Without arguments the program only
//! lists them, because they need root and take minutes. `cargo xtask test --only net` runs all of them. NET_REPORTS names a directory for
//! the reports, HUBBUB_BIN another server, and HUBBUB_CQL a local database for the `service` cases, instead of a store process.

mod cases;
mod service;
mod traffic;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use cases::{Case, Kind};
use loadtest::cluster::{ClusterSpec, Database, LocalCluster, net};
use loadtest::process;
use loadtest::report::{RunReport, Verdict};
use loadtest::run::{self, Options, WorkerKind, WorkerOptions};
use loadtest::scenario::Scenario;

/// The exit code that tells the `net` stage that this machine cannot run the tests, as in the `power` stage.
const EXIT_UNSUPPORTED: u8 = 77;
/// A case that takes longer than this is considered hung.
const CASE_TIMEOUT: Duration = Duration::from_secs(300);

fn main() -> ExitCode {
    let filters: Vec<_> = std::env::args().skip(1).filter(|filter| !filter.starts_with('-')).collect();
    let chosen: Vec<_> = cases::ALL.iter().filter(|case| filters.iter().any(|filter| case.matches_filter(filter))).collect();
    if let Some(filter) = filters.iter().find(|filter| !cases::ALL.iter().any(|case| case.matches_filter(filter))) {
        eprintln!("unknown case `{filter}`; run without arguments to list the cases");
        return ExitCode::FAILURE;
    }
    if chosen.is_empty() {
        cases::ALL.iter().for_each(|case| println!("{:<14} {}{}", case.name, case.description, if case.small { " (small)" } else { "" }));
        return ExitCode::SUCCESS;
    }
    if let Err(reason) = net::check_prerequisites() {
        println!("{reason}");
        return ExitCode::from(EXIT_UNSUPPORTED);
    }
    process::raise_open_files();
    let failed = chosen.iter().filter(|case| !run_and_report(case)).count();
    println!("{} passed, {failed} failed", chosen.len() - failed);
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn run_and_report(case: &'static Case) -> bool {
    let started = Instant::now();
    // A separate thread enters the cluster's network namespace, so that this one stays outside.
    let result = std::thread::spawn(move || run_case(case)).join();
    let result = result.unwrap_or_else(|_| Err(anyhow::anyhow!("the case panicked")));
    let took_s = started.elapsed().as_secs_f64();
    match &result {
        Ok(summary) => println!("{}: {} ... ok in {took_s:.1} s: {summary}", case.name, case.description),
        Err(reason) => println!("{}: {} ... FAILED in {took_s:.1} s: {reason:#}", case.name, case.description),
    }
    result.is_ok()
}

/// Returns a summary of the run.
fn run_case(case: &Case) -> Result<String> {
    let folder = tempfile::tempdir()?;
    let runtime = || tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    // The cluster must exist before the threads that run in its network namespace are spawned.
    let to_owned_key = |(section, key, value): process::Key<'_>| (section.to_owned(), key.to_owned(), value);
    let keys = process::unbounded_keys().into_iter().map(to_owned_key).collect();
    let contact_points = std::env::var("HUBBUB_CQL").into_iter().filter(|_| case.checks_service()).collect();
    let database = Database { contact_points, ..Database::default() };
    let spec = ClusterSpec { nodes: case.nodes, spare: 1, net: true, clocks: case.clocks, keys, database, ..ClusterSpec::default() };
    let binary = PathBuf::from(std::env::var_os("HUBBUB_BIN").unwrap_or_else(|| env!("CARGO_BIN_EXE_hubbub").into()));
    let local = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let cluster = Arc::new(local.block_on(LocalCluster::start(&binary, folder.path(), spec))?);
    let check = async {
        match case.kind {
            Kind::Healed { fault, duration_s } => {
                check_report(&run_load(case, &case.scenario(fault, duration_s), &cluster, folder.path()).await?)
            }
            Kind::Unhealed(fault) => service::during_fault(&cluster, fault).await,
            Kind::StoreReturns => service::after_store_outage(&cluster).await,
        }
    };
    let checked = runtime()?.block_on(async { tokio::time::timeout(CASE_TIMEOUT, check).await });
    let checked = checked.map_err(anyhow::Error::from).and_then(|checked| checked);
    if checked.is_err() {
        let logs = local.block_on(cluster.log_tail());
        drop(cluster);
        return checked.with_context(|| format!("the logs and any history are in {}\n{logs}", folder.keep().display()));
    }
    checked
}

async fn run_load(case: &Case, scenario: &Scenario, cluster: &Arc<LocalCluster>, folder: &Path) -> Result<RunReport> {
    let addresses = cluster.addresses().await?;
    let first = *addresses.first().context("the cluster has no nodes")?;
    let options = Options {
        addresses,
        nodes: cluster.nodes(),
        local_cluster: Some(cluster.clone()),
        workers: WorkerOptions { workers: 1, kind: WorkerKind::Thread, remote: None },
        history: Some(folder.join("history")),
        converge: Duration::from_secs(60),
        ..Options::new("net", first)
    };
    let report = run::run(scenario, &options, &|_| {}).await?;
    if let Some(reports) = std::env::var_os("NET_REPORTS") {
        std::fs::create_dir_all(&reports)?;
        std::fs::write(Path::new(&reports).join(format!("{}.html", case.name)), loadtest::report::html::page(&report))?;
    }
    Ok(report)
}

fn check_report(report: &RunReport) -> Result<String> {
    let integrity = &report.integrity;
    ensure!(report.verdict == Verdict::Green, "{integrity:#?}");
    let checker = integrity.checker.as_deref().unwrap_or("no history was checked");
    ensure!(checker.contains("every rule holds"), "{checker}");
    if let Some(fault) = report.faults.iter().find(|fault| fault.until_s.is_none()) {
        bail!("{} was not healed", fault.name);
    }
    ensure!(integrity.submitted > 100 && integrity.acked == integrity.submitted && integrity.unknown == 0, "{integrity:#?}");
    let healed: Vec<_> = report.faults.iter().map(|fault| format!("{:.1}", fault.until_s.unwrap_or_default() - fault.at_s)).collect();
    Ok(format!("{} acknowledged, {} deliveries, recovered after {} s", integrity.acked, integrity.delivered, healed.join(", ")))
}
