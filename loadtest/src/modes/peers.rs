//! `hubbub-bench peers`: starts a node and compares it with other servers. `cargo xtask bench --peers` runs it.

use std::path::PathBuf;

use anyhow::Result;
use clap::ValueEnum;

use crate::peers::{self, Workload};
use crate::process;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    server: PathBuf,
    /// Workloads to run [default: all]
    #[arg(long = "workload", value_name = "NAME", value_delimiter = ',')]
    workloads: Vec<Workload>,
    #[command(flatten)]
    peers: peers::Options,
}

pub fn measure(options: &Options) -> Result<(peers::Results, Vec<String>)> {
    let processors = process::processors();
    process::pin_to_last_core(processors)?;
    let workloads = if options.workloads.is_empty() { Workload::value_variants() } else { &options.workloads };
    let results = options.peers.run_workloads(&options.server, processors, workloads)?;
    let exceeded = options.peers.first_row_over_limit(&results.report).map(|row| {
        format!("{} at {} in flight: {:.2} times its CPU per delivery exceeds the allowed ratio", row.peer, row.under_way, row.ratio)
    });
    Ok((results, Vec::from_iter(exceeded)))
}
