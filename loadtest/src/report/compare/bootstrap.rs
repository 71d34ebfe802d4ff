//! Pure. Block bootstrap (Künsch, "The Jackknife and the Bootstrap for General Stationary Observations", 1989; percentile intervals: Efron
//! and Tibshirani, "An Introduction to the Bootstrap", 13.3). Latencies within a second are correlated, because they share stalls, but
//! slices are nearly independent. Resampling uses a fixed seed.

use super::sample::Sample;
use crate::measure::Samples;
use crate::plan::Random;

const RESAMPLES: usize = 1_000;
/// The minimum number of slices in each run.
const SLICES_MIN: usize = 5;

/// A confidence interval for a change, in percent of the first side's value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Interval {
    pub low: f64,
    pub high: f64,
}

/// Returns the 95 % interval of the change in `statistic` between the sides, or `None` if there is too little data.
pub fn change<S: Sample>(first: &S, second: &S, statistic: impl Fn(&S, &[(usize, usize)]) -> Option<f64>) -> Option<Interval> {
    let (a, b) = (first.slices(), second.slices());
    if a.is_empty() || b.is_empty() || a.iter().chain(&b).any(|slices| *slices < SLICES_MIN) {
        return None;
    }
    let mut random = Random::of(0, 0);
    let mut changes = Vec::with_capacity(RESAMPLES);
    for _ in 0..RESAMPLES {
        let (from, to) = (statistic(first, &resample(&a, &mut random)), statistic(second, &resample(&b, &mut random)));
        // Resamples without a value are skipped.
        if let (Some(from), Some(to)) = (from, to)
            && from > 0.0
        {
            changes.push((to / from - 1.0) * 100.0);
        }
    }
    if changes.len() < RESAMPLES / 2 {
        return None;
    }
    let changes = Samples::from_iter(changes);
    Some(Interval { low: changes.at(0.025), high: changes.at(0.975) })
}

/// Resamples the runs and then each run's slices, with replacement. Returns (run, slice) pairs.
fn resample(slices: &[usize], random: &mut Random) -> Vec<(usize, usize)> {
    let mut random_index = |count: usize| ((random.unit() * count as f64) as usize).min(count - 1);
    let mut drawn = Vec::new();
    for _ in slices {
        let run = random_index(slices.len());
        drawn.extend((0..slices[run]).map(|_| (run, random_index(slices[run]))));
    }
    drawn
}
