//! `hubbub-bench components`: benchmarks a node or cluster that the harness starts. `cargo xtask bench` runs it.

use anyhow::Result;

use crate::{load, process};

pub fn measure(options: &load::Options) -> Result<(load::Report, Vec<String>)> {
    process::pin_to_last_core(options.processors)?;
    Ok((process::runtime()?.block_on(load::bench(options))?, Vec::new()))
}
