//! A smaller `storm` scenario. All clients must reconnect without loss. The CPU time per reconnect is compared with that of the same number
//! of bare WebSocket handshakes, on the same node in the same run.

use anyhow::{Context, Result};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use schema::wire::Format;

use super::{CheckResult, Node, Options, runtime};
use crate::client::Socket;
use crate::process;
use crate::report::headline;
use crate::scenario::Scenario;

const USERS: u32 = 2_000;
const ACCOUNTS: u32 = 500;
const CONCURRENT_HANDSHAKES: usize = 64;
const RATIO_MAX: f64 = 7.0;

pub fn check(options: &Options) -> Result<CheckResult> {
    let shrink = |scenario: &mut Scenario| (scenario.population.users, scenario.population.accounts) = (USERS, Some(ACCOUNTS));
    let ((report, reconnects), handshake_us) = runtime()?.block_on(async {
        let node = Node::start(&options.server).await?;
        anyhow::Ok((node.run_scenario("storm", shrink).await?, handshake_us(&node).await?))
    })?;
    let results = headline::storm(&report);
    let reconnect_us = results.iter().find(|measurement| measurement.unit == "CPU µs").context("the node's CPU time is unavailable")?.value;
    let ratio = reconnect_us / handshake_us.max(1.0);
    let integrity = &report.integrity;
    let summary = format!(
        "{reconnects} of {USERS} reconnected, {} of {} deliveries; a reconnect costs {ratio:.2} bare handshakes ({reconnect_us:.0} : \
         {handshake_us:.0} CPU µs)",
        integrity.delivered, integrity.due
    );
    Ok(CheckResult { passed: reconnects == u64::from(USERS) && ratio <= RATIO_MAX, summary })
}

/// Returns the node's CPU time for one connection that opens, completes the handshake and closes.
async fn handshake_us(node: &Node) -> Result<f64> {
    let before = process::cpu_us(node.pid)?;
    let opening = stream::iter(0..USERS).map(|n| Socket::open(node.target.with_source(0, n as usize), Format::Json));
    let open: Vec<Socket> = opening.buffer_unordered(CONCURRENT_HANDSHAKES).try_collect().await?;
    drop(open);
    Ok((process::cpu_us(node.pid)? - before) as f64 / f64::from(USERS))
}
