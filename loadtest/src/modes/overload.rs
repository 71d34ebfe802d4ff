//! `hubbub-bench overload`: measures servers beyond their capacity. `cargo xtask bench --overload` runs it.

use std::path::PathBuf;

use anyhow::{Context, Result};

use super::output::BenchmarkOutput;
use crate::peers::overload;
use crate::process;
use crate::report::judge;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Also write the results to this JSON file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    overload: overload::Options,
}

pub fn overload(options: &Options) -> Result<u8> {
    let out = BenchmarkOutput::start("overload", options.json.as_deref())?;
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    if processors > 1 {
        // The servers use the first core.
        process::pin(&[processors - 1]).context("cannot pin the process to one core")?;
    }
    let report = overload::run(&options.overload, processors)?;
    out.finish(&report, if report.behind() > 0 { judge::THRESHOLD_MISSED } else { judge::GREEN })
}
