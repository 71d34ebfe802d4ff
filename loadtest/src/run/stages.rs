//! The stages of a run after preparation: connect, apply the load, verify. A benchmark can take measurements between them.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result};
use schema::future::boxed;
use tokio::time::timeout;

use super::build_report::{api_version, build_report, write_faults};
use super::clock::RunClock;
use super::disconnects::Disconnects;
use super::displaced::DisplacedUsers;
use super::fleet::{Fleet, WorkerOptions};
use super::lock_times::LockTimes;
use super::nodes::{self, MonitoredNode, ResourceMonitor};
use super::prepare::Prepared;
use super::{LoadResults, Options, RunEvent, RunEventSink, converge, run_phases, wait_until_connected, worker_count};
use crate::check::{self, Tolerances};
use crate::history::Run;
use crate::measure::Tally;
use crate::report::{HeadlineMetric, RunReport};
use crate::scenario::Scenario;
use crate::slow_time::Measurement;

/// An overloaded node may never respond.
const VERSION_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Setup<'a> {
    scenario: &'a Scenario,
    pub options: &'a Options,
    pub prepared: Prepared,
    /// Unix time at which the run's clock started.
    pub started_us: u64,
    pub clock: RunClock,
    pub on_event: RunEventSink<'a>,
}

/// A run whose users are all connected.
pub struct Connected<'a> {
    setup: Setup<'a>,
    fleet: Fleet,
    monitor: ResourceMonitor,
    /// As of the last checkpoint.
    pub displaced: DisplacedUsers,
    pub disconnects: Disconnects,
}

/// A run whose phases are over. Its users are still connected.
pub struct Loaded<'a> {
    setup: Setup<'a>,
    fleet: Fleet,
    /// The scenario with only the phases that ran.
    scenario: Scenario,
    results: LoadResults,
    /// The figures of slow time during these phases.
    conditions: Vec<HeadlineMetric>,
}

impl<'a> Connected<'a> {
    pub async fn new(
        scenario: &'a Scenario,
        options: &'a Options,
        mut prepared: Prepared,
        started_us: u64,
        on_event: RunEventSink<'a>,
    ) -> Result<Self> {
        let clock = RunClock::since(started_us);
        let viewers = prepared.viewers();
        let worker_options = WorkerOptions { workers: worker_count(scenario, viewers, options.workers), ..options.workers };
        let job = |worker| prepared.job(scenario, options, worker, worker_options.total(), started_us);
        if options.until_passive {
            options.stop.cancel_on_request(nodes::wait_until_all_idle(&options.nodes, on_event)).await?;
        }
        let monitor = ResourceMonitor::new(&options.nodes);
        let fleet = Fleet::start(worker_options, job, |instruction| on_event(RunEvent::Instruction(instruction)));
        let mut fleet = options.stop.cancel_on_request(fleet).await?;
        prepared.release_accounts();
        let first = scenario.users_online().at(0) + scenario.viewers_online(viewers).at(0);
        options.stop.cancel_on_request(wait_until_connected(&mut fleet, first, on_event)).await?;
        Ok(Self {
            setup: Setup { scenario, options, prepared, started_us, clock, on_event },
            fleet,
            monitor,
            displaced: DisplacedUsers::default(),
            disconnects: Disconnects::default(),
        })
    }

    /// Runs all phases and waits for the responses.
    pub async fn load(self) -> Result<Loaded<'a>> {
        boxed(async move {
            let phases = 0..self.setup.scenario.phase.len();
            self.load_phases(phases).await
        })
        .await
    }

    /// Runs some of the phases. The times of faults count from the first of these.
    pub(crate) async fn load_phases(self, phases: Range<usize>) -> Result<Loaded<'a>> {
        let Self { setup, mut fleet, monitor, .. } = self;
        let scenario = Scenario { phase: setup.scenario.phase[phases.clone()].to_vec(), ..setup.scenario.clone() };
        let measurement = Measurement::start();
        let lock_times = LockTimes::start(&setup.options.nodes).await;
        let results = run_phases(&scenario, phases, &setup, &mut fleet, monitor).await?;
        lock_times.print().await;
        Ok(Loaded { setup, fleet, scenario, results, conditions: measurement.metrics() })
    }
}

impl<'a> Loaded<'a> {
    /// The mean CPU use of all workers together after the warm-up, in cores.
    pub(crate) fn generator_cores(&self) -> f64 {
        self.results.collector.workers_cores()
    }

