//! Runs a scenario against the nodes and builds the report. This file is the coordinator; workers generate the traffic.

mod account;
mod accounting;
mod audit;
mod batch;
mod build_report;
mod clock;
mod collect;
mod copies;
mod disconnects;
mod displaced;
mod faults;
mod fleet;
mod job;
mod ledger;
mod liveness;
pub(crate) mod lock_times;
mod nodes;
mod prepare;
mod product;
mod prose;
pub(crate) mod scrape;
mod slices;
mod stages;
mod stop;
mod targets;
pub mod text;
mod ticker;
mod unanswered;
mod user;
mod viewers;
mod violations;
pub(crate) mod wire;
mod worker;

use std::net::SocketAddr;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};

pub(crate) use fleet::KEY_ENV;
pub use fleet::{RemoteWorkers, WorkerKind, WorkerOptions, join};
pub use nodes::MonitoredNode;
pub use stop::StopSignal;
pub(crate) use targets::TargetConfig;

pub(crate) use build_report::machine;
pub(crate) use clock::{RunClock, unix_us};
pub(crate) use copies::Copies;
pub(crate) use disconnects::Disconnects;
pub(crate) use displaced::DisplacedUsers;
pub(crate) use job::{ConnectStalled, Participants, Protocol, ViewedRoom};
pub(crate) use liveness::Liveness;
pub(crate) use prepare::{Prepared, prepare};
pub(crate) use stages::Connected;
pub use user::SdkTimers;
pub(crate) use viewers::{CENTRIFUGO_CONNECT, Message};

use crate::client::Trust;
use crate::cluster::LocalCluster;
use crate::deployment::Deployment;
use crate::measure::{ActionKind, Tally};
use crate::process::MachineTicks;
use crate::report::{self, Moment, RunReport};
use crate::scenario::{FaultRequirement, Scenario};
use collect::Collector;
use faults::FaultInjector;
use fleet::Fleet;
use job::{CoordinatorMessage, Outcome, WorkerMessage};
use nodes::ResourceMonitor;

#[derive(Clone)]
pub struct Options {
    /// The subcommand name that the report shows.
    pub mode: String,
    /// The nodes' addresses. Unless they form a cluster, users and rooms are divided among them, and node faults hit the first one.
    pub addresses: Vec<SocketAddr>,
    /// The URL of each address. It is empty if the harness started the nodes.
    pub urls: Vec<crate::client::NodeUrl>,
    /// Whether users connect to local nodes from many loopback addresses.
    pub spreads_sources: bool,
    /// TLS trust settings; `None` disables TLS.
    pub trust: Option<Trust>,
    /// The nodes whose processes are known.
    pub nodes: Vec<MonitoredNode>,
    /// The cluster, if the harness started one. Users may then connect to any node.
    pub local_cluster: Option<Arc<LocalCluster>>,
    /// The nodes' config overrides, if the harness started them.
    pub config: Vec<String>,
    /// The number and kind of workers.
    pub workers: WorkerOptions,
    /// The directory for recorded histories; `None` disables recording.
    pub history: Option<PathBuf>,
    /// How long to wait for outstanding deliveries after the last phase.
    pub converge: Duration,
    /// Concurrent connection attempts per worker, before the run and during it.
    pub connecting_max: u32,
    pub reconnecting_max: u32,
    /// Whether to stop after the first phase that misses a threshold.
    pub until_missed: bool,
    /// Whether to connect only after all rooms and sessions on the nodes are passive.
    pub until_passive: bool,
    /// Stops the run early.
    pub stop: StopSignal,
}

impl Options {
    pub fn new(mode: &str, address: SocketAddr) -> Self {
        Self {
            mode: mode.to_owned(),
            addresses: vec![address],
            urls: Vec::new(),
            spreads_sources: true,
            trust: None,
            nodes: MonitoredNode::find_local(&[address]),
            local_cluster: None,
            config: Vec::new(),
            workers: WorkerOptions { workers: 1, kind: WorkerKind::Process, remote: None },
            history: None,
            converge: Duration::from_secs(30),
            connecting_max: 64,
            reconnecting_max: u32::MAX >> 8,
            until_missed: false,
            until_passive: false,
            stop: StopSignal::default(),
        }
    }
}

