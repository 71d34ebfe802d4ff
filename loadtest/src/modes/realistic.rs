//! `hubbub-bench realistic`: users per core under realistic traffic with every feature on, and the cost of each feature.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::value_parser;

use super::benchmark::{BenchmarkCommand, interruptible, pin_generator};
use crate::realistic::{self, Feature};
use crate::scenario::Span;

/// A job that a push schedules is due after 2 s, and job queues poll once a second.
const DRAIN: Duration = Duration::from_secs(3);
/// All cost trials share one set of access tokens, which expire after ten minutes.
const SECONDS_MAX: u64 = 60;
/// A run on a database has only one trial.
const DATABASE_SECONDS_MAX: u64 = 420;
const STEP_SECONDS_MAX: u64 = 3_600;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub", value_name = "FILE")]
    server: PathBuf,
    /// Number of users in the cost trials
    #[arg(long, default_value_t = 2_000, value_name = "N", value_parser = value_parser!(u32).range(200..=1_000_000))]
    users: u32,
    /// Measured duration of each cost trial: up to 60, or up to 420 with --cql
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..=DATABASE_SECONDS_MAX))]
    seconds: u64,
    /// Features to measure alone, besides the trials with none and with all; without a value, no feature is measured alone
    #[arg(long = "features", value_name = "FEATURE", value_enum, value_delimiter = ',', num_args = 0.., default_values_t = Feature::ALL)]
    alone: Vec<Feature>,
    /// Maximum number of capacity trials; 0 measures only the costs
    #[arg(long, default_value_t = 6, value_name = "N")]
    steps: u32,
    /// Number of users in the first capacity trial, rounded up to a multiple of 200 [default: estimated from the cost trials]
    #[arg(long, value_name = "N", conflicts_with = "cql", value_parser = value_parser!(u32).range(200..=1_000_000))]
    from: Option<u32>,
    /// Measured duration of each capacity trial
    #[arg(long, default_value_t = 25, value_name = "SECONDS", value_parser = value_parser!(u64).range(1..=STEP_SECONDS_MAX))]
    step_seconds: u64,
    /// Skip further capacity trials that would make the whole run longer than this
    #[arg(long, default_value = "6m", value_name = "TIME")]
    time_limit: Span,
    /// Exit with 99 if a trial makes more socket writes per delivered message than this
    #[arg(long, value_name = "N")]
    writes_max: Option<f64>,
    /// Instead of measuring CPU time, count the statements per post of a cluster on this Cassandra or ScyllaDB; the run creates a keyspace
    /// and keeps it
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', conflicts_with_all = ["alone", "steps", "writes_max"])]
    cql: Vec<String>,
    /// Number of nodes in that cluster
    #[arg(long, default_value_t = 3, value_name = "N", requires = "cql", value_parser = value_parser!(u8).range(1..=16))]
    nodes: u8,
    /// OpenSearch for that cluster, which has no search index without one; the run creates an index and keeps it
    #[arg(long, value_name = "URL", requires = "cql")]
    opensearch: Option<String>,
}

pub fn realistic(command: &BenchmarkCommand<Options>) -> Result<u8> {
    if command.options.cql.is_empty() { command.run("realistic", on_one_core) } else { command.run("realistic", on_database) }
}

fn on_one_core(options: &Options) -> Result<(realistic::Report, Vec<String>)> {
    ensure!(options.seconds <= SECONDS_MAX, "--seconds must be at most {SECONDS_MAX} without --cql");
    let server_core = pin_generator()?.context("this benchmark needs two cores: one for the server, one for the load")?;
    let benchmark = realistic::Options {
        server: options.server.clone(),
        server_core: Some(server_core),
        cost_users: options.users,
        cost_duration: Span::from_us(options.seconds * 1_000_000),
        alone: options.alone.clone(),
        steps: options.steps,
        step_duration: Span::from_us(options.step_seconds * 1_000_000),
        time_limit: options.time_limit.duration(),
        drain: DRAIN,
    };
    let report = interruptible(realistic::run(&benchmark, options.from))?;
    let writes = report.writes_per_delivery_max();
    let mut exceeded =
        Vec::from_iter((options.steps > 0 && report.users_per_core.is_none()).then(|| "no capacity trial passed".to_owned()));
    if let Some(max) = options.writes_max.filter(|max| writes > *max) {
        exceeded.push(format!("a trial made {writes:.2} socket writes per delivered message; --writes-max is {max}"));
    }
    Ok((report, exceeded))
}

fn on_database(options: &Options) -> Result<(realistic::StatementReport, Vec<String>)> {
    let benchmark = realistic::ClusterOptions {
        server: options.server.clone(),
        nodes: options.nodes.into(),
        contact_points: options.cql.clone(),
        opensearch: options.opensearch.clone(),
        users: options.users,
        duration: Span::from_us(options.seconds * 1_000_000),
    };
    Ok((interruptible(realistic::count_statements(&benchmark))?, Vec::new()))
}
