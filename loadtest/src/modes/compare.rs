//! `hubbub-bench compare`: reports the differences between two sets of runs and whether they are significant.

use std::path::PathBuf;

use anyhow::{Result, ensure};

use super::{output, report};
use crate::report::compare::{Change, Comparison, compare, has_one_factor};
use crate::report::{RunReport, Verdict, html, judge};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Two reports written by --json or, with --with, the baseline reports
    #[arg(required = true, value_name = "RUN")]
    runs: Vec<PathBuf>,
    /// Reports to compare against the baseline
    #[arg(long, num_args = 1.., value_name = "RUN")]
    with: Vec<PathBuf>,
    /// Exit with 99 on a statistically significant regression above this percentage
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
    let result = judge_comparison(&comparison, &first, &second, options.worse_max);
    if let Some(file) = &options.html {
        let exit_code = result.as_ref().map_or(Some(judge::RED), |code| options.worse_max.is_some().then_some(*code));
        output::write(file, html::comparison(&comparison, &first, &second, exit_code).as_bytes())?;
    }
    result
}

fn judge_comparison(comparison: &Comparison, first: &[RunReport], second: &[RunReport], max_percent: Option<f64>) -> Result<u8> {
    ensure!(!comparison.rows.is_empty(), "the reports have no result in common");
    let Some(max_percent) = max_percent else { return Ok(judge::GREEN) };
    ensure!(first.iter().chain(second).all(|run| run.stopped_s.is_none()), "--max-regression cannot judge a run that was interrupted");
    ensure!(has_one_factor(first, second), "--max-regression cannot judge runs with different factors of slow time");
    let has_regression = comparison.rows.iter().any(|row| row.change == Change::Worse && row.change_percent().abs() > max_percent);
    if has_regression {
        return Ok(judge::THRESHOLD_MISSED);
    }
    ensure!(first.iter().chain(second).all(|run| run.verdict == Verdict::Green), "--max-regression cannot judge a run that failed");
    let is_conclusive = comparison.rows.iter().any(|row| row.change != Change::Unknown);
    ensure!(is_conclusive, "--max-regression found no conclusive result; use longer runs, or four on each side");
    Ok(judge::GREEN)
}
