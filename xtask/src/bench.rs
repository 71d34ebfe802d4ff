//! `cargo xtask bench`: builds optimised binaries of the server and `hubbub-bench`, and runs the benchmarks on this machine.

pub mod peers;

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};

use crate::{doctor, run};

#[derive(clap::Args)]
pub struct Options {
    /// Also write the results to this JSON file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Compare CPU time per delivery with other servers, which are downloaded: all, or those named
    #[arg(long, value_name = "NAME", value_delimiter = ',', num_args = 0..)]
    peers: Option<Vec<String>>,
    /// Run the regression checks: CPU ratios for delivery and reconnection, idle memory, unstable connections, counts
    #[arg(long, conflicts_with_all = ["peers", "json"])]
    regression: bool,
    /// Run realistic traffic with every feature on: users per core and the cost of each feature
    #[arg(long, conflicts_with_all = ["peers", "regression"])]
    realistic: bool,
    /// Run one open room with many viewers, and the same load on Centrifugo, which is downloaded
    #[arg(long, conflicts_with_all = ["peers", "regression", "realistic"])]
    audience: bool,
    /// Count instructions, allocations, system calls and context switches per post and per connection
    #[arg(long, conflicts_with_all = ["peers", "regression", "realistic", "audience"])]
    counts: bool,
    /// Compare the capacity of one core with Centrifugo's, which is downloaded, and offer up to four times as much
    #[arg(long, conflicts_with_all = ["peers", "regression", "realistic", "audience", "counts"])]
    overload: bool,
    /// Add, remove and restart nodes behind nginx under steady traffic
    #[arg(long, conflicts_with_all = ["peers", "regression", "realistic", "audience", "counts", "overload"])]
    elasticity: bool,
    /// Further arguments for `hubbub-bench` (see `-- --help`)
    #[arg(last = true)]
    rest: Vec<String>,
}

pub fn run(options: &Options) -> Result<()> {
    let binaries = build_binaries()?;
    let mut bench = binaries.bench();
    match &options.peers {
        Some(only) => bench.arg("peers").args(peers::arguments(only)?),
        None if options.regression => bench.arg("regression").args(peers::arguments(&["bun".to_owned()])?),
        None if options.realistic => bench.arg("realistic"),
        None if options.audience => bench.arg("audience").args(peers::arguments(&["centrifugo".to_owned()])?),
        None if options.overload => bench.arg("overload").args(peers::arguments(&["centrifugo".to_owned()])?),
        None if options.elasticity => bench.arg("elasticity"),
        None if options.counts => bench.arg("counts"),
        None => bench.arg("components"),
    };
    bench.args(&options.rest);
    if let Some(file) = &options.json {
        bench.arg("--json").arg(file);
    }
    ensure!(run::inherit(&mut bench)?, "the benchmark failed");
    Ok(())
}

/// The optimised server and load harness.
pub struct Binaries {
    folder: PathBuf,
}

impl Binaries {
    /// Returns a `hubbub-bench` command that uses the server built with it.
    pub fn bench(&self) -> Command {
        let mut bench = Command::new(self.folder.join("hubbub-bench"));
        bench.env("HUBBUB_BIN", self.folder.join("hubbub"));
        bench
    }
}

/// Builds the binaries with the profile of published packages.
pub fn build_binaries() -> Result<Binaries> {
    doctor::require(&doctor::REQUIRED[..3])?;
    for (package, program) in [("hubbub", "hubbub"), ("hubbub-loadtest", "hubbub-bench")] {
        let built = run::inherit(
            run::cargo().args(["build", "--profile=dist", "--package", package, "--bin", program]).env("HUBBUB_EMBED_WEB", "none"),
        )?;
        ensure!(built, "cannot build {program}");
    }
    Ok(Binaries { folder: binaries_folder()? })
}

fn binaries_folder() -> Result<PathBuf> {
    Ok(std::path::absolute(run::target_folder()?.join("dist"))?)
}
