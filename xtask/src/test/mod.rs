//! `cargo xtask test`: runs the selected stages, independent ones side by side, and reports every stage that did not run. A failing
//! stage does not stop the others. A test whose tools are missing is skipped, which is a failure in CI.

mod build;
mod cassandra;
pub mod compat;
pub mod cpu;
mod install;
mod observe;
mod parallel;
mod passes;
mod redis;
mod report;
mod rust;
mod slowest;
mod stages;
mod suites;
pub mod tally;
mod task;
mod up;
pub mod venv;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::Path;
use std::time::Instant;

use anyhow::{Result, ensure};
use build::Build;
use passes::Passes;
use report::Row;
use stages::{Phase, QUICK, SMOKE, STAGES, Stage, Tier};
use tally::{Tally, WHOLE_STAGE};

use crate::output::{self, print_line};
use crate::{doctor, run};

/// Each suite runs several tests at once, so two of them keep a small machine busy.
const DEFAULT_JOBS: usize = 2;
const DEFAULT_SLOWEST: usize = 10;

#[derive(clap::Args, Default)]
pub struct Options {
    /// Check every feature on one node, and run the simulations; details go to a log
    #[arg(long, conflicts_with = "only")]
    quick: bool,
    /// Run the server's Rust tests, the release fixtures, and a sample of the rest: the SDKs, a cluster with a kill, Cassandra and a browser
    #[arg(long, conflicts_with = "only")]
    smoke: bool,
    /// Run the formatters, linters and repository checks instead of the default stages
    #[arg(long, conflicts_with = "only")]
    lints: bool,
    /// Run the browser tests instead of the default stages
    #[arg(long, conflicts_with = "only")]
    browser: bool,
    /// Run the independent clients and the tests of `cargo xtask up` instead of the default stages
    #[arg(long, conflicts_with = "only")]
    extra: bool,
    /// Run the stages that use real services (Cassandra, Redis, nginx, HAProxy) instead of the default ones
    #[arg(long, conflicts_with_all = ["all", "only"])]
    services: bool,
    /// Run the default stages and those of --lints, --browser and --extra
    #[arg(long, conflicts_with = "only")]
    full: bool,
    /// Run the stages of --full and --services, as the GitHub workflow does
    #[arg(long, conflicts_with_all = ["services", "all", "only"])]
    with_services: bool,
    /// Run every stage, including power cuts, network faults, alerts and long kill loops
    #[arg(long, conflicts_with = "only")]
    all: bool,
    /// Skip the stages that have passed on the same sources
    #[arg(long)]
    resume: bool,
    /// Run only these stages or suites, from any tier (see --list)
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
    /// Internal: a directory and a command for `cpu::reap`
    #[arg(long, hide = true, num_args = 2.., allow_hyphen_values = true)]
    reap: Vec<OsString>,
}

impl Options {
    fn selects(&self, stage: &Stage) -> bool {
        if !self.only.is_empty() {
            return self.only.iter().any(|name| stage.is_named(name));
        }
        if (self.quick && QUICK.contains(&stage.name)) || (self.smoke && SMOKE.contains(&stage.name)) {
            return true;
        }
        let full = self.full || self.with_services || self.all;
        match stage.tier {
            Tier::Default => full || !(self.quick || self.smoke || self.lints || self.browser || self.extra || self.services),
            Tier::Lints => full || self.lints,
            Tier::Browser => full || self.browser,
            Tier::Extra => full || self.extra,
            Tier::Services => self.services || self.with_services || self.all,
            Tier::All => self.all,
        }
    }
}

