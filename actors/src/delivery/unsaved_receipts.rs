//! Pure. The delivery receipts that a room's owner has not stored yet. A receipt stays until the store has accepted it, so a save may
//! fail, be cancelled or overlap with another.

use std::collections::BTreeMap;
use std::ops::Bound;

use schema::{RoomId, UserId};

/// Further receipts are broadcast but not stored. A member's next receipt makes up for it.
const RECEIPTS_MAX: usize = 1 << 20;

pub(super) type Member = (RoomId, UserId);

#[derive(Default)]
pub(super) struct UnsavedReceipts {
    /// Ordered by room, so that a room's receipts share a store call.
    delivered: BTreeMap<Member, u64>,
    is_saving: bool,
}

impl UnsavedReceipts {
    /// Returns false if the limit is reached.
    pub fn add(&mut self, member: Member, seq: u64) -> bool {
        if self.delivered.len() >= RECEIPTS_MAX && !self.delivered.contains_key(&member) {
            return false;
        }
        let delivered = self.delivered.entry(member).or_default();
        *delivered = seq.max(*delivered);
        true
    }

    pub fn len(&self) -> usize {
        self.delivered.len()
    }

    pub fn page(&self, after: Option<Member>, limit: usize) -> Vec<(Member, u64)> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.delivered.range((start, Bound::Unbounded)).take(limit).map(|(member, seq)| (*member, *seq)).collect()
    }

    pub fn on_saved(&mut self, receipts: &[(Member, u64)]) {
        for (member, seq) in receipts {
            if self.delivered.get(member).is_some_and(|delivered| delivered <= seq) {
                self.delivered.remove(member);
            }
        }
    }

    /// Returns true if the caller must start the task that saves.
    pub fn start_saving(&mut self) -> bool {
        !self.delivered.is_empty() && !std::mem::replace(&mut self.is_saving, true)
    }

    /// Returns true if that task must end.
    pub fn stop_saving(&mut self) -> bool {
        self.is_saving = !self.delivered.is_empty();
        !self.is_saving
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receipt_that_rises_during_a_save_stays_unsaved() {
        let [ann, bob] = [1, 2].map(|n| (RoomId::default(), UserId::from_bytes([n; 16])));
        let mut unsaved = UnsavedReceipts::default();
        assert!(!unsaved.start_saving());
        assert!(unsaved.add(ann, 5) && unsaved.add(bob, 5) && unsaved.add(ann, 4));
        assert!(unsaved.start_saving() && !unsaved.start_saving());
        let page = unsaved.page(None, 9);
        assert_eq!(page, [(ann, 5), (bob, 5)]);
        assert_eq!(unsaved.page(Some(ann), 9), [(bob, 5)]);
        unsaved.add(bob, 6);
        unsaved.on_saved(&page);
        assert!(!unsaved.stop_saving());
        assert_eq!(unsaved.page(None, 9), [(bob, 6)]);
        unsaved.on_saved(&[(bob, 6)]);
        assert!(unsaved.stop_saving());
    }
}
