//! Benchmarks that run built-in scenarios as their subcommands do. A run that fails its integrity checks yields no result.

use anyhow::{Context, ensure};

use super::{Error, Measurement};
use crate::process::Process;
use crate::report::{self, RunReport, Verdict, headline};
use crate::run::{self, MonitoredNode};
use crate::scenario::built_in;

pub async fn storm(node: Process) -> Result<Vec<Measurement>, Error> {
    run_scenario("storm", node, headline::storm).await
}

pub async fn jitter(node: Process) -> Result<Vec<Measurement>, Error> {
    run_scenario("jitter", node, headline::jitter).await
}

async fn run_scenario(name: &str, node: Process, extract: fn(&RunReport) -> Vec<report::Figure>) -> Result<Vec<Measurement>, Error> {
    let scenario = built_in(name).with_context(|| format!("unknown scenario {name}"))?;
    let address = node.target().node;
    let handle = MonitoredNode::started(node).await;
    let options = run::Options { nodes: vec![handle.clone()], ..run::Options::new(name, address) };
    let outcome = run::run(&scenario, &options, &|_| {}).await;
    let report = match outcome {
        Ok(report) => report,
        Err(error) => return Err(error.context(format!("end of the node's log:\n{}", handle.log_tail().await))),
    };
    let integrity = &report.integrity;
    ensure!(report.verdict == Verdict::Green, "the run failed its integrity checks: {:?}", integrity.offences.first());
    let certified = if report.generator.certified { "" } else { "; NOT CERTIFIED: the harness was too slow to measure latency" };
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
