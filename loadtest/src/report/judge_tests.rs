//! Tests of verdicts, certification and exit codes on minimal reports.

use super::*;
use crate::measure::{Latencies, Tally};
use crate::report::Generator;

/// Builds a passing report with the given post latency, harness lag and harness CPU use.
fn report(post_us: u64, lag_us: u64, cpu_percent: f64) -> RunReport {
    let (mut tally, mut lag) = (Tally::default(), Latencies::default());
    tally.record_done(ActionKind::Post, post_us, post_us);
    lag.record(lag_us);
    let integrity = Integrity { rooms: 2, rooms_audited: 2, due: 10, delivered: 10, ..Integrity::default() };
    RunReport {
        mode: "run".into(),
        elapsed_s: 1.0,
        exit_code: 255,
        actions: tally.actions(1.0),
        integrity,
        generator: Generator { cpu_percent, lag: lag.summary(), ..Generator::default() },
        ..RunReport::default()
    }
}

fn threshold(of: &str, at_most: Option<f64>, at_least: Option<f64>) -> scenario::Threshold {
    scenario::Threshold { of: of.to_owned(), at_most, at_least }
}

fn exit_code(mut report: RunReport, thresholds: &[scenario::Threshold]) -> u8 {
    report.judge(thresholds, true);
    report.exit_code
}

#[test]
fn passing_run_within_its_thresholds_exits_with_0() {
    let thresholds = [threshold("post.intended.p99_ms", Some(10.0), None), threshold("post.per_second", None, Some(1.0))];
    assert_eq!(exit_code(report(9_000, 100, 50.0), &thresholds), GREEN);
}

#[test]
fn missed_or_unsampled_threshold_exits_with_99() {
    assert_eq!(exit_code(report(11_000, 100, 50.0), &[threshold("post.intended.p99_ms", Some(10.0), None)]), THRESHOLD_MISSED);
    assert_eq!(exit_code(report(1_000, 100, 50.0), &[threshold("page.actual.max_ms", Some(10.0), None)]), THRESHOLD_MISSED);
}

#[test]
fn interrupted_run_neither_meets_nor_misses_its_thresholds() {
    let mut stopped = RunReport { stopped_s: Some(10.0), ..report(9_000, 100, 50.0) };
    assert_eq!(exit_code(stopped.clone(), &[]), GREEN);
    stopped.judge(&[threshold("post.intended.p99_ms", Some(10.0), None), threshold("page.per_second", None, Some(1.0))], true);
    assert_eq!((stopped.verdict, stopped.exit_code), (Verdict::Green, RED));
    assert_eq!(stopped.thresholds.iter().map(|threshold| threshold.met).collect::<Vec<_>>(), [None, None]);
}

#[test]
fn violation_or_missing_delivery_fails_regardless_of_thresholds() {
    let changes: [fn(&mut Integrity); 8] = [
        |it| it.lost = 1,
        |it| it.duplicated = 1,
        |it| it.reordered = 1,
        |it| it.unauthorised = 1,
        |it| it.wrong = 1,
        |it| it.delivered = 9,
        |it| it.unknown = 1,
        |it| it.rooms_audited = 1,
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let mut report = report(11_000, 100, 50.0);
        change(&mut report.integrity);
        assert_eq!(exit_code(report, &[threshold("post.intended.p99_ms", Some(10.0), None)]), RED, "change {index}");
    }
}

#[test]
fn the_checkers_result_decides_and_not_its_output() {
    for (output, is_history_clean, exit_code) in [("  a message says \"every rule holds\"", false, RED), ("no violations", true, GREEN)] {
        let mut report = report(1_000, 100, 50.0);
        report.integrity.checker = Some(output.into());
        report.judge(&[], is_history_clean);
        assert_eq!(report.exit_code, exit_code, "{output}");
    }
}

#[test]
fn saturated_harness_passes_a_met_threshold_and_leaves_a_missed_one_open() {
    let thresholds = [threshold("post.intended.p99_ms", Some(10.0), None)];
    for (lag_us, cpu_percent) in [(100, 81.0), (6_000, 10.0)] {
        assert_eq!(exit_code(report(9_000, lag_us, cpu_percent), &thresholds), GREEN);
        assert_eq!(exit_code(report(11_000, lag_us, cpu_percent), &thresholds), NOT_CERTIFIED);
    }
    // Rate thresholds are still evaluated, and a run without thresholds needs no certification.
    assert_eq!(exit_code(report(1_000, 6_000, 10.0), &[threshold("post.per_second", None, Some(1.0))]), GREEN);
    assert_eq!(exit_code(report(1_000, 6_000, 10.0), &[]), GREEN);
}

