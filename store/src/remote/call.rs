//! Pure. Converts calls and responses between the traits' types and the wire types, and sizes calls for flow control. Incoming calls are
//! validated here: a backend may rely on the traits' contract, but a server may not.

use bytes::Bytes;
use schema::SlotId;
use schema::limits::BLOCK_BYTES_MAX;
use schema::record::{Key, Mode, Table};

use super::codec::FrameError;
use super::frame::{Call, Expected, Failure, FoundRow, NumberedBlock, Response, RowKey, RowWrite};
use crate::op::{Done, Op, VALUE_BYTES_MAX, fits, mode_of};
use crate::{Append, Appended, Error, Expect, Fenced, Put, Range, Row, StoredBlock, Write};

/// The size limit for the rows or blocks of one response. Longer results are paged.
pub(crate) const PAGE_BYTES: usize = 256 << 10;
/// The size limit for one `PutMany`. Larger batches are split.
pub(crate) const WRITES_BYTES: usize = 256 << 10;
/// The most rows or blocks that the server reads for one call, whatever limit was requested.
pub const PAGE_ROWS: usize = 512;
/// The flow-control size of a read, whose response length is not known in advance.
const READ_BYTES: usize = 4 << 10;

/// A validated call, ready for the server to execute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Work {
    Write(Op),
    Read { slot: SlotId, from: u64, limit: usize },
    Get(Key),
    Scan(Range),
    Partitions { after: Key, limit: usize },
}

impl Call {
    pub fn is_read(&self) -> bool {
        matches!(self, Self::Read { .. } | Self::Get { .. } | Self::Scan { .. } | Self::Partitions { .. })
    }
    /// See `Op::is_plain`.
    pub fn is_plain(&self) -> bool {
        matches!(self, Self::PutMany { .. } | Self::PutMax { .. } | Self::Trim { .. })
    }

    /// The bytes that the call counts for while it is in flight, on both sides.
    pub fn bytes(&self) -> usize {
        let row = |key: &RowKey, value: usize| key.partition.len() + key.sort.len() + value + 64;
        64 + match self {
            Self::Append { block, .. } => block.len(),
            Self::Put { key, value, .. } | Self::PutMax { key, value, .. } => row(key, value.len()),
            Self::PutMany { writes } => writes.iter().map(|write| row(&write.key, write.value.as_ref().map_or(0, Bytes::len))).sum(),
            Self::Delete { key } => row(key, 0),
            Self::Read { .. } | Self::Get { .. } | Self::Scan { .. } | Self::Partitions { .. } => READ_BYTES,
            Self::Fence { .. } | Self::Trim { .. } => 0,
        }
    }

    /// Validates the call. Errors: it violates the contract of the store traits.
    pub fn work(self) -> Result<Work, FrameError> {
        let op = match self {
            Self::Read { slot, from, limit } => return Ok(Work::Read { slot, from, limit: (limit as usize).min(PAGE_ROWS) }),
            Self::Get { key } => return Ok(Work::Get(decode_key(key)?)),
            Self::Scan { partition, from, to, limit, newest_first } => {
                let limit = (limit as usize).min(PAGE_ROWS);
                return Ok(Work::Scan(Range { partition: decode_key(partition)?, from, to, limit, newest_first }));
            }
            Self::Partitions { after, limit } => {
                return Ok(Work::Partitions { after: decode_key(after)?, limit: (limit as usize).min(PAGE_ROWS) });
            }
            Self::Fence { slot, epoch } => Op::Fence { slot, epoch },
            Self::Append { slot, epoch, head, batch, block } => Op::Append(Append { slot, epoch, head, batch, block }),
            Self::Trim { slot, upto } => Op::Trim { slot, upto },
            Self::Put { key, value, expect } => Op::Put { key: decode_key(key)?, value, expect: expect.into() },
            Self::PutMax { key, value, stamp } => Op::PutMax { key: decode_key(key)?, value, stamp },
            Self::Delete { key } => Op::Delete(decode_key(key)?),
            Self::PutMany { writes } => {
                let decode_write = |RowWrite { key, stamp, value }| Ok(Write { key: decode_key(key)?, stamp, value });
                Op::PutMany(writes.into_iter().map(decode_write).collect::<Result<_, FrameError>>()?)
            }
        };
        check_contract(&op)?;
        Ok(Work::Write(op))
    }
}

