//! A shortened `jitter` scenario of unreliable mobile clients. Every client is disconnected at least once and must receive every message.

use anyhow::{Context, Result};

use super::{CheckResult, Node, Options, integrity_failure, runtime, scaled_scenario};

const DURATION: &str = "18s";

pub fn check(options: &Options) -> Result<CheckResult> {
    let duration = DURATION.parse().map_err(anyhow::Error::msg)?;
    let scenario = scaled_scenario("jitter", |scenario| scenario.phase.iter_mut().for_each(|phase| phase.lasts = duration))?;
    let users = u64::from(scenario.people.users);
    let report = runtime()?.block_on(async {
        let node = Node::start(&options.server).await?;
        node.run_scenario(&scenario).await
    })?;
    if let Some(summary) = integrity_failure(&report) {
        return Ok(CheckResult { kept: false, said: summary });
    }
    let reconnects = report.action("resume").and_then(|resume| resume.from_intended.as_ref()).context("no client reconnected")?.count;
    let integrity = &report.integrity;
    let summary = format!("{} of {} deliveries to {users} mobile clients with {reconnects} reconnects", integrity.delivered, integrity.due);
    Ok(CheckResult { kept: reconnects >= users, said: summary })
}