/// A progress event for observers. The run does not depend on how it is handled.
#[derive(Clone, Debug)]
pub enum RunEvent {
    /// The preparation `step` has completed `done` of `total` items.
    Preparing {
        step: &'static str,
        done: u32,
        total: u32,
    },
    /// An instruction that the operator must follow.
    Instruction(String),
    /// The first phase has started. `duration_s` is the total duration of all phases.
    Started {
        duration_s: f64,
        /// Each phase's name, and its start in seconds.
        phases: Vec<(String, f64)>,
    },
    Second(Box<(Moment, Tally)>),
    Fault(report::Fault),
    /// The phases have ended, and the workers wait for outstanding deliveries and audit the rooms.
    Converging,
    /// The recorded histories are being checked.
    Auditing,
}

pub type RunEventSink<'a> = &'a (dyn Fn(RunEvent) + Sync);

/// Creates users and rooms, runs all phases, waits for outstanding deliveries, audits the rooms and judges the run.
/// It is for temporary nodes: only the command line checks a server first and removes the data afterwards.
pub async fn run(scenario: &Scenario, options: &Options, on_event: RunEventSink<'_>) -> Result<RunReport> {
    let is_cluster = options.local_cluster.is_some();
    let scenario = &fit_to_nodes(scenario, options, is_cluster, false)?;
    run_on(scenario, options, &Deployment::new(scenario, None, is_cluster), on_event).await
}

/// `scenario` must come from `fit_to_nodes`.
pub(crate) async fn run_on(
    scenario: &Scenario,
    options: &Options,
    deployment: &Deployment,
    on_event: RunEventSink<'_>,
) -> Result<RunReport> {
    let started_us = unix_us();
    let mut prepared = options.stop.cancel_on_request(prepare(scenario, options, deployment, on_event)).await?;
    options.stop.cancel_on_request(prepared.renew_old_tokens(options, on_event)).await?;
    let mut report = Connected::new(scenario, options, prepared, started_us, on_event).await?.load().await?.verify().await?;
    report.scenario.toml = scenario.to_toml();
    Ok(report)
}

/// Divides the scenario among the nodes. Fails if it does not fit, or if it needs faults or TLS that the setup does not support.
pub(crate) fn fit_to_nodes(scenario: &Scenario, options: &Options, is_cluster: bool, has_key: bool) -> Result<Scenario> {
    ensure!(!options.addresses.is_empty(), "a run needs a node");
    for fault in &scenario.fault {
        let (available, flag) = match &options.local_cluster {
            Some(cluster) if cluster.has_net() => (FaultRequirement::Net, ""),
            Some(_) => (FaultRequirement::Cluster, "--net"),
            None if options.nodes.first().is_some_and(MonitoredNode::is_managed) => (FaultRequirement::Node, "--cluster"),
            None => (FaultRequirement::Nothing, ""),
        };
        let name = serde_json::json!(fault.kind);
        let name = name.as_str().unwrap_or_default();
        let required = fault.kind.requirement();
        ensure!(
            required == FaultRequirement::Nothing || available != FaultRequirement::Nothing,
            "the fault `{name}` requires a node started by the harness: use --start"
        );
        ensure!(required <= available, "the fault `{name}` requires a {}: use {flag}", required.text());
    }
    ensure!(!scenario.tls || options.trust.is_some(), "the scenario requires TLS; use an https:// node URL");
    if options.workers.remote.is_some() && options.history.is_some() {
        bail!("--history does not support remote workers; omit it or use only --workers");
    }
    ensure!(has_key || !scenario.has_action(ActionKind::needs_api_key), "the actions `server_post` and `view` require --api-key-file");
    ensure!(options.history.is_none() || !scenario.has_action(ActionKind::uses_rest), "--history does not support actions that use REST");
    let mut scenario = scenario.clone();
    scenario.population.nodes = Some(options.addresses.len() as u32).filter(|nodes| *nodes > 1 && !is_cluster);
    Scenario::read(&scenario.to_toml()).map_err(|errors| anyhow::anyhow!("{}", errors[0].message))
}