pub fn run(options: &Options) -> Result<()> {
    if !options.reap.is_empty() {
        return cpu::reap(&options.reap);
    }
    if options.list {
        for stage in STAGES {
            let sample = [(QUICK, "--quick"), (SMOKE, "--smoke")].into_iter().find(|(names, _)| names.contains(&stage.name));
            println!("{:<19} {:<10} {:<7} {}", stage.name, stage.tier.flag(), sample.map_or("", |(_, flag)| flag), stage.description);
        }
        return Ok(());
    }
    for name in &options.only {
        ensure!(STAGES.iter().any(|stage| stage.is_named(name)), "unknown stage `{name}`; see `cargo xtask test --list`");
    }
    let (selected, omitted): (Vec<_>, Vec<_>) = STAGES.iter().partition(|stage| options.selects(stage));
    let target = run::target_folder()?;
    let passes = Passes::open(Path::new("."), target.join("passed"))?;
    let (resumed, pending): (Vec<&Stage>, Vec<_>) = selected.into_iter().partition(|stage| options.resume && passes.contains(stage.name));
    if options.quick {
        let log = target.join("test.log");
        output::log_to(&log)?;
        println!("Building and running the tests. Their full output is in {}", log.display());
    }
    let started = Instant::now();
    let rows = run_stages(&pending, options.jobs.map_or(DEFAULT_JOBS, NonZeroUsize::get), &passes);
    report::print_slowest(&rows, options.slowest.unwrap_or(if options.quick { 0 } else { DEFAULT_SLOWEST }));
    report::print_table(&rows, started.elapsed());
    report::print_resumed(&resumed);
    report::print_omitted(&omitted);
    conclude(&rows, resumed.len())
}

fn run_stages(stages: &[&'static Stage], jobs: usize, passes: &Passes) -> Vec<Row> {
    let run_phase = |jobs: usize, is_member: fn(Phase) -> bool| {
        let members = stages.iter().filter(|stage| is_member(stage.phase));
        parallel::run(jobs, members.map(|stage| (stage.name, || run_stage(stage, passes))))
    };
    let runnable = stages.iter().filter(|stage| doctor::missing(stage.needs).is_none());
    let mut builds: BTreeSet<_> = runnable.flat_map(|stage| stage.builds()).collect();
    if builds.contains(&Build::Tests) && builds.contains(&Build::ServiceTests) {
        builds.insert(&Build::AllTests);
    }
    let check = || run_phase(1, |phase| phase == Phase::Check);
    let build_all = || builds.iter().try_for_each(|build| build.ensure()).map(|()| Tally::default());
    let build = || Vec::from_iter((!builds.is_empty()).then(|| measure("build", build_all)));
    let first: [(_, &(dyn Fn() -> Vec<Row> + Sync)); 2] = [("checks", &check), ("build", &build)];
    let mut rows: Vec<_> = parallel::run(jobs, first).into_iter().flatten().collect();
    rows.extend(run_phase(jobs, |phase| matches!(phase, Phase::Suite(_))));
    rows.extend(run_phase(1, |phase| matches!(phase, Phase::Alone(_))));
    rows
}

fn run_stage(stage: &Stage, passes: &Passes) -> Row {
    print_line(&format!("started: {}", stage.description));
    let record = |tally: &Tally| {
        if let Err(error) = passes.record(stage.name, tally) {
            print_line(&format!("cannot record the result for --resume: {error:#}"));
        }
    };
    // An interrupted stage must not keep an earlier pass.
    record(&Tally::failure());
    let row = measure(stage.name, || match doctor::missing(stage.needs) {
        Some(reason) => Ok(Tally::skip(format!("{WHOLE_STAGE}{reason}"))),
        None => stage.builds().iter().try_for_each(|build| build.ensure()).and_then(|()| (stage.run)()),
    });
    record(&row.tally);
    row
}

fn measure(name: &'static str, run: impl FnOnce() -> Result<Tally>) -> Row {
    let started = Instant::now();
    let (result, cpu) = cpu::measure(run);
    let tally = result.unwrap_or_else(|error| {
        print_line(&format!("{error:#}"));
        Tally { failures: vec![format!("{error:#}")], ..Tally::failure() }
    });
    let row = Row { name, tally: if in_ci() { tally.with_skips_as_failures() } else { tally }, elapsed: started.elapsed(), cpu };
    print_line(&format!("{} after {} s", if row.tally.failed > 0 { "failed" } else { "finished" }, row.elapsed.as_secs()));
    row
}

fn conclude(rows: &[Row], resumed: usize) -> Result<()> {
    let total = |count: fn(&Tally) -> usize| rows.iter().map(|row| count(&row.tally)).sum::<usize>();
    let passed = total(|t| t.passed);
    let failed = total(|t| t.failed);
    let skipped = total(|t| t.skipped.len());
    if skipped == 0 {
        println!("\n{passed} passed, {failed} failed");
    } else {
        println!("\n{passed} passed, {failed} failed, {skipped} skipped");
    }
    let failing: Vec<_> = rows.iter().filter(|row| row.tally.failed > 0).map(|row| row.name).collect();
    ensure!(failing.is_empty(), "failed: {}", failing.join(", "));
    ensure!(passed + resumed > 0, "every selected stage was skipped");
    Ok(())
}

fn in_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true" || value == "1")
}

