//! Changes to a file that keep its length.

use std::ops::Range;

/// Sorted, disjoint ranges, each with the byte that fills it.
#[derive(Default)]
pub struct Patches(Vec<(Range<u64>, u8)>);

impl Patches {
    /// Where ranges overlap, the one that starts first applies.
    pub(super) fn new(mut fills: Vec<(Range<u64>, u8)>) -> Self {
        fills.sort_by_key(|(range, _)| range.start);
        let mut covered = 0;
        fills.retain_mut(|(range, _)| {
            range.start = range.start.max(covered);
            covered = covered.max(range.end);
            range.start < range.end
        });
        Self(fills)
    }

    pub fn touch(&self, range: Range<u64>) -> bool {
        self.overlapping(range).next().is_some()
    }

    /// Patches the block that starts at `offset` in the file. Returns whether it changed.
    pub fn apply(&self, offset: u64, block: &mut [u8]) -> bool {
        let end = offset + block.len() as u64;
        let mut changed = false;
        for (range, fill) in self.overlapping(offset..end) {
            let bytes = &mut block[range.start.saturating_sub(offset) as usize..(range.end.min(end) - offset) as usize];
            changed = changed || bytes.iter().any(|byte| byte != fill);
            bytes.fill(*fill);
        }
        changed
    }

    fn overlapping(&self, wanted: Range<u64>) -> impl Iterator<Item = &(Range<u64>, u8)> {
        let first = self.0.partition_point(|(range, _)| range.end <= wanted.start);
        self.0[first..].iter().take_while(move |(range, _)| range.start < wanted.end)
    }
}
