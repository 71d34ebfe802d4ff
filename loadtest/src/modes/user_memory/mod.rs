//! `hubbub-bench user-memory`: measures private memory per user on independent nodes once all actors are passive, then checks delivery.

mod batches;
mod failover;
mod hold;
mod monitor;
mod probe;
mod results;

use std::cell::OnceCell;
use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use monitor::Monitor;
use tokio::time::timeout;

use super::node;
use super::run::{ScenarioOptions, execute};
use crate::process::{ConfigOverride, parse_override};
use crate::report::{RunReport, headline};
use crate::run;
use crate::scenario::{Phase, Scenario, Span};

/// Leaves headroom below a limit of 20,000 open files per process.
const USERS_PER_NODE: u32 = 17_000;
/// The idle phase with `--skip-idle`: long enough for the monitor to count all connections.
const SHORT_IDLE: Span = Span::from_us(10_000_000);
/// With `--failover`, it is a ramp instead, so that the hold does not begin by loading every room at once.
const WARM_UP: Span = Span::from_us(5_000_000);

#[derive(Clone, Debug, clap::Args)]
#[group(id = "crowd_options")]
pub struct Options {
    /// Stop and report the connection count unless all users are connected within this time, setup included, such as 6m
    #[arg(long, value_name = "TIME")]
    connect_timeout: Option<Span>,
    /// Do not wait for the nodes to become idle. The run is about 90 s shorter and does not report memory per user. With
    /// --failover, the load ramps up instead
    #[arg(long)]
    skip_idle: bool,
    /// Run one cluster and kill a node while users post. If time or memory runs out first, continue with the users connected so far
    #[arg(long, conflicts_with_all = ["history", "join", "workers"])]
    failover: bool,
    #[command(flatten)]
    cluster: failover::Options,
    #[command(flatten)]
    scenario: ScenarioOptions,
}

pub(crate) async fn user_memory(Options { connect_timeout, skip_idle, failover, cluster, scenario: options }: &Options) -> Result<u8> {
    let mut scenario = options.scenario("user-memory")?;
    if *skip_idle {
        let idle = scenario.phase[0].clone();
        let first = if *failover {
            Phase { name: "warm-up".to_owned(), duration: WARM_UP, load_to: Some(1.0), ..idle }
        } else {
            Phase { duration: SHORT_IDLE, ..idle }
        };
        replace_idle_phase(&mut scenario, first);
    }
    let mut node = node::Options { start: true, ..options.node.clone() };
    // Each member of a cluster costs CPU time even when idle, so `--nodes` may ask for fewer.
    if !failover || node.nodes == 1 {
        // The survivors of a kill must have room for all users.
        node.nodes = node.nodes.max(scenario.population.users.div_ceil(USERS_PER_NODE) + u32::from(*failover));
    }
    node.workers = node.workers.max(node.nodes);
    // The last value of a key wins, so those of `--set` follow.
    node.set = default_overrides(*failover, node.is_cluster)?;
    node.set.extend(options.node.set.iter().cloned());
    let deadline = connect_timeout.map_or(Duration::MAX, Span::duration);
    if *failover {
        return failover::execute(scenario, cluster, node, options, deadline).await;
    }
    let monitor = Monitor::new(scenario.population.users);
    let nodes = OnceCell::new();
    let configure = |run_options: &mut run::Options| {
        run_options.until_passive = !skip_idle;
        nodes.get_or_init(|| run_options.nodes.clone());
    };
    let started_nodes = || nodes.get().map_or(&[][..], Vec::as_slice);
    let too_slow = async {
        if timeout(deadline, monitor.all_connected(started_nodes)).await.is_ok() {
            pending::<()>().await;
        }
        format!("not all users were connected within {} s", deadline.as_secs())
    };
    let results = |report: &mut RunReport| {
        if !skip_idle {
            report.set_metrics(headline::user_memory(report));
        }
    };
    let mut running = pin!(execute(&scenario, "crowd", &node, &options.output, configure, results));
    let reason = tokio::select! {
        result = &mut running => return result.inspect(|_| eprintln!("{monitor}")).with_context(|| monitor.to_string()),
        reason = too_slow => reason,
        reason = monitor.memory_shortage(1) => reason,
    };
    // The workers and nodes keep running until this function returns, so their connections can still be counted.
    monitor.count(started_nodes()).await;
    bail!("{monitor}: stopped because {reason}")
}

fn default_overrides(is_failover: bool, is_cluster: bool) -> Result<Vec<ConfigOverride>> {
    // The canaries of many nodes would keep their room active.
    let mut keys = vec!["canary.every_ms=0"];
    if is_failover {
        // The sockets need most of the machine's memory.
        keys.push("store.cache_bytes=268435456");
        // Users refresh where the SDK would send a resume token. A repeat that a saturated machine delays must not sign them out.
        keys.push("auth.refresh_grace_s=600");
    } else {
        keys.push("rooms.room_idle_ms=2000");
        // A node's own cache must be full before users connect, or it would count as memory per user.
        keys.extend((!is_cluster).then_some("store.cache_bytes=2097152"));
    }
    keys.into_iter().map(|key| parse_override(key).map_err(anyhow::Error::msg)).collect()
}

/// Replaces the first phase with a shorter one, and moves the faults, which all follow it, forward by the difference.
fn replace_idle_phase(scenario: &mut Scenario, phase: Phase) {
    let saved_us = scenario.phase[0].duration.us() - phase.duration.us();
    scenario.phase[0] = phase;
    for fault in &mut scenario.fault {
        fault.at = Span::from_us(fault.at.us() - saved_us);
    }
}
