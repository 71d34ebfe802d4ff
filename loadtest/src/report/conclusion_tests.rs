//! Tests that the full text, the summary and the HTML page all agree with the exit code.

use super::*;
use crate::measure::{ActionKind, Tally};
use crate::report::diagnosis::{Diagnosis, NodeMetrics, NodeSample};
use crate::report::slow_time::{self, MachineLoad};
use crate::report::{HeadlineMetric, Integrity, Phase, html, junit, screen, summary};
use crate::scenario::Threshold;

/// A run whose posts took 9 ms, judged against `limit_ms` after `change`.
fn judged(limit_ms: f64, change: impl FnOnce(&mut RunReport)) -> RunReport {
    let mut tally = Tally::default();
    tally.record_done(ActionKind::Post, 9_000, 9_000);
    tally.record_done(ActionKind::Deliver, 9_000, 9_000);
    let mut report = RunReport {
        phases: vec![Phase { to_s: 1.0, measured: true, ..Phase::default() }],
        actions: tally.actions(1.0),
        integrity: Integrity { due: 1, delivered: 1, ..Integrity::default() },
        ..RunReport::default()
    };
    change(&mut report);
    report.judge(&[Threshold { of: "post.intended.p95_ms".into(), at_most: Some(limit_ms), ..Threshold::default() }], true);
    report
}

fn outputs(report: &RunReport) -> [String; 3] {
    [screen::screen(report), summary::summary(report).replace('\n', " "), html::page(report)]
}

fn leave_unfinished(report: &mut RunReport) {
    report.integrity.unfinished = Some("the node hangs".into());
    report.integrity.unknown = 755;
}

#[test]
fn every_output_has_the_word_and_the_colour_of_the_exit_code() {
    // A capacity search sets its own exit code.
    let search = |exit_code: u8, report: RunReport| RunReport { exit_code, ..report };
    let without_figures = |mut report: RunReport| {
        report.set_metrics(Vec::new());
        report
    };
    let runs = [
        (judged(10.0, |_| {}), 0, "GREEN", "<header>"),
        (search(0, judged(1.0, |_| {})), 0, "GREEN", "<header>"),
        (judged(1.0, |_| {}), 99, "THRESHOLD MISSED: post.intended.p95_ms was 9.01 (threshold 1)", "<header class=\"red\">"),
        (search(99, judged(1.0, leave_unfinished)), 99, "THRESHOLD MISSED", "<header class=\"red\">"),
        (judged(1.0, |it| it.generator.cpu_percent = 95.0), 98, "THRESHOLD MISSED, NOT CERTIFIED", "<header class=\"amber\">"),
        (judged(10.0, |it| it.integrity.lost = 1), 1, "RED: integrity check failed: 1 lost", "<header class=\"red\">"),
        (judged(10.0, leave_unfinished), 1, "RED: verification did not finish: the node hangs", "<header class=\"red\">"),
        (judged(10.0, |it| it.stopped_s = Some(1.0)), 1, "NO RESULT: the run was interrupted", "<header class=\"red\">"),
        (judged(10.0, |it| it.actions.clear()), 1, "NO RESULT: no post or other action was scheduled", "<header class=\"red\">"),
        (without_figures(judged(10.0, |_| {})), 1, "NO RESULT", "<header class=\"red\">"),
    ];
    for (report, exit_code, words, banner) in runs {
        assert_eq!(report.exit_code, exit_code, "{words}");
        let [screen, summary, page] = outputs(&report);
        assert!(screen.lines().last().unwrap().starts_with(words) && summary.starts_with(words), "{words}: {screen}{summary}");
        assert!(page.contains(banner), "{words}");
        assert_eq!(junit::document(&report).contains("<failure "), exit_code != 0, "{words}");
        for text in [screen, summary, page] {
            assert_eq!(text.contains("GREEN"), exit_code == 0, "{words}: {text}");
            assert_eq!(text.contains("MISSED"), exit_code > 1, "{words}: {text}");
        }
    }
}

#[test]
fn a_benchmark_that_exceeded_a_limit_is_not_green() {
    let metrics = vec![HeadlineMetric::cost("pause", 9.0, "s")];
    let report = RunReport { verdict: Verdict::Green, exit_code: judge::THRESHOLD_MISSED, metrics, ..RunReport::default() };
    assert!(html::page(&report).contains("<header class=\"red\">"));
    for text in outputs(&report) {
        assert!(text.contains("THRESHOLD MISSED") && !text.contains("GREEN"), "{text}");
    }
}

#[test]
fn an_unfinished_run_claims_neither_a_threshold_nor_complete_counts() {
    let mut report = judged(10.0, |report| {
        leave_unfinished(report);
        report.generator.cpu_percent = 95.0;
    });
    assert_eq!(report.thresholds[0].met, None);
    // Releases up to 0.5.0 wrote this.
    report.thresholds[0].met = Some(true);
    let [screen, _, page] = outputs(&report);
    assert!(page.contains("Missing deliveries</div>\n<div class=\"value\">unknown"), "{page}");
    for text in [screen, page] {
        assert!(text.contains("not judged") && text.contains("755 unanswered") && !text.contains("are valid"), "{text}");
    }
}

#[test]
fn a_saturated_machine_in_slow_time_is_a_limit_and_certifies_nothing() {
    let mut load = MachineLoad::default();
    load.add_second(99.0);
    let report = judged(1.0, |report| report.metrics = slow_time::metrics(4, 2, load));
    assert_eq!((report.exit_code, report.generator.certified), (judge::NOT_CERTIFIED, false));
    let node = NodeMetrics { samples: vec![NodeSample::default(); 5], ..NodeMetrics::new(([127, 0, 0, 1], 9090).into()) };
    let report = RunReport { diagnosis: Diagnosis::new(&report, vec![node], Vec::new()), ..report };
    for text in [screen::screen(&report), html::page(&report), summary::throughput(&report).unwrap()] {
        assert!(text.contains("the real machine") && !text.contains("No monitored resource"), "{text}");
    }
}
