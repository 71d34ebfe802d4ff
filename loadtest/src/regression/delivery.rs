//! Compares the CPU time per delivery with Bun's pub/sub in alternating rounds: a short `hubbub-bench peers`. The check fails if Bun is
//! unavailable.

use anyhow::{Result, bail};

use super::{CheckResult, Options};
use crate::process;

const IN_FLIGHT: usize = 4;
const ROUNDS: usize = 5;
const ROUND_SECONDS: f64 = 0.8;
const RATIO_MAX: f64 = 2.5;

pub fn check(options: &Options) -> Result<CheckResult> {
    process::pin_to_last_core(options.processors)?;
    let report = options.peers.with_rounds(IN_FLIGHT, ROUNDS, ROUND_SECONDS).run(&options.server, options.processors)?;
    let Some(row) = report.rows.first() else {
        let reason = report.missing.first().map_or("no path given (--peer bun=PATH)", |(_, reason)| reason);
        bail!("this check requires Bun, which is unavailable: {reason}");
    };
    let summary = format!(
        "{:.2} times {} {} ({:.2}–{:.2}), {:.2} : {:.2} CPU µs",
        row.ratio, row.peer, row.version, row.ratio_min, row.ratio_max, row.ours_cpu_us, row.theirs_cpu_us
    );
    Ok(CheckResult::at_most(row.ratio, RATIO_MAX, summary))
}
