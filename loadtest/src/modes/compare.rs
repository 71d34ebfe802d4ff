//! `hubbub-bench compare`: reports the differences between two sets of runs and whether they are significant.

use std::path::PathBuf;

use anyhow::{Result, ensure};

use super::{output, report};
use crate::report::compare::compare;
use crate::report::{RunReport, html, judge};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Two reports written by --json or, with --with, the baseline reports
    #[arg(required = true, value_name = "RUN")]
    runs: Vec<PathBuf>,
    /// Reports to compare against the baseline
    #[arg(long, num_args = 1.., value_name = "RUN")]
    with: Vec<PathBuf>,
    /// Exit with 99 on a statistically significant regression above this percentage, or if a threshold is newly missed
    #[arg(long = "max-regression", value_name = "PERCENT")]
    worse_max: Option<f64>,
    /// Also write the comparison to this HTML file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

pub(crate) fn compare_reports(options: &Options) -> Result<u8> {
    let (first, second) = match options.with.as_slice() {
        [] => {
            ensure!(options.runs.len() == 2, "expected two reports, or two sets: A1 A2 --with B1 B2");
            options.runs.split_at(1)
        }
        with => (options.runs.as_slice(), with),
    };
    let read = |files: &[PathBuf]| files.iter().map(|file| report::read(file)).collect::<Result<Vec<RunReport>>>();
    let first = read(first)?;
    let second = read(second)?;
    let comparison = compare(&first, &second);
    output::print(&comparison.to_string());
    let result = comparison.exit_code(&first, &second, options.worse_max);
    if let Some(file) = &options.html {
        let exit_code = result.as_ref().map_or(Some(judge::RED), |code| options.worse_max.is_some().then_some(*code));
        output::write(file, html::comparison(&comparison, &first, &second, exit_code).as_bytes())?;
    }
    result
}
