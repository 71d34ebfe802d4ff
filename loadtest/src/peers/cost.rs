//! CPU cost per operation (a delivery or a connection), measured in paired rounds.
//!
//! In a round each server is loaded once, but both are charged for the whole round. Work that a server defers until after its
//! load, such as flushing or garbage collection, therefore counts, and so does its idle CPU time.

use std::fmt;

use anyhow::{Context, Error};
use serde::Serialize;

use super::Testbed;
use super::usage::Snapshot;
use crate::measure::Samples;
use crate::report::table::number;

/// One value for Hubbub and one for the peer.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Both<T> {
    pub ours: T,
    pub theirs: T,
}

impl<T> From<[T; 2]> for Both<T> {
    fn from([ours, theirs]: [T; 2]) -> Self {
        Self { ours, theirs }
    }
}

impl<T> Both<T> {
    pub fn map<U>(&self, convert: impl Fn(&T) -> U) -> Both<U> {
        Both { ours: convert(&self.ours), theirs: convert(&self.theirs) }
    }
}

impl fmt::Display for Both<f64> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} | {}", number(self.ours), number(self.theirs))
    }
}

/// What one server did and used in one round, or in several.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Cost {
    pub operations: u64,
    pub cpu_us: u64,
    /// The part of `cpu_us` that was used while the other server was loaded.
    pub background_cpu_us: u64,
    pub context_switches: u64,
}

impl Cost {
    pub(crate) fn cpu_us_per_operation(&self) -> f64 {
        self.cpu_us as f64 / self.operations.max(1) as f64
    }

    fn plus(self, other: Self) -> Self {
        Self {
            operations: self.operations + other.operations,
            cpu_us: self.cpu_us + other.cpu_us,
            background_cpu_us: self.background_cpu_us + other.background_cpu_us,
            context_switches: self.context_switches + other.context_switches,
        }
    }
}

/// Loads Hubbub (index 0) and then the peer (index 1). `load` returns the number of operations that it completed.
pub fn round(testbeds: &mut [Testbed; 2], mut load: impl FnMut(usize, &mut Testbed) -> Result<u64, Error>) -> Result<Both<Cost>, Error> {
    let snapshots = |testbeds: &[Testbed; 2]| anyhow::Ok([Snapshot::take(&testbeds[0].server)?, Snapshot::take(&testbeds[1].server)?]);
    let mut costs = [Cost::default(); 2];
    let mut before = snapshots(testbeds)?;
    for (loaded, name) in ["hubbub", "the peer"].into_iter().enumerate() {
        costs[loaded].operations = load(loaded, &mut testbeds[loaded]).context(name)?;
        let after = snapshots(testbeds)?;
        for (side, cost) in costs.iter_mut().enumerate() {
            let usage = after[side].since(&before[side]);
            cost.cpu_us += usage.cpu_us;
            cost.context_switches += usage.context_switches;
            if side != loaded {
                cost.background_cpu_us = usage.cpu_us;
            }
        }
        before = after;
    }
    Ok(costs.into())
}

/// The summary of several rounds. Ratios are Hubbub's CPU time per operation divided by the peer's.
#[derive(Debug, Serialize)]
pub struct Comparison {
    /// Over all rounds. Unlike the median, it includes work that falls into only a few of them.
    pub ratio: f64,
    pub ratio_median: f64,
    pub ratio_min: f64,
    pub ratio_max: f64,
    /// Per operation, over all rounds.
    pub cpu_us: Both<f64>,
    pub total: Both<Cost>,
    pub rounds: Vec<Both<Cost>>,
}

impl Comparison {
    pub fn new(rounds: Vec<Both<Cost>>) -> Self {
        let ratio = |both: &Both<Cost>| both.ours.cpu_us_per_operation() / both.theirs.cpu_us_per_operation().max(f64::MIN_POSITIVE);
        let sum = |side: fn(&Both<Cost>) -> Cost| rounds.iter().map(side).fold(Cost::default(), Cost::plus);
        let total = Both { ours: sum(|round| round.ours), theirs: sum(|round| round.theirs) };
        let ratios: Samples = rounds.iter().map(ratio).collect();
        Self {
            ratio: ratio(&total),
            ratio_median: ratios.median(),
            ratio_min: ratios.at(0.0),
            ratio_max: ratios.at(1.0),
            cpu_us: total.map(Cost::cpu_us_per_operation),
            total,
            rounds,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expensive_round_shows_in_the_overall_ratio_but_not_in_the_median() {
        let round = |cpu_us: [u64; 2]| cpu_us.map(|cpu_us| Cost { operations: 10, cpu_us, ..Cost::default() }).into();
        let comparison = Comparison::new(vec![round([100, 100]), round([450, 100]), round([50, 100])]);
        assert_eq!((comparison.ratio, comparison.ratio_median, comparison.ratio_min, comparison.ratio_max), (2.0, 1.0, 0.5, 4.5));
        assert_eq!(comparison.cpu_us, Both { ours: 20.0, theirs: 10.0 });
    }
}
