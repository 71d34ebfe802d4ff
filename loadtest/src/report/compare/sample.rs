//! Pure. The values of each slice of a run, laid out for fast repeated resampling.

use super::RunReport;
use super::bootstrap::{self, Interval};
use crate::measure::Latencies;
use crate::report::{Slice, Usage};

/// The slices of each run of one side.
type Runs<T> = Vec<Vec<T>>;

fn by_slice<T>(runs: &[RunReport], value: impl Fn(&RunReport, &Slice) -> T) -> Runs<T> {
    runs.iter().map(|run| run.slices.iter().map(|slice| value(run, slice)).collect()).collect()
}

fn count(slice: &Slice, action: &str) -> f64 {
    slice.actions.get(action).map_or(0.0, |it| it.count as f64)
}

/// The change in a ratio of two sums. `terms` returns a slice's part of the numerator and of the denominator.
fn ratio_change(sides: [&[RunReport]; 2], terms: impl Fn(&RunReport, &Slice) -> (f64, f64)) -> Option<Interval> {
    bootstrap::change(&sides.map(|runs| by_slice(runs, &terms)), |drawn| {
        let denominator: f64 = drawn.iter().map(|slice| slice.1).sum();
        (denominator > 0.0).then(|| drawn.iter().map(|slice| slice.0).sum::<f64>() / denominator)
    })
}

pub(crate) fn rate_change(sides: [&[RunReport]; 2], action: &str) -> Option<Interval> {
    ratio_change(sides, |_, slice| (count(slice, action), slice.to_s - slice.from_s))
}

/// The change in the nodes' CPU time per delivery.
pub(crate) fn cpu_change(sides: [&[RunReport]; 2]) -> Option<Interval> {
    ratio_change(sides, |run, slice| {
        // A sample covers the second that ends at `at_s`.
        let samples = run.timeline.iter().filter(|moment| moment.at_s > slice.from_s && moment.at_s <= slice.to_s);
        let usage = Usage::of(samples);
        (usage.cpu_s, usage.deliveries as f64)
    })
}

pub(crate) fn quantile_change(sides: [&[RunReport]; 2], action: &str, quantile: f64) -> Option<Interval> {
    // A slice without this action counts as an empty slice.
    let latencies = |slice: &Slice| slice.actions.get(action).and_then(|it| Latencies::from_hdr(&it.hdr)).unwrap_or_default();
    let mut buckets: [Runs<Vec<(u64, u64)>>; 2] = sides.map(|runs| by_slice(runs, |_, slice| latencies(slice).steps().collect()));
    let mut values: Vec<u64> = buckets.iter().flatten().flatten().flatten().map(|(us, _)| *us).collect();
    values.sort_unstable();
    values.dedup();
    // Each latency becomes its index in `values`, so that a resample only adds up counts.
    for (us, _) in buckets.iter_mut().flatten().flatten().flatten() {
        *us = values.partition_point(|value| *value < *us) as u64;
    }
    bootstrap::change(&buckets, |drawn| {
        let mut counts = vec![0u64; values.len()];
        drawn.iter().copied().flatten().for_each(|(index, count)| counts[*index as usize] += count);
        let rank = (quantile * counts.iter().sum::<u64>() as f64).ceil().max(1.0) as u64;
        let mut cumulative = 0;
        let index = counts.iter().position(|count| {
            cumulative += count;
            cumulative >= rank
        })?;
        Some(values[index] as f64)
    })
}
