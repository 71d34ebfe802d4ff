//! Records: rows addressed by (table, partition, sort key). Each table has one of three write modes (`schema::record::Mode`).

use bytes::Bytes;
use futures_util::future::try_join_all;
use futures_util::stream::BoxStream;
use schema::record::{Key, Record, RoomHead, RoomSummary, Table};

use crate::{Error, StoreFuture};

/// Resolves when the plain writes made between its creation and its first poll are durable, which can take many seconds.
/// After an error any of them may be lost, and the caller must repeat them.
pub type Barrier<'a> = StoreFuture<'a, Result<(), Error>>;

pub type RowPages<'a> = BoxStream<'a, Result<Vec<Row>, Error>>;

/// Untyped access to rows; `RecordsExt` adds types. A row above `op::{KEY_BYTES_MAX, VALUE_BYTES_MAX}` fails the whole call with
/// `Unusable`. A read with an oversized key finds nothing.
pub trait Records: Send + Sync + 'static {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>>;

    /// Rows of one partition in the order of their sort keys; at most `range.limit`.
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>>;

    /// Returns the result of `scan` for each range, in the order of the ranges. The results are not one snapshot. A backend with a high
    /// per-call cost serves all ranges in one call.
    fn scan_all(&self, ranges: Vec<Range>) -> StoreFuture<'_, Result<Vec<Vec<Row>>, Error>> {
        Box::pin(try_join_all(ranges.into_iter().map(|range| self.scan(range))))
    }

    /// Lists up to `limit` partitions of `after.table` that follow `after.partition`, in an order that the backend chooses. An empty
    /// partition starts the listing, and only an empty result ends it. Partitions whose rows were all deleted may be included.
    ///
    /// This reads a whole table, so it is meant for migrations. A decorator must forward this call.
    fn partitions(&self, _after: Key, _limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        Box::pin(async { Err(Error::Unusable("this store cannot list the partitions of a table".into())) })
    }

    /// All rows of a table, if the backend can read across partitions. Only the rows of one partition are in order. Failed reads are
    /// retried, and a row that cannot be decrypted has an empty value. A decorator should forward this call.
    fn table_pages(&self, _table: Table) -> Option<RowPages<'_>> {
        None
    }

    /// Conditional tables only.
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>>;

    /// Stamped tables only. Each put or delete takes effect only if its stamp is the row's highest; a delete wins a tie. The call is a
    /// plain write and idempotent, in whole or in part. It is durable by the next `sync` at the latest.
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>>;

    /// `Max` tables only. Takes effect if `stamp` is above the stored one. Durable by the next `sync` at the latest.
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>>;

    /// Like `put_max` for each of the writes, none of which may be a deletion. The built-in stores need one call for all of them.
    /// A decorator should forward this call.
    fn put_max_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        let puts = writes.into_iter().map(|write| self.put_max(write.key, write.value.expect("a maximum is never deleted"), write.stamp));
        let puts = try_join_all(puts);
        Box::pin(async { puts.await.map(drop) })
    }

    /// Conditional tables only: removes the row whatever it holds.
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>>;

    /// Once this call returns, all earlier writes survive a power cut, unless the store has a [`Self::write_barrier`].
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>>;

    /// Returns a barrier if the store syncs plain writes on its own schedule, and `None` if [`Self::sync`] is enough.
    /// The caller must take the barrier before its writes and await it after them. A decorator must forward this call.
    fn write_barrier(&self) -> StoreFuture<'_, Result<Option<Barrier<'_>>, Error>> {
        Box::pin(async { Ok(None) })
    }

    /// Makes the store refuse nodes of the base feature level, which do not read the stored level. Use [`crate::level::raise`].
    ///
    /// Only a database has to act: the embedded store has its format number, and the store process checks during its handshake.
    fn refuse_base_level(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub key: Key,
    pub value: Bytes,
    /// The stamp of a stamped or max row, the version of a conditional one.
    pub stamp: u64,
}

/// A range of one partition: sort keys in `[from, to)`. An empty `to` means no upper limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    /// The `sort` field of this key is ignored.
    pub partition: Key,
    pub from: Bytes,
    pub to: Bytes,
    pub limit: usize,
    pub newest_first: bool,
}

