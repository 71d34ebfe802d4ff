//! What surrounds the load of a command: its nodes, the checks of a running server, the sampling of its metrics, and the cleanup.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Result, ensure};
use futures_util::FutureExt;
use futures_util::future::join_all;

use super::node::TargetNodes;
use super::{node, output};
use crate::deployment::{Deployment, limits};
use crate::measure::ActionKind;
use crate::process::{self, Metrics};
use crate::report::RunReport;
use crate::report::diagnosis::NodeMetrics;
use crate::run::{self, StopSignal, scrape};
use crate::scenario::Scenario;
use crate::view::View;

/// After a cancelled set-up, the server may still be creating what was last requested.
const IN_FLIGHT_GRACE: Duration = Duration::from_secs(2);
const METRICS_TIMEOUT: Duration = Duration::from_secs(5);

pub struct Session {
    /// Divided among the nodes.
    pub scenario: Scenario,
    pub targets: TargetNodes,
    pub deployment: Deployment,
    pub warnings: Vec<String>,
    /// What each admin port reported before the run, without samples.
    nodes: Vec<NodeMetrics>,
}

impl Session {
    /// Starts or checks the nodes, and creates nothing on them. `configure` adjusts the run options.
    pub async fn open(
        scenario: Scenario,
        mode: &str,
        node: &node::Options,
        output: &output::Options,
        configure: impl FnOnce(&mut run::Options),
    ) -> Result<(Self, View)> {
        if let Some(folder) = &output.history {
            run::check_history_folder(folder)?;
        }
        output.check()?;
        // From here on, Ctrl-C requests a graceful stop, so that started processes are shut down.
        let stop = StopSignal::default();
        process::shield_from_interrupts();
        let view = View::plain(&stop, output.metrics.map(|address| (address, &scenario))).await?;
        let configure = |options: &mut run::Options| {
            options.history.clone_from(&output.history);
            configure(options);
        };
        Ok((Self::prepare(scenario, mode, node, &stop, configure).await?, view))
    }

    /// Like `open`, without output files or signal handlers.
    pub async fn prepare(
        scenario: Scenario,
        mode: &str,
        node: &node::Options,
        stop: &StopSignal,
        configure: impl FnOnce(&mut run::Options),
    ) -> Result<Self> {
        let needs_files = scenario.has_action(|kind| kind == ActionKind::Upload);
        let needs_api_key = node.needs_api_key || scenario.needs_api_key();
        let node = &node::Options { needs_api_key, needs_files, ..node.clone() };
        let mut targets = stop.cancel_on_request(TargetNodes::prepare(node, mode)).await?;
        configure(&mut targets.options);
        targets.options.stop = stop.clone();
        let has_key = targets.api_key.is_some();
        let scenario = run::fit_to_nodes(&scenario, &targets.options, targets.is_cluster, has_key)?;
        ensure!(has_key || !scenario.needs_api_key(), "rooms with `viewers` require --api-key-file");
        let deployment = Deployment::new(&scenario, targets.api_key.clone(), targets.is_cluster);
        let mut warnings = stop.cancel_on_request(check_server(&scenario, &targets, &deployment)).await?;
        let idle = crate::plan::idle_users(&scenario);
        if idle > 0 {
            warnings.push(format!("{idle} of {} users are in no room and stay idle; add rooms to the scenario", scenario.population.users));
        }
        let nodes = join_all(targets.admins.iter().copied().map(describe_node)).await;
        Ok(Self { scenario, targets, deployment, warnings, nodes })
    }

    /// Creates the first data on a running server, to measure its rate limit, and prints the warnings. `close` must follow.
    pub async fn begin(&mut self) -> Result<()> {
        if let Some(target) = self.targets.running.first() {
            self.print_cleanup_command();
            let check = limits::check_user_rate(&self.deployment, &self.scenario, *target, self.targets.options.spreads_sources);
            let warning = self.targets.options.stop.cancel_on_request(check).await?;
            self.warnings.extend(warning);
        }
        self.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
        Ok(())
    }

