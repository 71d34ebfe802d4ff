//! Tests of which differences count as significant.

use super::*;
use crate::measure::{ActionKind, Latencies, Tally};
use crate::report::{Fault, HeadlineMetric, Phase, Slice, Sliced};

/// Builds a run of `slices` slices; `times_us` returns each slice's post latencies.
fn run(slices: usize, times_us: impl Fn(usize) -> Vec<u64>) -> RunReport {
    let mut tally = Tally::default();
    let slices = (0..slices).map(|n| {
        let mut latencies = Latencies::default();
        for us in times_us(n) {
            tally.record_done(ActionKind::Post, us, us);
            latencies.record(us);
        }
        let sliced = Sliced { count: latencies.count(), hdr: latencies.hdr() };
        Slice { from_s: n as f64, to_s: n as f64 + 1.0, actions: [("post".to_owned(), sliced)].into() }
    });
    let slices: Vec<_> = slices.collect();
    RunReport { verdict: Verdict::Green, actions: tally.actions(slices.len() as f64), slices, ..RunReport::default() }
}

/// Each slice has its own latency level, as on a machine with varying load.
fn noisy_run(slices: usize, base_us: u64) -> RunReport {
    run(slices, |n| (0..200).map(|k| base_us + (n as u64 * 7919 % 13) * base_us / 10 + k).collect())
}

fn change(first: &[RunReport], second: &[RunReport], name: &str) -> Change {
    let found = compare(first, second).rows.into_iter().find(|row| row.name == name);
    found.unwrap_or_else(|| panic!("there is no row {name}")).change
}

#[test]
fn different_factors_of_slow_time_are_a_caveat_and_no_result() {
    let slowed = |factor| [RunReport { metrics: slow_time::metrics(factor, 2, slow_time::MachineLoad::default()), ..noisy_run(5, 1_000) }];
    let is_flagged = |second: &[RunReport]| compare(&slowed(4), second).caveats.iter().any(|caveat| caveat.contains("slow time"));
    assert!(!is_flagged(&slowed(4)) && is_flagged(&slowed(5)) && is_flagged(&[noisy_run(5, 1_000)]));
    assert!(compare(&slowed(4), &slowed(5)).rows.iter().all(|row| row.name.starts_with("post")));
}

#[test]
fn run_does_not_differ_from_itself() {
    let run = [noisy_run(40, 1_000)];
    assert!(compare(&run, &run).rows.iter().all(|row| row.change == Change::None));
}

#[test]
fn doubled_latency_is_worse_and_halved_latency_is_better() {
    let (fast, slow) = ([noisy_run(40, 1_000)], [noisy_run(40, 2_000)]);
    assert_eq!(change(&fast, &slow, "post p50"), Change::Worse);
    assert_eq!(change(&slow, &fast, "post p50"), Change::Better);
    assert_eq!(change(&fast, &slow, "post"), Change::None);
}

#[test]
fn difference_within_the_noise_is_not_significant() {
    // A shift of 2 % would be significant for 8,000 independent values, but is not for 40 slices.
    let (one, other) = ([noisy_run(40, 1_000)], [noisy_run(40, 1_020)]);
    assert_eq!(change(&one, &other, "post p50"), Change::None);
}

#[test]
fn higher_rate_is_better() {
    let posts = |per_slice: u64| [run(30, move |n| vec![500; (per_slice + n as u64 % 3) as usize])];
    assert_eq!(change(&posts(100), &posts(150), "post"), Change::Better);
    assert_eq!(change(&posts(150), &posts(100), "post"), Change::Worse);
}

#[test]
fn short_runs_and_sparse_tails_are_inconclusive() {
    assert_eq!(change(&[noisy_run(4, 1_000)], &[noisy_run(4, 2_000)], "post p50"), Change::Unknown);
    let few = [run(10, |_| vec![1_000; 20])];
    let rows = compare(&few, &few).rows;
    assert!(rows.iter().any(|row| row.name == "post p90") && rows.iter().all(|row| row.name != "post p99.9"));
}

#[test]
fn variation_between_runs_widens_the_interval() {
    let side = |levels: [u64; 3]| levels.map(|us| run(20, move |n| vec![us + n as u64; 50]));
    let (narrow, wide) = (side([1_000, 1_010, 1_020]), side([900, 1_200, 1_500]));
    assert_eq!(change(&narrow, &side([1_100, 1_110, 1_120]), "post p50"), Change::Worse);
    assert_eq!(change(&narrow, &wide, "post p50"), Change::None);
}