fn decode_key(key: RowKey) -> Result<Key, FrameError> {
    let table = Table::ALL.iter().find(|table| **table as u8 == key.table);
    let table = *table.ok_or(FrameError::Contract("unknown table"))?;
    Ok(Key { table, partition: key.partition, sort: key.sort })
}

fn check_contract(op: &Op) -> Result<(), FrameError> {
    let row = |key: &Key, mode: Mode, value: usize| {
        if key.table.mode() != mode {
            return Err(FrameError::Contract("wrong write mode for the table"));
        }
        if fits(key) && value <= VALUE_BYTES_MAX { Ok(()) } else { Err(FrameError::Contract("row too large")) }
    };
    match op {
        Op::Fence { epoch: 0, .. } => Err(FrameError::Contract("invalid fence epoch")),
        Op::Append(append) if append.block.len() > BLOCK_BYTES_MAX => Err(FrameError::Contract("block too large")),
        Op::Put { key, value, .. } => row(key, Mode::Conditional, value.len()),
        Op::Delete(key) => row(key, Mode::Conditional, 0),
        Op::PutMax { key, value, .. } => row(key, Mode::Max, value.len()),
        Op::PutMany(writes) => {
            writes.iter().try_for_each(|write| row(&write.key, mode_of(write), write.value.as_ref().map_or(0, Bytes::len)))
        }
        Op::Fence { .. } | Op::Append(_) | Op::Trim { .. } | Op::Sync => Ok(()),
    }
}

/// Returns `None` for a sync, which is never sent.
pub(crate) fn to_call(op: Op) -> Option<Call> {
    Some(match op {
        Op::Fence { slot, epoch } => Call::Fence { slot, epoch },
        Op::Append(Append { slot, epoch, head, batch, block }) => Call::Append { slot, epoch, head, batch, block },
        Op::Trim { slot, upto } => Call::Trim { slot, upto },
        Op::Put { key, value, expect } => Call::Put { key: key.into(), value, expect: expect.into() },
        Op::PutMax { key, value, stamp } => Call::PutMax { key: key.into(), value, stamp },
        Op::Delete(key) => Call::Delete { key: key.into() },
        Op::PutMany(writes) => Call::PutMany {
            writes: writes.into_iter().map(|Write { key, stamp, value }| RowWrite { key: key.into(), stamp, value }).collect(),
        },
        Op::Sync => return None,
    })
}

/// Splits a batch, in order, into parts that each fit a frame. This is safe because any part of a batch is idempotent.
pub(crate) fn split_writes(writes: Vec<Write>) -> Vec<Vec<Write>> {
    let mut parts: Vec<Vec<Write>> = Vec::new();
    let mut bytes: usize = 0;
    for write in writes {
        let size = write.key.partition.len() + write.key.sort.len() + write.value.as_ref().map_or(0, Bytes::len) + 64;
        match parts.last_mut() {
            Some(part) if bytes + size <= WRITES_BYTES => part.push(write),
            _ => {
                parts.push(vec![write]);
                bytes = 0;
            }
        }
        bytes += size;
    }
    parts
}

/// Returns the longest prefix that fits a response, but at least one item, and whether items were cut off.
pub fn page<T>(items: Vec<T>, bytes: impl Fn(&T) -> usize) -> (Vec<T>, bool) {
    let count = items.len();
    let mut total = 0;
    let mut items: Vec<T> = items
        .into_iter()
        .enumerate()
        .take_while(|(at, item)| {
            total += bytes(item) + 64;
            *at == 0 || total <= PAGE_BYTES
        })
        .map(|(_, item)| item)
        .collect();
    items.shrink_to_fit();
    let is_cut = items.len() < count;
    (items, is_cut)
}

