//! The slots of each node, computed once per table, so that a lookup on all nodes does not visit every slot.

use std::collections::BTreeMap;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use cluster::{NodeId, Ring, Table};
use schema::SlotId;

use crate::journal::SlotSet;

#[derive(Default)]
pub(crate) struct OwnerCache(ArcSwapOption<Owners>);

pub(crate) struct Owners {
    pub table: Arc<Table>,
    pub all_slots: SlotSet,
    /// Only nodes that own a slot.
    pub slots: BTreeMap<NodeId, SlotSet>,
}

impl OwnerCache {
    /// Returns the owners under the ring's current table.
    pub fn get(&self, ring: &Ring) -> Arc<Owners> {
        let table = ring.table();
        if let Some(cached) = self.0.load_full().filter(|cached| Arc::ptr_eq(&cached.table, &table)) {
            return cached;
        }
        let mut all_slots = SlotSet::default();
        let mut slots = BTreeMap::<NodeId, SlotSet>::new();
        for (placement, slot) in table.slots.iter().zip(0..) {
            all_slots.set(SlotId(slot), true);
            slots.entry(placement.owner).or_default().set(SlotId(slot), true);
        }
        let owners = Arc::new(Owners { table, all_slots, slots });
        self.0.store(Some(owners.clone()));
        owners
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owners_are_computed_once_per_table() {
        let mut table = Table::single_node(NodeId(1), 1, 4);
        let (ring, cache) = (Ring::new(NodeId(1), table.clone()), OwnerCache::default());
        assert!(Arc::ptr_eq(&cache.get(&ring), &cache.get(&ring)));
        table.version += 1;
        table.slots[2].owner = NodeId(2);
        assert!(ring.update(table));
        let owners = cache.get(&ring);
        assert_eq!(owners.slots, BTreeMap::from([(NodeId(1), SlotSet(vec![0b1011])), (NodeId(2), SlotSet(vec![0b0100]))]));
        assert_eq!(owners.all_slots, SlotSet(vec![0b1111]));
    }
}