/// Returns the requested number of local workers, raised so that each one's connections fit its open-file limit.
fn worker_count(scenario: &Scenario, viewers: u32, worker_options: WorkerOptions) -> u32 {
    let files = u32::try_from(crate::process::raise_open_files()).unwrap_or(u32::MAX);
    let min = (scenario.population.users + viewers).div_ceil(files.saturating_sub(FILES_RESERVED).max(1));
    let remote_count = worker_options.total() - worker_options.workers;
    worker_options
        .workers
        .max(min.saturating_sub(remote_count))
        .clamp(u32::from(remote_count == 0), scenario.population.accounts().max(viewers).saturating_sub(remote_count).max(1))
}

async fn wait_until_connected(fleet: &mut Fleet, users: u32, on_event: RunEventSink<'_>) -> Result<()> {
    let mut done = vec![0; fleet.workers() as usize];
    let mut connected = 0;
    while connected < fleet.workers() {
        match fleet.receive().await? {
            (worker, WorkerMessage::Connecting { done: count }) => done[worker as usize] = count,
            (_, WorkerMessage::Connected) => connected += 1,
            (_, WorkerMessage::Stalled(stalled)) => bail!(stalled),
            (_, message) => bail!("unexpected message from a worker: {message:?}"),
        }
        on_event(RunEvent::Preparing { step: "connecting", done: done.iter().sum(), total: users });
    }
    Ok(())
}

struct LoadResults {
    collector: Collector,
    faults: Vec<report::Fault>,
    monitor: ResourceMonitor,
    stopped_s: Option<f64>,
    /// The threshold that stopped the run.
    aborted_by: Option<report::Threshold>,
    /// Each worker's latest totals: those of its verification or, if that failed, those at the end of the load.
    outcomes: Vec<Outcome>,
    /// Why the run cannot be verified, such as a node that exited.
    fatal_error: Option<anyhow::Error>,
}

/// Open files that a worker needs besides its users' connections.
const FILES_RESERVED: u32 = 500;
/// The time between the start command and the first scheduled action.
pub(crate) const START_DELAY_US: u64 = 500_000;

/// `scenario` has only the phases to run, and `phases` is their position in the workers' scenario.
async fn run_phases(
    scenario: &Scenario,
    phases: Range<usize>,
    setup: &stages::Setup<'_>,
    fleet: &mut Fleet,
    mut monitor: ResourceMonitor,
) -> Result<LoadResults> {
    let stages::Setup { options, clock, on_event, .. } = *setup;
    let at_us = clock.now_us() + START_DELAY_US;
    fleet.broadcast(&CoordinatorMessage::Go { at_us, phases }).await;
    let starts = scenario.phase.iter().scan(0.0, |at_s, phase| Some(std::mem::replace(at_s, *at_s + phase.duration.seconds())));
    let phases = scenario.phase.iter().map(|phase| phase.name.clone()).zip(starts).collect();
    on_event(RunEvent::Started { duration_s: scenario.duration_us() as f64 / 1e6, phases });
    let mut faults = FaultInjector::new(scenario, options, clock, at_us);
    let mut collector = Collector::new(scenario, fleet.workers());
    let mut outcomes = vec![Outcome::default(); fleet.workers() as usize];
    let mut quiet_workers = 0;
    let mut stopped_s = None;
    let mut aborted_by = None;
    let mut machine = MachineTicks::read();
    let mut fatal_error = None;
    let has_no_node_faults = scenario.fault.iter().all(|fault| fault.kind.requirement() == FaultRequirement::Nothing);
    // The operator of a cluster may stop its nodes on purpose.
    let must_run = |node: &&MonitoredNode| has_no_node_faults && (node.is_managed() || !setup.prepared.target_config.is_cluster);
    monitor.start(clock.now_us());
    while quiet_workers < fleet.workers() {
        tokio::select! {
            message = fleet.receive() => match message? {
                (_, WorkerMessage::Second(second)) => {
                    let moment = collector.add_second(&second, || monitor.sample(clock.now_us()));
                    if let Some((moment, tally)) = moment {
                        let before = std::mem::replace(&mut machine, MachineTicks::read());
                        collector.set_machine_cpu(machine.percent_since(&before));
                        let abort_reason = collector.abort_reason(moment.at_s);
                        if abort_reason.is_some() || (options.until_missed && has_phase_failed(scenario, &collector, moment.at_s)) {
                            aborted_by = aborted_by.or(abort_reason);
                            collector.stop(moment.at_s);
                            fleet.broadcast(&CoordinatorMessage::Stop).await;
                        }
                        let at_s = moment.at_s;
                        on_event(RunEvent::Second(Box::new((moment, tally))));
                        if fatal_error.is_none() && options.nodes.iter().filter(must_run).any(MonitoredNode::has_exited) {
                            collector.stop(at_s);
                            fatal_error = Some(anyhow::anyhow!("the node exited unexpectedly {at_s:.0} s into the run"));
                            fleet.broadcast(&CoordinatorMessage::Abandon).await;
                        }
                    }
                }
                (worker, WorkerMessage::Quiet(outcome)) => {
                    outcomes[worker as usize] = *outcome;
                    quiet_workers += 1;
                }
                (_, message) => bail!("unexpected message from a worker: {message:?}"),
            },
            () = options.stop.requested(), if stopped_s.is_none() && aborted_by.is_none() && quiet_workers == 0 => {
                let now_s = clock.now_us().saturating_sub(at_us) as f64 / 1e6;
                stopped_s = Some(now_s);
                collector.stop(now_s);
                fleet.broadcast(&CoordinatorMessage::Stop).await;
            }
            step = faults.next(), if stopped_s.is_none() && aborted_by.is_none() && fatal_error.is_none() => match step? {
                faults::Step::Cut { share, offline_us } => fleet.broadcast(&CoordinatorMessage::Cut { share, offline_us }).await,
                faults::Step::Report(fault) => on_event(RunEvent::Fault(fault)),
            },
        }
    }
    monitor.sample(clock.now_us());
    Ok(LoadResults { collector, faults: faults.finish().await?, monitor, stopped_s, aborted_by, outcomes, fatal_error })
}

