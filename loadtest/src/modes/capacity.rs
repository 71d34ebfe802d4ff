//! `hubbub-bench capacity`: raises the load in steps until a threshold is missed, and reports the last good step. The steps raise
//! each user's rate within one run or, in `user_limit`, the number of users.

use std::num::{NonZeroU32, NonZeroUsize};

use anyhow::{Context, Result, ensure};

use super::run::{ScenarioOptions, execute, load};
use super::{node, output, user_limit};
use crate::process::{self, CpuQuota};
use crate::report::table::Table;
use crate::report::{RunReport, headline, judge};
use crate::scenario::{Phase, Scenario, Span};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Scenario file or built-in name; it must have thresholds [default: capacity, or example with --find-users]
    scenario: Option<String>,
    /// Raise the number of users instead of each user's rate, in copies of the scenario's users and rooms
    #[arg(long, conflicts_with_all = ["cores", "history"])]
    find_users: bool,
    /// Number of users in the first step [default: 1000]
    #[arg(long, value_name = "N", requires = "find_users")]
    from: Option<NonZeroU32>,
    /// Multiplier between steps until one fails [default: 1.5, or 2 with --find-users]
    #[arg(long = "step-factor", value_name = "FACTOR")]
    grow: Option<f64>,
    /// Maximum number of steps [default: 16, or 32 with --find-users]
    #[arg(long)]
    steps: Option<u32>,
    /// Repeat the search with the started node limited to each of these numbers of cores, such as 1,2,4,8, and compare the results.
    /// The load is generated on the remaining cores
    #[arg(long, value_name = "N", value_delimiter = ',', requires = "start", conflicts_with_all = ["json", "html", "junit", "history", "metrics"])]
    cores: Vec<NonZeroUsize>,
    /// Limit each node of the started cluster to this share of a core, such as 0.1, while a step's load runs; requires Linux and
    /// permission to create cgroups
    #[arg(long, value_name = "CORES", value_parser = CpuQuota::parse, requires_all = ["find_users", "start", "is_cluster"])]
    // Clap waives a requirement that conflicts with a given option.
    #[arg(conflicts_with_all = ["cores", "history", "admin"])]
    node_cpu: Option<CpuQuota>,
    #[command(flatten)]
    common: ScenarioOptions,
}

pub async fn capacity(options: &Options) -> Result<u8> {
    let (default_scenario, default_factor) = if options.find_users { ("example", 2.0) } else { ("capacity", 1.5) };
    let factor = options.grow.unwrap_or(default_factor);
    ensure!(factor > 1.0 && factor.is_finite(), "--step-factor must be a number greater than 1");
    let steps = options.steps.unwrap_or(if options.find_users { 32 } else { 16 });
    ensure!(steps > 0, "--steps must be greater than 0");
    let file = load(options.scenario.as_deref().unwrap_or(default_scenario))?;
    ensure!(file.has_fixed_population(), "`capacity` does not support `viewers` in rooms or `users` in phases; use `run`");
    let mut scenario = options.common.change.apply(file)?;
    ensure!(!scenario.threshold.is_empty(), "{} has no threshold; a capacity run needs at least one", scenario.name);
    scenario.fault.clear();
    // A step is judged as a whole.
    scenario.threshold.iter_mut().for_each(|threshold| threshold.abort_after = None);
    if options.find_users {
        let ramp = user_limit::Ramp { first_users: options.from.map_or(1_000, NonZeroU32::get), factor, steps };
        return user_limit::find(&scenario, ramp, options.node_cpu, &options.common.node, &options.common.output).await;
    }
    let scenario = with_load_steps(scenario, factor, steps).context("the scenario has no phase")?;
    if options.cores.is_empty() {
        return Ok(search(&scenario, &options.common.node, &options.common.output, || {}).await?.0);
    }
    compare_cores(&scenario, options).await
}

/// Returns the exit code and the capacity in deliveries per second.
/// `on_started` runs between the start of the nodes and that of the workers.
async fn search(scenario: &Scenario, node: &node::Options, output: &output::Options, on_started: impl FnOnce()) -> Result<(u8, f64)> {
    let loads: Vec<_> = scenario.phase.iter().map(|phase| phase.load).collect();
    let mut capacity = 0.0;
    let conclude = |report: &mut RunReport| {
        let (last_passed, reason) = report.last_passed_step(&scenario.threshold);
        report.show_failed_step(&scenario.threshold);
        report.metrics = headline::capacity(report, &loads, last_passed, &reason);
        capacity = report.metrics[0].value;
        // A missed threshold is the expected way for a capacity run to end.
        report.exit_code = match last_passed {
            _ if report.exit_code == judge::RED || report.stopped_s.is_some() => judge::RED,
            Some(_) => judge::GREEN,
            None => judge::THRESHOLD_MISSED,
        };
    };
    let configure = |run: &mut crate::run::Options| {
        run.until_missed = true;
        on_started();
    };
    let code = execute(scenario, "capacity", node, output, configure, conclude).await?;
    Ok((code, capacity))
}

