//! Pure. One side's slices, laid out for fast repeated resampling.

use super::{Action, RunReport};
use crate::measure::Latencies;
use crate::report::Slice;

/// A set of runs whose slices can be resampled.
pub trait Sample {
    /// Returns the number of slices in each run.
    fn slices(&self) -> Vec<usize>;
}

/// One action in one slice. `latencies` holds pairs of an index into `ActionSamples::values` and a count.
struct ActionSlice {
    seconds: f64,
    count: f64,
    latencies: Vec<(u32, u64)>,
}

pub struct ActionSamples {
    runs: Vec<Vec<ActionSlice>>,
    /// All distinct latencies in the side's slices, ascending, in microseconds.
    values: Vec<u64>,
}

impl ActionSamples {
    pub fn of(name: &str, runs: &[RunReport]) -> Self {
        let read = |slice: &Slice| {
            let sliced = slice.actions.get(name)?;
            let latencies = Latencies::from_hdr(&sliced.hdr)?.steps().collect::<Vec<_>>();
            Some((slice.to_s - slice.from_s, sliced.count as f64, latencies))
        };
        // A slice without this action counts as an empty slice.
        let read = |slice: &Slice| read(slice).unwrap_or((slice.to_s - slice.from_s, 0.0, Vec::new()));
        let decoded: Vec<Vec<_>> = runs.iter().map(|run| run.slices.iter().map(read).collect()).collect();
        let mut values: Vec<u64> = decoded.iter().flatten().flat_map(|(_, _, latencies)| latencies.iter().map(|(us, _)| *us)).collect();
        values.sort_unstable();
        values.dedup();
        let index_of = |value: u64| values.partition_point(|candidate| *candidate < value) as u32;
        let to_action_slice = |(seconds, count, latencies): (f64, f64, Vec<(u64, u64)>)| {
            let latencies = latencies.into_iter().map(|(value, count)| (index_of(value), count)).collect();
            ActionSlice { seconds, count, latencies }
        };
        let runs = decoded.into_iter().map(|run| run.into_iter().map(to_action_slice).collect()).collect();
        Self { runs, values }
    }

    pub fn rate(&self, drawn: &[(usize, usize)]) -> Option<f64> {
        let slices = drawn.iter().map(|(run, slice)| &self.runs[*run][*slice]);
        let (count, seconds) = slices.fold((0.0, 0.0), |(count, seconds), slice| (count + slice.count, seconds + slice.seconds));
        (seconds > 0.0).then(|| count / seconds)
    }

    /// Returns the quantile in milliseconds.
    pub fn quantile(&self, drawn: &[(usize, usize)], quantile: f64) -> Option<f64> {
        let mut counts = vec![0u64; self.values.len()];
        for (run, slice) in drawn {
            self.runs[*run][*slice].latencies.iter().for_each(|(index, count)| counts[*index as usize] += count);
        }
        let total: u64 = counts.iter().sum();
        let rank = (quantile * total as f64).ceil().max(1.0) as u64;
        let mut cumulative = 0;
        let index = counts.iter().position(|count| {
            cumulative += count;
            cumulative >= rank
        })?;
        Some(self.values[index] as f64 / 1000.0)
    }
}

impl Sample for ActionSamples {
    fn slices(&self) -> Vec<usize> {
        self.runs.iter().map(Vec::len).collect()
    }
}

/// The nodes' CPU time and the number of deliveries, by run and slice.
pub struct CpuSamples(Vec<Vec<(f64, f64)>>);

impl CpuSamples {
    pub fn of(runs: &[RunReport]) -> Self {
        let cost_of = |run: &RunReport, slice: &Slice| {
            // A sample covers the second that ends at `at_s`.
            let samples = run.timeline.iter().filter(|moment| moment.at_s > slice.from_s && moment.at_s <= slice.to_s);
            let cpu_us = samples.flat_map(|moment| &moment.nodes).map(|node| node.cpu_percent * 10_000.0).sum();
            let deliveries = ["deliver", "replay"].iter().filter_map(|name| slice.actions.get(*name)).map(|it| it.count as f64).sum();
            (cpu_us, deliveries)
        };
        Self(runs.iter().map(|run| run.slices.iter().map(|slice| cost_of(run, slice)).collect()).collect())
    }

    pub fn cpu_per_delivery(&self, drawn: &[(usize, usize)]) -> Option<f64> {
        let slices = drawn.iter().map(|(run, slice)| self.0[*run][*slice]);
        let (cpu_us, deliveries) = slices.fold((0.0, 0.0), |(a, b), (cpu_us, deliveries)| (a + cpu_us, b + deliveries));
        (deliveries > 0.0).then(|| cpu_us / deliveries)
    }
}

impl Sample for CpuSamples {
    fn slices(&self) -> Vec<usize> {
        self.0.iter().map(Vec::len).collect()
    }
}

/// Returns a latency quantile over whole runs, in milliseconds.
pub fn quantile_of<'a>(actions: impl Iterator<Item = &'a Action>, quantile: f64) -> Option<f64> {
    let mut merged = Latencies::default();
    for action in actions {
        merged.merge(&Latencies::from_hdr(&action.from_intended.as_ref()?.hdr)?);
    }
    (!merged.is_empty()).then(|| merged.at(quantile) as f64 / 1000.0)
}
