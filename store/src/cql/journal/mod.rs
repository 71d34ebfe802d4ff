//! A slot's journal on a database: segments, each a partition with an epoch and a head of its own, so that one conditional statement
//! appends a block, and what is old goes as whole partitions.
//!
//! Why a zombie can neither append nor bring a dropped segment back to life:
//! - Whoever takes over fences the last segment there is a row of. A segment that was the last when its owner lost it is fenced.
//! - The next segment is made only after the one before was read sealed, and is used only if that one is there still afterwards:
//!   segments go in their order, so while one is there, none after it was ever dropped.
//! - A dropped segment's tombstone is dated two days ahead, so a late `begin` writes nothing visible.
//! - A `begin` that is later still recreates the segment empty. The last segment is never dropped, so such a copy is never the last in
//!   the list. A fence, and the append of a segment's first block, therefore succeed only if the segment is the last one afterwards.

mod append;
mod fence;
mod place;
mod read;
mod segments;
mod trim;

use schema::SlotId;

pub use self::place::{Place, Segment};
use super::Cql;
use crate::{Answer, Append, Appended, Error, Fenced, Journal, StoredBlock};

/// How often a call begins anew when the slot's segments change under it.
const TRIES: usize = 8;

impl Journal for Cql {
    fn fence(&self, slot: SlotId, epoch: u64) -> Answer<'_, Result<Fenced, Error>> {
        Box::pin(self.fence_slot(slot, epoch))
    }
    fn append(&self, append: Append) -> Answer<'_, Result<Appended, Error>> {
        Box::pin(self.append_block(append))
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> Answer<'_, Result<Vec<StoredBlock>, Error>> {
        Box::pin(self.read_blocks(slot, from, limit))
    }
    fn trim(&self, slot: SlotId, upto: u64) -> Answer<'_, Result<(), Error>> {
        Box::pin(self.trim_segments(slot, upto))
    }
    fn grant(&self) -> u64 {
        self.grant
    }
}

/// After `TRIES`.
fn restless(slot: SlotId) -> Error {
    Error::Unknown(format!("too many concurrent changes while reading the journal of slot {}", slot.0))
}

/// The database's integers have a sign; ours never come near it.
fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
fn unsigned(number: i64) -> u64 {
    u64::try_from(number).unwrap_or(0)
}
fn column(slot: SlotId) -> i32 {
    i32::from(slot.0)
}
