//! Pure. Gives each request that has no response the latency that it has reached so far. Without these samples, a node that stops
//! responding would improve its percentiles.

use super::user::Timing;
use crate::measure::{ActionKind, Tally};

/// Returns a tally for each phase, with the `requests` that it scheduled. They have latencies, but do not count as done. All times
/// are on the run clock.
pub(crate) fn latencies_by_phase(requests: impl Iterator<Item = (ActionKind, Timing)>, phase_ends_us: &[u64], now_us: u64) -> Vec<Tally> {
    let mut phases = vec![Tally::default(); phase_ends_us.len()];
    for (kind, Timing { intended_us, actual_us }) in requests {
        // The SDK's timers may still send markers after the last phase. Those are not part of the load.
        let Some(tally) = phases.get_mut(phase_ends_us.partition_point(|end_us| *end_us <= intended_us)) else { continue };
        let stats = tally.of_mut(kind);
        stats.from_intended.record(now_us.saturating_sub(intended_us));
        stats.from_actual.record(now_us.saturating_sub(actual_us));
    }
    phases
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_counts_in_the_phase_that_scheduled_it_with_the_time_that_it_has_waited() {
        let requests = [100, 500, 600, 1_000].map(|intended_us| (ActionKind::Post, Timing { intended_us, actual_us: intended_us + 50 }));
        let phases = latencies_by_phase(requests.into_iter(), &[500, 1_000], 1_100);
        let posts = phases.iter().map(|tally| tally.of(ActionKind::Post));
        let found: Vec<_> = posts.map(|it| (it.done, it.from_intended.count(), it.from_intended.max(), it.from_actual.max())).collect();
        assert_eq!(found, [(0, 1, 1_000, 950), (0, 2, 600, 550)]);
    }
}
