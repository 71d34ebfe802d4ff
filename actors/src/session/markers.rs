//! Pure. A user's read marker in each room. A marker only rises, so the unread count cannot get stuck.

use std::collections::{HashMap, HashSet};

use schema::RoomId;
use schema::peer::ReadMarker;

#[derive(Debug, Default)]
pub struct Markers {
    markers: HashMap<RoomId, ReadMarker>,
    dirty: HashSet<RoomId>,
}

impl Markers {
    pub fn get(&self, room: RoomId) -> ReadMarker {
        self.markers.get(&room).copied().unwrap_or_default()
    }
    pub fn all(&self) -> impl Iterator<Item = (RoomId, ReadMarker)> {
        self.markers.iter().map(|(room, marker)| (*room, *marker))
    }
    /// Takes a stored marker, as far as it is higher.
    pub fn load(&mut self, room: RoomId, marker: ReadMarker) {
        let current = self.markers.entry(room).or_default();
        let delivered = current.delivered.max(marker.delivered);
        *current = ReadMarker { delivered, ..if marker.seq > current.seq { marker } else { *current } };
    }
    /// True if it rose. `ordinal` cannot be above `seq`: every message is an event.
    pub fn read(&mut self, room: RoomId, seq: u64, ordinal: u64) -> bool {
        let marker = self.markers.entry(room).or_default();
        if seq <= marker.seq {
            return false;
        }
        *marker = ReadMarker { seq, ordinal: ordinal.min(seq).max(marker.ordinal), delivered: marker.delivered.max(seq) };
        self.dirty.insert(room);
        true
    }
    pub fn delivered(&mut self, room: RoomId, seq: u64) -> bool {
        let marker = self.markers.entry(room).or_default();
        if seq <= marker.delivered {
            return false;
        }
        marker.delivered = seq;
        self.dirty.insert(room);
        true
    }
    pub(crate) fn take_dirty(&mut self) -> Vec<(RoomId, ReadMarker)> {
        std::mem::take(&mut self.dirty).into_iter().map(|room| (room, self.get(room))).collect()
    }
    pub fn is_dirty(&self) -> bool {
        !self.dirty.is_empty()
    }
}
