//! Keeps the state of passive rooms while the memory budget allows it, so that their next activation reads nothing.
//!
//! A dormant room has no actor, no timer and no event: only its settings, members and head, and the cmids of its newest events.
//!
//! Invariant: a state is current when it is taken. Only a room's actor appends to the room, it takes the state when it starts, and a state
//! from another tenure of the slot is discarded.

use std::sync::Arc;

use schema::{Cmid, RoomId};
use store::memory::{Bounds, Cache};

use super::state::State;
use crate::journal::Ticket;

const BOUNDS: Bounds = Bounds::up_to(1 << 30);
/// The counts of the `Arc`, the control bytes of the members' table, and the allocator's rounding.
const OVERHEAD_BYTES: usize = 128;

struct DormantRoom {
    tenure: u64,
    state: State,
    cmids: Box<[Cmid]>,
}

pub(crate) struct DormantRooms(Cache<RoomId, Arc<DormantRoom>>);

impl Default for DormantRooms {
    fn default() -> Self {
        Self(Cache::new(BOUNDS, |_, room: &Arc<DormantRoom>| {
            OVERHEAD_BYTES + size_of::<DormantRoom>() + room.state.memory_bytes() + size_of_val(&room.cmids[..])
        }))
    }
}

impl DormantRooms {
    /// `state` must be applied up to its head, and `tenure` must have been read before it was loaded.
    pub fn put(&self, room: RoomId, tenure: u64, mut state: State) {
        // A deleted room must leave no name behind, and a room with active viewers needs the long index that a load builds.
        if state.head > 0 && !state.room_deleted && !state.has_active_viewers() {
            let cmids = state.drop_events();
            self.0.insert(room, Arc::new(DormantRoom { tenure, state, cmids }));
        }
    }

    pub fn take(&self, room: RoomId, ticket: Option<Ticket>) -> Option<State> {
        let (_, dormant) = self.0.remove(&room)?;
        let DormantRoom { tenure, mut state, cmids } = Arc::into_inner(dormant)?;
        let ticket = ticket.filter(|ticket| ticket.tenure == tenure)?;
        // An outdated state would assign a seq twice, so it is compared with the tail's head wherever the tail still has that.
        let is_current = ticket.head.is_none_or(|head| head == state.head);
        debug_assert!(is_current, "room {room} is dormant at seq {}, but its head is {:?}", state.head, ticket.head);
        state.restore_index(&cmids);
        is_current.then_some(state)
    }
}
