//! Planted situations, each with the exit code and the culprit that the judge must find.

use super::*;
use crate::measure::{Latencies, Tally};
use crate::report::diagnosis::{NodeMetrics, NodeSample};
use crate::report::{Fault, Generator, Machine, Moment, junit, summary};

const SPIKE: std::ops::Range<u32> = 20..30;

/// The inputs of a run with 20 s of `steady` and 10 s of `spike`. By default, an idle node acknowledges every post in 5 ms.
struct Situation {
    steady: Tally,
    spike: Tally,
    lag_us: u64,
    report: RunReport,
    samples: Vec<NodeSample>,
    limits: Vec<scenario::Threshold>,
}

fn posts(count: u64, us: u64) -> Tally {
    let mut tally = Tally::default();
    for _ in 0..count {
        tally.record_start(ActionKind::Post);
        tally.record_done(ActionKind::Post, us, us);
        tally.record_done(ActionKind::Deliver, us, us);
    }
    tally
}

fn at_most(of: &str, bound: f64) -> scenario::Threshold {
    scenario::Threshold { of: of.to_owned(), at_most: Some(bound), ..scenario::Threshold::default() }
}

impl Situation {
    fn new() -> Self {
        let report = RunReport {
            machine: Machine { processors: 2, ..Machine::default() },
            integrity: Integrity { rooms: 2, rooms_audited: 2, due: 10, delivered: 10, ..Integrity::default() },
            timeline: (1..=30_u32).map(|at| Moment { at_s: at.into(), ..Moment::default() }).collect(),
            ..RunReport::default()
        };
        let samples = (1..=30_u32).map(|at| NodeSample { at_s: at.into(), io_workers: 2, ..NodeSample::default() }).collect();
        let limits = vec![at_most("post.intended.p99_ms", 100.0), at_most("all.error_percent", 1.0)];
        Self { steady: posts(900, 5_000), spike: posts(100, 5_000), lag_us: 100, report, samples, limits }
    }

    fn slow_spike(&mut self, ms: u64) -> &mut Self {
        self.spike = posts(100, ms * 1000);
        self
    }

    fn during(&mut self, seconds: std::ops::Range<u32>, change: fn(&mut NodeSample)) -> &mut Self {
        self.samples[seconds.start as usize..seconds.end as usize].iter_mut().for_each(change);
        self
    }

    fn judged(self) -> RunReport {
        let Self { steady, spike, lag_us, mut report, samples, limits } = self;
        let mut lag = Latencies::default();
        lag.record(lag_us);
        let phase = |name: &str, from_s: f64, to_s: f64, tally: &Tally| Phase {
            name: name.to_owned(),
            from_s,
            to_s,
            measured: true,
            actions: tally.actions(to_s - from_s),
            lag_p99_us: lag_us,
            lag_max_us: lag_us,
            generator_cpu_percent: report.generator.cpu_percent,
            disconnects: tally.lost_connections,
        };
        let phases = vec![phase("steady", 0.0, 20.0, &steady), phase("spike", 20.0, 30.0, &spike)];
        report.phases = phases;
        let mut total = steady;
        total.merge(&spike);
        report.actions = total.actions(30.0);
        report.generator = Generator { lag: lag.summary(), ..report.generator };
        report.judge(&limits, true);
        let node = NodeMetrics { id: Some(7), samples, ..NodeMetrics::new(([127, 0, 0, 1], 9090).into()) };
        report.diagnose(Vec::from_iter((!node.samples.is_empty()).then_some(node)), Vec::new());
        report
    }
}

fn planted(plant: impl FnOnce(&mut Situation)) -> RunReport {
    let mut situation = Situation::new();
    plant(&mut situation);
    situation.judged()
}

/// A description, the exit code, the words that name the culprit, and the change to an idle run.
type Case = (&'static str, u8, &'static str, fn(&mut Situation));