impl Range {
    pub fn all(partition: Key, limit: usize) -> Self {
        Self { partition, from: Bytes::new(), to: Bytes::new(), limit, newest_first: false }
    }
    pub fn one(key: Key) -> Self {
        let from = key.sort.clone();
        let to = [&key.sort[..], &[0]].concat().into();
        Self { partition: key, from, to, limit: 1, newest_first: false }
    }
    pub fn from(mut self, sort: impl Into<Bytes>) -> Self {
        self.from = sort.into();
        self
    }
    pub fn to(mut self, sort: impl Into<Bytes>) -> Self {
        self.to = sort.into();
        self
    }
    pub fn newest_first(mut self) -> Self {
        self.newest_first = true;
        self
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expect {
    Any,
    Absent,
    Version(u64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Put {
    Done {
        version: u64,
    },
    /// The condition failed. `version` is the row's current version, or 0 if the row is absent.
    Conflict {
        version: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    pub key: Key,
    pub stamp: u64,
    /// `None` deletes.
    pub value: Option<Bytes>,
}

impl Write {
    pub fn put<R: Record>(record: &R, stamp: u64) -> Self {
        Self { key: record.key(), stamp, value: Some(record.encode_row()) }
    }
    pub fn delete(key: Key, stamp: u64) -> Self {
        Self { key, stamp, value: None }
    }
    /// Deletes a row for good and frees its space. Unlike other deletions it leaves no marker in the embedded store, so a late write can
    /// create the row again. The caller must never reuse the key, and must not rely on the row's absence.
    pub fn purge(key: Key) -> Self {
        Self::delete(key, Self::PURGE_STAMP)
    }
    pub(crate) fn is_purge(&self) -> bool {
        self.stamp == Self::PURGE_STAMP && self.value.is_none()
    }
    /// Above every seq, erasure stamp and time in milliseconds.
    const PURGE_STAMP: u64 = 1 << 48;
}

/// Typed access.
pub trait RecordsExt: Records {
    fn fetch<R: Record>(&self, key: Key) -> impl Future<Output = Result<Option<(R, u64)>, Error>> + Send {
        async move {
            match self.get(key).await? {
                Some(row) => Ok(Some((decode(&row)?, row.stamp))),
                None => Ok(None),
            }
        }
    }
    fn list<R: Record>(&self, range: Range) -> impl Future<Output = Result<Vec<(R, u64)>, Error>> + Send {
        async move { self.scan(range).await?.iter().map(|row| Ok((decode(row)?, row.stamp))).collect() }
    }
    fn store<R: Record>(&self, record: &R, expect: Expect) -> impl Future<Output = Result<Put, Error>> + Send {
        let key = record.key();
        let value = record.encode_row();
        async move { self.put(key, value, expect).await }
    }
    fn raise<R: Record>(&self, record: &R, stamp: u64) -> impl Future<Output = Result<(), Error>> + Send {
        let key = record.key();
        let value = record.encode_row();
        async move { self.put_max(key, value, stamp).await }
    }
}

impl<S: Records + ?Sized> RecordsExt for S {}

/// Lists up to `range.limit` heads of a slot in ascending order, without the summaries that lie between them.
pub async fn room_heads(records: &dyn Records, range: Range) -> Result<Vec<RoomHead>, Error> {
    let wanted = range.limit;
    let limit = wanted.saturating_mul(2);
    let mut range = Range { limit, ..range };
    let mut heads = Vec::new();
    while heads.len() < wanted {
        let rows = records.scan(range.clone()).await?;
        for row in rows.iter().filter(|row| !RoomSummary::is_key(&row.key)).take(wanted - heads.len()) {
            heads.push(decode(row)?);
        }
        let Some(last) = rows.get(limit - 1) else { break };
        range = range.from([&last.key.sort[..], &[0]].concat());
    }
    Ok(heads)
}

/// Errors: `Corrupt`, naming the row.
pub fn decode<R: Record>(row: &Row) -> Result<R, Error> {
    R::decode_row(&row.value).map_err(|error| Error::Corrupt(format!("cannot decode a row of {}: {error}", row.key.table.name())))
}
