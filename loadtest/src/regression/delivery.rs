//! Compares the CPU time per delivery with Bun's pub/sub in alternating rounds: a short `hubbub-bench peers`. The check fails if Bun is
//! unavailable.

use anyhow::{Result, bail};

use super::{CheckResult, Options};
use crate::peers::Workload;
use crate::process;

const IN_FLIGHT: usize = 4;
const ROUNDS: usize = 5;
const ROUND_SECONDS: f64 = 0.8;
const RATIO_MAX: f64 = 2.5;

pub fn check(options: &Options) -> Result<CheckResult> {
    process::pin_to_last_core(options.processors)?;
    let peers = options.peers.with_rounds(IN_FLIGHT, ROUNDS, ROUND_SECONDS);
    let results = peers.run_workloads(&options.server, options.processors, &[Workload::LargeRooms])?;
    let Some(row) = results.closed_loop.first() else {
        let reason = results.missing.first().map_or("no path given (--peer bun=PATH)", |(_, reason)| reason);
        bail!("this check requires Bun, which is unavailable: {reason}");
    };
    let cpu = &row.cpu;
    let summary = format!(
        "{:.2} times {} {} ({:.2}–{:.2}), {:.2} : {:.2} CPU µs",
        cpu.ratio_median, row.peer, row.version, cpu.ratio_min, cpu.ratio_max, cpu.cpu_us.ours, cpu.cpu_us.theirs
    );
    Ok(CheckResult::at_most(cpu.ratio_median, RATIO_MAX, summary))
}
