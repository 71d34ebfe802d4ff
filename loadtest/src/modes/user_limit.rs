//! `hubbub-bench capacity --find-users`: runs a scenario with more and more copies of its users and rooms, and reports the largest step
//! within the thresholds. Each step has new connections, so that the backlog of an overloaded step does not reach the next.

use std::future::ready;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};

use super::session::Session;
use super::{node, output};
use crate::cluster::CpuSnapshot;
use crate::measure::ActionKind;
use crate::process::{CpuCgroups, CpuQuota};
use crate::report::screen::{grouped, ms};
use crate::report::search::{self, Step};
use crate::report::{HeadlineMetric, Integrity, Phase, ReportedViolation, RunReport, judge, slow_time};
use crate::run::{self, ConnectStalled, Connected, Copies, MonitoredNode, Prepared, RunEventSink};
use crate::scenario::{Scenario, USERS_MAX};
use crate::slow_time::Measurement;

/// The pause between steps. It is also how far a cluster's reads may lag, so the next step reads the rooms' final heads.
pub(crate) const RECOVERY: Duration = Duration::from_secs(4);
const CONNECT_STALL_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
pub struct Ramp {
    pub first_users: u32,
    pub factor: f64,
    pub steps: u32,
}

pub struct Trial {
    pub users: u32,
    /// What gave way, if the step failed.
    pub failure: Option<String>,
    /// `None` if the users could not all connect.
    pub report: Option<RunReport>,
}

impl Step for Trial {
    fn users(&self) -> u32 {
        self.users
    }
    fn passed(&self) -> bool {
        self.failure.is_none()
    }
}

pub async fn find(
    scenario: &Scenario,
    ramp: Ramp,
    node_cpu: Option<CpuQuota>,
    node: &node::Options,
    output: &output::Options,
) -> Result<u8> {
    ensure!(node.start || node.connection.api_key_file.is_some(), "--find-users needs --start or --api-key-file");
    ensure!(node.is_cluster || node.nodes == 1, "--find-users needs one node or --cluster");
    ensure!(
        node.join == 0 || std::env::var_os(run::KEY_ENV).is_some(),
        "with --find-users, set {} on every machine and start the workers with --repeat",
        run::KEY_ENV
    );
    // Declared before the session, so that they are removed after its nodes have exited.
    let cgroups = node_cpu.map(|quota| create_cgroups(quota, node.nodes)).transpose()?;
    // The nodes start before the limit applies, so they cannot derive their threads from it.
    let node = node::Options { needs_api_key: true, node_threads: node_cpu.map(CpuQuota::whole_cores), ..node.clone() };
    let (mut session, view) = Session::open(scenario.clone(), "capacity", &node, output, |_| {}).await?;
    let stop = session.targets.options.stop.clone();
    let on_event = |event| view.on_event(event);
    let mut trials = Vec::new();
    let searched = tokio::select! {
        searched = run_steps(&mut session, ramp, cgroups.as_ref(), &mut trials, &on_event) => searched,
        () = stop.requested() => Err(anyhow!("interrupted")),
    };
    let code = match searched {
        Ok(()) => finish(&trials, scenario.population.users, output),
        Err(error) => Err(match search::bounds(&trials).0 {
            Some(passed) => error.context(format!("the search ended early, after {} users had passed", passed.users)),
            None => error,
        }),
    };
    session.close(code).await
}

pub(crate) fn create_cgroups(quota: CpuQuota, nodes: u32) -> Result<CpuCgroups> {
    CpuCgroups::create(quota, nodes).context("--node-cpu requires Linux and permission to create cgroups, usually as root")
}

