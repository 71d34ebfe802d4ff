//! Checks the memory per idle user, as `hubbub-bench components --only idle` does but with fewer users. It uses allocated bytes, because
//! private memory varies by up to 2 MiB, which is 400 bytes per user at this size.

use anyhow::{Context, Result};

use super::{CheckResult, Options, runtime};
use crate::cluster::Database;
use crate::load;

const USERS: usize = 5_000;
const BYTES_MAX: f64 = 500.0;

pub fn check(options: &Options) -> Result<CheckResult> {
    let server = options.server.clone();
    let processors = options.processors;
    let options = load::Options {
        server,
        seconds: 1,
        connections: USERS,
        only: vec!["idle".to_owned()],
        kills: 0,
        database: Database::default(),
        rooms: 0,
        messages: 0,
        factor: 1,
        processors,
    };
    let report = runtime()?.block_on(load::bench(&options))?;
    let measurement = report.metrics.iter().find(|measurement| measurement.name.ends_with("allocated")).context("nothing was measured")?;
    Ok(CheckResult::at_most(measurement.value, BYTES_MAX, format!("{:.0} bytes each; {}", measurement.value, measurement.detail)))
}
