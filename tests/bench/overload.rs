//! The overload scenario, at a rate that an unoptimised node cannot sustain.

use loadtest::peers::overload::{self, Options};

#[test]
fn overloaded_node_keeps_delivering_and_loses_nothing() {
    let server = env!("CARGO_BIN_EXE_hubbub").into();
    let options = Options { server, nodes: vec![1], peer: None, rooms: 200, seconds: 1.0, capacity: Some(1_500.0), set: Vec::new() };
    let report = overload::run(&options, 1).unwrap();
    let run = &report.runs[0];
    assert_eq!((run.behind, run.phases.iter().map(|phase| phase.paged).sum::<u64>()), (0, 0), "{report}");
    let during_overload = run.phases.iter().filter(|phase| phase.multiple >= 1.0);
    assert!(during_overload.map(|phase| phase.live_deliveries_per_second).sum::<f64>() > 0.0, "{report}");
}
