//! Pure. Finds the highest rate that holds, in few attempts: it moves in growing strides until the outcome changes, and then bisects.

use anyhow::Result;

/// The search gives up below this many posts per second.
const RATE_MIN: f64 = 10.0;
pub(super) const RATE_MAX: f64 = 1_000_000.0;
/// A stride is at most this factor, because a server needs long to recover from a rate far above its capacity.
const STRIDE_MAX: f64 = 2.0;

/// Returns a rate that held and is within the factor `resolution` of one that failed, or `None` if no rate held.
pub(super) fn highest(start: f64, resolution: f64, mut holds: impl FnMut(f64) -> Result<bool>) -> Result<Option<f64>> {
    let mut held = None;
    let mut failed = None;
    let mut rate = start;
    let mut stride = resolution;
    while (RATE_MIN..=RATE_MAX).contains(&rate) {
        if holds(rate)? {
            held = Some(rate);
        } else {
            failed = Some(rate);
        }
        rate = match (held, failed) {
            // The margin absorbs rounding errors.
            (Some(low), Some(high)) if high / low <= resolution * 1.001 => break,
            (Some(low), Some(high)) => f64::sqrt(low * high),
            (Some(_), None) => rate * stride,
            (None, _) => rate / stride,
        };
        stride = STRIDE_MAX.min(stride * stride);
    }
    Ok(held)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the result and the number of attempts.
    fn search(start: f64, capacity: f64) -> (Option<f64>, usize) {
        let mut attempts = 0;
        let found = highest(start, 1.1, |rate| {
            attempts += 1;
            Ok(rate <= capacity)
        });
        (found.unwrap(), attempts)
    }

    #[test]
    fn the_result_is_within_the_resolution_from_any_start() {
        for start in [100.0, 19_000.0, 21_000.0, 500_000.0] {
            let (found, attempts) = search(start, 20_000.0);
            assert!((18_100.0..=20_000.0).contains(&found.unwrap()) && attempts <= 15, "{start}: {found:?} after {attempts}");
        }
    }

    #[test]
    fn a_good_start_needs_two_attempts() {
        assert_eq!(search(19_000.0, 20_000.0), (Some(19_000.0), 2));
    }

    #[test]
    fn a_server_that_sustains_nothing_has_no_capacity() {
        assert_eq!(search(1_000.0, 0.0).0, None);
    }
}