#[test]
fn error_rates_are_shares_of_all_attempts() {
    let action = |name: &str, done, refused, deferred| Action { name: name.to_owned(), done, refused, deferred, ..Action::default() };
    let actions = vec![action("post", 90, 2, 8), action("read", 100, 0, 0), action("deliver", 5_000, 0, 0), action("connect", 3, 0, 1)];
    let rates = [("post.error", 10.0), ("post.refused", 2.0), ("all.error", 5.0), ("all.refused", 1.0), ("connect.error", 25.0)];
    for (name, percent) in rates {
        assert_eq!(measure(&format!("{name}_percent"), &actions), Ok(Some(percent)), "{name}");
    }
    assert_eq!(measure("page.error_percent", &actions), Ok(None));
    assert!(measure("pots.error_percent", &actions).unwrap_err().contains("<action|all>.<error|refused>_percent"));
    let lagging = RunReport { actions, ..report(1_000, 6_000, 10.0) };
    assert_eq!(exit_code(lagging.clone(), &[threshold("all.error_percent", Some(5.0), None)]), GREEN);
    assert_eq!(exit_code(lagging, &[threshold("all.error_percent", Some(4.9), None)]), THRESHOLD_MISSED);
}

#[test]
fn metric_names_are_parsed_as_documented() {
    assert_eq!(Metric::parse("post.per_second"), Ok(Metric::PerSecond(ActionKind::Post)));
    let latency = Metric::Latency { action: ActionKind::Deliver, from_intended: false, at: Statistic::P999 };
    assert_eq!(Metric::parse("deliver.actual.p999_ms"), Ok(latency));
    for invalid in ["post", "post.p99_ms", "pots.per_second", "post.intended.p98_ms", "post.intended.p99", "post.intended.p99_ms.x"] {
        assert!(Metric::parse(invalid).unwrap_err().contains("actions are post, edit"), "{invalid}");
    }
}

#[test]
fn p95_is_read_from_the_histogram() {
    let mut tally = Tally::default();
    for n in 1..=100 {
        tally.record_done(ActionKind::Post, n * 10, n);
        tally.record_viewer(crate::measure::ViewerAction::Deliver, n * 20, n);
    }
    let measured = |name: &str| measure(name, &tally.actions(1.0));
    let names = ["post.intended.p95_ms", "post.actual.p95_ms", "viewer_deliver.intended.p95_ms", "page.intended.p95_ms"];
    assert_eq!(names.map(measured), [Some(0.95), Some(0.095), Some(1.9), None].map(Ok::<_, String>));
    for invalid in ["post.p95_ms", "pots.intended.p95_ms", "all.intended.p95_ms"] {
        assert!(measured(invalid).unwrap_err().starts_with(&format!("unknown metric `{invalid}`")), "{invalid}");
    }
}

#[test]
fn capacity_is_the_last_step_before_the_first_failure() {
    let phase = |name: &str, post_us: u64, lag_p99_us: u64| {
        let actions = report(post_us, 0, 0.0).actions;
        Phase { name: name.to_owned(), measured: true, actions, lag_p99_us, ..Phase::default() }
    };
    let thresholds = [threshold("post.intended.p99_ms", Some(10.0), None)];
    let (last_passed, reason) =
        last_passed_step(&[phase("a", 1_000, 0), phase("b", 9_000, 0), phase("c", 11_000, 0), phase("d", 1_000, 0)], &thresholds);
    assert_eq!((last_passed, reason.as_str()), (Some(1), "in `c`, post.intended.p99_ms was 11.01 (threshold 10)"));
    let (last_passed, reason) = last_passed_step(&[phase("a", 9_000, 6_000), phase("b", 11_000, 6_000)], &thresholds);
    assert!(last_passed == Some(0) && reason.contains("the load generator fell behind"), "{reason}");
    let (last_passed, reason) = last_passed_step(&[phase("a", 500_000, 6_000)], &thresholds);
    assert!(last_passed.is_none() && !reason.contains("generator"), "{reason}");
}

#[test]
fn unfinished_or_idle_run_fails() {
    let mut unfinished = report(1_000, 100, 50.0);
    unfinished.integrity.unfinished = Some("the node ended".into());
    assert_eq!(exit_code(unfinished, &[]), RED);
    let mut idle = report(1_000, 100, 50.0);
    let mut tally = Tally::default();
    tally.record_done(ActionKind::Connect, 10, 10);
    idle.actions = tally.actions(1.0);
    assert_eq!(exit_code(idle.clone(), &[]), RED);
    tally.of_mut(ActionKind::Post).started = 5;
    tally.of_mut(ActionKind::Post).refused = 5;
    let mut refused = RunReport { actions: tally.actions(1.0), ..idle };
    refused.judge(&[], true);
    assert!(refused.exit_code == RED && refused.integrity.unfinished.unwrap().contains("5 started, 5 refused"));
}
