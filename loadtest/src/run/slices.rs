//! Pure. Divides a run's measured part into a bounded number of equal slices with histograms, so that comparisons can estimate its noise.

use std::collections::BTreeMap;

use crate::measure::Tally;
use crate::report::{Slice, Sliced};

pub const SLICES_MAX: u32 = 60;

#[derive(Debug, Default)]
pub(crate) struct Slices {
    slice_s: u32,
    /// The slice being filled: its first second, its number of seconds and its tally.
    current: Option<(u32, u32, Tally)>,
    slices: Vec<Slice>,
}

impl Slices {
    pub fn new(measured_s: f64) -> Self {
        Self { slice_s: (measured_s.ceil() as u32).div_ceil(SLICES_MAX).max(1), current: None, slices: Vec::new() }
    }

    /// Adds a second of a measured phase. Seconds arrive in order, with gaps for unmeasured phases.
    pub fn add_second(&mut self, number: u32, tally: &Tally) {
        if self.current.as_ref().is_some_and(|(first, seconds, _)| *seconds >= self.slice_s || number != first + seconds) {
            self.close();
        }
        let (_, seconds, current) = self.current.get_or_insert_with(|| (number, 0, Tally::default()));
        *seconds += 1;
        current.merge(tally);
    }

    /// Adds completions after the last phase. They count in the latencies but not in the rate.
    pub fn add_late(&mut self, tally: &Tally) {
        if let Some((_, _, current)) = &mut self.current {
            current.merge(tally);
        }
    }

    fn close(&mut self) {
        let Some((first, seconds, tally)) = self.current.take() else { return };
        let actions = tally.named().filter(|(_, stats)| stats.done > 0);
        let actions: BTreeMap<_, _> = actions
            .map(|(name, stats)| (name.to_owned(), Sliced { count: stats.done - stats.late, hdr: stats.from_intended.hdr() }))
            .collect();
        self.slices.push(Slice { from_s: f64::from(first), to_s: f64::from(first + seconds), actions });
    }

    pub fn into_slices(mut self) -> Vec<Slice> {
        self.close();
        self.slices
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::{ActionKind, Latencies};

    fn second(us: u64) -> Tally {
        let mut tally = Tally::default();
        tally.record_done(ActionKind::Post, us, us);
        tally
    }

    #[test]
    fn slices_cover_the_run_within_their_limit() {
        let mut slices = Slices::new(150.0);
        (10..160).for_each(|number| slices.add_second(number, &second(u64::from(number))));
        slices.add_late(&second(9_000).into_late());
        let slices = slices.into_slices();
        assert_eq!((slices.len(), slices[0].from_s, slices[0].to_s), (50, 10.0, 13.0));
        let mut merged = Latencies::default();
        slices.iter().for_each(|slice| merged.merge(&Latencies::from_hdr(&slice.actions["post"].hdr).unwrap()));
        assert_eq!((merged.count(), slices.iter().map(|slice| slice.actions["post"].count).sum::<u64>()), (151, 150));
        assert!(merged.max() >= 9_000);
    }

    #[test]
    fn unmeasured_phase_ends_a_slice() {
        let mut slices = Slices::new(120.0);
        [0, 1, 2, 5, 6].into_iter().for_each(|number| slices.add_second(number, &second(10)));
        let bounds: Vec<_> = slices.into_slices().iter().map(|slice| (slice.from_s, slice.to_s)).collect();
        assert_eq!(bounds, [(0.0, 2.0), (2.0, 3.0), (5.0, 7.0)]);
    }
}