    /// Verifies all deliveries so far and a sample of the histories, and keeps the users connected for further phases. The report's
    /// latencies cover the phases that just ran, and its integrity counts cover the whole run.
    pub async fn checkpoint(self) -> Result<(RunReport, Connected<'a>)> {
        let heads = vec![0; self.setup.prepared.rooms.len()];
        let (mut report, _, connected) = self.checkpoint_at(heads).await?;
        let setup = &connected.setup;
        report.server.version = server_version(setup.options, &setup.prepared).await?;
        report.elapsed_s = setup.clock.now_us() as f64 / 1e6;
        report.judge(&setup.scenario.threshold, true);
        // The verdict needs only the sample of rooms.
        report.integrity.rooms = setup.prepared.rooms.len() as u64;
        Ok((report, connected))
    }

    /// Like `checkpoint`, with a lower bound for each room's head. It does not judge the report, and also returns the totals.
    pub(crate) async fn checkpoint_at(self, heads: Vec<u64>) -> Result<(RunReport, Tally, Connected<'a>)> {
        let Self { setup, mut fleet, scenario, mut results, conditions } = self;
        if let Some(error) = results.fatal_error.take() {
            return Err(error);
        }
        (setup.on_event)(RunEvent::Converging);
        converge(heads, &mut fleet, &mut results, true).await?;
        let outcomes = &results.outcomes;
        results.collector.finish(outcomes);
        let sampled = outcomes.iter().map(|outcome| outcome.rooms_audited.len()).sum();
        let displaced = outcomes.iter().map(|outcome| outcome.displaced).fold(DisplacedUsers::default(), DisplacedUsers::merge);
        let disconnects = outcomes.iter().map(|outcome| &outcome.disconnects).fold(Disconnects::default(), Disconnects::merge);
        let monitor = results.monitor.clone();
        let total = results.collector.total();
        let report = RunReport { metrics: conditions, ..build_report(&scenario, &setup, results, sampled) };
        Ok((report, total, Connected { setup, fleet, monitor, displaced, disconnects }))
    }

    /// Waits for all deliveries, audits every room and judges the run.
    pub async fn verify(self) -> Result<RunReport> {
        boxed(async move {
            let Self { setup, mut fleet, mut results, conditions, .. } = self;
            let Setup { scenario, options, ref prepared, clock, on_event, .. } = setup;
            on_event(RunEvent::Converging);
            let converged = match results.fatal_error.take() {
                Some(error) => Err(error),
                None => converge(vec![0; prepared.rooms.len()], &mut fleet, &mut results, false).await,
            };
            drop(fleet);
            // Partial results are still reported, which matters most when a node crashed.
            results.collector.finish(&results.outcomes);
            let mut report = RunReport { metrics: conditions, ..build_report(scenario, &setup, results, prepared.rooms.len()) };
            if let Err(error) = converged {
                report.integrity.unfinished = Some(format!("{error:#}"));
            }
            report.server.version = server_version(options, prepared).await?;
            let mut is_history_clean = true;
            if let Some(folder) = options.history.as_ref().filter(|_| report.integrity.unfinished.is_none()) {
                on_event(RunEvent::Auditing);
                write_faults(folder, scenario, &report).context("cannot write the complete history")?;
                let tolerances = if prepared.target_config.is_cluster { Tolerances::for_cluster() } else { Tolerances::default() };
                let verdict = check::check(&Run::read(folder)?, tolerances);
                report.integrity.history = Some(folder.display().to_string());
                report.integrity.checker = Some(verdict.to_string());
                is_history_clean = verdict.is_clean();
            }
            report.elapsed_s = clock.now_us() as f64 / 1e6;
            report.judge(&scenario.threshold, is_history_clean);
            Ok(report)
        })
        .await
    }
}

async fn server_version(options: &Options, prepared: &Prepared) -> Result<Option<String>> {
    let members = options.local_cluster.as_ref().map(|cluster| cluster.nodes()).unwrap_or_default();
    if let Some(version) = options.nodes.first().or(members.first()).and_then(MonitoredNode::version) {
        return Ok(Some(version.to_owned()));
    }
    let node = prepared.target_config.build()?.node(options.addresses[0]);
    Ok(timeout(VERSION_TIMEOUT, api_version(node)).await.ok().flatten())
}
