//! Pure. Maps cumulative load to run time. Users act at a steady rate in units of load, and the curve gives the time at which a given
//! amount of load has accumulated. Ramps are exact rather than stepped.

use crate::scenario::Phase;

/// One phase: starting at `from_us`, the load changes linearly from `load` to `load_to`.
#[derive(Clone, Copy, Debug)]
struct Segment {
    from_us: f64,
    duration_us: f64,
    load: f64,
    load_to: f64,
    /// Cumulative load before this segment, in microseconds at load 1.
    load_before: f64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LoadCurve(Vec<Segment>);

impl LoadCurve {
    pub fn of(phases: &[Phase]) -> Self {
        let mut from_us = 0.0;
        let mut load_before = 0.0;
        let segments = phases.iter().map(|phase| {
            let duration_us = phase.duration.us() as f64;
            let load = phase.load;
            let load_to = phase.load_to.unwrap_or(load);
            let segment = Segment { from_us, duration_us, load, load_to, load_before };
            from_us += duration_us;
            load_before += duration_us * (load + load_to) / 2.0;
            segment
        });
        Self(segments.collect())
    }

    /// Returns the load at `at_us`, which is 0 after the last phase.
    pub fn load_at(&self, at_us: f64) -> f64 {
        let segment = self.0.iter().find(|segment| at_us >= segment.from_us && at_us < segment.from_us + segment.duration_us);
        segment.map_or(0.0, |segment| segment.load + (segment.load_to - segment.load) * (at_us - segment.from_us) / segment.duration_us)
    }

    /// Returns the time at which the cumulative load reaches `load_us`, or `None` if that is after the last phase.
    pub fn time_at(&self, load_us: f64) -> Option<u64> {
        let segment = self.0.iter().rev().find(|segment| segment.load_before <= load_us)?;
        let offset_us = segment.offset_at(load_us - segment.load_before)?;
        Some((segment.from_us + offset_us) as u64)
    }
}

impl Segment {
    /// Solves load·t + (load_to − load)·t²/(2·duration) = `load_us` for t, the offset into the segment.
    fn offset_at(&self, load_us: f64) -> Option<f64> {
        let slope = (self.load_to - self.load) / self.duration_us;
        let discriminant = self.load * self.load + 2.0 * slope * load_us;
        // This form of the quadratic formula also holds for a slope of zero.
        let denominator = self.load + discriminant.max(0.0).sqrt();
        let offset_us = if load_us <= 0.0 { 0.0 } else { 2.0 * load_us / denominator };
        (discriminant >= 0.0 && offset_us < self.duration_us).then_some(offset_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Span;

    fn phase(duration_s: u64, load: f64, load_to: Option<f64>) -> Phase {
        Phase {
            name: String::new(),
            duration: Span::from_us(duration_s * 1_000_000),
            load,
            load_to,
            measured: true,
            users: None,
            users_to: None,
            viewers: None,
            viewers_to: None,
        }
    }

    /// Counts the actions in each second, given one action per millisecond at load 1.
    fn seconds(phases: &[Phase]) -> Vec<usize> {
        let curve = LoadCurve::of(phases);
        let mut seconds = vec![0; phases.iter().map(|phase| phase.duration.us() as usize / 1_000_000).sum()];
        for n in 0.. {
            let Some(at_us) = curve.time_at(f64::from(n) * 1000.0) else { break };
            seconds[at_us as usize / 1_000_000] += 1;
        }
        seconds
    }

    #[test]
    fn constant_phases_produce_their_own_rates() {
        assert_eq!(seconds(&[phase(2, 1.0, None), phase(1, 3.0, None), phase(1, 0.5, None)]), [1000, 1000, 3000, 500]);
    }

    #[test]
    fn ramps_rise_and_fall_linearly() {
        let up = seconds(&[phase(4, 0.0, Some(4.0))]);
        assert!(up.iter().zip([500, 1500, 2500, 3500]).all(|(actual, expected)| actual.abs_diff(expected) <= 1), "{up:?}");
        let down = seconds(&[phase(4, 4.0, Some(0.0))]);
        assert!(down.iter().zip([3500, 2500, 1500, 500]).all(|(actual, expected)| actual.abs_diff(expected) <= 1), "{down:?}");
    }

    #[test]
    fn phase_without_load_has_no_actions() {
        assert_eq!(seconds(&[phase(1, 1.0, None), phase(2, 0.0, None), phase(1, 1.0, None)]), [1000, 0, 0, 1000]);
    }
}
