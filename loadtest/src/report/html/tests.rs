//! Tests of the HTML report's content and safety.

use super::*;
use crate::measure::{ActionKind, Tally};
use crate::report::{
    Fault, Moment, Node, NodeMoment, Phase, ReportedViolation, ScenarioEcho, SecondLatency, Threshold, Verdict, ViolationKind,
};

fn report() -> RunReport {
    let mut tally = Tally::default();
    (1..2_000).for_each(|n| tally.record_done(ActionKind::Deliver, n * 7, n * 7));
    let moment = |n: u32| Moment {
        at_s: f64::from(n) + 1.0,
        actions: tally.samples().collect(),
        nodes: vec![NodeMoment { cpu_percent: 50.0, memory_bytes: 1 << 24 }],
        ..Moment::default()
    };
    RunReport {
        verdict: Verdict::Green,
        exit_code: 99,
        scenario: ScenarioEcho { name: "<b>town".into(), toml: "about = \"</pre><script>\"".into(), ..ScenarioEcho::default() },
        server: crate::report::Server { nodes: vec![Node { name: "node & co".into(), ..Node::default() }], ..Default::default() },
        phases: vec![
            Phase { name: "warm".into(), to_s: 2.0, ..Phase::default() },
            Phase { name: "steady".into(), from_s: 2.0, to_s: 10.0, measured: true, ..Phase::default() },
        ],
        faults: vec![Fault { name: "kill".into(), at_s: 3.0, until_s: Some(4.0), detail: String::new() }],
        actions: tally.actions(10.0),
        timeline: (0..10).map(moment).collect(),
        thresholds: vec![Threshold { name: "deliver.intended.p99_ms".into(), found: Some(13.8), met: Some(false), ..Threshold::default() }],
        ..RunReport::default()
    }
}

fn failed_report() -> RunReport {
    let mut report = report();
    report.verdict = Verdict::Red;
    report.exit_code = 1;
    report.integrity.lost = 3;
    let description = "user 7 never got seq 41: \"<img>\"".to_owned();
    report.integrity.violations = vec![ReportedViolation { kind: ViolationKind::Lost, room: "r-1".into(), seq: Some(41), description }];
    report
}

#[test]
fn page_loads_nothing_and_escapes_run_data() {
    for page in [
        page(&report()),
        page(&failed_report()),
        comparison(&crate::report::compare::compare(&[report()], &[failed_report()]), &[report()], &[failed_report()], None),
    ] {
        for bad in ["<script", "<img", "<b>town", "<link", "http:", "https:", "url(", "@import", "src=", "href=", "onload"] {
            assert!(!page.contains(bad), "the page has {bad}");
        }
        assert!(page.contains("default-src 'none'"));
    }
}

#[test]
fn failed_run_shows_the_verdict_and_message_first() {
    let page = page(&failed_report());
    let at = |text: &str| page.find(text).unwrap_or_else(|| panic!("the page has no {text}"));
    assert!(page.contains("<title>RED: ") && at("<header class=\"red\">") < at("<h1>RED: integrity check failed"));
    assert!(
        at("RED: integrity check failed") < at("user 7 never got seq 41") && at("user 7 never got seq 41") < at("Latency by percentile")
    );
    assert!(page.contains("2 more violations are not listed"));
}

#[test]
fn page_shows_charts_faults_thresholds_and_certification() {
    let page = page(&report());
    for text in [
        "<h1>THRESHOLD MISSED",
        "Latency by percentile",
        "class=\"fault\"",
        "not measured",
        "deliver.intended.p99_ms",
        "word missed",
        "Not certified: latencies are upper bounds",
        "node &amp; co",
    ] {
        assert!(page.contains(text), "the page has no {text}");
    }
    assert!(!page.contains("NaN") && !page.contains("inf"));
}

#[test]
fn chart_lines_end_with_the_last_phase() {
    let mut audited = report();
    // Late reactions are counted but have no latency.
    let late = || [("deliver".to_owned(), SecondLatency { count: 9, ..SecondLatency::default() })].into();
    audited.timeline.extend((10..14).map(|n| Moment { at_s: f64::from(n) + 1.0, actions: late(), ..Moment::default() }));
    let charts = |report: &RunReport| {
        let page = page(report);
        page[page.find("Latency by percentile").unwrap()..page.find("Load generator").unwrap()].to_owned()
    };
    assert_eq!(charts(&audited), charts(&report()));
}

#[test]
fn empty_report_renders_a_valid_page() {
    let page = page(&RunReport { started_ms: u64::MAX, ..RunReport::default() });
    assert!(page.ends_with("</html>\n") && !page.contains("NaN"));
}
