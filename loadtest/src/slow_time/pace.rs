//! Pure. Chooses the factor during the set-up.
//!
//! A low factor wastes no real time on waiting, and a high one wastes no CPU time on heartbeats and other periodic work. The set-up is
//! therefore fastest at the highest factor that keeps the machine busy, which also keeps a growing cluster from starving.

const IDLE_PERCENT: f64 = 75.0;
const BUSY_PERCENT: f64 = 92.0;
const RAISE: f64 = 1.5;
/// Small, because waits that have already begun end late by this ratio.
const LOWER: f64 = 1.15;

/// `busy_percent` is the use of all the machine's cores at `factor`.
pub(crate) fn next_factor(factor: f64, busy_percent: f64, min: f64, max: f64) -> f64 {
    let next = match busy_percent {
        BUSY_PERCENT.. => factor * RAISE,
        IDLE_PERCENT.. => factor,
        _ => factor / LOWER,
    };
    next.max(min).min(max)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The factor at which two cores end up, if periodic work takes `cores` in real time.
    fn settle(from: f64, cores: f64, min: f64) -> f64 {
        (0..30).fold(from, |factor, _| next_factor(factor, (cores / factor * 50.0).min(100.0), min, 8.0))
    }

    #[test]
    fn time_slows_only_as_far_as_the_machine_needs() {
        assert_eq!([settle(1.0, 0.5, 1.0), settle(8.0, 0.5, 1.0), settle(1.0, 0.5, 2.5), settle(1.0, 40.0, 1.0)], [1.0, 1.0, 2.5, 8.0]);
        for from in [1.0, 8.0] {
            let busy_percent = 5.0 / settle(from, 5.0, 1.0) * 50.0;
            assert!((IDLE_PERCENT..BUSY_PERCENT).contains(&busy_percent), "{busy_percent}");
        }
    }
}
