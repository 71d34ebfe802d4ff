//! Pure. Renders a run as JUnit XML for CI servers: one test case for the result and one for each threshold.

use super::conclusion::Conclusion;
use super::html::Markup;
use super::{RunReport, judge, summary};

enum Outcome {
    Passed,
    Failed(String),
    Skipped,
}

/// The document has a failure exactly if the exit code is not 0.
pub fn document(report: &RunReport) -> String {
    let has_passed = Conclusion::of(report) == Conclusion::Passed;
    let is_judged = report.judges_thresholds();
    let thresholds = report.thresholds.iter().map(|threshold| {
        let outcome = match threshold.met {
            Some(true) if is_judged => Outcome::Passed,
            // A capacity search passes by missing a threshold.
            _ if is_judged && threshold.is_missed() && !has_passed => {
                Outcome::Failed(report.explain(std::slice::from_ref(threshold), &report.measured()))
            }
            _ => Outcome::Skipped,
        };
        (threshold.title(), outcome)
    });
    let mut cases: Vec<_> = thresholds.collect();
    let is_explained = report.exit_code != judge::RED && cases.iter().any(|(_, outcome)| matches!(outcome, Outcome::Failed(_)));
    let result = if has_passed || is_explained { Outcome::Passed } else { Outcome::Failed(summary::sentence(report)) };
    cases.insert(0, ("completes with every message delivered".to_owned(), result));
    let failures = cases.iter().filter(|(_, outcome)| matches!(outcome, Outcome::Failed(_))).count();
    let skipped = cases.iter().filter(|(_, outcome)| matches!(outcome, Outcome::Skipped)).count();
    let suite = &report.scenario.name;
    let mut out = Markup::default();
    out.raw("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites>\n<testsuite name=\"").text(suite);
    out.raw("\" tests=\"").text(cases.len()).raw("\" failures=\"").text(failures).raw("\" skipped=\"").text(skipped);
    out.raw("\" errors=\"0\" time=\"").text(format!("{:.3}", report.elapsed_s)).raw("\">\n");
    for (name, outcome) in &cases {
        out.raw("<testcase classname=\"").text(suite).raw("\" name=\"").text(name).raw("\">");
        match outcome {
            Outcome::Passed => &mut out,
            Outcome::Failed(reason) => out.raw("<failure message=\"").text(reason).raw("\">").text(reason).raw("</failure>"),
            Outcome::Skipped => out.raw("<skipped/>"),
        }
        .raw("</testcase>\n");
    }
    out.element("system-out", "", summary::sentence(report)).raw("\n</testsuite>\n</testsuites>\n");
    out.into_string()
}
