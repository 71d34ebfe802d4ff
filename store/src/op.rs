//! The write calls of `Journal` and `Records` as values, for queues, fault injection and simulated networks.

use bytes::Bytes;
use schema::SlotId;
use schema::limits::BLOCK_BYTES_MAX;
use schema::record::{Key, Mode, Table};

use crate::{Append, Appended, Error, Expect, Fenced, Put, Write};

/// The limit for the partition and sort key together. It is far above any user-chosen name.
pub const KEY_BYTES_MAX: usize = 32 * 1024;
/// The limit for one row's value.
pub const VALUE_BYTES_MAX: usize = 1024 * 1024;

/// No row exists under a key that does not fit.
pub fn fits(key: &Key) -> bool {
    key.partition.len() + key.sort.len() <= KEY_BYTES_MAX
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Op {
    Fence { slot: SlotId, epoch: u64 },
    Append(Append),
    Trim { slot: SlotId, upto: u64 },
    Put { key: Key, value: Bytes, expect: Expect },
    PutMany(Vec<Write>),
    PutMax { key: Key, value: Bytes, stamp: u64 },
    Delete(Key),
    Sync,
}

/// The result of a completed operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Done {
    Fenced(Fenced),
    Appended(Appended),
    Put(Put),
    Written,
}

impl Op {
    /// The memory that the operation occupies while queued, including its own struct.
    pub fn bytes(&self) -> usize {
        let row = |key: &Key, value: usize| key.partition.len() + key.sort.len() + value + 64;
        64 + match self {
            Self::Append(append) => append.block.len(),
            Self::Put { key, value, .. } | Self::PutMax { key, value, .. } => row(key, value.len()),
            Self::PutMany(writes) => writes.iter().map(|write| row(&write.key, write.value.as_ref().map_or(0, Bytes::len))).sum(),
            Self::Delete(key) => row(key, 0),
            Self::Fence { .. } | Self::Trim { .. } | Self::Sync => 0,
        }
    }

    /// Returns whether this is background work, which no message waits for.
    pub fn is_plain(&self) -> bool {
        matches!(self, Self::PutMany(_) | Self::PutMax { .. } | Self::Trim { .. })
    }

    /// Returns whether this stores new content, as opposed to the bookkeeping of sign-ins, deletions and accepted work.
    pub(crate) fn adds_content(&self) -> bool {
        use Table::*;
        match self {
            Self::Append(append) => !append.is_removal(),
            Self::Put { expect: Expect::Version(_), .. } => false,
            Self::Put { key, .. } => {
                matches!(key.table, Users | Usernames | AppData | Files | Exports | Reports | KeyLogSegments)
                    || matches!(key.table, DocumentLogs | DocumentSnapshots | DocumentVersions)
            }
            _ => false,
        }
    }

    /// Rejects rows that are too large. Panics if the caller broke the contract: an oversized block, or the wrong write mode for a table.
    pub fn check(&self) -> Result<(), Error> {
        match self {
            Self::Append(append) => {
                assert!(append.block.len() <= BLOCK_BYTES_MAX, "a block of {} bytes", append.block.len());
                Ok(())
            }
            Self::Put { key, value, .. } => check_row(key, Mode::Conditional, value.len()),
            Self::Delete(key) => check_row(key, Mode::Conditional, 0),
            Self::PutMany(writes) => {
                writes.iter().try_for_each(|write| check_row(&write.key, mode_of(write), write.value.as_ref().map_or(0, Bytes::len)))
            }
            Self::PutMax { key, value, .. } => check_row(key, Mode::Max, value.len()),
            Self::Fence { .. } | Self::Trim { .. } | Self::Sync => Ok(()),
        }
    }
}

/// The mode that a row of `PutMany` requires. The built-in stores treat a stamped put like a maximum, so one operation serves both.
pub(crate) fn mode_of(write: &Write) -> Mode {
    if write.value.is_some() && write.key.table.mode() == Mode::Max { Mode::Max } else { Mode::Stamped }
}

fn check_row(key: &Key, mode: Mode, value_bytes: usize) -> Result<(), Error> {
    let table = key.table.name();
    assert_eq!(key.table.mode(), mode, "wrong write mode for table {table}");
    if fits(key) && value_bytes <= VALUE_BYTES_MAX {
        return Ok(());
    }
    let key_bytes = key.partition.len() + key.sort.len();
    Err(Error::Unusable(format!("a row of {table} with {key_bytes} bytes of key and {value_bytes} of value is too large")))
}

impl Done {
    pub fn fenced(self) -> Fenced {
        let Self::Fenced(fenced) = self else { unreachable!("a fence returned {self:?}") };
        fenced
    }
    pub fn appended(self) -> Appended {
        let Self::Appended(appended) = self else { unreachable!("an append returned {self:?}") };
        appended
    }
    pub fn put(self) -> Put {
        let Self::Put(put) = self else { unreachable!("a put returned {self:?}") };
        put
    }
}
