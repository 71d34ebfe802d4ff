//! `hubbub-bench components`: benchmarks a node or cluster that the harness starts. `cargo xtask bench` runs it.

use std::path::PathBuf;

use anyhow::Result;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

use crate::cluster::Database;
use crate::compat::spelling::BENCHMARKS;
use crate::load;
use crate::process;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    server: PathBuf,
    /// Echo server used as the latency baseline; defaults to the one in `examples` next to the server binary
    #[arg(long, value_name = "FILE")]
    echo: Option<PathBuf>,
    /// Duration of each timed benchmark
    #[arg(long, default_value_t = 10)]
    seconds: u64,
    /// Number of idle connections, one per user
    #[arg(long, default_value_t = 10_000)]
    connections: usize,
    /// Run only these benchmarks; defaults to all single-node benchmarks
    #[arg(long, value_name = "BENCHMARK", value_parser = benchmark_parser())]
    only: Vec<String>,
    /// Number of node kills in `cluster-failover`
    #[arg(long, default_value_t = 30)]
    kills: usize,
    #[command(flatten)]
    database: Database,
    /// Number of inactive rooms in `passive-rooms`
    #[arg(long, default_value_t = 100_000)]
    rooms: usize,
    /// Minimum number of messages copied by `database-copy`
    #[arg(long, default_value_t = 1_000_000)]
    messages: u64,
}

/// Accepts either spelling of a benchmark's name, and returns the released one.
fn benchmark_parser() -> impl TypedValueParser<Value = String> {
    let names = load::benchmark_names().into_iter().map(|name| PossibleValue::new(BENCHMARKS.standard(name)).alias(name));
    PossibleValuesParser::new(names).map(|name| BENCHMARKS.released(&name).to_owned())
}

pub fn measure(options: &Options) -> Result<(load::Report, Vec<String>)> {
    let Options { server, echo, seconds, connections, only, kills, database, rooms, messages } = options.clone();
    let processors = process::processors();
    process::pin_to_last_core(processors)?;
    let options = load::Options { server, echo, seconds, connections, only, kills, database, rooms, messages, processors };
    Ok((process::runtime()?.block_on(load::bench(&options))?, Vec::new()))
}