async fn run_steps(
    session: &mut Session,
    ramp: Ramp,
    cgroups: Option<&CpuCgroups>,
    trials: &mut Vec<Trial>,
    on_event: RunEventSink<'_>,
) -> Result<()> {
    if let Some(cgroups) = cgroups {
        let pids: Vec<_> = session.targets.nodes.iter().map(MonitoredNode::pid).collect();
        cgroups.attach(&pids)?;
    }
    let mut copies = Copies::new(&session.scenario);
    let unit = session.scenario.population.users;
    session.begin().await?;
    // All steps share one clock, so that their request IDs differ.
    let started_us = run::unix_us();
    let grow = |passed: Option<&Trial>| passed.map_or(f64::from(ramp.first_users), |trial| f64::from(trial.users) * ramp.factor);
    for number in 1..=ramp.steps {
        let Some(users) = search::next_users(trials.as_slice(), unit, USERS_MAX / unit * unit, grow) else { break };
        if number > 1 {
            tokio::time::sleep(RECOVERY).await;
        }
        let id = session.deployment.id;
        let (accounts, rooms) = copies.size(users / unit);
        session.deployment.extend_to(accounts, rooms);
        if session.deployment.id != id {
            session.print_cleanup_command();
        }
        let trial = run_step(session, &mut copies, users / unit, cgroups, started_us, on_event).await;
        let trial = trial.with_context(|| format!("at {users} users"))?;
        let latency = trial.report.as_ref().and_then(|report| report.action("deliver")?.from_intended.as_ref());
        let result = match (&trial.failure, latency) {
            (Some(failure), _) => format!("failed: {failure}"),
            (None, Some(latency)) => format!("passed, delivery p99 {} ms", ms(latency.p99_us)),
            (None, None) => "passed".to_owned(),
        };
        let cpu = trial.report.as_ref().map(|report| describe_cpu(&report.metrics)).unwrap_or_default();
        output::print(&format!("step {number}, {} users: {result}{cpu}\n", grouped(users.into())));
        trials.push(trial);
        if trials.iter().any(Trial::has_violation) {
            break;
        }
    }
    Ok(())
}

async fn run_step(
    session: &Session,
    copies: &mut Copies,
    count: u32,
    cgroups: Option<&CpuCgroups>,
    started_us: u64,
    on_event: RunEventSink<'_>,
) -> Result<Trial> {
    let scenario = session.scenario.copies(count);
    copies.create(count, &session.targets.options, &session.deployment, on_event).await?;
    let prepared = copies.prepared(count, &session.targets.options, &session.deployment, on_event).await?;
    let connected = connect(session, &scenario, prepared, started_us, on_event).await?;
    match connected {
        Ok(connected) => load(session, &scenario, connected, cgroups).await,
        Err(failure) => Ok(Trial::refused(scenario.population.users, failure)),
    }
}

/// The inner error says what gave way if the nodes did not accept all users.
pub async fn connect<'a>(
    session: &'a Session,
    scenario: &'a Scenario,
    mut prepared: Prepared,
    started_us: u64,
    on_event: RunEventSink<'a>,
) -> Result<Result<Connected<'a>, String>> {
    prepared.settings.connect_stall_timeout = Some(CONNECT_STALL_TIMEOUT);
    let connecting_since = Instant::now();
    let connecting = Connected::new(scenario, &session.targets.options, prepared, started_us, on_event);
    match session.sample(ready(()), connecting).await {
        (Err(error), nodes) if error.is::<ConnectStalled>() => {
            let phases = vec![Phase { to_s: connecting_since.elapsed().as_secs_f64(), measured: true, ..Phase::default() }];
            let mut run = RunReport { phases, ..RunReport::default() };
            session.diagnose(&mut run, nodes);
            Ok(Err(format!("connections were refused ({error}); {}", run.culprit(&[], &run.measured()))))
        }
        (connected, _) => connected.map(Ok),
    }
}

/// Runs the phases within the CPU limit, verifies them, and disconnects the users.
pub async fn load(session: &Session, scenario: &Scenario, connected: Connected<'_>, cgroups: Option<&CpuCgroups>) -> Result<Trial> {
    let options = &session.targets.options;
    let users = scenario.population.users;
    let measurement = Measurement::start();
    let limit = cgroups.map(CpuCgroups::limit).transpose()?;
    let load = session.sample(ready(()), connected.load());
    let ((loaded, nodes), before, after) = CpuSnapshot::around(options.local_cluster.as_deref(), &scenario.phase, load).await;
    drop(limit);
    drop(measurement);
    let loaded = loaded?;
    let generator = HeadlineMetric::cost("generator CPU", loaded.generator_cores(), "cores");
    let (mut run, _) = loaded.checkpoint().await?;
    if options.local_cluster.is_some() {
        run.metrics.extend(cgroups.map(|cgroups| HeadlineMetric::cost("node CPU limit", cgroups.quota().cores(), "cores")));
        run.metrics.extend(after.metrics_since(&before));
        run.metrics.push(generator);
    }
    session.diagnose(&mut run, nodes);
    Ok(Trial { users, failure: run.step_failure(&scenario.threshold), report: Some(run) })
}

