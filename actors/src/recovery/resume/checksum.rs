//! Pure. Describes a room's rows in a few bytes, whatever their number and order, so that a scan can be compared with history.
//!
//! A row counts with its key and stamp. The stamp names the event that wrote it, and unlike the encoding it is the same in all releases.

use std::hash::{DefaultHasher, Hash, Hasher};

use schema::record::{Key, RoomSummary, Table};
use schema::wire::to_msgpack;
use schema::{RoomKind, RoomSettings, UserId};
use serde::{Deserialize, Serialize};

/// A rebuild only adds rows to these tables. An intact room has more rows there than history explains, such as a deleted message's mentions.
pub(crate) const INDEXES: [Table; 3] = [Table::Mentions, Table::RequestKeys, Table::AuthorSpans];

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Checksum {
    /// Of all tables but the indexes.
    pub rows: u64,
    indexes: [u32; INDEXES.len()],
}

impl Checksum {
    /// `key` comes from [`key_hash`].
    pub fn add(&mut self, table: Table, key: u64, stamp: u64) {
        let row = hash((key, stamp));
        match INDEXES.iter().position(|index| *index == table) {
            Some(index) => self.indexes[index] = self.indexes[index].wrapping_add(row as u32),
            None => self.rows = self.rows.wrapping_add(row),
        }
    }

    pub(crate) fn differing_indexes(&self, other: &Self) -> Vec<Table> {
        (0..INDEXES.len()).filter(|index| self.indexes[*index] != other.indexes[*index]).map(|index| INDEXES[index]).collect()
    }
}

pub(crate) fn key_hash(key: &Key) -> u64 {
    hash(key)
}

/// What a summary copies from the room's other rows.
#[derive(Serialize)]
pub(crate) struct SummaryContent {
    pub kind: RoomKind,
    pub pair: Option<(UserId, UserId)>,
    pub settings: RoomSettings,
    pub members: u32,
    pub removed: u64,
    pub encrypted_since: Option<u64>,
}

impl SummaryContent {
    pub fn of(summary: RoomSummary) -> Self {
        let RoomSummary { kind, pair, settings, members, removed, encrypted_since, .. } = summary;
        Self { kind, pair, settings, members, removed, encrypted_since }
    }

    pub fn checksum(&self) -> u32 {
        hash(to_msgpack(self)) as u32
    }
}

/// Another build may hash differently. The rooms of its checkpoint then differ, and are rebuilt.
fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
