//! Pure. The released ways to judge a report. Their callers pass the history checker's result only as its output.

use crate::report::{Integrity, RunReport, Verdict};
use crate::scenario::Threshold;

impl Integrity {
    pub fn verdict(&self) -> Verdict {
        self.verdict_with(self.is_history_clean())
    }

    fn is_history_clean(&self) -> bool {
        self.checker.as_ref().is_none_or(|output| output.contains("every rule holds"))
    }
}

impl RunReport {
    /// Sets the certification, threshold results, verdict and exit code from the measurements.
    pub fn judge(&mut self, limits: &[Threshold]) {
        self.judge_with(limits, self.integrity.is_history_clean());
    }
}
