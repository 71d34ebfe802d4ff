//! Pure. The differences between two slot tables, from one node's point of view.

use std::collections::HashSet;

use cluster::{NodeId, Table};
use schema::SlotId;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableDiff {
    /// Slots with a different owner or grant. A new grant alone counts, because another node may have owned the slot under a table that
    /// never arrived here, and the owner has then forgotten its subscribers.
    pub changed: HashSet<SlotId>,
    /// Slots that this node no longer owns.
    pub lost: HashSet<SlotId>,
    /// The changed slots that this node owned before or owns now, in order. Their actors must be notified.
    pub placed: Vec<SlotId>,
}

impl TableDiff {
    pub fn between(previous: &Table, current: &Table, node: NodeId) -> Self {
        let mut diff = Self::default();
        for (slot, (old, new)) in (0..).map(SlotId).zip(previous.slots.iter().zip(&current.slots)) {
            if (old.owner, old.grant) == (new.owner, new.grant) {
                continue;
            }
            diff.changed.insert(slot);
            if old.owner == node && new.owner != node {
                diff.lost.insert(slot);
            }
            if old.owner == node || new.owner == node {
                diff.placed.push(slot);
            }
        }
        diff
    }
}

#[cfg(test)]
mod tests {
    use cluster::Placement;

    use super::*;

    fn table(slots: &[(u64, u64)]) -> Table {
        let placement = |(owner, grant): &(u64, u64)| Placement::new(NodeId(*owner), *grant);
        Table { version: 1, slots: slots.iter().map(placement).collect() }
    }
    fn slots(numbers: &[u16]) -> HashSet<SlotId> {
        numbers.iter().copied().map(SlotId).collect()
    }

    #[test]
    fn diff_lists_lost_gained_and_regranted_slots() {
        let previous = table(&[(1, 1), (1, 1), (2, 1), (2, 1), (2, 1), (1, 1), (1, 1), (2, 1)]);
        let current = table(&[(1, 1), (2, 5), (1, 5), (3, 5), (2, 5), (1, 5), (1, 1), (2, 1)]);
        let diff = TableDiff::between(&previous, &current, NodeId(1));
        assert_eq!((diff.changed, diff.lost), (slots(&[1, 2, 3, 4, 5]), slots(&[1])));
        assert_eq!(diff.placed, [1, 2, 5].map(SlotId));
    }
}
