//! Tests that parse the Prometheus output and check its samples.

use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::measure::ActionKind;
use crate::report::{Fault, NodeMoment};

const NOW: Timestamp = Timestamp::constant(1_000, 0);
const RUN: &str = r#"run="1970-01-01T00:16:40Z shop""#;

/// Returns the samples by name and labels, without the run's label. Panics if the text is malformed or a sample lacks that label.
fn parse(exposition: &Exposition) -> BTreeMap<String, f64> {
    let text = exposition.to_string();
    let (mut samples, mut types) = (BTreeMap::new(), BTreeSet::new());
    let mut family = String::new();
    for line in text.lines() {
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            let (name, kind) = rest.split_once(' ').expect("a TYPE line has a metric type");
            assert!(["counter", "gauge", "histogram"].contains(&kind) && types.insert(name.to_owned()), "{line}");
            assert!(kind != "counter" || name.ends_with("_total"), "{line}");
            family = name.to_owned();
        } else if !line.starts_with("# HELP ") {
            let (key, value) = line.rsplit_once(' ').expect("a sample has a value");
            let name = key.split('{').next().unwrap_or(key);
            let is_in_family = name.strip_prefix(&family).is_some_and(|rest| ["", "_bucket", "_sum", "_count"].contains(&rest));
            assert!(is_in_family, "{line} is not under its type {family}");
            assert!(name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_'), "{line}");
            assert!(key.contains(RUN), "{line}");
            let key = key.replace(RUN, "").replace("{,", "{").replace("{}", "");
            assert!(samples.insert(key, value.parse().expect("a number")).is_none(), "{line} is duplicated");
        }
    }
    assert!(text.ends_with('\n'));
    samples
}

fn second(us: &[u64]) -> RunEvent {
    let mut tally = Tally::default();
    for us in us {
        tally.record_start(ActionKind::Post);
        tally.record_done(ActionKind::Post, *us, *us);
        tally.lag.record(40);
    }
    let nodes = vec![NodeMoment { cpu_percent: 50.0, memory_bytes: 1024 }];
    RunEvent::Second(Box::new((Moment { at_s: 2.0, connections: 7, nodes, ..Moment::default() }, tally)))
}

#[test]
fn output_is_valid_before_any_event() {
    let samples = parse(&Exposition::new("shop", NOW));
    assert_eq!(samples["hubbub_bench_actions_done_total{action=\"post\"}"], 0.0);
}

#[test]
fn counters_and_histograms_include_all_events() {
    let mut exposition = Exposition::new("shop", NOW);
    exposition.on_event(&RunEvent::Started { duration_s: 3.0, phases: Vec::new() }, NOW);
    exposition.on_event(&second(&[200, 900, 40_000]), NOW);
    exposition.on_event(&second(&[60_000_000]), NOW);
    let fault = Fault { name: "a \"cut\"".into(), at_s: 1.0, ..Fault::default() };
    exposition.on_event(&RunEvent::Fault(fault.clone()), NOW);
    exposition.on_event(&RunEvent::Fault(Fault { until_s: Some(2.0), ..fault }), NOW);
    let samples = parse(&exposition);
    assert_eq!(samples["hubbub_bench_actions_done_total{action=\"post\"}"], 4.0);
    let bucket = |le: &str| samples[&format!("hubbub_bench_latency_seconds_bucket{{action=\"post\",le=\"{le}\"}}")];
    assert_eq!(["0.00025", "0.001", "0.025", "0.05", "45", "120", "+Inf"].map(bucket), [1.0, 2.0, 2.0, 3.0, 3.0, 4.0, 4.0]);
    assert_eq!((samples["hubbub_bench_latency_seconds_count{action=\"post\"}"], samples["hubbub_bench_lag_seconds_count"]), (4.0, 4.0));
    assert!((samples["hubbub_bench_latency_seconds_sum{action=\"post\"}"] - 60.04).abs() < 0.1);
    assert_eq!(samples["hubbub_bench_faults_total{fault=\"a \\\"cut\\\"\"}"], 1.0);
    assert_eq!((samples["hubbub_bench_connections"], samples["hubbub_bench_node_memory_bytes{node=\"0\"}"]), (7.0, 1024.0));
}

#[test]
fn a_phase_has_its_start_time_once_it_has_begun() {
    let mut exposition = Exposition::new("shop", NOW);
    let phases = [("calm", 0.0), ("spike", 0.5), ("calm", 1.5), ("end", 2.5)].map(|(name, start_s)| (name.to_owned(), start_s)).to_vec();
    exposition.on_event(&RunEvent::Started { duration_s: 3.0, phases }, NOW);
    exposition.on_event(&second(&[]), NOW);
    let samples = parse(&exposition);
    let start = |phase: &str| samples.get(&format!("hubbub_bench_phase_start_time_seconds{{phase=\"{phase}\"}}")).copied();
    assert_eq!(["spike", "calm", "end"].map(start), [Some(1_000.5), Some(1_001.5), None]);
}
