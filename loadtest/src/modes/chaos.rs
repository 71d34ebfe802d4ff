//! `hubbub-bench chaos`: kills, pauses and restarts a node under load, or with `--cluster` each node in turn and all of them. `--cql` adds
//! database faults and `--net` network faults. Every device's history is recorded and checked against all rules, and `consistency`
//! checks that sessions are repaired after the faults.

use anyhow::{Context, Result};

use super::node;
use super::session::Session;
use crate::cluster::Database;
use crate::consistency::Checker;
use crate::report::{RunReport, headline};
use crate::run::{self, Connected, RunEvent};
use crate::scenario::{Fault, FaultKind, Scenario, Span, built_in, vary_faults};
use crate::view::View;

pub use super::run::ScenarioOptions as Options;

const DEFAULT_CLUSTER_NODES: u32 = 3;
/// A smaller database has no quorum while one node restarts.
const DATABASE_NODES_TO_KILL_ONE: usize = 3;
const PAUSE_INSTEAD_OF_KILL: Span = Span::from_us(2_000_000);

pub(crate) async fn chaos(options: &Options) -> Result<u8> {
    let scenario = scenario(options)?;
    // The harness may only kill nodes that it started.
    let mut node = node::Options { start: true, ..options.node.clone() };
    if node.is_cluster && node.nodes == 1 {
        node.nodes = DEFAULT_CLUSTER_NODES;
    }
    let folder = tempfile::tempdir()?;
    let mut output = options.output.clone();
    output.history.get_or_insert_with(|| folder.path().join("history"));
    let (mut session, view) = Session::open(scenario.clone(), "chaos", &node, &output, |_| {}).await?;
    let stop = session.targets.options.stop.clone();
    let report = tokio::select! {
        report = measure(&mut session, view) => report,
        () = stop.aborted() => Err(anyhow::anyhow!("aborted without a report")),
    };
    let code = session.close(report.and_then(|report| output.finish(report))).await?;
    if code != crate::report::judge::GREEN && options.output.history.is_none() {
        eprintln!("history saved in {}", folder.keep().display());
    }
    Ok(code)
}

fn scenario(options: &Options) -> Result<Scenario> {
    let node = &options.node;
    let name = match (node.is_cluster, node.net) {
        (false, _) => "chaos",
        (true, false) if node.database.is_configured() => "chaos-database",
        (true, false) => "chaos-cluster",
        (true, true) => "chaos-net",
    };
    let mut written = built_in(name).context("the built-in scenario is invalid")?;
    let written_us = written.duration_us();
    let faults = std::mem::take(&mut written.fault);
    let mut scenario = options.change.apply(written)?;
    scenario.fault = vary_faults(faults, written_us, scenario.duration_us(), scenario.seed);
    if node.database.is_configured() {
        fit_to_database(&mut scenario.fault, &node.database);
    }
    Ok(scenario)
}

/// Keeps only the store faults that the listed processes allow. A killed process comes back under an unknown ID, so the last one is
/// paused instead.
fn fit_to_database(faults: &mut Vec<Fault>, database: &Database) {
    let mut processes = database.processes.len();
    if processes == 0 {
        eprintln!("warning: the database gets no faults without --cql-processes");
        faults.retain(|fault| !matches!(fault.kind, FaultKind::StoreKill | FaultKind::StorePause));
    }
    for fault in faults.iter_mut().filter(|fault| fault.kind == FaultKind::StoreKill) {
        if processes > 1 && database.contact_points.len() >= DATABASE_NODES_TO_KILL_ONE {
            processes -= 1;
        } else {
            fault.kind = FaultKind::StorePause;
            fault.duration = PAUSE_INSTEAD_OF_KILL;
        }
    }
}

async fn measure(session: &mut Session, mut view: View) -> Result<RunReport> {
    session.begin().await?;
    let Session { scenario, targets, deployment, warnings, .. } = &*session;
    let options = &targets.options;
    view.go_live(scenario, &options.stop, warnings);
    let started_us = run::unix_us();
    let checker = options.stop.cancel_on_request(Checker::prepare(scenario, options)).await?;
    let observe = checker.observer();
    let on_event = |event: RunEvent| {
        observe(&event);
        view.on_event(event);
    };
    let mut prepared = options.stop.cancel_on_request(run::prepare(scenario, options, deployment, &on_event)).await?;
    options.stop.cancel_on_request(prepared.renew_old_tokens(options, &on_event)).await?;
    let connected = Connected::new(scenario, options, prepared, started_us, &on_event).await?;
    let mut run = checker.run(connected.load(), &on_event).await?.verify().await?;
    run.scenario.toml = scenario.to_toml();
    run.metrics = headline::chaos(&run);
    checker.add_to(&mut run);
    session.diagnose(&mut run, Vec::new());
    Ok(run)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn store_faults_fit_the_listed_database_processes() {
        let kills_and_pauses = |nodes: usize, processes: usize| {
            let mut faults = built_in("chaos-database").unwrap().fault;
            fit_to_database(&mut faults, &Database { contact_points: vec![String::new(); nodes], processes: vec![0; processes] });
            [FaultKind::StoreKill, FaultKind::StorePause].map(|kind| faults.iter().filter(|fault| fault.kind == kind).count())
        };
        assert_eq!(kills_and_pauses(3, 3), [2, 2]);
        assert_eq!(kills_and_pauses(3, 2), [1, 3]);
        assert_eq!(kills_and_pauses(1, 1), [0, 4]);
        assert_eq!(kills_and_pauses(3, 0), [0, 0]);
    }
}
