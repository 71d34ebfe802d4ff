//! Pure. Block bootstrap (Künsch, "The Jackknife and the Bootstrap for General Stationary Observations", 1989; percentile intervals: Efron
//! and Tibshirani, "An Introduction to the Bootstrap", 13.3). Latencies within a second are correlated, because they share stalls, but
//! slices are nearly independent. Resampling uses a fixed seed.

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

/// Returns the 95 % interval of the change in `statistic` between two sides, or `None` if there is too little data. A side has runs, and
/// a run has slices.
pub fn change<T>([first, second]: &[Vec<Vec<T>>; 2], statistic: impl Fn(&[&T]) -> Option<f64>) -> Option<Interval> {
    if first.is_empty() || second.is_empty() || first.iter().chain(second).any(|slices| slices.len() < SLICES_MIN) {
        return None;
    }
    let mut random = Random::of(0, 0);
    let mut changes = Vec::with_capacity(RESAMPLES);
    for _ in 0..RESAMPLES {
        let [from, to] = [first, second].map(|runs| statistic(&resample(runs, &mut random)));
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

/// Resamples the runs and then each run's slices, with replacement.
fn resample<'a, T>(runs: &'a [Vec<T>], random: &mut Random) -> Vec<&'a T> {
    let mut random_index = |count: usize| ((random.unit() * count as f64) as usize).min(count - 1);
    let mut drawn = Vec::new();
    for _ in runs {
        let slices = &runs[random_index(runs.len())];
        drawn.extend((0..slices.len()).map(|_| &slices[random_index(slices.len())]));
    }
    drawn
}