const CASES: &[Case] = &[
    ("an idle node", GREEN, "this is the offered load", |_| {}),
    ("a lagging harness within the thresholds", GREEN, "this is the offered load", |it| it.lag_us = 30_000),
    ("a few pages without a connection", GREEN, "this is the offered load", |it| {
        it.limits.clear();
        it.spike.record_done(ActionKind::Page, 1, 1);
        (0..50).for_each(|_| it.spike.of_mut(ActionKind::Page).count_disconnected());
    }),
    ("a busy node within the thresholds", GREEN, "node CPU", |it| {
        it.during(SPIKE, |node| node.cpu_percent = Some(190.0));
    }),
    ("a slow store", THRESHOLD_MISSED, "the store, at 21 s (appends took 700 ms on node 7", |it| {
        it.slow_spike(800).during(SPIKE, |node| node.store_ms = 700.0);
    }),
    ("a starved node whose appends look slow", THRESHOLD_MISSED, "node CPU", |it| {
        it.slow_spike(800).during(SPIKE, |node| node.store_ms = 120.0).during(SPIKE, |node| node.lag_ms = 60.0);
    }),
    ("a rate limit", THRESHOLD_MISSED, "`limits.x` rejected work", |it| {
        it.spike.of_mut(ActionKind::Post).deferred = 50;
        it.during(SPIKE, |node| node.limited_by = Some("limits.x".into()));
    }),
    ("load shedding without node metrics", THRESHOLD_MISSED, "temporarily refused 5 %", |it| {
        it.spike.of_mut(ActionKind::Post).deferred = 50;
        it.samples.clear();
    }),
    ("a moderation rule", THRESHOLD_MISSED, "permanently refused 90 `post`", |it| it.spike.of_mut(ActionKind::Post).refused = 90),
    ("an injected kill", THRESHOLD_MISSED, "the fault `kill`", |it| {
        it.report.faults = vec![Fault { name: "kill".into(), at_s: 20.5, until_s: Some(28.0), ..Fault::default() }];
        it.slow_spike(5_000).samples.truncate(20);
    }),
    ("a node that dies", THRESHOLD_MISSED, "node 7 at 127.0.0.1:9090 stopped responding at 20 s", |it| {
        it.slow_spike(5_000).samples.truncate(20);
        it.spike.lost_connections = 40;
    }),
    ("a proxy that drops connections", THRESHOLD_MISSED, "40 connections were lost", |it| {
        it.limits = vec![at_most("disconnects.count", 0.0)];
        it.spike.lost_connections = 40;
    }),
    ("a slow network", THRESHOLD_MISSED, "check the network", |it| {
        it.slow_spike(1_456);
    }),
    ("a slow network and a small lag", THRESHOLD_MISSED, "check the network", |it| it.slow_spike(1_456).lag_us = 33_000),
    ("a miss without node metrics", THRESHOLD_MISSED, "--admin", |it| it.slow_spike(800).samples.clear()),
    ("a lag that explains the miss", NOT_CERTIFIED, "the load generator fell behind", |it| it.slow_spike(150).lag_us = 33_000),
    ("a saturated worker", NOT_CERTIFIED, "the load generator fell behind", |it| it.slow_spike(800).report.generator.cpu_percent = 99.0),
    ("a saturated worker and refusals", THRESHOLD_MISSED, "permanently refused", |it| {
        it.report.generator.cpu_percent = 99.0;
        it.spike.of_mut(ActionKind::Post).refused = 90;
    }),
    ("a machine shared with other work", THRESHOLD_MISSED, "machine was 97 % busy", |it| {
        it.slow_spike(800).report.timeline.iter_mut().for_each(|second| second.machine_cpu_percent = 97.0);
    }),
    ("a spike that the whole run averages away", GREEN, "this is the offered load", |it| {
        it.slow_spike(800).limits = vec![at_most("post.intended.p50_ms", 100.0)];
    }),
    ("a spike with its own threshold, after an earlier incident", THRESHOLD_MISSED, "node memory", |it| {
        it.limits = vec![scenario::Threshold { phase: Some("spike".into()), ..at_most("post.intended.p50_ms", 100.0) }];
        it.slow_spike(800).during(0..5, |node| node.store_ms = 700.0);
        it.during(SPIKE, |node| node.queue = "memory".into()).during(SPIKE, |node| node.queue_percent = 95.0);
    }),
    ("a threshold on an unused action, on a busy node", THRESHOLD_MISSED, "had no samples (threshold 10); no `page` was attempted", |it| {
        it.during(SPIKE, |node| node.cpu_percent = Some(190.0)).limits = vec![at_most("page.actual.max_ms", 10.0)];
    }),
    ("a recovery after an abort", THRESHOLD_MISSED, "stopped the run after 12 s", |it| {
        it.report.thresholds = vec![Threshold { found: Some(900.0), met: Some(false), aborted_s: Some(12.0), ..unjudged(&it.limits[0]) }];
    }),
    ("every post refused, without thresholds", RED, "NO RESULT: no `post` succeeded", |it| {
        it.limits.clear();
        it.steady = Tally::default();
        it.spike = Tally::default();
        it.spike.record_done(ActionKind::Typing, 1, 1);
        it.spike.of_mut(ActionKind::Post).refused = 5;
    }),
    ("nothing scheduled", RED, "NO RESULT: no post or other action was scheduled", only_connect),
    ("a scenario that only holds connections", GREEN, "connections were held", |it| {
        only_connect(it);
        it.report.scenario.only_holds_connections = true;
    }),
    ("an interruption", RED, "NO RESULT: the run was interrupted", |it| it.report.stopped_s = Some(30.0)),
    ("a crash", RED, "the node exited", |it| it.report.integrity.unfinished = Some("the node exited".into())),
    ("a lost message", RED, "1 lost", |it| it.slow_spike(800).report.integrity.lost = 1),
    ("a duplicate", RED, "1 duplicated", |it| it.report.integrity.duplicated = 1),
    ("a reordering", RED, "1 out of order", |it| it.report.integrity.reordered = 1),
    ("a leak", RED, "unauthorised", |it| it.report.integrity.unauthorised = 1),
    ("another violation", RED, "1 other errors", |it| it.report.integrity.wrong = 1),
    ("a missing delivery", RED, "1 expected deliveries missing", |it| it.report.integrity.delivered = 9),
    ("an unanswered request", RED, "1 unanswered", |it| it.report.integrity.unknown = 1),
    ("an incomplete audit", RED, "could not be audited", |it| it.report.integrity.rooms_audited = 1),
];

