//! Pure. The exit code of a comparison.

use anyhow::{Result, ensure};

use super::{Change, Comparison, has_one_factor};
use crate::report::{RunReport, Threshold, Verdict, judge};

impl Comparison {
    /// `max_percent` is the largest regression that passes. Fails if the runs cannot be judged.
    pub(crate) fn exit_code(&self, first: &[RunReport], second: &[RunReport], max_percent: Option<f64>) -> Result<u8> {
        ensure!(!self.rows.is_empty(), "the reports have no result in common");
        let Some(max_percent) = max_percent else { return Ok(judge::GREEN) };
        ensure!(first.iter().chain(second).all(|run| run.stopped_s.is_none()), "--max-regression cannot judge a run that was interrupted");
        ensure!(has_one_factor(first, second), "--max-regression cannot judge runs with different factors of slow time");
        let has_regression = self.rows.iter().any(|row| row.change == Change::Worse && row.change_percent().abs() > max_percent);
        if has_regression || !self.newly_missed.iter().all(Threshold::is_open) {
            return Ok(judge::THRESHOLD_MISSED);
        }
        if !self.newly_missed.is_empty() {
            return Ok(judge::NOT_CERTIFIED);
        }
        ensure!(first.iter().chain(second).all(|run| run.verdict == Verdict::Green), "--max-regression cannot judge a run that failed");
        let is_conclusive = self.rows.iter().any(|row| row.change != Change::Unknown);
        ensure!(is_conclusive, "--max-regression found no conclusive result; use longer runs, or four on each side");
        Ok(judge::GREEN)
    }
}
