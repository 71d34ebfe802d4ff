//! Offers multiples of a server's capacity and then drops the load again, to show its goodput and its recovery.

use std::fmt;

use anyhow::Result;
use serde::Serialize;

use super::generator::SLICE_US;
use super::servers::Target;
use crate::counting::Counts;
use crate::report::table::Table;

const MULTIPLES: [f64; 5] = [0.5, 1.0, 2.0, 4.0, 0.5];
/// Latency is normal up to twice that of the first phase, or this.
const NORMAL_P99_MIN_MS: f64 = 50.0;
/// The server has recovered at the start of this many normal slices in a row.
const RECOVERED_SLICES: usize = 4;

#[derive(Debug, Serialize)]
pub struct Overload {
    pub phases: Vec<Phase>,
    pub recovery_s: Option<f64>,
}

/// Each phase lasts `seconds`, and starts with the backlog of the previous one.
pub(super) fn run(target: &mut Target, capacity: f64, seconds: f64) -> Result<Overload> {
    let mut phases = Vec::new();
    let mut slices = Vec::new();
    for multiple in MULTIPLES {
        eprintln!("{}: offering {multiple} × {capacity:.0} posts/s", target.name);
        slices = target.generator.offer(multiple * capacity, seconds, |_| false)?;
        phases.push(Phase::new(multiple, seconds, &Counts::sum(&slices), target.resident_bytes()));
    }
    target.generator.finish()?;
    let recovery_s = recovery_s(&phases[0], &slices);
    Ok(Overload { phases, recovery_s })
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
    fn new(multiple: f64, seconds: f64, counts: &Counts, resident_bytes: u64) -> Self {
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
fn recovery_s(first: &Phase, slices: &[Counts]) -> Option<f64> {
    let limit_ms = NORMAL_P99_MIN_MS.max(2.0 * first.delivery_p99_ms.max(first.wait_p99_ms));
    let is_normal = |slice: &Counts| {
        slice.refused + slice.given_up + slice.behind == 0
            && slice.live > 0
            && slice.deliveries.ms(0.99).max(slice.waits.ms(0.99)) <= limit_ms
    };
    let start = slices.windows(RECOVERED_SLICES).position(|window| window.iter().all(is_normal))?;
    Some(start as f64 * SLICE_US as f64 / 1e6)
}

impl fmt::Display for Overload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let table = Table::of(&self.phases)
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
        write!(f, "{table}")?;
        match self.recovery_s {
            Some(seconds) => writeln!(f, "Latency was normal {seconds} s after the load dropped."),
            None => writeln!(f, "Latency did not return to normal within the last phase."),
        }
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