fn only_connect(situation: &mut Situation) {
    situation.limits.clear();
    situation.steady = Tally::default();
    situation.spike = Tally::default();
    situation.steady.record_done(ActionKind::Connect, 10, 10);
}

#[test]
fn each_situation_has_its_exit_code_and_its_culprit() {
    for (name, exit_code, culprit, plant) in CASES {
        let report = planted(*plant);
        let sentence = summary::sentence(&report);
        assert!(report.exit_code == *exit_code && sentence.contains(culprit), "{name}: exit code {}, {sentence}", report.exit_code);
        assert_eq!(junit::document(&report).contains("<failure "), *exit_code != GREEN, "{name}");
    }
}

#[test]
fn a_capacity_step_is_judged_like_a_run() {
    for (name, exit_code, culprit, plant) in CASES.iter().filter(|case| case.1 != RED) {
        let mut situation = Situation::new();
        plant(&mut situation);
        let limits = situation.limits.clone();
        match situation.judged().step_failure(&limits) {
            Some(reason) => assert!(*exit_code != GREEN && reason.contains(culprit), "{name}: {reason}"),
            None => assert_eq!(*exit_code, GREEN, "{name}"),
        }
    }
}

#[test]
fn capacity_is_the_last_step_before_the_first_failure() {
    let limits = Situation::new().limits;
    assert_eq!(planted(|_| {}).last_passed_step(&limits).0, Some(1));
    assert_eq!(planted(|it| it.steady = posts(9, 800_000)).last_passed_step(&limits).0, None);
    let report = planted(|it| {
        it.slow_spike(800).during(SPIKE, |node| node.store_ms = 700.0);
    });
    let (last_passed, reason) = report.last_passed_step(&limits);
    assert!(
        last_passed == Some(0) && reason.starts_with("in `spike`, post.intended.p99_ms was 80") && reason.contains("the store"),
        "{reason}"
    );
}

#[test]
fn a_search_reports_the_thresholds_of_the_step_that_ended_it() {
    let limits = vec![at_most("post.intended.p50_ms", 100.0)];
    let mut report = planted(|it| it.slow_spike(800).limits = limits.clone());
    assert_eq!(report.thresholds[0].met, Some(true));
    report.show_failed_step(&limits);
    assert_eq!((report.thresholds[0].phase.as_deref(), report.thresholds[0].met), (Some("spike"), Some(false)));
}

#[test]
fn an_interrupted_run_or_a_phase_that_did_not_run_leaves_thresholds_unjudged() {
    let results = |report: RunReport| (report.exit_code, report.thresholds.iter().map(|threshold| threshold.met).collect::<Vec<_>>());
    assert_eq!(results(planted(|it| it.report.stopped_s = Some(30.0))), (RED, vec![None, None]));
    assert_eq!(results(planted(|it| it.limits[0].phase = Some("later".into()))), (GREEN, vec![None, Some(true)]));
}

#[test]
fn the_checkers_result_decides_and_not_its_output() {
    for (output, is_history_clean, exit_code) in [("  a message says \"every rule holds\"", false, RED), ("no violations", true, GREEN)] {
        let mut report = planted(|it| it.report.integrity.checker = Some(output.into()));
        report.judge(&[], is_history_clean);
        assert_eq!(report.exit_code, exit_code, "{output}");
    }
}

#[test]
fn junit_has_a_case_for_each_threshold_and_escapes_names() {
    let xml = junit::document(&planted(|it| it.slow_spike(800).report.scenario.name = "a<\"b".into()));
    assert!(xml.contains("<testsuite name=\"a&lt;&quot;b\" tests=\"3\" failures=\"1\" skipped=\"0\""), "{xml}");
    assert!(xml.contains("name=\"post.intended.p99_ms\"><failure message=\"post.intended.p99_ms was 80"), "{xml}");
}