    pub(crate) fn print_cleanup_command(&self) {
        if !self.targets.running.is_empty() {
            eprintln!("if this run is killed, remove its data with `hubbub-bench cleanup {}`", self.deployment.id);
        }
    }

    /// Samples the nodes' metrics from `start` until `work` has finished.
    pub async fn sample<T>(&self, start: impl Future<Output = ()>, work: impl Future<Output = T>) -> (T, Vec<NodeMetrics>) {
        let mut nodes = self.nodes.clone();
        let names = self.targets.admin_names.clone();
        let resolve = move || {
            let names = names.clone();
            let lookup = move || names.iter().flat_map(|name| node::resolve_all(name).unwrap_or_default()).collect::<Vec<_>>();
            async move { tokio::task::spawn_blocking(lookup).await.unwrap_or_default() }.boxed()
        };
        let result = tokio::select! {
            result = work => result,
            never = async { start.await; scrape::sample(&mut nodes, &resolve).await } => match never {},
        };
        (result, nodes)
    }

    /// Adds the nodes' samples and the session's warnings to a report.
    pub(crate) fn diagnose(&self, report: &mut RunReport, nodes: Vec<NodeMetrics>) {
        let versions: BTreeSet<_> = nodes.iter().filter_map(|node| node.version.as_deref()).collect();
        // A public port reveals only the version of the API.
        if !self.targets.running.is_empty() && !versions.is_empty() {
            report.server.version = Some(format!("hubbub {}", Vec::from_iter(versions).join(" and ")));
        }
        report.diagnose(nodes, self.warnings.clone());
    }

    /// Removes the data from a running server and returns `code`. A failed cleanup is only printed, because `code` describes the run.
    pub async fn close<T>(self, code: Result<T>) -> Result<T> {
        let Self { targets, deployment, .. } = self;
        if targets.running.is_empty() {
            return match code {
                Err(error) => Err(targets.with_log_tail(error).await),
                code => code,
            };
        }
        let delay = if code.is_err() { IN_FLIGHT_GRACE } else { Duration::ZERO };
        let result = tokio::select! {
            result = async { tokio::time::sleep(delay).await; deployment.clean_up(&targets.running).await } => result,
            () = targets.options.stop.aborted() => Err(anyhow::anyhow!("aborted")),
        };
        if let Err(error) = result {
            eprintln!("test data remains ({error:#}); run `hubbub-bench cleanup {}` with the same connection options", deployment.id);
        }
        code
    }
}

async fn describe_node(admin: SocketAddr) -> NodeMetrics {
    let Ok(metrics) = Metrics::fetch(admin, METRICS_TIMEOUT).await else { return NodeMetrics::new(admin) };
    let value = |name| metrics.series(name).next().map(|(_, value)| value as u64).filter(|value| *value > 0);
    let labels = metrics.series("hubbub_build_info").next().map(|(labels, _)| labels);
    NodeMetrics {
        id: value("hubbub_cluster_node_id"),
        version: labels.and_then(|labels| labels.split('"').nth(1)).map(str::to_owned),
        memory_bytes_before: value("hubbub_memory_used_bytes"),
        ..NodeMetrics::new(admin)
    }
}

/// Checks a running server before anything is created on it, and returns warnings.
async fn check_server(scenario: &Scenario, targets: &TargetNodes, deployment: &Deployment) -> Result<Vec<String>> {
    let TargetNodes { running, admins, options: run::Options { workers, .. }, api_key, .. } = targets;
    if running.is_empty() {
        return Ok(Vec::new());
    }
    for target in running {
        deployment.check_access(*target).await?;
    }
    let mut warnings = scrape::check(admins, scenario.population.users + scenario.viewers().sum::<u32>()).await?;
    let machines = (!targets.options.spreads_sources).then(|| workers.total() - workers.workers.saturating_sub(1));
    warnings.extend(limits::above_defaults(scenario, running.len().max(admins.len()) as u32, machines, api_key.is_some()));
    if api_key.is_none() {
        warnings.extend(deployment.save_password().err().map(|error| format!("a later `cleanup` will not work: {error:#}")));
    }
    Ok(warnings)
}