impl Response {
    pub(crate) fn from_blocks(blocks: Vec<StoredBlock>) -> Self {
        let (blocks, _) = page(blocks, |block| block.block.len());
        Self::Blocks { blocks: blocks.into_iter().map(|StoredBlock { number, block }| NumberedBlock { number, block }).collect() }
    }
    pub(crate) fn from_partitions(keys: Vec<Key>) -> Self {
        let (keys, _) = page(keys, |key| key.partition.len());
        Self::Partitions { partitions: keys.into_iter().map(|key| key.partition).collect() }
    }
    pub(crate) fn from_row(row: Option<Row>) -> Self {
        Self::Row { row: row.map(to_found_row) }
    }
    /// `limit` is the limit of the scan that returned the rows.
    pub(crate) fn from_rows(rows: Vec<Row>, limit: usize) -> Self {
        let is_full = rows.len() == limit;
        let (rows, is_cut) = page(rows, |row| row.key.sort.len() + row.value.len());
        Self::Rows { rows: rows.into_iter().map(to_found_row).collect(), more: is_full || is_cut }
    }

    /// Returns the result of a write, or `None` for any other response.
    pub fn done(&self) -> Option<Done> {
        Some(match *self {
            Self::Fenced { head } => Done::Fenced(Fenced::Ok { head }),
            Self::Stale { epoch } => Done::Fenced(Fenced::Stale { epoch }),
            Self::Applied {} => Done::Appended(Appended::Applied),
            Self::Moved { epoch, head, last_batch } => Done::Appended(Appended::Moved { epoch, head, last_batch }),
            Self::Put { version } => Done::Put(Put::Done { version }),
            Self::Conflict { version } => Done::Put(Put::Conflict { version }),
            Self::Written {} => Done::Written,
            Self::Blocks { .. } | Self::Row { .. } | Self::Rows { .. } | Self::Partitions { .. } | Self::Failed(_) => return None,
        })
    }
}

fn to_found_row(Row { key, value, stamp }: Row) -> FoundRow {
    FoundRow { sort: key.sort, value, stamp }
}

impl FoundRow {
    pub(crate) fn into_row(self, partition: &Key) -> Row {
        Row { key: Key { sort: self.sort, ..partition.clone() }, value: self.value, stamp: self.stamp }
    }
}

impl From<Done> for Response {
    fn from(done: Done) -> Self {
        match done {
            Done::Fenced(Fenced::Ok { head }) => Self::Fenced { head },
            Done::Fenced(Fenced::Stale { epoch }) => Self::Stale { epoch },
            Done::Appended(Appended::Applied) => Self::Applied {},
            Done::Appended(Appended::Moved { epoch, head, last_batch }) => Self::Moved { epoch, head, last_batch },
            Done::Put(Put::Done { version }) => Self::Put { version },
            Done::Put(Put::Conflict { version }) => Self::Conflict { version },
            Done::Written => Self::Written {},
        }
    }
}

impl From<Key> for RowKey {
    fn from(Key { table, partition, sort }: Key) -> Self {
        Self { table: table as u8, partition, sort }
    }
}

impl From<Expect> for Expected {
    fn from(expect: Expect) -> Self {
        match expect {
            Expect::Any => Self::Any,
            Expect::Absent => Self::Absent,
            Expect::Version(version) => Self::Version(version),
        }
    }
}

impl From<Expected> for Expect {
    fn from(expected: Expected) -> Self {
        match expected {
            Expected::Any => Self::Any,
            Expected::Absent => Self::Absent,
            Expected::Version(version) => Self::Version(version),
        }
    }
}

/// `Unusable` becomes `Unknown`, because a store process that is stopping or starting may be usable again in a moment.
impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Unknown(reason) | Error::Unusable(reason) => Self::Unknown { reason },
            Error::ReadOnly(reason) => Self::ReadOnly { reason },
            Error::Corrupt(reason) => Self::Corrupt { reason },
            Error::MissingBlock { slot, block } => Self::MissingBlock { slot, block },
        }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Unknown { reason } => Self::Unknown(reason),
            Failure::ReadOnly { reason } => Self::ReadOnly(reason),
            Failure::Corrupt { reason } => Self::Corrupt(reason),
            Failure::MissingBlock { slot, block } => Self::MissingBlock { slot, block },
        }
    }
}
