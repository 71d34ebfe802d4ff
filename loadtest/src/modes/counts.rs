//! `hubbub-bench counts`: instructions, allocations, system calls and context switches per post and per connection.

use std::path::PathBuf;

use anyhow::Result;

use super::output::BenchmarkOutput;
use crate::peers::counts;
use crate::report::judge;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; it runs in a temporary directory and inherits the environment
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    server: PathBuf,
    /// Also write the results to this JSON file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    counts: counts::Options,
}

pub fn counts(options: &Options) -> Result<u8> {
    let out = BenchmarkOutput::start("counts", options.json.as_deref())?;
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let report = options.counts.run(&options.server, processors)?;
    out.finish(&report, judge::GREEN)
}
