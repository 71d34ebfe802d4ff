//! Tests of the summary's content and size.

use super::*;
use crate::measure::{ActionKind, Tally};
use crate::report::{Fault, Generator, Node, Phase, ReportedViolation, Verdict, ViolationKind};

fn report() -> RunReport {
    let mut tally = Tally::default();
    for n in 1..=3_000 {
        tally.record_start(ActionKind::Post);
        tally.record_done(ActionKind::Post, n, n);
        (0..20).for_each(|_| tally.record_done(ActionKind::Deliver, 2 * n, n));
    }
    (0..200).for_each(|n| tally.record_done(ActionKind::Resume, 1_000 * n, n));
    let phase = |from_s, to_s, measured| Phase { from_s, to_s, measured, ..Phase::default() };
    let node = Node { cpu_us: 4_700_000, memory_bytes_max: 64 << 20, ..Node::default() };
    RunReport {
        verdict: Verdict::Green,
        phases: vec![phase(0.0, 5.0, false), phase(5.0, 35.0, true), phase(35.0, 47.0, false)],
        actions: tally.actions(30.0),
        integrity: Integrity { due: 81_234, delivered: 81_234, ..Integrity::default() },
        generator: Generator { certified: true, ..Generator::default() },
        server: crate::report::Server { nodes: vec![node], ..Default::default() },
        faults: vec![Fault { at_s: 36.0, ..Fault::default() }; 2],
        ..RunReport::default()
    }
}

fn assert_fits_screen(text: &str) {
    assert!(text.lines().count() <= 22, "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= LINE_WIDTH), "{text}");
}

#[test]
fn summary_states_verdict_throughput_and_limit() {
    let actual = sentence(&report());
    let expected = "GREEN: integrity checks passed at 100 messages and 2,000 deliveries per second, delivery p99 5.94 ms; \
                    this is the offered load, not the node's limit.";
    assert_eq!(actual, expected);
    let output = summary(&report());
    assert_fits_screen(&output);
    for text in ["measured for 30 s", "Over 47 s, 81,234 deliveries were expected", "200 connections resumed", "10 % of one core"] {
        assert!(output.contains(text), "no {text} in\n{output}");
    }
}

#[test]
fn failed_run_lists_violations_and_fits_the_screen() {
    let mut red = report();
    red.verdict = Verdict::Red;
    let description = "user 7 never got seq 41, which was acknowledged to user 3 long before that ".repeat(2);
    let violation =
        ReportedViolation { kind: ViolationKind::Lost, room: "0193b0c4-7e07-7c11-9d5e-0123456789ab".into(), seq: Some(41), description };
    (red.integrity.lost, red.integrity.violations) = (1_200, vec![violation; 20]);
    red.integrity.delivered -= 1_200;
    let output = summary(&red);
    assert_fits_screen(&output);
    assert!(output.starts_with("RED: integrity check failed: 1,200 lost,") && output.contains("user 7 never got seq 41"), "{output}");
    red.integrity.unfinished = Some("the node ended".into());
    assert!(summary(&red).starts_with("RED: verification did not finish: the node ended"));
}

#[test]
fn run_stopped_before_measurement_has_a_summary() {
    let early = RunReport { verdict: Verdict::Green, stopped_s: Some(2.0), ..RunReport::default() };
    let output = summary(&early);
    assert!(output.contains("nothing was posted") && output.contains("interrupted after 2 s"), "{output}");
}
