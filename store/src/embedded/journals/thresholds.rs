//! Tells callers that a trim would drop nothing, without involving the writer. Most trims are of that kind.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use schema::SlotId;

use crate::SegmentLimits;
use crate::ledger::Ledger;

/// Has an entry for each slot with retained blocks.
#[derive(Default)]
pub(crate) struct TrimThresholds(Mutex<BTreeMap<SlotId, Threshold>>);

/// A slot's oldest segment.
struct Threshold {
    /// The block at which the segment ends, unless its age seals it first.
    end: u64,
    /// `None` once the segment has a successor.
    opened_at: Option<u64>,
}

impl TrimThresholds {
    /// Must be called whenever the ledger's segments change.
    pub fn update(&self, slot: SlotId, ledger: &Ledger) {
        let segments = ledger.segments();
        let threshold = segments.front().map(|oldest| match segments.get(1) {
            Some(next) => Threshold { end: next.first - 1, opened_at: None },
            None => {
                Threshold { end: (oldest.first - 1).saturating_add(SegmentLimits::current().blocks), opened_at: Some(oldest.opened_at) }
            }
        });
        match threshold {
            Some(threshold) => self.0.lock().insert(slot, threshold),
            None => self.0.lock().remove(&slot),
        };
    }

    /// `false` is certain. After `true`, the ledger decides.
    pub fn may_drop(&self, slot: SlotId, upto: u64, now_ms: u64) -> bool {
        let is_old = |opened_at: u64| now_ms.saturating_sub(opened_at) >= SegmentLimits::current().age_ms;
        self.0.lock().get(&slot).is_some_and(|threshold| upto >= threshold.end || threshold.opened_at.is_some_and(is_old))
    }
}

#[cfg(test)]
mod tests {
    use schema::limits::{SEGMENT_BLOCKS_MAX as BLOCKS, SEGMENT_MS_MAX as AGE};

    use super::*;
    use crate::ledger::Segment;

    #[test]
    fn only_trims_that_drop_nothing_are_skipped() {
        let (thresholds, slot) = (TrimThresholds::default(), SlotId(1));
        for (firsts, head) in [(vec![1], 5), (vec![1], BLOCKS), (vec![1, 6], 9), (vec![6, BLOCKS + 6], BLOCKS + 6), (vec![], 9)] {
            let ledger = Ledger::load(1, head, None, firsts.iter().map(|first| Segment { first: *first, opened_at: 10 }).collect());
            thresholds.update(slot, &ledger);
            for (upto, now_ms) in (0..=head).flat_map(|upto| [0, AGE + 9, AGE + 10].map(|now_ms| (upto, now_ms))) {
                let (drops, may_drop) = (ledger.clone().trim(upto, now_ms).is_some(), thresholds.may_drop(slot, upto, now_ms));
                assert!(drops == may_drop || may_drop && now_ms == AGE + 10, "{ledger:?} up to {upto} at {now_ms}");
            }
        }
    }
}
