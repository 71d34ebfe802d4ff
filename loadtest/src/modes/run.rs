//! `hubbub-bench run`: runs a scenario file or a built-in scenario.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use tokio::sync::Notify;

use super::node::TargetNodes;
use super::{node, output};
use crate::deployment::{Deployment, limits};
use crate::measure::ActionKind;
use crate::process;
use crate::report::diagnosis::{Diagnosis, NodeMetrics};
use crate::report::file::ReportFile;
use crate::report::{Figure, RunReport};
use crate::run::{self, RunEvent, StopSignal, scrape};
use crate::scenario::{BUILT_IN, Scenario, Span, built_in};
use crate::view::View;

/// After a cancelled set-up, the server may still be creating what was last requested.
const IN_FLIGHT_GRACE: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Scenario file in TOML (see `hubbub-bench schema scenario`) or the name of a built-in scenario
    pub scenario: String,
    #[command(flatten)]
    pub change: ScenarioOverrides,
    #[command(flatten)]
    pub node: node::Options,
    #[command(flatten)]
    pub output: output::Options,
}

/// Options of a command that has a built-in scenario.
#[derive(Clone, Debug, clap::Args)]
pub struct BuiltInOptions {
    #[command(flatten)]
    pub change: ScenarioOverrides,
    #[command(flatten)]
    pub node: node::Options,
    #[command(flatten)]
    pub output: output::Options,
}

impl BuiltInOptions {
    /// Returns the built-in scenario named `mode`, with the overrides applied.
    pub fn scenario(&self, mode: &str) -> Result<Scenario> {
        self.change.apply(built_in(mode).context("the built-in scenario is invalid")?)
    }

    /// Runs the built-in scenario named `mode` with the default run options.
    pub async fn execute(&self, mode: &str, results: impl FnOnce(&RunReport) -> Vec<Figure>) -> Result<u8> {
        execute(&self.scenario(mode)?, mode, &self.node, &self.output, |_| {}, results).await
    }
}

/// Scenario overrides.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ScenarioOverrides {
    /// Override the number of users; accounts and rooms are adjusted to fit
    #[arg(long, value_name = "N")]
    pub users: Option<u32>,
    /// Override the number of rooms of the first size
    #[arg(long, value_name = "N")]
    pub rooms: Option<u32>,
    /// Override the number of accounts
    #[arg(long, value_name = "N")]
    pub accounts: Option<u32>,
    /// Duration of the last phase, such as 30s or 8h
    #[arg(long = "duration", alias = "lasts", value_name = "TIME")]
    pub lasts: Option<Span>,
    /// Load multiplier, such as 0.1 for a tenth
    #[arg(long, value_name = "FACTOR")]
    pub load: Option<f64>,
    /// Override the random seed
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
}

impl ScenarioOverrides {
    /// Fails if the resulting scenario is invalid.
    pub fn apply(&self, mut scenario: Scenario) -> Result<Scenario> {
        if let Some(users) = self.users {
            scenario.people.users = users;
        }
        if let Some(accounts) = self.accounts {
            scenario.people.accounts = Some(accounts);
        }
        if let (Some(count), Some(rooms)) = (self.rooms, scenario.rooms.first_mut()) {
            rooms.count = count;
        }
        let accounts = scenario.people.accounts();
        for rooms in &mut scenario.rooms {
            rooms.members = rooms.members.min(accounts);
        }
        if let (Some(duration), Some(last)) = (self.lasts, scenario.phase.last_mut()) {
            last.lasts = duration;
        }
        for persona in scenario.persona.values_mut() {
            persona.per_minute *= self.load.unwrap_or(1.0);
        }
        scenario.seed = self.seed.unwrap_or(scenario.seed);
        Scenario::read(&scenario.to_toml()).map_err(|errors| anyhow::anyhow!("{}", errors[0].what))
    }
}

pub fn load(name: &str) -> Result<Scenario> {
    let path = Path::new(name);
    // A standard spelling must not hide a file that earlier releases would have read.
    if let Some(scenario) = built_in(name).filter(|scenario| scenario.name == name || !path.is_file()) {
        return Ok(scenario);
    }
    if !path.exists() {
        let names: Vec<_> = BUILT_IN.iter().map(|(name, _)| crate::spelling::SCENARIOS.standard(name)).collect();
        bail!("{name} is neither a file nor a built-in scenario; available: {}", names.join(", "));
    }
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {name}"))?;
    Scenario::read(&text).map_err(|errors| {
        let lines: Vec<_> = errors.iter().map(|error| format!("{name}, {error}")).collect();
        anyhow::anyhow!("{}", lines.join("\n"))
    })
}

pub async fn run(options: &Options) -> Result<u8> {
    let scenario = options.change.apply(load(&options.scenario)?)?;
    execute(&scenario, "run", &options.node, &options.output, |_| {}, |_| Vec::new()).await
}

