//! Deterministic simulation. The production cores, readers and projector face crashes at any step, late and lost responses, two owners at
//! once and power cuts. Then the faults stop and the system must converge. There is no real clock or runtime, and the seed is the only
//! source of randomness. `invariants/` holds the properties, and `bug_detection.rs` proves that violations are detected.
//!
//! `SIM_SEED=n` repeats one run exactly, and `SIM_SEEDS=n` runs `n` seeds.

mod bug_detection;
mod bugs;
mod checks;
mod client;
mod cluster;
mod faults;
mod invariants;
mod messages;
mod moves;
mod node;
mod oracle;
mod projector;
pub mod rng;
mod room;
mod simulation;
mod slot;
mod store_net;
mod subscriber;
mod tasks;

use std::any::Any;
use std::fmt::Debug;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use invariants::Violation;
use simulation::Summary;

const SEEDS: u64 = 50;
/// The name under which a failed assertion in production code is reported.
const ASSERTION: &str = "assert";
const REPLAY_COMMAND: &str = "cargo test --workspace --test actors invariants_hold_for_every_seed";

fn env_number(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().unwrap_or_else(|_| panic!("{name} is a number, not {text:?}")))
}

fn panic_to_violation(panic: &(dyn Any + Send)) -> Violation {
    let message = panic.downcast_ref::<String>().cloned().or(panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
    Violation { invariant: ASSERTION, details: message.unwrap_or_default() }
}
/// Reports a failed assertion in production code as a violation.
pub fn catch_panics<S>(run: impl FnOnce() -> Result<S, Violation>) -> Result<S, Violation> {
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| Err(panic_to_violation(panic.as_ref())))
}

pub fn run(seed: u64, bug: Option<bugs::Bug>) -> Result<Summary, Violation> {
    catch_panics(|| simulation::run(seed, bug))
}

/// The seeds selected by `SIM_SEED` or `SIM_SEEDS`, or by default the first `count`.
pub fn seeds(count: u64) -> Range<u64> {
    match env_number("SIM_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..env_number("SIM_SEEDS").unwrap_or(count),
    }
}

#[test]
fn invariants_hold_for_every_seed() {
    let seeds = seeds(SEEDS);
    let (mut total, runs) = (Summary::default(), seeds.end - seeds.start);
    for seed in seeds {
        let summary =
            run(seed, None).unwrap_or_else(|violation| panic!("seed {seed}: {violation}\nagain: SIM_SEED={seed} {REPLAY_COMMAND}"));
        total.events += summary.events;
        total.acks += summary.acks;
        total.crashes += summary.crashes;
        total.power_cuts += summary.power_cuts;
        total.takeovers += summary.takeovers;
        total.unknown += summary.unknown;
    }
    println!("{runs} seeds: {total:?}");
    let rarest_fault = total.crashes.min(total.takeovers).min(total.unknown).min(total.power_cuts);
    assert!(runs < SEEDS || (total.acks as u64 > 50 * runs && rarest_fault > runs), "too few events or faults: {total:?}");
}

#[test]
fn same_seed_gives_the_same_run() {
    assert_repeatable(run);
}

pub fn assert_repeatable<S: PartialEq + Debug>(run: impl Fn(u64, Option<bugs::Bug>) -> Result<S, Violation>) {
    for seed in [3, 4] {
        assert_eq!(run(seed, None), run(seed, None));
    }
}
