//! `hubbub-bench peers`: starts a node and compares it with other servers. `cargo xtask bench --peers` runs it.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use super::output::BenchmarkOutput;
use crate::peers::{self, Workload};
use crate::process;
use crate::report::judge;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    server: PathBuf,
    /// Also write the results to this JSON file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Workloads to run [default: all]
    #[arg(long = "workload", value_name = "NAME", value_delimiter = ',')]
    workloads: Vec<Workload>,
    #[command(flatten)]
    peers: peers::Options,
}

pub fn peers(options: &Options) -> Result<u8> {
    let out = BenchmarkOutput::start("peers", options.json.as_deref())?;
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    if processors > 1 {
        // The harness uses only the last core, so that it does not disturb the servers under measurement.
        process::pin(&[processors - 1]).context("cannot pin the process to one core")?;
    }
    let workloads = if options.workloads.is_empty() { Workload::value_variants() } else { &options.workloads };
    let results = options.peers.run_workloads(&options.server, processors, workloads)?;
    let over_limit = options.peers.first_row_over_limit(&results.report);
    out.finish(&results, if results.is_empty() { judge::RED } else { over_limit.map_or(judge::GREEN, |_| judge::THRESHOLD_MISSED) })?;
    ensure!(!results.is_empty(), "no peer could be measured");
    let Some(row) = over_limit else { return Ok(judge::GREEN) };
    eprintln!("{} at {} in flight: {:.2} times its CPU per delivery exceeds the allowed ratio", row.peer, row.under_way, row.ratio);
    Ok(judge::THRESHOLD_MISSED)
}
