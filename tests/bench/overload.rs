//! The overload scenario, on an unoptimised node.

use clap::{Args, FromArgMatches};
use loadtest::peers::overload::{self, Options, Report};

fn run(arguments: &str) -> Report {
    let common = ["overload", "--server", env!("CARGO_BIN_EXE_hubbub"), "--nodes", "1"];
    let command = Options::augment_args(clap::Command::new("overload"));
    let matches = command.get_matches_from(common.into_iter().chain(arguments.split(' ')));
    overload::run(&Options::from_arg_matches(&matches).unwrap(), 1).unwrap()
}

#[test]
fn overloaded_node_keeps_delivering_and_loses_nothing() {
    let report = run("--sides default --connections 400 --seconds 1 --capacity 1500");
    let run = &report.runs[0];
    let phases = &run.overload.as_ref().unwrap().phases;
    assert_eq!((run.behind, phases.iter().map(|phase| phase.paged).sum::<u64>()), (0, 0), "{report}");
    let during_overload = phases.iter().filter(|phase| phase.multiple >= 1.0);
    assert!(during_overload.map(|phase| phase.live_deliveries_per_second).sum::<f64>() > 0.0, "{report}");
}

#[test]
fn fixed_rates_replace_the_search() {
    let report = run("--sides no-index --connections 20 --room-sizes 10 --step-seconds 1 --rates 20,40");
    let run = &report.runs[0];
    assert_eq!(run.fixed_steps.iter().map(|step| step.rate).collect::<Vec<_>>(), [20.0, 40.0]);
    assert!(run.capacity.is_none() && run.overload.is_none() && run.acknowledged > 0, "{report}");
}
