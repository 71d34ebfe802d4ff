//! `hubbub-bench run`: runs a scenario file or a built-in scenario.

use std::path::Path;

use anyhow::{Context, Result, bail};
use tokio::sync::Notify;

use super::session::Session;
use super::{node, output};
use crate::report::{HeadlineMetric, RunReport};
use crate::run::{self, RunEvent};
use crate::scenario::{Scenario, Span, built_in, built_in_names, built_in_text};
use crate::view::View;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Scenario file in TOML (see `hubbub-bench schema scenario`) or the name of a built-in scenario
    pub scenario: String,
    #[command(flatten)]
    pub common: ScenarioOptions,
}

/// Options of every command that runs a scenario.
#[derive(Clone, Debug, clap::Args)]
pub struct ScenarioOptions {
    #[command(flatten)]
    pub change: ScenarioOverrides,
    #[command(flatten)]
    pub node: node::Options,
    #[command(flatten)]
    pub output: output::Options,
}

impl ScenarioOptions {
    /// Returns the built-in scenario named `mode`, with the overrides applied.
    pub fn scenario(&self, mode: &str) -> Result<Scenario> {
        self.change.apply(built_in(mode).context("the built-in scenario is invalid")?)
    }

    /// Runs the built-in scenario named `mode` with the default run options.
    pub async fn execute(&self, mode: &str, results: impl FnOnce(&RunReport) -> Vec<HeadlineMetric>) -> Result<u8> {
        execute(&self.scenario(mode)?, mode, &self.node, &self.output, |_| {}, |report| report.set_metrics(results(report))).await
    }
}

/// Scenario overrides.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ScenarioOverrides {
    /// Override the number of users; the number of rooms changes with the accounts
    #[arg(long, value_name = "N")]
    pub users: Option<u32>,
    /// Override the number of rooms of the first size
    #[arg(long, value_name = "N")]
    pub rooms: Option<u32>,
    /// Override the number of accounts
    #[arg(long, value_name = "N")]
    pub accounts: Option<u32>,
    /// Duration of the last phase, such as 30s or 8h
    #[arg(long = "duration", value_name = "TIME")]
    pub duration: Option<Span>,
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
        let accounts_before = scenario.population.accounts();
        if let Some(users) = self.users {
            scenario.set_users(users);
        }
        if let Some(accounts) = self.accounts {
            scenario.population.accounts = Some(accounts);
        }
        scenario.scale_rooms(if self.users.is_some() { accounts_before } else { scenario.population.accounts() });
        if let (Some(count), Some(rooms)) = (self.rooms, scenario.rooms.first_mut()) {
            rooms.count = count;
        }
        if let (Some(duration), Some(last)) = (self.duration, scenario.phase.last_mut()) {
            last.duration = duration;
        }
        for persona in scenario.persona.values_mut() {
            persona.per_minute *= self.load.unwrap_or(1.0);
        }
        scenario.seed = self.seed.unwrap_or(scenario.seed);
        Scenario::read(&scenario.to_toml()).map_err(|errors| anyhow::anyhow!("{}", errors[0].message))
    }
}

pub fn load(name: &str) -> Result<Scenario> {
    let path = Path::new(name);
    let text = match built_in_text(name) {
        Some(text) => text.to_owned(),
        None if path.exists() => hubbub_credentials::read_text(path)?,
        None => bail!("{name} is neither a file nor a built-in scenario; available: {}", built_in_names().join(", ")),
    };
    Scenario::read(&text).map_err(|errors| {
        let lines: Vec<_> = errors.iter().map(|error| format!("{name}, {error}")).collect();
        anyhow::anyhow!("{}", lines.join("\n"))
    })
}

pub async fn run(Options { scenario, common: options }: &Options) -> Result<u8> {
    let scenario = options.change.apply(load(scenario)?)?;
    execute(&scenario, "run", &options.node, &options.output, |_| {}, |_| {}).await
}

/// Runs a scenario, shows its progress and writes its report. `configure` adjusts the run options; `conclude` adds the headline results.
pub async fn execute(
    scenario: &Scenario,
    mode: &str,
    node: &node::Options,
    output: &output::Options,
    configure: impl FnOnce(&mut run::Options),
    conclude: impl FnOnce(&mut RunReport),
) -> Result<u8> {
    let (mut session, view) = Session::open(scenario.clone(), mode, node, output, configure).await?;
    let stop = session.targets.options.stop.clone();
    let report = tokio::select! {
        report = measure(&mut session, view) => report,
        () = stop.aborted() => Err(anyhow::anyhow!("aborted without a report")),
    };
    let code = report.and_then(|mut report| {
        conclude(&mut report);
        output.finish(report)
    });
    session.close(code).await
}

async fn measure(session: &mut Session, mut view: View) -> Result<RunReport> {
    session.begin().await?;
    let Session { scenario, targets, deployment, warnings, .. } = &*session;
    view.go_live(scenario, &targets.options.stop, warnings);
    let started = Notify::new();
    let on_event = |event| {
        if matches!(event, RunEvent::Started { .. }) {
            started.notify_one();
        }
        view.on_event(event);
    };
    let (run, nodes) = session.sample(started.notified(), run::run_on(scenario, &targets.options, deployment, &on_event)).await;
    let mut run = run?;
    session.diagnose(&mut run, nodes);
    Ok(run)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_rooms_follows_the_number_of_users() {
        let rooms = |name: &str, users: u32, rooms: Option<u32>| {
            let overrides = ScenarioOverrides { users: Some(users), rooms, ..ScenarioOverrides::default() };
            let scenario = overrides.apply(built_in(name).unwrap()).unwrap();
            scenario.rooms.iter().map(|rooms| (rooms.count, rooms.members.total())).collect::<Vec<_>>()
        };
        assert_eq!(rooms("product", 5_000, None), [(2_500, 2), (500, 20)]);
        assert_eq!(rooms("product", 12, None), [(6, 2), (2, 12)]);
        assert_eq!(rooms("product", 200, Some(7)), [(7, 2), (20, 20)]);
        assert_eq!(rooms("live-event", 5_000, None)[0], (1, 50));
    }
}
