//! Pure. A slot's list of segments, its append position, and the rule for sealing a segment.

use crate::SegmentLimits;

/// A segment, identified by its first block. `opened_at` is in milliseconds since 1970, by the clock of the node that created it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment {
    pub first: u64,
    pub opened_at: u64,
}

/// The segment that takes the next block. If it is sealed, its successor must be created first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    pub segment: Segment,
    pub is_sealed: bool,
}

impl Position {
    pub fn new(segment: Segment) -> Self {
        Self { segment, is_sealed: false }
    }
}

impl Segment {
    /// Returns whether this block seals the segment, which is then full or too old. A clock that was set back keeps it open.
    pub fn ends_with(&self, number: u64, now_ms: u64) -> bool {
        number.saturating_add(1).saturating_sub(self.first) >= SegmentLimits::current().blocks || self.is_old(now_ms)
    }
    pub fn is_old(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.opened_at) >= SegmentLimits::current().age_ms
    }
}

/// A slot's segments, oldest first: the live ones, and those whose removal has started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Segments {
    pub live: Vec<Segment>,
    pub dropped: Vec<u64>,
}

impl Segments {
    pub fn last(&self) -> Option<Segment> {
        self.live.last().copied()
    }

    /// Returns the segments from the one that contains this block, or all of them if the block was trimmed.
    pub fn starting_at(&self, number: u64) -> &[Segment] {
        let after = self.live.partition_point(|segment| segment.first <= number);
        &self.live[after.saturating_sub(1)..]
    }

    /// Returns the segments whose blocks are all ≤ `upto`, except the last one, which holds the head.
    pub fn up_to(&self, upto: u64) -> Vec<u64> {
        self.live.windows(2).take_while(|pair| pair[1].first - 1 <= upto).map(|pair| pair[0].first).collect()
    }
}

#[cfg(test)]
mod tests {
    use schema::limits::{SEGMENT_BLOCKS_MAX, SEGMENT_MS_MAX};

    use super::*;

    fn segments(firsts: &[u64]) -> Segments {
        let live = firsts.iter().map(|first| Segment { first: *first, opened_at: 0 }).collect();
        Segments { live, dropped: Vec::new() }
    }

    #[test]
    fn the_last_segment_is_never_trimmed() {
        let segments = segments(&[1, 513, 600]);
        let trimmed = [0, 511, 512, 599, u64::MAX].map(|upto| segments.up_to(upto).len());
        assert_eq!(trimmed, [0, 0, 1, 2, 2]);
    }

    #[test]
    fn lookup_starts_at_the_segment_that_contains_the_block() {
        let segments = segments(&[513, 600]);
        let firsts = [1, 513, 599, 600, 9_999].map(|number| segments.starting_at(number)[0].first);
        assert_eq!(firsts, [513, 513, 513, 600, 600]);
        assert!(Segments::default().starting_at(1).is_empty());
    }

    #[test]
    fn a_segment_is_sealed_when_full_or_old() {
        let segment = Segment { first: 513, opened_at: 10 };
        assert!(!segment.ends_with(512 + SEGMENT_BLOCKS_MAX - 1, 10) && segment.ends_with(512 + SEGMENT_BLOCKS_MAX, 10));
        assert!(segment.ends_with(u64::MAX, 10) && segment.ends_with(513, 10 + SEGMENT_MS_MAX) && !segment.ends_with(513, 0));
    }
}