#[cfg(test)]
mod tests {
    use clap::{Args, FromArgMatches};

    use super::*;

    fn selected(flags: &str) -> BTreeSet<&'static str> {
        let command = Options::augment_args(clap::Command::new("test").no_binary_name(true));
        let options = Options::from_arg_matches(&command.try_get_matches_from(flags.split_whitespace()).unwrap()).unwrap();
        STAGES.iter().filter(|stage| options.selects(stage)).map(|stage| stage.name).collect()
    }

    /// The stages of these suites.
    fn names(list: &str) -> BTreeSet<&'static str> {
        let parts = |suite| {
            let parts = Vec::from_iter(STAGES.iter().filter(|stage| stage.suite() == suite).map(|stage| stage.name));
            assert!(!parts.is_empty(), "{suite}");
            parts
        };
        list.split(' ').flat_map(parts).collect()
    }

    #[test]
    fn flags_select_tiers_and_only_selects_across_them() {
        assert_eq!(selected(""), names("rust api web docs"));
        assert_eq!(selected("--browser --extra"), names("browser foreign up"));
        assert_eq!(selected("--full"), &selected("") | &selected("--lints --browser --extra"));
        assert_eq!(selected("--with-services"), &selected("--full") | &selected("--services"));
        assert_eq!(selected("--all").len(), STAGES.len());
        assert_eq!(selected("--only power,regression,lints"), names("power regression lints"));
    }

    #[test]
    fn a_suite_name_selects_all_its_parts() {
        assert_eq!(selected("--only net,rust/core"), BTreeSet::from(["net/healed", "net/service", "net/cassandra", "rust/core"]));
    }

    #[test]
    fn quick_and_smoke_are_disjoint_samples_of_what_the_workflow_runs() {
        assert_eq!(selected("--quick --smoke").len(), QUICK.len() + SMOKE.len());
        assert!(selected("--quick --smoke").is_subset(&selected("--with-services")));
    }

    #[test]
    fn quick_needs_no_optional_tool_and_no_load_harness() {
        use Build::{Client, CoreTests, Demo};
        for stage in STAGES.iter().filter(|stage| QUICK.contains(&stage.name)) {
            assert!(stage.needs.is_empty(), "{}", stage.name);
            assert!(stage.builds().iter().all(|build| [CoreTests, Demo, Client].contains(build)), "{}", stage.name);
        }
    }

    #[test]
    fn the_workflow_runs_each_ci_stage_in_one_job() {
        let workflow = std::fs::read_to_string(crate::repo::root().unwrap().join(".github/workflows/ci.yml")).unwrap();
        let mut stages: Vec<_> = workflow.lines().filter_map(|line| line.trim().strip_prefix("stages: ")).flat_map(selected).collect();
        stages.sort_unstable();
        assert_eq!(stages, Vec::from_iter(selected("--with-services")));
    }

    #[test]
    fn stages_need_only_tools_that_doctor_checks() {
        for name in STAGES.iter().flat_map(|stage| stage.needs) {
            assert!(doctor::all_tools().any(|tool| tool.name == *name), "{name}");
        }
    }
}
