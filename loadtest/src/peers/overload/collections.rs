//! Pure. Chooses the length of a step for a server with a garbage collector.
//!
//! A collection delays the posts that arrive during it. A step that is shorter than the collector's cycle therefore holds or fails by
//! chance, depending on whether it contains one.

/// A step covers this many cycles of the collector, on average.
const CYCLES: f64 = 2.0;
/// Go's runtime collects at least this often, so a step of this length always contains a collection.
const STRETCHED_MAX_S: f64 = 120.0;

/// The posts and collections of a server's earlier steps.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CollectionRate {
    posts: u64,
    collections: u64,
}

impl CollectionRate {
    pub fn record(&mut self, posts: u64, collections: u64) {
        self.posts += posts;
        self.collections += collections;
    }

    /// The length of a step at `rate` posts per second, which is at least `seconds`. Each post is assumed to leave the same garbage.
    pub fn step_seconds(self, rate: f64, seconds: f64) -> f64 {
        let cycle_s = self.posts as f64 / self.collections.max(1) as f64 / rate;
        (CYCLES * cycle_s).ceil().min(STRETCHED_MAX_S).max(seconds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_is_stretched_to_two_cycles_of_the_collector() {
        let mut seen = CollectionRate::default();
        assert_eq!(seen.step_seconds(1_000.0, 10.0), 10.0);
        seen.record(50_000, 0);
        assert_eq!(seen.step_seconds(5_000.0, 10.0), 20.0, "the cycle is at least as long as the steps so far");
        seen.record(250_000, 3);
        assert_eq!([100.0, 4_000.0, 40_000.0].map(|rate| seen.step_seconds(rate, 10.0)), [120.0, 50.0, 10.0]);
        assert_eq!(seen.step_seconds(100.0, 300.0), 300.0);
    }
}
