//! `hubbub-bench peers` and `overload`: compare a node with other servers, within and beyond their capacity.

use std::path::PathBuf;

use anyhow::Result;
use clap::ValueEnum;

use crate::peers::{self, Workload, overload};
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
    let exceeded = options.peers.first_row_over_limit(&results).map(|row| {
        format!("{} at {} in flight: {:.2} times its CPU per delivery exceeds the allowed ratio", row.peer, row.in_flight, row.cpu.ratio)
    });
    Ok((results, Vec::from_iter(exceeded)))
}

pub fn overload(options: &overload::Options) -> Result<(overload::Report, Vec<String>)> {
    let processors = process::processors();
    process::pin_to_last_core(processors)?;
    let report = overload::run(options, processors)?;
    let exceeded = (report.behind() > 0).then(|| "a client that read promptly was told that it is behind".to_owned());
    Ok((report, Vec::from_iter(exceeded)))
}
