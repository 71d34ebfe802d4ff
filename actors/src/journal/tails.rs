//! The tails of all the node's slots, and what they share.

use std::sync::Arc;

use schema::SlotId;

use super::{Commits, KnownRooms, Memberships, Tail, TailBudget};

/// The committed events that history does not have yet. Slots add to it, the projector drains it, and readers look here first.
pub struct Tails {
    by_slot: Box<[Arc<Tail>]>,
    /// The membership changes that users' room lists may not contain yet.
    pub memberships: Arc<Memberships>,
    pub budget: Arc<TailBudget>,
    pub commits: Commits,
}

impl Tails {
    /// With `known_rooms`, the tails cache the state of their rooms, so every event must pass through them.
    pub fn new(slots: u16, known_rooms: Option<Arc<KnownRooms>>) -> Self {
        let memberships = Arc::<Memberships>::default();
        let budget = Arc::<TailBudget>::default();
        let new_tail = |slot| Arc::new(Tail::new(SlotId(slot), memberships.clone(), budget.clone(), known_rooms.clone()));
        let by_slot = (0..slots).map(new_tail).collect();
        Self { by_slot, memberships, budget, commits: Commits::default() }
    }

    /// Panics if the slot does not exist.
    pub fn slot(&self, slot: SlotId) -> &Arc<Tail> {
        &self.by_slot[usize::from(slot.0)]
    }

    /// In slot order.
    pub fn as_slice(&self) -> &[Arc<Tail>] {
        &self.by_slot
    }

    pub(crate) fn largest_bytes(&self) -> usize {
        self.by_slot.iter().map(|tail| tail.bytes()).max().unwrap_or(0)
    }
}
