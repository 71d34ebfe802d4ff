//! `hubbub-bench overload`: measures servers beyond their capacity. `cargo xtask bench --overload` runs it.

use anyhow::Result;

use crate::peers::overload;
use crate::process;

pub fn measure(options: &overload::Options) -> Result<(overload::Report, Vec<String>)> {
    let processors = process::processors();
    process::pin_to_last_core(processors)?;
    let report = overload::run(options, processors)?;
    let exceeded = (report.behind() > 0).then(|| "a client that read promptly was told that it is behind".to_owned());
    Ok((report, Vec::from_iter(exceeded)))
}