/// Runs a scenario, shows its progress and writes its report. `configure` adjusts the run options; `results` adds the headline results.
pub async fn execute(
    scenario: &Scenario,
    mode: &str,
    node: &node::Options,
    output: &output::Options,
    configure: impl FnOnce(&mut run::Options),
    results: impl FnOnce(&RunReport) -> Vec<Figure>,
) -> Result<u8> {
    if let Some(folder) = &output.history {
        run::check_history_folder(folder)?;
    }
    output.check()?;
    // From here on, Ctrl-C requests a graceful stop, so that started processes are shut down.
    let stop = StopSignal::default();
    process::shield_from_interrupts();
    let view = View::plain(&stop, output.metrics).await?;
    let needs_files = scenario.has_action(|kind| kind == ActionKind::Upload);
    let node = &node::Options { needs_api_key: scenario.has_action(ActionKind::needs_api_key), needs_files, ..node.clone() };
    let mut targets = stop.cancel_on_request(TargetNodes::prepare(node, mode)).await?;
    targets.options.history.clone_from(&output.history);
    configure(&mut targets.options);
    targets.options.stop = stop.clone();
    let has_key = targets.api_key.is_some();
    let scenario = &run::fit_to_nodes(scenario, &targets.options, node.group || has_key, has_key)?;
    let deployment = Deployment::new(scenario, targets.api_key.clone(), node.group || has_key);
    let mut warnings = stop.cancel_on_request(check_server(scenario, &targets, &deployment)).await?;
    let report = tokio::select! {
        report = measure(scenario, &targets, &deployment, view, &mut warnings) => report,
        () = stop.aborted() => Err(anyhow::anyhow!("aborted without a report")),
    };
    let code = match report {
        Ok((mut run, nodes)) => {
            run.figures = results(&run);
            output.finish(ReportFile { diagnosis: Diagnosis::new(&run, nodes, warnings), run })
        }
        Err(error) => Err(targets.with_log_tail(error).await),
    };
    if !targets.running.is_empty() {
        clean_up(&targets, &deployment, if code.is_err() { IN_FLIGHT_GRACE } else { Duration::ZERO }).await;
    }
    code
}

/// Checks a running server before anything is created on it, and returns warnings.
async fn check_server(scenario: &Scenario, targets: &TargetNodes, deployment: &Deployment) -> Result<Vec<String>> {
    let TargetNodes { running, admins, options: run::Options { hiring, .. }, api_key, .. } = targets;
    if running.is_empty() {
        return Ok(Vec::new());
    }
    for target in running {
        deployment.check_access(*target).await?;
    }
    let mut warnings = scrape::check(admins, scenario.people.users).await?;
    let machines = (!running[0].node.ip().is_loopback()).then(|| hiring.total() - hiring.workers.saturating_sub(1));
    warnings.extend(limits::above_defaults(scenario, running.len().max(admins.len()) as u32, machines, api_key.is_some()));
    if api_key.is_none() {
        warnings.extend(deployment.save_password().err().map(|error| format!("a later `cleanup` will not work: {error:#}")));
    }
    Ok(warnings)
}

/// Runs the scenario while it samples the nodes' metrics.
async fn measure(
    scenario: &Scenario,
    targets: &TargetNodes,
    deployment: &Deployment,
    mut view: View,
    warnings: &mut Vec<String>,
) -> Result<(RunReport, Vec<NodeMetrics>)> {
    if let Some(target) = targets.running.first() {
        eprintln!("if this run is killed, remove its data with `hubbub-bench cleanup {}`", deployment.id);
        warnings.extend(targets.options.stop.cancel_on_request(limits::check_user_rate(deployment, scenario, *target)).await?);
        warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    }
    view.go_live(scenario, &targets.options.stop, warnings);
    let begun = Notify::new();
    let on_event = |event| {
        if matches!(event, RunEvent::Begun { .. }) {
            begun.notify_one();
        }
        view.on_event(event);
    };
    let mut nodes: Vec<_> = targets.admins.iter().map(|address| NodeMetrics { address: *address, samples: Vec::new() }).collect();
    let report = tokio::select! {
        report = run::run_on(scenario, &targets.options, deployment, &on_event) => report?,
        never = async { begun.notified().await; scrape::sample(&mut nodes).await } => match never {},
    };
    Ok((report, nodes))
}

/// A failure is only printed, because the exit code describes the run.
async fn clean_up(targets: &TargetNodes, deployment: &Deployment, delay: Duration) {
    let result = tokio::select! {
        result = async { tokio::time::sleep(delay).await; deployment.clean_up(&targets.running).await } => result,
        () = targets.options.stop.aborted() => Err(anyhow::anyhow!("aborted")),
    };
    if let Err(error) = result {
        eprintln!("test data remains ({error:#}); run `hubbub-bench cleanup {}` with the same connection options", deployment.id);
    }
}
