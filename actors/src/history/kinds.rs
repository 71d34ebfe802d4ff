//! Remembers the kinds of rooms, which never change, so that a search for rooms of one kind need not read the others.

use schema::{RoomId, RoomKind};
use store::memory::{Bounds, Cache};

pub(crate) struct KnownKinds(Cache<RoomId, RoomKind>);

impl Default for KnownKinds {
    fn default() -> Self {
        Self(Cache::new(Bounds::LARGE, |_, _| 0))
    }
}

impl KnownKinds {
    pub fn get(&self, room: RoomId) -> Option<RoomKind> {
        if room.is_direct() { Some(RoomKind::Direct) } else { self.0.get(&room) }
    }

    pub fn insert(&self, room: RoomId, kind: RoomKind) {
        if !room.is_direct() {
            self.0.insert(room, kind);
        }
    }
}
