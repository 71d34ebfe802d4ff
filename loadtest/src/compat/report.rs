//! Pure. The released renderings of a report, which have no diagnosis.

use crate::report::RunReport;
use crate::report::diagnosis::Diagnosis;
use crate::report::html::page_with;
use crate::report::summary::{sentence_with, summary_with, throughput_with};

pub fn summary(report: &RunReport) -> String {
    summary_with(report, &Diagnosis::default())
}

/// Returns the verdict and, for a passing run, the throughput, the latency and whether the node reached its limit.
pub fn sentence(report: &RunReport) -> String {
    sentence_with(report, &Diagnosis::default())
}

/// Describes throughput, latency and whether the node reached its limit. Returns `None` if nothing was posted during measurement.
pub fn throughput_summary(report: &RunReport) -> Option<String> {
    throughput_with(report, &Diagnosis::default())
}

pub fn page(report: &RunReport) -> String {
    page_with(report, &Diagnosis::default())
}
