//! `hubbub-bench elasticity`: measures what adding, removing, restarting and killing nodes costs. `cargo xtask bench --elasticity` runs it.

use std::path::PathBuf;

use anyhow::{Result, bail};

use super::output::BenchmarkOutput;
use crate::elasticity;
use crate::report::judge;
use crate::run::StopSignal;
use crate::view::View;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Also write the results to this JSON file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    elasticity: elasticity::Options,
}

pub async fn elasticity(options: &Options) -> Result<u8> {
    let out = BenchmarkOutput::start("elasticity", options.json.as_deref())?;
    let interrupt = StopSignal::default();
    let view = View::plain(&interrupt, None).await?;
    let (report, exceeded) = tokio::select! {
        results = elasticity::run(&options.elasticity, &view) => results?,
        () = interrupt.requested() => bail!("interrupted"),
    };
    let code = out.finish(&report, if exceeded.is_empty() { judge::GREEN } else { judge::THRESHOLD_MISSED })?;
    exceeded.iter().for_each(|line| eprintln!("{line}"));
    Ok(code)
}
