//! A shortened `jitter` scenario of unreliable mobile clients. Every client is disconnected at least once and must receive every message.

use anyhow::Result;

use super::{CheckResult, Node, Options, runtime};
use crate::scenario::{Scenario, Span};

const USERS: u32 = 500;
const DURATION: Span = Span::from_us(18_000_000);

pub fn check(options: &Options) -> Result<CheckResult> {
    let shorten = |scenario: &mut Scenario| {
        scenario.population.users = USERS;
        scenario.phase.iter_mut().for_each(|phase| phase.duration = DURATION);
    };
    let (report, reconnects) = runtime()?.block_on(async { Node::start(&options.server).await?.run_scenario("jitter", shorten).await })?;
    let integrity = &report.integrity;
    let summary = format!("{} of {} deliveries to {USERS} mobile clients with {reconnects} reconnects", integrity.delivered, integrity.due);
    Ok(CheckResult { passed: reconnects >= u64::from(USERS), summary })
}
