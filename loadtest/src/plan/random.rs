//! Pure. A seeded generator with the same output on every machine and in every release: SplitMix64 (Steele, Lea, Flood, "Fast splittable
//! pseudorandom number generators", 2014). A library's generator may change between versions, but a plan must not.

#[derive(Clone, Debug)]
pub struct Random(u64);

impl Random {
    /// Each (`seed`, `stream`) pair gives its own sequence.
    pub fn of(seed: u64, stream: u64) -> Self {
        let mut random = Self(seed ^ stream.wrapping_mul(0xd134_2543_de82_ef95));
        random.next_u64();
        random
    }

    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a uniform value in [0, 1).
    pub fn unit(&mut self) -> f64 {
        (self.next_u64() >> 11) as f64 / (1u64 << 53) as f64
    }

    /// Returns a uniform value in `min..=max`.
    pub fn between(&mut self, min: u32, max: u32) -> u32 {
        min + (self.unit() * (f64::from(max - min) + 1.0)) as u32
    }

    /// Returns an exponentially distributed value with mean 1.
    pub(crate) fn exponential(&mut self) -> f64 {
        -(1.0 - self.unit()).ln()
    }

    pub(crate) fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.between(0, last as u32) as usize);
        }
    }
}

/// Cumulative weights for choosing a random index.
#[derive(Clone, Debug, Default)]
pub(crate) struct Weights(Vec<f64>);

impl Weights {
    pub fn of(weights: impl IntoIterator<Item = f64>) -> Self {
        let mut sum = 0.0;
        let sums = weights.into_iter().map(|weight| {
            sum += weight;
            sum
        });
        Self(sums.collect())
    }

    /// Returns `None` if no weight is positive.
    pub fn choose(&self, random: &mut Random) -> Option<usize> {
        let sum = self.0.last().copied().filter(|sum| *sum > 0.0)?;
        let at = random.unit() * sum;
        Some(self.0.partition_point(|cumulative| *cumulative <= at).min(self.0.len() - 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_for_a_seed_is_stable() {
        let mut random = Random::of(1, 2);
        assert_eq!([random.next_u64(), random.next_u64()], [14_199_616_709_479_013_707, 4_642_066_642_205_891_920]);
    }

    #[test]
    fn choices_follow_weights_and_skip_zero_weights() {
        let (mut random, weights) = (Random::of(7, 0), Weights::of([1.0, 0.0, 3.0]));
        let mut counts = [0; 3];
        (0..40_000).for_each(|_| counts[weights.choose(&mut random).unwrap()] += 1);
        assert!((9_600..10_400).contains(&counts[0]) && counts[1] == 0, "{counts:?}");
        assert_eq!(Weights::of([0.0]).choose(&mut random), None);
        assert_eq!(Weights::default().choose(&mut random), None);
    }

    #[test]
    fn shuffle_is_a_permutation() {
        let mut items: Vec<_> = (0..100).collect();
        Random::of(3, 3).shuffle(&mut items);
        assert_ne!(items[..10], [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
        items.sort_unstable();
        assert_eq!(items, (0..100).collect::<Vec<_>>());
    }
}
