//! Checks estimates against a synthetic node whose costs are known.

use super::*;
use crate::plan::core::{Interval, Machine, StoreUsage};

const CONNECTIONS: f64 = 1_000.0;

/// CPU cores in use. Batching makes deliveries cheaper under load.
fn processors(messages: f64, fan_out: f64) -> f64 {
    let deliveries = messages * fan_out;
    0.01 + messages * 30e-6 + deliveries * 6e-6 / (1.0 + deliveries / 40_000.0)
}

fn memory_bytes(connections: f64) -> f64 {
    5e7 + connections * 20_000.0
}

/// Models a `hubbub-bench capacity` run with `fan_out` recipients per message. Each interval deviates by 3 %, in alternating directions.
fn measured(fan_out: f64, connections: f64) -> Measurements {
    let interval = |index: i32| {
        let (messages, noise) = (100.0 * 1.5f64.powi(index / 3), if index % 2 == 0 { 1.03 } else { 0.97 });
        Interval {
            seconds: 5.0,
            cpu_s: processors(messages, fan_out) * 5.0 * noise,
            messages: messages * 5.0,
            deliveries: messages * fan_out * 5.0,
            connections,
            grown_bytes: memory_bytes(connections) - memory_bytes(0.0),
            ..Interval::default()
        }
    };
    let machine = Machine { processors: 2.0, memory_bytes: 4.0 * GIB };
    Measurements { machine, nodes: 1, baseline_bytes: memory_bytes(0.0), intervals: (0..27).map(interval).collect(), stored: None }
}

fn request(messages_per_second: f64) -> PlanRequest {
    let limits =
        NodeLimits { machine: Machine { processors: 2.0, memory_bytes: 4.0 * GIB }, processors_used: 0.1, memory_used: 0.7, spare: 1 };
    PlanRequest {
        users: 10_000.0,
        online_percent: 30.0,
        messages_per_second,
        messages_per_day: 1e6,
        room: None,
        text_bytes: None,
        retention_days: 365.0,
        replicas: 1.0,
        bounds: limits,
    }
}

#[test]
fn load_like_the_measured_one_is_predicted_within_fifteen_percent() {
    let measured = measured(49.0, CONNECTIONS);
    for messages in [150.0, 700.0, 2_000.0] {
        let run = Measurements {
            intervals: vec![Interval {
                seconds: 60.0,
                cpu_s: processors(messages, 49.0) * 60.0,
                messages: messages * 60.0,
                deliveries: messages * 49.0 * 60.0,
                connections: CONNECTIONS,
                grown_bytes: CONNECTIONS * 20_000.0,
                ..Interval::default()
            }],
            ..measured.clone()
        };
        let checked = check(&run, &measured).unwrap();
        assert!(checked.is_accurate(), "{messages}:\n{checked}");
    }
}

#[test]
fn node_count_covers_the_load_plus_one_spare() {
    let estimate = plan(request(2_000.0), &measured(49.0, CONNECTIONS)).unwrap();
    // The highest message rate that one node handles with a tenth of two cores.
    let capacity = (1..).map(f64::from).take_while(|messages| processors(*messages, 49.0) <= 0.2).last().unwrap();
    assert_eq!(estimate.required.nodes.likely, (2_000.0 / capacity).ceil() + 1.0, "{estimate}");
    assert!(
        estimate.required.nodes.low <= estimate.required.nodes.likely && estimate.required.nodes.likely <= estimate.required.nodes.high
    );
}

#[test]
fn a_majority_remains_without_the_spare_nodes() {
    for (spare, nodes) in [(0, 1.0), (1, 3.0), (2, 5.0), (3, 7.0)] {
        let mut request = request(10.0);
        request.bounds.spare = spare;
        let estimate = plan(request, &measured(49.0, CONNECTIONS)).unwrap();
        assert_eq!((estimate.required.nodes.low, estimate.required.nodes.likely), (nodes, nodes));
        assert_eq!(estimate.to_string().contains("only five nodes vote"), spare > 2, "{estimate}");
    }
}

#[test]
fn flat_cpu_use_is_not_extrapolated_beyond_the_measured_load() {
    let mut measured = measured(49.0, CONNECTIONS);
    measured.intervals.iter_mut().for_each(|interval| interval.cpu_s = 0.5 * interval.seconds);
    let messages = 3.0 * measured.intervals.last().unwrap().messages / 5.0;
    let cores = measured.cost_model().unwrap().processors(Load { connections: CONNECTIONS, messages, fan_out: 49.0 });
    assert!((cores.likely - 1.0).abs() < 0.05 && cores.high > 1.45, "{cores:?}");
}

