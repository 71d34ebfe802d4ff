//! The index that tells a slot's owner which time buckets have jobs.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::id::SlotId;

/// The buckets of all queues that may hold a [`JobRow`](super::JobRow) in one slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobIndex {
    pub slot: SlotId,
    pub buckets: Vec<ListedBucket>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedBucket {
    pub queue: String,
    pub bucket: u64,
    /// A random number that the next scheduler clears. While it is unchanged, no job has been added.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seal: Option<u64>,
}

impl JobIndex {
    pub fn empty(slot: SlotId) -> Self {
        Self { slot, buckets: Vec::new() }
    }
}

impl Record for JobIndex {
    const TABLE: Table = Table::JobIndexes;
    codec!();
    fn key(&self) -> Key {
        Key::new(Table::JobIndexes, &[&self.slot.0.to_be_bytes()], &[])
    }
}

/// Exists from the time when the jobs of feature level 1 start moving into indexed buckets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobMigration {
    pub is_done: bool,
}

impl JobMigration {
    pub fn key_of() -> Key {
        Key::new(Table::JobIndexes, &[b"migration"], &[])
    }
}

impl Record for JobMigration {
    const TABLE: Table = Table::JobIndexes;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}
