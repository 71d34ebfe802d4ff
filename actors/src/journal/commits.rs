//! Notifies listeners outside the core of committed events.

use std::sync::{Arc, Weak};

use parking_lot::RwLock;
use schema::{Event, RoomId, SlotId, UserId};

/// Called by a slot's actor, in journal order. The methods must not block.
pub trait CommitListener: Send + Sync {
    /// The events are durable and readable.
    fn committed(&self, slot: SlotId, events: &[Arc<Event>]);
    /// This node has taken the slot over. The slot may hold events that `committed` never reported.
    fn opened(&self, slot: SlotId);
    /// The user has read the room up to `seq`. The user's session calls this, possibly again with the same `seq`.
    fn marker_moved(&self, _user: UserId, _room: RoomId, _seq: u64) {}
}

#[derive(Default)]
pub struct Commits(RwLock<Vec<Weak<dyn CommitListener>>>);

impl Commits {
    pub fn subscribe(&self, listener: Weak<dyn CommitListener>) {
        self.0.write().push(listener);
    }

    pub(crate) fn notify(&self, call: impl Fn(&dyn CommitListener)) {
        self.0.read().iter().filter_map(Weak::upgrade).for_each(|listener| call(&*listener));
    }
}
