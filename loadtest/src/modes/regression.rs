//! `hubbub-bench regression`: short performance regression checks. `cargo xtask test` runs it.

use std::path::PathBuf;

use anyhow::Result;

use crate::peers;
use crate::regression::{self, RegressionCheck};
use crate::report::judge;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Server binary; each check runs it in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    server: PathBuf,
    /// Run only these checks
    #[arg(long, value_name = "CHECK", value_parser = regression::CHECKS.into_iter().map(|check| check.name).collect::<Vec<_>>())]
    only: Vec<String>,
    #[command(flatten)]
    peers: peers::Options,
}

pub fn regression(options: &Options) -> Result<u8> {
    let Options { server, only, peers } = options.clone();
    let check_options = regression::Options { server, peers, processors: crate::process::processors() };
    let is_selected = |check: &RegressionCheck| only.is_empty() || only.iter().any(|name| name == check.name);
    let mut passed = 0;
    let mut failed = 0;
    for check in regression::CHECKS.into_iter().filter(is_selected) {
        println!("{}: {}", check.name, check.guarantee);
        let result = check.run(&check_options);
        println!("{} {result}", check.name);
        *(if result.passed { &mut passed } else { &mut failed }) += 1;
    }
    // The summary has the format of a test runner's.
    println!("\n{passed} passed, {failed} failed");
    Ok(if failed == 0 { judge::GREEN } else { judge::THRESHOLD_MISSED })
}