#[test]
fn per_run_results_need_four_runs_on_each_side() {
    let side = |values: &[f64]| -> Vec<RunReport> {
        let with = |value: &f64| {
            let mut run = run(6, |_| vec![1]);
            run.metrics =
                vec![HeadlineMetric { name: "back".into(), value: *value, unit: "s".into(), less_is_better: true, detail: String::new() }];
            run
        };
        values.iter().map(with).collect()
    };
    let before = side(&[3.0, 3.1, 3.2, 3.3]);
    assert_eq!(change(&before, &side(&[2.0, 2.1, 2.2, 2.9]), "back"), Change::Better);
    assert_eq!(change(&before, &side(&[2.0, 2.1, 2.2, 3.05]), "back"), Change::None);
    assert_eq!(change(&before[..3], &side(&[1.0, 1.0, 1.0]), "back"), Change::Unknown);
}

#[test]
fn caveats_list_what_makes_a_comparison_unfair() {
    let (fair, mut other) = (noisy_run(10, 1_000), noisy_run(10, 1_000));
    (other.machine.processors, other.verdict, other.stopped_s) = (99, Verdict::Red, Some(3.0));
    let caveats = compare(&[fair], &[other]).caveats.join("; ");
    assert!(
        ["the machines differ", "the second run is red", "the second run was interrupted"].iter().all(|it| caveats.contains(it)),
        "{caveats}"
    );
}

#[test]
fn a_report_with_earlier_key_names_has_the_same_scenario() {
    let with_toml = |toml: &str| {
        let mut run = RunReport::default();
        run.scenario.toml = toml.to_owned();
        [run]
    };
    let earlier = with_toml("about = 'a'\n[people]\nusers = 2\n[[fault]]\ndo = 'cut'\naway = '1s'\nnode = 'turn'");
    let current = "description = 'b'\n[population]\nusers = 2\n[[fault]]\ndo = 'disconnect'\nduration = '1s'\nnode = 'round_robin'";
    assert!(is_same_scenario(&earlier, &with_toml(current)));
    assert!(!is_same_scenario(&earlier, &with_toml(&current.replace("1s", "2s"))));
}

#[test]
fn the_gate_fails_on_new_errors_disconnects_and_newly_missed_thresholds() {
    let with_errors = |refused: u64| {
        let mut run = noisy_run(10, 1_000);
        run.actions[0].refused = refused;
        run
    };
    let with_miss = |exit_code: u8, met: Option<bool>| {
        let thresholds = vec![Threshold { name: "post.intended.p99_ms".into(), found: Some(9.0), met, ..Threshold::default() }];
        RunReport { exit_code, thresholds, ..with_errors(0) }
    };
    let with_disconnects = |disconnects: u64| RunReport { phases: vec![Phase { disconnects, ..Phase::default() }], ..with_errors(0) };
    let cases = [
        ("connections start to drop", with_disconnects(0), with_disconnects(40), 99),
        ("connections stop dropping", with_disconnects(40), with_disconnects(0), 0),
        ("a few dropped connections", with_disconnects(0), with_disconnects(3), 0),
        ("a fault drops connections", with_disconnects(0), RunReport { faults: vec![Fault::default()], ..with_disconnects(40) }, 0),
        ("errors rise from none", with_errors(0), with_errors(200), 99),
        ("errors fall", with_errors(200), with_errors(0), 0),
        ("a few errors", with_errors(0), with_errors(3), 0),
        ("a new miss", with_errors(0), with_miss(99, Some(false)), 99),
        ("a new miss that the harness may have caused", with_errors(0), with_miss(98, None), 98),
        ("the baseline's miss", with_miss(99, Some(false)), with_miss(99, Some(false)), 0),
        ("the end of a capacity search", with_errors(0), with_miss(0, Some(false)), 0),
    ];
    for (name, first, second, exit_code) in cases {
        let [first, second] = [[first], [second]];
        assert_eq!(compare(&first, &second).exit_code(&first, &second, Some(5_000.0)).unwrap(), exit_code, "{name}");
    }
}

#[test]
fn fewer_reconnects_are_better() {
    let resumes = |per_slice: usize| {
        let mut run = run(30, move |n| vec![500; per_slice + n % 3]);
        run.actions[0].name = "resume".to_owned();
        for slice in &mut run.slices {
            slice.actions = [("resume".to_owned(), slice.actions["post"].clone())].into();
        }
        [run]
    };
    assert_eq!(change(&resumes(100), &resumes(7), "resume"), Change::Better);
    assert_eq!(change(&resumes(7), &resumes(100), "resume"), Change::Worse);
}
