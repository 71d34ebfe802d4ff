//! Pure. The counts and results of the overload scenario.

use std::fmt;

use serde::Serialize;

use crate::counting::Counts;
use crate::report::HeadlineMetric;
use crate::report::file::Benchmark;
use crate::report::table::Table;

pub(crate) const SLICE_US: u64 = 250_000;
/// A rate is sustained if nothing is refused and 99% of the posts are acknowledged within this time.
const SUSTAINED_P99_US: u64 = 250_000;
/// Latency is normal up to twice that of the first phase, or this.
const NORMAL_P99_MIN_MS: f64 = 50.0;
/// The server has recovered at the start of this many normal slices in a row.
const RECOVERED_SLICES: usize = 4;

impl Counts {
    pub(super) fn is_sustained(&self) -> bool {
        self.is_undisturbed() && self.accepted * 10 >= self.offered * 8 && self.waits.at(0.99) <= SUSTAINED_P99_US
    }

    fn is_undisturbed(&self) -> bool {
        self.refused + self.given_up + self.behind == 0 && self.live > 0
    }
}

#[derive(Debug, Serialize)]
pub struct Phase {
    pub multiple: f64,
    pub offered_per_second: f64,
    pub accepted_per_second: f64,
    pub refused_per_second: f64,
    pub given_up_per_second: f64,
    pub live_deliveries_per_second: f64,
    pub paged: u64,
    pub behind: u64,
    pub delivery_p50_ms: f64,
    pub delivery_p99_ms: f64,
    pub wait_p99_ms: f64,
    pub resident_bytes: u64,
}

impl Phase {
    pub(super) fn new(multiple: f64, seconds: f64, counts: &Counts, resident_bytes: u64) -> Self {
        let rate = |count: u64| count as f64 / seconds;
        Self {
            multiple,
            offered_per_second: rate(counts.offered),
            accepted_per_second: rate(counts.accepted),
            refused_per_second: rate(counts.refused),
            given_up_per_second: rate(counts.given_up),
            live_deliveries_per_second: rate(counts.live),
            paged: counts.paged,
            behind: counts.behind,
            delivery_p50_ms: counts.deliveries.ms(0.5),
            delivery_p99_ms: counts.deliveries.ms(0.99),
            wait_p99_ms: counts.waits.ms(0.99),
            resident_bytes,
        }
    }
}

/// The time from the drop in load until service is as in the `first` phase. `None` if it never is.
pub(crate) fn recovery_s(first: &Phase, slices: &[Counts]) -> Option<f64> {
    let limit_ms = NORMAL_P99_MIN_MS.max(2.0 * first.delivery_p99_ms.max(first.wait_p99_ms));
    let is_normal = |slice: &Counts| slice.is_undisturbed() && slice.deliveries.ms(0.99).max(slice.waits.ms(0.99)) <= limit_ms;
    let start = slices.windows(RECOVERED_SLICES).position(|window| window.iter().all(is_normal))?;
    Some(start as f64 * SLICE_US as f64 / 1e6)
}

#[derive(Debug, Serialize)]
pub struct Run {
    pub server: String,
    /// Posts per second.
    pub capacity: f64,
    pub phases: Vec<Phase>,
    pub recovery_s: Option<f64>,
    pub behind: u64,
    /// Each reached both members once and in order.
    pub acknowledged: u64,
}

#[derive(Debug, Serialize)]
pub struct Report {
    pub rooms: usize,
    pub runs: Vec<Run>,
}

impl Report {
    /// How often a client was told to catch up from history, although it read promptly.
    pub fn behind(&self) -> u64 {
        self.runs.iter().map(|run| run.behind).sum()
    }
}

impl Benchmark for Report {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let mut metrics = Vec::new();
        for Run { server, phases, recovery_s, .. } in &self.runs {
            for phase in phases.iter().filter(|phase| phase.multiple >= 1.0) {
                let name = |what: &str| format!("{server}: {what} at {}×", phase.multiple);
                metrics.push(HeadlineMetric::gain(name("live deliveries"), phase.live_deliveries_per_second, "/s"));
                metrics.push(HeadlineMetric::cost(name("p99"), phase.delivery_p99_ms, "ms"));
            }
            metrics.extend(recovery_s.map(|seconds| HeadlineMetric::cost(format!("{server}: recovery"), seconds, "s")));
        }
        metrics
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for run in &self.runs {
            let table = Table::of(&run.phases)
                .value("load", |it| format!("{}×", it.multiple))
                .number("offered/s", |it| it.offered_per_second)
                .number("accepted/s", |it| it.accepted_per_second)
                .number("refused/s", |it| it.refused_per_second)
                .number("given up/s", |it| it.given_up_per_second)
                .number("deliveries/s", |it| it.live_deliveries_per_second)
                .number("p50 ms", |it| it.delivery_p50_ms)
                .number("p99 ms", |it| it.delivery_p99_ms)
                .number("with retries", |it| it.wait_p99_ms)
                .value("memory MB", |it| it.resident_bytes / 1_000_000);
            write!(f, "\n{}: {} rooms of 2, capacity {:.0} posts/s\n{table}", run.server, self.rooms, run.capacity)?;
            match run.recovery_s {
                Some(seconds) => writeln!(f, "Latency was normal {seconds} s after the load dropped.")?,
                None => writeln!(f, "Latency did not return to normal within the last phase.")?,
            }
            writeln!(f, "All {} acknowledged posts arrived once and in order. `behind` notices: {}.", run.acknowledged, run.behind)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slice(latency_ms: u64, refused: u64) -> Counts {
        let mut counts = Counts { refused, live: 1, ..Counts::default() };
        counts.deliveries.record(latency_ms * 1_000);
        counts
    }

    #[test]
    fn recovery_needs_a_second_without_refusals_or_high_latency() {
        let first = Phase::new(0.5, 1.0, &slice(40, 0), 0);
        let slices = [(5, 9), (5, 0), (90, 0), (70, 0), (5, 0), (5, 0), (5, 0), (400, 0)].map(|(ms, refused)| slice(ms, refused));
        assert_eq!((recovery_s(&first, &slices), recovery_s(&first, &slices[..6])), (Some(0.75), None));
    }
}
