//! `cargo xtask test`: runs the selected stages, independent ones side by side, and reports every stage that did not run. A failing
//! stage does not stop the others. A stage whose tools are missing is skipped, which is a failure in CI.

mod build;
mod cassandra;
pub mod compat;
mod install;
mod observe;
mod parallel;
mod redis;
mod slowest;
mod stages;
mod suites;
mod tally;
mod task;
mod up;
pub mod venv;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use stages::{Phase, STAGES, Stage, Tier};
use tally::Tally;

use crate::doctor;
use crate::run::print_line;

/// Each suite runs several tests at once, so two of them keep a small machine busy.
const DEFAULT_JOBS: usize = 2;
const DEFAULT_SLOWEST: usize = 10;

#[derive(clap::Args, Default)]
pub struct Options {
    /// Run the stages that use real services (Cassandra, Redis, nginx, HAProxy) instead of the default ones
    #[arg(long, conflicts_with_all = ["all", "only"])]
    services: bool,
    /// Run the default stages and those of --services, as CI does
    #[arg(long, conflicts_with_all = ["services", "all", "only"])]
    with_services: bool,
    /// Run every stage, including power cuts, network faults, alerts and long kill loops
    #[arg(long, conflicts_with = "only")]
    all: bool,
    /// Run only these stages, from any tier (see --list)
    #[arg(long, value_name = "STAGE", value_delimiter = ',')]
    only: Vec<String>,
    /// Number of stages that run at the same time [default: 2]
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    /// Number of slowest tests to list [default: 10]
    #[arg(long, value_name = "N")]
    slowest: Option<usize>,
    /// List the stages and exit
    #[arg(long)]
    list: bool,
}

impl Options {
    fn selects(&self, stage: &Stage) -> bool {
        if !self.only.is_empty() {
            return self.only.iter().any(|name| stage.is_named(name));
        }
        match stage.tier {
            Tier::Default => !self.services,
            Tier::Services => self.services || self.with_services || self.all,
            Tier::All => self.all,
        }
    }
}

/// The result of one stage.
struct Row {
    name: &'static str,
    tally: Tally,
    took: Duration,
}

pub fn run(options: &Options) -> Result<()> {
    if options.list {
        for stage in STAGES {
            println!("{:<14} {:<10} {}", stage.name, stage.tier.flag(), stage.about);
        }
        return Ok(());
    }
    for name in &options.only {
        ensure!(STAGES.iter().any(|stage| stage.is_named(name)), "unknown stage `{name}`; see `cargo xtask test --list`");
    }
    let (selected, omitted): (Vec<_>, Vec<_>) = STAGES.iter().partition(|stage| options.selects(stage));
    let started = Instant::now();
    let rows = run_stages(&selected, options.jobs.map_or(DEFAULT_JOBS, NonZeroUsize::get));
    print_slowest(&rows, options.slowest.unwrap_or(DEFAULT_SLOWEST));
    print_table(&rows, started.elapsed());
    for tier in omitted.chunk_by(|a, b| a.tier == b.tier) {
        let names: Vec<_> = tier.iter().map(|stage| stage.name).collect();
        let command = format!("cargo xtask test {}", tier[0].tier.flag());
        println!("not run: {} (use `{}`, or --only STAGE)", names.join(", "), command.trim_end());
    }
    conclude(&rows)
}

