//! The table of slot owners, and the [`Ring`] through which hot paths read it without a lock.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use arc_swap::ArcSwap;
use schema::SlotId;
use schema::level::{Capability, FeatureLevel};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::sync::futures::Notified;

use super::{Kind, StaleGrants, slot_of};

/// A node's ID: the Raft log index of its join entry, or 1 for the founder. It is never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeId(pub u64);

/// A slot's owner and its grant (epoch = grant << 16 | activation).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placement {
    pub owner: NodeId,
    /// The owner's fencing token. It rises with each change of owner and each time the owner's process registers with the cluster.
    pub grant: u64,
    /// The destination of a move in flight. The current owner serves the slot until the move ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving: Option<NodeId>,
    /// The previous owner and its grant, if it handed the slot over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<(NodeId, u64)>,
}

impl Placement {
    /// A placement with no move in flight and no record of a handover.
    pub fn new(owner: NodeId, grant: u64) -> Self {
        Self { owner, grant, moving: None, from: None }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// Rises with every change.
    pub version: u64,
    /// Indexed by slot number. The length is a power of two.
    pub slots: Vec<Placement>,
}

impl Table {
    /// A table in which one node owns every slot.
    pub fn single_node(node: NodeId, grant: u64, slots: u16) -> Self {
        Self { version: 1, slots: vec![Placement::new(node, grant); usize::from(slots)] }
    }
}

/// The current table as one node knows it.
#[derive(Debug)]
pub struct Ring {
    node: NodeId,
    table: ArcSwap<Table>,
    changed: Notify,
    feature_level: AtomicU16,
    /// This node's slots that need a higher grant.
    pub outgrown: StaleGrants,
}

impl Ring {
    pub fn new(node: NodeId, table: Table) -> Self {
        Self {
            node,
            table: ArcSwap::from_pointee(table),
            changed: Notify::new(),
            feature_level: FeatureLevel::CURRENT.0.into(),
            outgrown: StaleGrants::default(),
        }
    }
    /// The level whose formats this node may write.
    pub fn feature_level(&self) -> FeatureLevel {
        FeatureLevel(self.feature_level.load(Ordering::Acquire))
    }
    /// A new ring has this build's level. A node that shares its store must set the stored level before it serves.
    pub fn set_feature_level(&self, level: FeatureLevel) {
        self.feature_level.store(level.0, Ordering::Release);
    }
    /// Whether every member has the capability, and the store refuses releases that lack it. Once true, it stays true.
    pub fn supports(&self, capability: Capability) -> bool {
        self.feature_level() >= capability.level()
    }
    pub fn node(&self) -> NodeId {
        self.node
    }
    pub fn table(&self) -> Arc<Table> {
        self.table.load_full()
    }
    /// The current table's version. Peer messages and RPCs carry the sender's, so that the receiver can tell whose table is newer.
    pub fn version(&self) -> u64 {
        self.table.load().version
    }
    pub fn slots(&self) -> u16 {
        self.table.load().slots.len() as u16
    }
    pub fn slot(&self, kind: Kind, id: &[u8; 16]) -> SlotId {
        slot_of(kind, id, self.slots())
    }
    pub fn placement(&self, slot: SlotId) -> Placement {
        self.table.load().slots[usize::from(slot.0)]
    }
    pub fn is_local(&self, slot: SlotId) -> bool {
        self.placement(slot).owner == self.node
    }
    /// Installs `table` if it is newer and returns whether it did. Of two concurrent updates the newer one wins.
    ///
    /// Panics: if the slot count differs, since it is fixed for the life of the data.
    pub fn update(&self, table: Table) -> bool {
        let table = Arc::new(table);
        let before = self.table.rcu(|current| {
            assert_eq!(current.slots.len(), table.slots.len(), "the number of slots never changes");
            if table.version > current.version { table.clone() } else { current.clone() }
        });
        let is_newer = table.version > before.version;
        if is_newer {
            self.changed.notify_waiters();
        }
        is_newer
    }

    /// Completes when a table is installed after this call.
    pub fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_table_is_ignored() {
        let ring = Ring::new(NodeId(1), Table::single_node(NodeId(1), 7, 8));
        let slot = ring.slot(Kind::Room, &[3; 16]);
        assert!(ring.is_local(slot));
        assert!(!ring.update(Table::single_node(NodeId(2), 8, 8)));
        assert!(ring.update(Table { version: 2, ..Table::single_node(NodeId(2), 8, 8) }));
        assert!(!ring.is_local(slot));
    }
}
