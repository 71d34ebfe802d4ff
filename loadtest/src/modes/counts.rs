//! `hubbub-bench counts`: the work of a node and of a cluster per post and per connection.

use std::path::PathBuf;

use anyhow::Result;

use crate::peers::counts;
use crate::process;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; it runs in a temporary directory and inherits the environment
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    server: PathBuf,
    #[command(flatten)]
    counts: counts::Options,
}

pub fn measure(options: &Options) -> Result<(counts::Report, Vec<String>)> {
    Ok((options.counts.run(&options.server, process::processors())?, Vec::new()))
}