fn run_stages(stages: &[&'static Stage], jobs: usize) -> Vec<Row> {
    let run_phase = |jobs: usize, is_member: fn(Phase) -> bool| {
        let members = stages.iter().filter(|stage| is_member(stage.phase));
        parallel::run(jobs, members.map(|stage| (stage.name, || run_stage(stage))))
    };
    let runnable = stages.iter().filter(|stage| doctor::missing(stage.needs).is_none());
    let builds: BTreeSet<_> = runnable.flat_map(|stage| stage.builds()).collect();
    let check = || run_phase(1, |phase| phase == Phase::Check);
    let build_all = || builds.iter().try_for_each(|build| build.ensure()).map(|()| Tally::default());
    let build = || Vec::from_iter((!builds.is_empty()).then(|| measure("build", build_all)));
    let first: [(_, &(dyn Fn() -> Vec<Row> + Sync)); 2] = [("checks", &check), ("build", &build)];
    let mut rows: Vec<_> = parallel::run(jobs, first).into_iter().flatten().collect();
    rows.extend(run_phase(jobs, |phase| matches!(phase, Phase::Suite(_))));
    rows.extend(run_phase(1, |phase| phase == Phase::Alone));
    rows
}

fn run_stage(stage: &Stage) -> Row {
    print_line(&format!("started: {}", stage.about));
    measure(stage.name, || match doctor::missing(stage.needs) {
        Some(reason) => Ok(Tally::skip(reason)),
        None => stage.builds().iter().try_for_each(|build| build.ensure()).and_then(|()| (stage.run)()),
    })
}

fn measure(name: &'static str, run: impl FnOnce() -> Result<Tally>) -> Row {
    let started = Instant::now();
    let tally = run().unwrap_or_else(|error| {
        print_line(&format!("{error:#}"));
        Tally { failures: vec![format!("{error:#}")], ..Tally::failure() }
    });
    let row = Row { name, tally: if in_ci() { tally.with_skips_as_failures() } else { tally }, took: started.elapsed() };
    print_line(&format!("{} after {} s", if row.tally.failed > 0 { "failed" } else { "finished" }, row.took.as_secs()));
    row
}

fn print_slowest(rows: &[Row], count: usize) {
    let mut tests: Vec<_> = rows.iter().flat_map(|row| row.tally.durations.iter().map(|(took, test)| (*took, row.name, test))).collect();
    tests.sort_by_key(|(took, ..)| Reverse(*took));
    tests.truncate(count);
    if !tests.is_empty() {
        println!("\nslowest tests");
    }
    for (took, stage, test) in tests {
        println!("{:>7.1}s  {stage:<14} {test}", took.as_secs_f64());
    }
}

fn print_table(rows: &[Row], elapsed: Duration) {
    println!("\n{:<14} {:>7} {:>7} {:>8} {:>9}", "stage", "passed", "failed", "skipped", "time");
    for row in rows {
        let Tally { passed, failed, skipped, .. } = &row.tally;
        println!("{:<14} {:>7} {:>7} {:>8} {:>8.1}s", row.name, passed, failed, skipped.len(), row.took.as_secs_f64());
    }
    println!("{:<39} {:>8.1}s", "elapsed", elapsed.as_secs_f64());
    for Row { name, tally, .. } in rows {
        tally.skipped.iter().for_each(|reason| println!("skipped in {name}: {reason} Rerun with `cargo xtask test --only {name}`."));
        tally.failures.iter().for_each(|failure| println!("failed in {name}: {failure}"));
    }
}

fn conclude(rows: &[Row]) -> Result<()> {
    let total = |count: fn(&Tally) -> usize| rows.iter().map(|row| count(&row.tally)).sum::<usize>();
    let (passed, failed, skipped) = (total(|t| t.passed), total(|t| t.failed), total(|t| t.skipped.len()));
    if skipped == 0 {
        println!("\n{passed} passed, {failed} failed");
    } else {
        println!("\n{passed} passed, {failed} failed, {skipped} skipped");
    }
    let failing: Vec<_> = rows.iter().filter(|row| row.tally.failed > 0).map(|row| row.name).collect();
    ensure!(failing.is_empty(), "failed: {}", failing.join(", "));
    ensure!(passed > 0, "every selected stage was skipped");
    Ok(())
}

pub fn in_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true" || value == "1")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_select_tiers_and_only_selects_across_them() {
        let selected = |options: Options| {
            ["rust", "redis", "power"].map(|name| STAGES.iter().any(|stage| stage.name == name && options.selects(stage)))
        };
        assert_eq!(selected(Options::default()), [true, false, false]);
        assert_eq!(selected(Options { services: true, ..Options::default() }), [false, true, false]);
        assert_eq!(selected(Options { with_services: true, ..Options::default() }), [true, true, false]);
        assert_eq!(selected(Options { all: true, ..Options::default() }), [true, true, true]);
        assert_eq!(selected(Options { only: vec!["power".into()], ..Options::default() }), [false, false, true]);
    }

    #[test]
    fn stages_need_only_tools_that_doctor_checks() {
        for name in STAGES.iter().flat_map(|stage| stage.needs) {
            assert!(doctor::all_tools().any(|tool| tool.name == *name), "{name}");
        }
    }
}
