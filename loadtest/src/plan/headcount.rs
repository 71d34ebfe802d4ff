//! Pure. How many clients are online at each time of a run. Those with the lowest numbers are, so the last to join are the first to leave.

use crate::scenario::Phase;

#[derive(Clone, Debug)]
pub(crate) struct Headcount(Vec<Ramp>);

/// One phase, in which the count changes linearly.
#[derive(Clone, Copy, Debug)]
struct Ramp {
    duration_us: u64,
    from: u32,
    to: u32,
}

impl Headcount {
    /// `counts` gives each phase's count at its start and end. An omitted count equals the one before it, or `all` if it is the first.
    pub fn new(phases: &[Phase], all: u32, mut counts: impl Iterator<Item = (Option<u32>, Option<u32>)>) -> Self {
        let mut previous = all;
        let ramps = phases.iter().map(|phase| {
            let (from, to) = counts.next().unwrap_or_default();
            let from = from.unwrap_or(previous);
            previous = to.unwrap_or(from);
            Ramp { duration_us: phase.duration.us(), from, to: previous }
        });
        Self(ramps.collect())
    }

    /// `at_us` counts from the start of the first phase. The final count holds after the last one.
    pub fn at(&self, mut at_us: u64) -> u32 {
        for ramp in &self.0 {
            if at_us < ramp.duration_us {
                let change = (f64::from(ramp.to) - f64::from(ramp.from)) * at_us as f64 / ramp.duration_us as f64;
                return (f64::from(ramp.from) + change).round() as u32;
            }
            at_us -= ramp.duration_us;
        }
        self.0.last().map_or(0, |ramp| ramp.to)
    }

    pub(crate) fn is_constant(&self) -> bool {
        let first = self.at(0);
        self.0.iter().all(|ramp| ramp.from == first && ramp.to == first)
    }
}
