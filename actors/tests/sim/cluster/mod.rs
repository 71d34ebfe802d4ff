//! The cluster simulation: several nodes run the production decision logic over breaking links and a control plane that can be partitioned.
//! `docs/contribute/internals/testing.md` explains how to run it.

mod bug_detection;
mod clients;
mod control_plane;
mod faults;
mod link;
mod node;
mod simulation;
mod steps;

use crate::sim::bugs::Bug;
use crate::sim::invariants::Violation;

const SEEDS: u64 = 50;
const REPLAY_COMMAND: &str = "cargo test --workspace --test actors cluster_invariants_hold_for_every_seed";

/// A run's statistics, which show that it was not trivial and is repeatable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    pub trace: u64,
    pub events: u64,
    pub acks: u64,
    pub crashes: u64,
    pub pauses: u64,
    pub partitions: u64,
    pub broken_links: u64,
    pub downs: u64,
    pub moves: u64,
    pub takeovers: u64,
    pub joins: u64,
    pub leaves: u64,
    pub unknown: u64,
}

impl Summary {
    fn add(&mut self, other: &Self) {
        self.events += other.events;
        self.acks += other.acks;
        self.crashes += other.crashes;
        self.pauses += other.pauses;
        self.partitions += other.partitions;
        self.broken_links += other.broken_links;
        self.downs += other.downs;
        self.moves += other.moves;
        self.takeovers += other.takeovers;
        self.joins += other.joins;
        self.leaves += other.leaves;
        self.unknown += other.unknown;
    }
    fn rarest(&self) -> u64 {
        let faults = [self.crashes, self.pauses, self.partitions, self.broken_links, self.downs, self.moves, self.takeovers, self.unknown];
        faults.into_iter().chain([self.joins, self.leaves]).min().unwrap_or(0)
    }
}

pub fn run(seed: u64, bug: Option<Bug>) -> Result<Summary, Violation> {
    crate::sim::catch_panics(|| simulation::run(seed, bug))
}

#[test]
fn cluster_invariants_hold_for_every_seed() {
    let seeds = crate::sim::seeds(SEEDS);
    let (mut total, runs) = (Summary::default(), seeds.end - seeds.start);
    for seed in seeds {
        match run(seed, None) {
            Ok(summary) => total.add(&summary),
            Err(violation) => panic!("seed {seed}: {violation}\nagain: SIM_SEED={seed} {REPLAY_COMMAND}"),
        }
    }
    println!("{runs} seeds: {total:?}");
    assert!(runs < SEEDS || (total.acks > 50 * runs && total.rarest() > runs / 10), "too few events or faults: {total:?}");
}

#[test]
fn same_seed_gives_the_same_cluster_run() {
    crate::sim::assert_repeatable(run);
}
