//! Benchmarks that run built-in scenarios as their subcommands do. A run that fails its integrity checks yields no result.

use anyhow::{Context, ensure};

use super::{Error, Measurement};
use crate::process::Process;
use crate::report::{self, RunReport, Verdict, headline};
use crate::run::MonitoredNode;
use crate::scenario::{Scenario, built_in};

pub(crate) async fn storm(node: Process) -> Result<Vec<Measurement>, Error> {
    run_scenario("storm", node, headline::storm).await
}

pub async fn jitter(node: Process) -> Result<Vec<Measurement>, Error> {
    run_scenario("jitter", node, headline::jitter).await
}

async fn run_scenario(
    name: &str,
    node: Process,
    extract: fn(&RunReport) -> Vec<report::HeadlineMetric>,
) -> Result<Vec<Measurement>, Error> {
    let scenario = scenario(name)?;
    let address = node.target().node;
    let report = MonitoredNode::started(node).await.run(&scenario, name, address).await?;
    ensure_green(&report)?;
    let integrity = &report.integrity;
    let certified = certification_note(&report);
    let results = extract(&report).into_iter().map(|measurement| {
        let detail = format!("{}; {} of {} deliveries{certified}", measurement.detail, integrity.delivered, integrity.due);
        let unit = match measurement.unit.as_str() {
            "s" => "s",
            "%" => "%",
            _ => "CPU µs",
        };
        Measurement::new(format!("{name}: {}", measurement.name), measurement.value, unit, detail)
    });
    Ok(results.collect())
}

pub(super) fn scenario(name: &str) -> Result<Scenario, Error> {
    built_in(name).with_context(|| format!("unknown scenario {name}"))
}

pub(super) fn ensure_green(report: &RunReport) -> Result<(), Error> {
    ensure!(report.verdict == Verdict::Green, "the run failed its integrity checks: {:?}", report.integrity.violations.first());
    Ok(())
}

pub(super) fn certification_note(report: &RunReport) -> &'static str {
    if report.generator.certified { "" } else { "; NOT CERTIFIED: the harness was too slow to measure latency" }
}