/// Formats figures in cores, and any of slow time, as the end of a step's line.
fn describe_cpu(metrics: &[HeadlineMetric]) -> String {
    let cores = metrics.iter().filter(|metric| !slow_time::is_condition(metric));
    let parts: Vec<_> = cores.map(|metric| format!("{} {:.3}", metric.name.replace(" CPU", ""), metric.value)).collect();
    let cpu = (!parts.is_empty()).then(|| format!("CPU in cores: {}", parts.join(", ")));
    cpu.into_iter().chain(slow_time::note(metrics)).fold(String::new(), |line, part| line + ". " + &part)
}

impl Trial {
    pub fn refused(users: u32, failure: String) -> Self {
        Self { users, failure: Some(failure), report: None }
    }

    /// The first violations.
    pub fn violations(&self) -> &[ReportedViolation] {
        self.report.as_ref().map_or(&[][..], |report| &report.integrity.violations[..])
    }

    /// Whether a guarantee was broken. Late deliveries and failed REST actions only show overload.
    pub(crate) fn has_violation(&self) -> bool {
        self.report.as_ref().is_some_and(|run| {
            let Integrity { lost, duplicated, reordered, unauthorised, wrong, .. } = run.integrity;
            let actions = run.phases.iter().flat_map(|phase| &phase.actions);
            let rest_actions = actions.filter(|action| ActionKind::of(&action.name).is_some_and(ActionKind::uses_rest));
            lost + duplicated + reordered + unauthorised > 0 || wrong > rest_actions.map(|action| action.refused).sum()
        })
    }
}

/// Writes the report of the step that decides the result, prints the conclusion and returns the exit code.
fn finish(trials: &[Trial], unit: u32, output: &output::Options) -> Result<u8> {
    let (passed, failed) = search::bounds(trials);
    let users = |trial: &Trial| grouped(trial.users.into());
    let caveat = if search::is_precise(trials, unit) { "" } else { " --steps ended the search early, so the limit may be higher." };
    let beyond = match failed {
        Some(trial) => format!("At {} users, {}.{caveat}", users(trial), trial.failure.as_deref().unwrap_or_default()),
        None => "No step failed, so this is a lower bound; raise --steps or --from.".to_owned(),
    };
    let (shown, exit_code, conclusion) = match (trials.iter().find(|trial| trial.has_violation()), passed) {
        (Some(trial), _) => (Some(trial), judge::RED, format!("No result: the integrity check failed at {} users.", users(trial))),
        (None, Some(trial)) => (passed, judge::GREEN, format!("User limit: {}. {beyond}", users(trial))),
        (None, None) => (failed, judge::THRESHOLD_MISSED, format!("No step passed. {beyond}")),
    };
    if let Some(Trial { users, report: Some(run), .. }) = shown {
        let limit = HeadlineMetric::gain("user limit", f64::from(*users), "users").with_detail(format!("within the thresholds. {beyond}"));
        let metrics = (exit_code == judge::GREEN).then_some(limit).into_iter().chain(run.metrics.iter().cloned()).collect();
        output.finish(RunReport { exit_code, metrics, ..run.clone() })?;
    }
    output::print(&format!("\n{conclusion}\n"));
    Ok(exit_code)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Action;

    #[test]
    fn a_step_lists_its_cpu_figures_if_it_has_any() {
        let metrics = [HeadlineMetric::cost("nodes CPU", 0.25, "cores"), HeadlineMetric::cost("store CPU", 0.0312, "cores")];
        assert_eq!(describe_cpu(&metrics), ". CPU in cores: nodes 0.250, store 0.031");
        assert_eq!(describe_cpu(&[]), "");
    }

    #[test]
    fn overload_is_no_violation_but_a_lost_message_is() {
        let has_violation = |integrity: Integrity| {
            let actions = vec![Action { name: "search".to_owned(), refused: 2, ..Action::default() }];
            let run = RunReport { integrity, phases: vec![Phase { actions, ..Phase::default() }], ..RunReport::default() };
            Trial { users: 1, failure: None, report: Some(run) }.has_violation()
        };
        assert!(!has_violation(Integrity { due: 9, unknown: 3, wrong: 2, ..Integrity::default() }));
        assert!(has_violation(Integrity { wrong: 3, ..Integrity::default() }));
        assert!(has_violation(Integrity { lost: 1, ..Integrity::default() }));
    }
}