/// Nodes and workers inherit the affinity that this thread has when it starts them.
async fn compare_cores(scenario: &Scenario, options: &Options) -> Result<u8> {
    let allowed = process::allowed_cpus()?;
    let (for_node, for_load) = divide_cores(&allowed, &options.cores)?;
    let node = node::Options { workers: options.common.node.workers.max(for_load.len() as u32), ..options.common.node.clone() };
    let mut rows = Vec::new();
    for cores in options.cores.iter().map(|cores| cores.get()) {
        process::pin(&for_node[..cores])?;
        let mut pinned = Ok(());
        let (code, capacity) = search(scenario, &node, &options.common.output, || pinned = process::pin(for_load)).await?;
        pinned?;
        ensure!(code == judge::GREEN && capacity > 0.0, "the run with --cores {cores} has no valid result; see its report above");
        rows.push((cores * crate::slow_time::factor() as usize, capacity));
    }
    output::print(&cores_table(&rows));
    Ok(judge::GREEN)
}

/// Every search gets the same cores for its load, so that the generator's limit does not change between them.
fn divide_cores<'a>(allowed: &'a [usize], counts: &[NonZeroUsize]) -> Result<(&'a [usize], &'a [usize])> {
    let most = counts.iter().max().map_or(0, |count| count.get());
    ensure!(most < allowed.len(), "--cores {most} leaves none of this machine's {} cores for the load", allowed.len());
    Ok(allowed.split_at(most))
}

/// Formats pairs of cores and capacity. The last column compares the capacity per core with that of the first row.
fn cores_table(rows: &[(usize, f64)]) -> String {
    let per_core = |(cores, capacity): &(usize, f64)| capacity / *cores as f64;
    let table = Table::of(rows)
        .value("cores", |row| row.0)
        .number("deliveries/s", |row| row.1.round())
        .value("per core", |row| format!("{:.0} %", 100.0 * per_core(row) / per_core(&rows[0])));
    format!("\n{table}")
}

/// Replaces the last phase with `steps` copies of increasing load, and applies its thresholds to every measured phase. Earlier
/// phases are unchanged.
fn with_load_steps(mut scenario: Scenario, grow: f64, steps: u32) -> Option<Scenario> {
    let last = scenario.phase.pop()?;
    for threshold in &mut scenario.threshold {
        threshold.phase.take_if(|name| *name == last.name);
    }
    for step in 0..steps {
        let load = last.load * grow.powi(step as i32);
        let duration = Span::from_us(last.duration.us());
        scenario.phase.push(Phase { name: format!("{} {}", last.name, step + 1), duration, load, load_to: None, measured: true, ..last });
    }
    Some(scenario)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in;

    #[test]
    fn steps_multiply_the_load_and_form_a_valid_scenario() {
        let mut scenario = built_in("capacity").unwrap();
        scenario.threshold[0].phase = Some(scenario.phase[0].name.clone());
        let scenario = with_load_steps(scenario, 2.0, 4).unwrap();
        assert_eq!(scenario.phase.iter().map(|phase| phase.load).collect::<Vec<_>>(), [1.0, 2.0, 4.0, 8.0]);
        assert_eq!(Scenario::read(&scenario.to_toml()).unwrap(), scenario);
    }

    #[test]
    fn the_load_gets_the_cores_that_no_search_gives_to_the_node() {
        let counts = [4, 1].map(|count| NonZeroUsize::new(count).unwrap());
        assert_eq!(divide_cores(&[0, 1, 2, 3, 6, 7], &counts).unwrap(), (&[0, 1, 2, 3][..], &[6, 7][..]));
        assert!(divide_cores(&[0, 1, 2, 3], &counts).unwrap_err().to_string().contains("none of this machine's 4 cores"));
    }

    #[test]
    fn capacity_per_core_is_relative_to_the_first_search() {
        let table = cores_table(&[(2, 1_000.0), (8, 3_000.0)]);
        let words: Vec<_> = table.lines().skip(2).flat_map(str::split_whitespace).collect();
        assert_eq!(words, ["2", "1,000", "100", "%", "8", "3,000", "75", "%"]);
    }
}
