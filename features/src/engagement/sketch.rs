//! Pure. Counts distinct users in a fixed 16 KiB with HyperLogLog (Flajolet, Fusy, Gandouet and Meunier, 2007). The standard error is 0.8%,
//! and close to zero below a few thousand users.
//!
//! The implementation is local because its bytes are stored and must stay readable: one byte per register. Inputs must already be hashed.

use bytes::Bytes;

const INDEX_BITS: u32 = 14;
const REGISTERS: usize = 1 << INDEX_BITS;
/// The register value for a hash whose non-index bits are all zero.
const REGISTER_MAX: u8 = (u64::BITS - INDEX_BITS + 1) as u8;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sketch(Box<[u8]>);

impl Default for Sketch {
    fn default() -> Self {
        Self(vec![0; REGISTERS].into())
    }
}

impl Sketch {
    /// Returns `None` if the bytes are not valid registers.
    pub fn read(registers: &[u8]) -> Option<Self> {
        let is_valid = registers.len() == REGISTERS && registers.iter().all(|register| *register <= REGISTER_MAX);
        is_valid.then(|| Self(registers.into()))
    }
    pub fn registers(&self) -> Bytes {
        Bytes::copy_from_slice(&self.0)
    }

    /// Idempotent.
    pub fn add(&mut self, hash: u64) {
        let index = (hash >> (u64::BITS - INDEX_BITS)) as usize;
        let rest = hash << INDEX_BITS;
        let register = (rest.leading_zeros() as u8 + 1).min(REGISTER_MAX);
        self.0[index] = self.0[index].max(register);
    }

    /// Forms the union. The operation is commutative and idempotent.
    pub fn merge(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(register, incoming)| *register = (*register).max(*incoming));
    }

    /// Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017), algorithm 6: needs no table of corrections.
    pub fn count(&self) -> u64 {
        let mut histogram = [0.0; REGISTER_MAX as usize + 1];
        self.0.iter().for_each(|register| histogram[usize::from(*register)] += 1.0);
        let all = REGISTERS as f64;
        let full = all * tau(1.0 - histogram[usize::from(REGISTER_MAX)] / all);
        let sum = histogram[1..usize::from(REGISTER_MAX)].iter().rev().fold(full, |sum, registers| (sum + registers) / 2.0);
        let count = all * all / (2.0 * std::f64::consts::LN_2) / (sum + all * sigma(histogram[0] / all));
        count.round() as u64
    }
}

/// The correction for empty registers, given their fraction of all registers.
fn sigma(mut empty: f64) -> f64 {
    if empty == 1.0 {
        return f64::INFINITY;
    }
    let mut sum = empty;
    let mut before = f64::NAN;
    let mut factor = 1.0;
    while sum != before {
        empty *= empty;
        before = sum;
        sum += empty * factor;
        factor *= 2.0;
    }
    sum
}

/// The correction for saturated registers, given the fraction of unsaturated ones.
fn tau(mut others: f64) -> f64 {
    if others == 0.0 || others == 1.0 {
        return 0.0;
    }
    let mut sum = 1.0 - others;
    let mut before = f64::NAN;
    let mut factor = 1.0;
    while sum != before {
        others = others.sqrt();
        before = sum;
        factor /= 2.0;
        sum -= (1.0 - others).powi(2) * factor;
    }
    sum / 3.0
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use xxhash_rust::xxh3::xxh3_64_with_seed;

    use super::*;

    /// 1.04 divided by the square root of the register count.
    const DEVIATION: f64 = 1.04 / 128.0;

    fn sketch(hashes: impl IntoIterator<Item = u64>) -> Sketch {
        let mut sketch = Sketch::default();
        hashes.into_iter().for_each(|hash| sketch.add(hash));
        sketch
    }

    /// Each seed gives a different set of users.
    fn sketch_of_users(users: u32, seed: u64) -> Sketch {
        sketch((0..users).map(|user| xxh3_64_with_seed(&user.to_be_bytes(), seed)))
    }

    #[test]
    fn empty_and_small_sets_are_counted_exactly() {
        assert_eq!(Sketch::default().count(), 0);
        let counts = (0..=40).map(|users| sketch((0..users).map(|user| user << 50 | 1 << 49)).count());
        assert_eq!(counts.collect::<Vec<_>>(), (0..=40).collect::<Vec<_>>());
    }

    #[test]
    fn register_holds_the_rank_of_the_bits_after_the_index() {
        let registers_for = |hash: u64| sketch([hash]).registers();
        assert_eq!(registers_for(u64::MAX)[REGISTERS - 1], 1);
        assert_eq!((registers_for(0)[0], registers_for(1)[0]), (51, 50));
        assert_eq!(registers_for(5 << 50 | 1 << 47)[5], 3);
    }

    #[test]
    fn invalid_registers_are_rejected() {
        let registers = sketch([7]).registers();
        assert_eq!(Sketch::read(&registers), Some(sketch([7])));
        assert_eq!(Sketch::read(&registers[1..]), None);
        assert_eq!(Sketch::read(&[REGISTER_MAX + 1; REGISTERS]), None);
    }

    #[test]
    fn standard_error_matches_the_paper() {
        for users in [3_000, 30_000, 100_000] {
            let errors = (0..40).map(|seed| sketch_of_users(users, seed).count() as f64 / f64::from(users) - 1.0);
            let deviation = (errors.map(|error| error * error).sum::<f64>() / 40.0).sqrt();
            assert!(deviation < 1.25 * DEVIATION, "{users}: {deviation}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        /// The tolerance is six standard deviations, plus a few users for small sets, so that the test never fails by chance.
        #[test]
        fn any_set_is_counted_within_five_percent(users in 0u32..100_000, seed: u64) {
            let count = sketch_of_users(users, seed).count();
            prop_assert!(count.abs_diff(users.into()) as f64 <= f64::from(users) * DEVIATION * 6.0 + 3.0, "{count} for {users}");
        }

        #[test]
        fn merge_is_commutative_and_idempotent(hashes: Vec<(u64, bool)>) {
            let part = |of: bool| sketch(hashes.iter().filter(|(_, part)| *part == of).map(|(hash, _)| *hash));
            let merged = |parts: &[bool]| parts.iter().fold(Sketch::default(), |mut merged, of| {
                merged.merge(&part(*of));
                merged
            });
            let of_all = sketch(hashes.iter().map(|(hash, _)| *hash));
            prop_assert_eq!(&merged(&[true, false]), &of_all);
            prop_assert_eq!(&merged(&[false, false, true, false]), &of_all);
        }
    }
}
