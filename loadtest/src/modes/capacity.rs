//! `hubbub-bench capacity`: raises the load in steps until a threshold is missed or the harness saturates, and reports the last good step.

use anyhow::{Context, Result, ensure};

use super::run::{ScenarioOverrides, execute, load};
use super::{node, output};
use crate::report::{RunReport, headline, judge};
use crate::scenario::{Phase, Scenario, Span};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Scenario file or built-in name; it must have thresholds
    #[arg(default_value = "capacity")]
    scenario: String,
    /// Load multiplier between steps
    #[arg(long = "step-factor", alias = "grow", default_value_t = 1.5, value_name = "FACTOR")]
    grow: f64,
    /// Maximum number of steps
    #[arg(long, default_value_t = 16)]
    steps: u32,
    #[command(flatten)]
    change: ScenarioOverrides,
    #[command(flatten)]
    node: node::Options,
    #[command(flatten)]
    output: output::Options,
}

pub async fn capacity(options: &Options) -> Result<u8> {
    ensure!(options.grow > 1.0, "--step-factor must be greater than 1");
    ensure!(options.steps > 0, "--steps must be greater than 0");
    let scenario = options.change.apply(load(&options.scenario)?)?;
    ensure!(!scenario.threshold.is_empty(), "{} has no threshold; a capacity run needs at least one", scenario.name);
    let scenario = with_load_steps(scenario, options.grow, options.steps).context("the scenario has no phase")?;
    let loads: Vec<_> = scenario.phase.iter().map(|phase| phase.load).collect();
    let thresholds = scenario.threshold.clone();
    let results = move |report: &RunReport| {
        let (last_passed, reason) = judge::last_passed_step(&report.phases, &thresholds);
        headline::capacity(report, &loads, last_passed, &reason)
    };
    // A missed threshold is the expected way for a capacity run to end.
    let code = execute(&scenario, "capacity", &options.node, &options.output, |run| run.until_missed = true, results).await?;
    Ok(if code == judge::RED { code } else { judge::GREEN })
}

/// Replaces the last phase with `steps` copies of increasing load. Earlier phases are unchanged, and faults are removed.
fn with_load_steps(mut scenario: Scenario, grow: f64, steps: u32) -> Option<Scenario> {
    let last = scenario.phase.pop()?;
    scenario.fault.clear();
    for step in 0..steps {
        let load = last.load * grow.powi(step as i32);
        let duration = Span::from_us(last.lasts.us());
        scenario.phase.push(Phase { name: format!("{} {}", last.name, step + 1), lasts: duration, load, load_to: None, measured: true });
    }
    Some(scenario)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in;

    #[test]
    fn steps_multiply_the_load_and_form_a_valid_scenario() {
        let scenario = with_load_steps(built_in("capacity").unwrap(), 2.0, 4).unwrap();
        assert_eq!(scenario.phase.iter().map(|phase| phase.load).collect::<Vec<_>>(), [1.0, 2.0, 4.0, 8.0]);
        assert_eq!(Scenario::read(&scenario.to_toml()).unwrap(), scenario);
    }
}