/// Whether a phase ended at `at_s` and failed.
fn has_phase_failed(scenario: &Scenario, collector: &Collector, at_s: f64) -> bool {
    collector.phase_ended_at(at_s).is_some_and(|i| report::judge::has_step_failed(&collector.phases()[i], &scenario.threshold))
}

/// Collects the room heads after the load, then has the workers wait until they reach them and audit the rooms.
/// `heads` has a lower bound for each room.
async fn converge(mut heads: Vec<u64>, fleet: &mut Fleet, results: &mut LoadResults, is_checkpoint: bool) -> Result<()> {
    fleet.broadcast(&if is_checkpoint { CoordinatorMessage::SeenHeads } else { CoordinatorMessage::Heads }).await;
    let mut responses = 0;
    while responses < fleet.workers() {
        match fleet.receive().await? {
            (_, WorkerMessage::Heads(room_heads)) => {
                responses += 1;
                room_heads.into_iter().for_each(|(room, head)| heads[room as usize] = head.max(heads[room as usize]));
            }
            (_, message) => bail!("unexpected message from a worker: {message:?}"),
        }
    }
    fleet.broadcast(&if is_checkpoint { CoordinatorMessage::Checkpoint { heads } } else { CoordinatorMessage::Converge { heads } }).await;
    let mut verified = 0;
    while verified < fleet.workers() {
        match fleet.receive().await? {
            (_, WorkerMessage::Second(second)) => drop(results.collector.add_second(&second, Vec::new)),
            (_, WorkerMessage::Connecting { .. }) => {}
            (worker, WorkerMessage::Checked(outcome) | WorkerMessage::Done(outcome)) => {
                results.outcomes[worker as usize] = *outcome;
                verified += 1;
            }
            (_, message) => bail!("unexpected message from a worker: {message:?}"),
        }
    }
    Ok(())
}

/// Fails if `folder` is not empty, because the histories of different runs must not be mixed.
pub(crate) fn check_history_folder(folder: &std::path::Path) -> Result<()> {
    let is_used = std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some());
    ensure!(!is_used, "{} is not empty; use a new directory for the history", folder.display());
    Ok(())
}
