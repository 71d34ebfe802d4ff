//! Pure. Which segments a slot has, where its next block goes, and which block is a segment's last.

use crate::SegmentLimits;

/// A segment by its first block. `opened_at`: milliseconds since 1970, of whoever made it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment {
    pub first: u64,
    pub opened_at: u64,
}

/// The segment that takes the next block, unless it is sealed: then the next one has to be made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    pub segment: Segment,
    pub is_sealed: bool,
}

impl Place {
    pub fn new(segment: Segment) -> Self {
        Self { segment, is_sealed: false }
    }
}

impl Segment {
    /// Whether nothing may come after this block here: it is full, or too old (a clock that went back keeps it open).
    pub fn ends_with(&self, number: u64, now_ms: u64) -> bool {
        number.saturating_add(1).saturating_sub(self.first) >= SegmentLimits::current().blocks || self.is_old(now_ms)
    }
    pub fn is_old(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.opened_at) >= SegmentLimits::current().age_ms
    }
}

/// What a slot has, oldest first: segments that are there, and those that were being dropped.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Segments {
    pub kept: Vec<Segment>,
    pub dropped: Vec<u64>,
}

impl Segments {
    pub fn last(&self) -> Option<Segment> {
        self.kept.last().copied()
    }

    /// From the one that has this block, if any has; else from the first.
    pub fn from(&self, number: u64) -> &[Segment] {
        let after = self.kept.partition_point(|segment| segment.first <= number);
        &self.kept[after.saturating_sub(1)..]
    }

    /// Those all of whose blocks are ≤ `upto`; never the last, which knows the head.
    pub fn up_to(&self, upto: u64) -> Vec<u64> {
        self.kept.windows(2).take_while(|pair| pair[1].first - 1 <= upto).map(|pair| pair[0].first).collect()
    }
}

#[cfg(test)]
mod tests {
    use schema::limits::{SEGMENT_BLOCKS_MAX, SEGMENT_MS_MAX};

    use super::*;

    fn segments(firsts: &[u64]) -> Segments {
        let kept = firsts.iter().map(|first| Segment { first: *first, opened_at: 0 }).collect();
        Segments { kept, dropped: Vec::new() }
    }

    #[test]
    fn the_last_segment_stays_whatever_is_trimmed() {
        let segments = segments(&[1, 513, 600]);
        let trimmed = [0, 511, 512, 599, u64::MAX].map(|upto| segments.up_to(upto).len());
        assert_eq!(trimmed, [0, 0, 1, 2, 2]);
    }

    #[test]
    fn a_block_is_looked_for_where_it_must_be_and_after() {
        let segments = segments(&[513, 600]);
        let firsts = [1, 513, 599, 600, 9_999].map(|number| segments.from(number)[0].first);
        assert_eq!(firsts, [513, 513, 513, 600, 600]);
        assert!(Segments::default().from(1).is_empty());
    }

    #[test]
    fn a_segment_ends_when_it_is_full_or_old() {
        let segment = Segment { first: 513, opened_at: 10 };
        assert!(!segment.ends_with(512 + SEGMENT_BLOCKS_MAX - 1, 10) && segment.ends_with(512 + SEGMENT_BLOCKS_MAX, 10));
        assert!(segment.ends_with(u64::MAX, 10) && segment.ends_with(513, 10 + SEGMENT_MS_MAX) && !segment.ends_with(513, 0));
    }
}
