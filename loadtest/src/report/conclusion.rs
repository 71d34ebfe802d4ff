//! Pure. The word and the colour of a report. They follow from its exit code, so that no output can contradict it.

use super::{RunReport, Verdict, judge};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Conclusion {
    Passed,
    ThresholdMissed,
    /// A latency threshold was missed by no more than the harness's own delay can explain.
    NotCertified,
    /// No fault was found, but the run did not measure what it exists for.
    NoResult,
    Unfinished,
    IntegrityFailed,
}

impl Conclusion {
    pub fn of(report: &RunReport) -> Self {
        let integrity = &report.integrity;
        match (report.exit_code, report.verdict) {
            (judge::GREEN, Verdict::Green) => Self::Passed,
            (judge::THRESHOLD_MISSED, _) => Self::ThresholdMissed,
            (judge::NOT_CERTIFIED, _) => Self::NotCertified,
            (_, Verdict::Green) => Self::NoResult,
            (_, Verdict::Red) if integrity.unfinished.is_none() => Self::IntegrityFailed,
            (_, Verdict::Red) if report.missing_result().is_some() => Self::NoResult,
            (_, Verdict::Red) => Self::Unfinished,
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Self::Passed => "GREEN: nothing was lost",
            Self::ThresholdMissed => "THRESHOLD MISSED",
            Self::NotCertified => "THRESHOLD MISSED, NOT CERTIFIED",
            Self::NoResult => "NO RESULT",
            Self::Unfinished => "RED: verification did not finish",
            Self::IntegrityFailed => "RED: integrity check failed",
        }
    }

    /// The class of the HTML report's banner, which is green without one.
    pub fn class(self) -> &'static str {
        match self {
            Self::Passed => "",
            Self::NotCertified => "amber",
            Self::ThresholdMissed | Self::NoResult | Self::Unfinished | Self::IntegrityFailed => "red",
        }
    }
}

#[cfg(test)]
#[path = "conclusion_tests.rs"]
mod tests;
