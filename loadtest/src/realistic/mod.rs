//! The realistic benchmark: what each feature costs at one load, and how many users one core carries with all of them.

mod capacity;
mod dataset;
mod features;
mod progress;
mod receiver;
mod report;
mod server;
mod statements;
mod trial;
mod variant;
mod workload;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

pub use capacity::Limit;
pub use report::{Report, Trial};
pub(crate) use server::enable_tls;
pub use statements::Statements;
pub(crate) use statements::{ClusterOptions, StatementReport, count_statements};
pub use variant::{Evidence, Feature};
pub(crate) use workload::scenario;

use crate::process;
use crate::report::search;
use crate::scenario::Span;
use dataset::Dataset;
use progress::Progress;
use workload::Workload;

/// Open files that the server needs besides its users' connections.
const FILES_RESERVED: u32 = 1_000;

#[derive(Clone, Debug)]
pub struct Options {
    pub server: PathBuf,
    /// The core to pin the server to. The caller pins the generator.
    pub server_core: Option<usize>,
    /// The number of users and the measured duration of each cost trial.
    pub cost_users: u32,
    pub cost_duration: Span,
    /// The features that get a cost trial of their own, besides the trials with none and with all.
    pub alone: Vec<Feature>,
    /// The maximum number of capacity trials, and the measured duration of each.
    pub steps: u32,
    pub step_duration: Span,
    /// After the first capacity trial, no trial starts that is expected to end later than this after the start of the benchmark.
    pub time_limit: Duration,
    /// How long to keep measuring CPU time after the last webhook event or push, for work that the server schedules for later.
    pub drain: Duration,
}

/// Errors: a trial could not run, a delivery was wrong, or a feature did not do its work.
///
/// Without `first_users`, the cost trial with all features sizes the first capacity trial.
pub async fn run(options: &Options, first_users: Option<u32>) -> Result<Report> {
    let started = Instant::now();
    let files = u32::try_from(process::raise_open_files()).unwrap_or(u32::MAX);
    let users_max = files.saturating_sub(FILES_RESERVED) / capacity::USERS_STEP * capacity::USERS_STEP;
    ensure!(options.cost_users <= users_max, "the limit of {files} open files allows {users_max} users; raise it or lower --users");
    ensure!(first_users <= Some(users_max), "the limit of {files} open files allows {users_max} users; raise it or lower --from");

    let costs = measure_costs(options).await?;
    let first_users = first_users.map_or_else(|| capacity::users_after(&costs[costs.len() - 1]), f64::from);
    let trials = measure_capacity(options, first_users, users_max, started + options.time_limit).await?;
    Ok(Report {
        users_per_core: search::bounds(&trials).0.map(|trial| trial.users),
        limited_by: (!trials.is_empty()).then(|| capacity::limit(&trials, users_max)),
        costs,
        capacity: trials,
        config: process::describe_keys(&server::base_keys()),
        elapsed_s: started.elapsed().as_secs_f64(),
    })
}

/// Runs the same schedule on copies of the same data: with no features, with each alone, and with all.
async fn measure_costs(options: &Options) -> Result<Vec<Trial>> {
    let workload = Workload::new(options.cost_users, options.cost_duration)?;
    let dataset = Dataset::create(workload, options, &Progress::start("preparing".to_owned())).await?;
    let mut variants: Vec<&[Feature]> = vec![&[]];
    variants.extend(options.alone.chunks(1));
    variants.push(&Feature::ALL);
    let mut trials = Vec::new();
    for (number, features) in (1..).zip(&variants) {
        let progress = Progress::start(format!("cost {number}/{}, {}", variants.len(), variant::name(features)));
        let trial = trial::run(&dataset, features, options, &progress).await?;
        progress.finish(&trial);
        trials.push(trial);
    }
    Ok(trials)
}

/// Searches for the largest number of users that passes.
async fn measure_capacity(options: &Options, first_users: f64, users_max: u32, deadline: Instant) -> Result<Vec<Trial>> {
    let mut trials = Vec::<Trial>::new();
    let mut last_took = Duration::ZERO;
    for step in 1..=options.steps {
        let Some(users) = capacity::next_users(first_users, &trials, users_max) else { break };
        let growth = trials.last().map_or(1.0, |last| (f64::from(users) / f64::from(last.users)).max(1.0));
        let started = Instant::now();
        if step > 1 && started + last_took.mul_f64(growth) > deadline {
            eprintln!("skipping the trial with {users} users, which would exceed --time-limit");
            break;
        }
        let progress = Progress::start(format!("capacity {step}/{}, {users} users", options.steps));
        let dataset = Dataset::create(Workload::new(users, options.step_duration)?, options, &progress).await?;
        let trial = trial::run(&dataset, &Feature::ALL, options, &progress).await?;
        progress.finish(&trial);
        trials.push(trial);
        last_took = started.elapsed();
    }
    Ok(trials)
}
