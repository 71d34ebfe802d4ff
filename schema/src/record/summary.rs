//! The row that lets one read describe a room that is not in memory.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::event::{RoomKind, RoomSettings};
use crate::id::{RoomId, SlotId, UserId};

/// A copy of a room's row, settings, size, last removal and encryption marker. It directly follows the room's `RoomHead` in the slot's
/// partition, so one range returns both. An event that changes any of the originals deletes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomSummary {
    pub slot: SlotId,
    pub room: RoomId,
    pub kind: RoomKind,
    /// The two users of a direct room, its creator first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pair: Option<(UserId, UserId)>,
    pub settings: RoomSettings,
    pub members: u32,
    /// The seq of the last member removal, or 0.
    pub removed: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encrypted_since: Option<u64>,
}

impl RoomSummary {
    pub fn key_of(slot: SlotId, room: RoomId) -> Key {
        Key::new(Table::RoomHeads, &[&slot.0.to_be_bytes()], &[room.as_bytes(), b"s"])
    }

    /// Tells a summary from a head.
    pub fn is_key(key: &Key) -> bool {
        key.table == Table::RoomHeads && key.sort.len() > size_of::<RoomId>()
    }

    /// The stamp of a summary as of `head`. It beats the deletions by events up to `head`, and loses to all later ones.
    pub fn stamp_at(head: u64) -> u64 {
        2 * head + 1
    }

    /// The stamp of the deletion by the event at `seq`.
    pub fn deletion_stamp(seq: u64) -> u64 {
        2 * seq
    }
}

impl Record for RoomSummary {
    const TABLE: Table = Table::RoomHeads;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.slot, self.room)
    }
}