#[test]
fn unmeasured_room_size_widens_the_range_and_adds_a_remark() {
    let measured = measured(49.0, CONNECTIONS);
    let (similar, other) =
        (plan(request(700.0), &measured).unwrap(), plan(PlanRequest { room: Some(1_000.0), ..request(700.0) }, &measured).unwrap());
    assert!(similar.required.processors.relative_margin() < 0.2, "{similar}");
    assert!(other.required.processors.relative_margin() > 0.5, "{other}");
    assert!(
        !similar.to_string().contains("measure rooms") && other.to_string().contains("measure rooms like yours with `hubbub-bench run")
    );
}

#[test]
fn runs_with_different_connection_counts_determine_memory_per_connection() {
    let (one, mut both) = (measured(49.0, CONNECTIONS), measured(49.0, CONNECTIONS));
    both.intervals.extend(measured(49.0, 4.0 * CONNECTIONS).intervals);
    let memory = |measured: &Measurements| {
        let load = Load { connections: 10_000.0, messages: 1.0, fan_out: 49.0 };
        measured.cost_model().unwrap().memory_bytes(load)
    };
    let (uncertain, certain) = (memory(&one), memory(&both));
    assert!(uncertain.low < 1e8 && uncertain.high > 2.4e8, "{uncertain:?}");
    assert!((certain.likely / memory_bytes(10_000.0) - 1.0).abs() < 0.02 && certain.relative_margin() < 0.02, "{certain:?}");
}

#[test]
fn idle_connections_cost_cpu_and_kernel_memory() {
    let mut measured = measured(49.0, CONNECTIONS);
    measured.intervals.iter_mut().for_each(|interval| interval.grown_bytes = 1.0);
    let mut request = PlanRequest { online_percent: 100.0, ..request(1.0) };
    request.bounds.processors_used = 1.0;
    let needs = |users| plan(PlanRequest { users, ..request }, &measured).unwrap().required;
    let (few, many) = (needs(1_000.0), needs(10_000_000.0));
    assert_eq!(few.nodes.likely, 3.0);
    assert!(many.nodes.likely > 10.0 && many.processors.likely > 2.0, "{many:?}");
}

#[test]
fn large_plans_name_the_limits_of_addresses_ports_and_cores() {
    let notes = |users, processors| {
        let mut request = PlanRequest { users, online_percent: 100.0, ..request(700.0) };
        request.bounds.machine.processors = processors;
        plan(request, &measured(49.0, CONNECTIONS)).unwrap().notes.join("\n")
    };
    let (small, large) = (notes(10_000.0, 2.0), notes(100_000_000.0, 8.0));
    for text in ["`edge.nodes` holds at most 64", "28,000 source ports", "from 2 to 8 cores"] {
        assert!(large.contains(text) && !small.contains(text), "{text}:\n{small}\n{large}");
    }
}

#[test]
fn storage_scales_with_message_count_and_text_size() {
    let mut measured = measured(49.0, CONNECTIONS);
    measured.stored = Some(StoreUsage { messages: 1_000_000, bytes: 300_000_000, text_bytes: 100.0 });
    let bytes = |text_bytes| plan(PlanRequest { text_bytes, ..request(700.0) }, &measured).unwrap().store_bytes.unwrap().likely;
    assert_eq!((bytes(None), bytes(Some(150.0))), (300.0 * 365e6, 350.0 * 365e6));
    measured.stored = Some(StoreUsage { messages: 5, bytes: 300_000_000, text_bytes: 100.0 });
    let few = plan(request(700.0), &measured).unwrap();
    assert!(few.store_bytes.is_none() && few.to_string().contains("the store has 5 messages"), "{few}");
}

#[test]
fn too_little_data_suggests_the_measurement_command() {
    let mut measured = measured(49.0, CONNECTIONS);
    measured.intervals.truncate(1);
    let refused = plan(request(700.0), &measured).unwrap_err().to_string();
    assert!(refused.contains("500 messages per node in 5 s, but it needs 1000 and 1 s") && refused.contains(MEASURE_COMMAND), "{refused}");
}

#[test]
fn numbers_are_rounded_and_grouped_by_thousands() {
    assert_eq!([0.0, 0.0451, 2.0, 12.34, 999.6, 1_234_567.0].map(number), ["0", "0.045", "2", "12.3", "1,000", "1,234,567"]);
}
