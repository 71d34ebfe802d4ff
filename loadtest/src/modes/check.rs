//! `hubbub-bench check`: checks a recorded history, including one from another machine.

use std::path::PathBuf;

use anyhow::{Context, Result};

use super::output;
use crate::check::{self, Tolerances};
use crate::history::Run;
use crate::report::judge;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// File or directory written by --history
    history: PathBuf,
    /// Allowed delay before other devices can read an acknowledged write; use 0 for a single node
    #[arg(long, default_value_t = 0)]
    lag_ms: u64,
}

pub fn check(options: &Options) -> Result<u8> {
    let run =
        Run::read(&options.history).with_context(|| format!("{} is not a history written by --history", options.history.display()))?;
    let verdict = check::check(&run, Tolerances { lag_us: options.lag_ms * 1000, ..Tolerances::default() });
    output::print(&verdict.to_string());
    Ok(if verdict.is_clean() { judge::GREEN } else { judge::RED })
}
