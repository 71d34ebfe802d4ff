//! `hubbub-bench crowd`: as many people as nodes of their own hold, idle until all is asleep, and then heard. What one of
//! them costs a node of its own memory.

mod monitor;

use std::cell::OnceCell;
use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use monitor::Monitor;
use tokio::time::timeout;

use super::node;
use super::run::{OwnScenario, carry_out};
use crate::report::{RunReport, figures};
use crate::run;
use crate::scenario::{Scenario, Span};

/// Each node holds so many sockets with room to spare, where a process may have 20,000 files.
const USERS_PER_NODE: u32 = 17_000;
/// The idle phase with `--skip-idle`: long enough for the monitor to count all connections.
const SHORT_IDLE: Span = Span::of_us(10_000_000);

#[derive(Clone, Debug, clap::Args)]
#[group(id = "crowd_options")]
pub struct Options {
    /// Stop and report the connection count unless all users are connected within this time, setup included, such as 6m
    #[arg(long, value_name = "TIME")]
    connect_timeout: Option<Span>,
    /// Do not wait for the nodes to become idle. The run is about 90 s shorter and does not report memory per user
    #[arg(long)]
    skip_idle: bool,
    #[command(flatten)]
    scenario: OwnScenario,
}

pub async fn crowd(Options { connect_timeout, skip_idle, scenario: options }: &Options) -> Result<u8> {
    let mut scenario = options.scenario("crowd")?;
    if *skip_idle {
        shorten_idle_phase(&mut scenario);
    }
    let mut node = node::Options { start: true, ..options.node.clone() };
    node.nodes = node.nodes.max(scenario.people.users.div_ceil(USERS_PER_NODE));
    node.workers = node.workers.max(node.nodes);
    // The store's cache is as large as its key says, whoever is connected: one that is full before tells nothing of people. The canaries of many
    // nodes keep their room awake.
    for key in ["store.cache_bytes=2097152", "rooms.room_idle_ms=2000", "canary.every_ms=0"] {
        node.set.push(node::set(key).map_err(anyhow::Error::msg)?);
    }
    let (monitor, nodes) = (Monitor::new(scenario.people.users), OnceCell::new());
    let configure = |how: &mut run::Options| {
        how.until_asleep = !skip_idle;
        nodes.get_or_init(|| how.nodes.clone());
    };
    let started_nodes = || nodes.get().map_or(&[][..], Vec::as_slice);
    let too_slow = async {
        let deadline = connect_timeout.map_or(Duration::MAX, Span::duration);
        if timeout(deadline, monitor.all_connected(started_nodes)).await.is_ok() {
            pending::<()>().await;
        }
        format!("not all users were connected within {} s", deadline.as_secs())
    };
    let figures = |report: &RunReport| if *skip_idle { Vec::new() } else { figures::crowd(report) };
    let mut running = pin!(carry_out(&scenario, "crowd", &node, &options.output, configure, figures));
    let reason = tokio::select! {
        result = &mut running => return result.inspect(|_| eprintln!("{monitor}")).with_context(|| monitor.to_string()),
        reason = too_slow => reason,
        reason = monitor.memory_shortage() => reason,
    };
    // The workers and nodes keep running until this function returns, so their connections can still be counted.
    monitor.count(started_nodes()).await;
    bail!("{monitor}: stopped because {reason}")
}

/// Shortens the first phase, and moves the faults, which all follow it, forward by the same time.
fn shorten_idle_phase(scenario: &mut Scenario) {
    let saved_us = std::mem::replace(&mut scenario.phase[0].lasts, SHORT_IDLE).us() - SHORT_IDLE.us();
    for fault in &mut scenario.fault {
        fault.at = Span::of_us(fault.at.us() - saved_us);
    }
}
