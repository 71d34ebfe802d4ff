//! The rows that the change feed's consumers share.

use serde::{Deserialize, Serialize};

use super::{Key, Prefix, Record, Table};
use crate::id::{InstallationId, RoomId, SlotId};

/// Each of these consumers has processed the room's events up to and including `seq`, which is also the row's stamp.
///
/// A room has one row for each set of consumers, so a write never replaces the progress of a consumer that it leaves out. A consumer's
/// position is the highest of the rows that name it and of its own [`super::FeedCursor`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedCursor {
    /// Cursor names, sorted.
    pub consumers: Vec<String>,
    pub slot: SlotId,
    pub room: RoomId,
    pub seq: u64,
}

impl SharedCursor {
    pub fn partition(slot: SlotId) -> Key {
        Prefix::SharedCursor.key(&slot.0.to_be_bytes(), &[])
    }

    /// A sort key above those of the room's rows, and below those of later rooms.
    pub fn end_of(room: RoomId) -> Vec<u8> {
        [&room.as_bytes()[..], &[u8::MAX; 9]].concat()
    }

    /// FNV-1a. A collision would only repeat work, because readers go by the names in the value.
    fn hash_of_consumers(&self) -> u64 {
        let bytes = self.consumers.iter().flat_map(|name| name.bytes().chain([0]));
        bytes.fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
    }
}

impl Record for SharedCursor {
    const TABLE: Table = Prefix::SharedCursor.table();
    codec!();
    fn key(&self) -> Key {
        let sort = [&self.room.as_bytes()[..], &self.hash_of_consumers().to_be_bytes()].concat();
        Key { sort: sort.into(), ..Self::partition(self.slot) }
    }
}

/// Written by a node that gives a slot up: these consumers have processed every event up to this journal block, except in `rooms`.
///
/// That stays true, so it does not matter which of two rows wins. The row is kept with the watermarks, because a copy of the store starts
/// new journals and must leave out both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedHandover {
    /// A restore or a resumption changes the ID, and may reuse block numbers.
    pub installation: Option<InstallationId>,
    pub slot: SlotId,
    pub block: u64,
    /// Cursor names.
    pub consumers: Vec<String>,
    pub rooms: Vec<RoomId>,
}

impl FeedHandover {
    pub fn key_of(slot: SlotId) -> Key {
        Prefix::FeedHandover.key(&slot.0.to_be_bytes(), &[])
    }
}

impl Record for FeedHandover {
    const TABLE: Table = Prefix::FeedHandover.table();
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.slot)
    }
}
