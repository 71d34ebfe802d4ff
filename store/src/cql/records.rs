//! The record tables. Stamped and max rows use their stamp as the database's write timestamp, so the higher stamp wins in any order of
//! arrival. Versioned rows change only through conditional statements.

use std::collections::HashMap;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::record::{Key, Mode, Table};
use scylla::serialize::row::SerializeRow;
use scylla::statement::batch::{Batch, BatchType};
use scylla::statement::prepared::PreparedStatement;

use super::Cql;
use super::reply::Refusal;
use super::request_keys::{own_partition, relocate};
use super::tombstones::{is_marker, marker_key};
use crate::clock::now_ms;
use crate::op::{Op, fits};
use crate::records::RowPages;
use crate::{Barrier, Error, Expect, Put, Range, Records, Row, StoreFuture, Write};

/// The size limit for a batch of rows of one partition.
const BATCH_BYTES_MAX: usize = 512 * 1024;
/// Request keys have a partition each and still share batches. Cassandra warns about batches over more partitions than this.
const REQUEST_KEYS_PER_BATCH: usize = 10;
const BATCHES_IN_FLIGHT_MAX: usize = 16;
const SCANS_IN_FLIGHT_MAX: usize = 32;
/// Attempts of a put with `Expect::Any` while other writers keep changing the row.
const ATTEMPTS_MAX: usize = 16;

/// A value, and its stamp or version.
type RawRow = (Option<Bytes>, Option<i64>);

impl Cql {
    pub(super) async fn get_row(&self, key: Key) -> Result<Option<Row>, Error> {
        if !fits(&key) {
            return Ok(None);
        }
        let get = &self.table(key.table).await?.get;
        let partition = key.partition.clone();
        let sort = key.sort.clone();
        let found: Vec<RawRow> = match key.table {
            Table::RequestKeys => self.select(get, (partition, own_partition(&key), sort)).await?,
            _ => self.select(get, (partition, sort)).await?,
        };
        Ok(found.into_iter().max_by_key(|(_, stamp)| *stamp).and_then(|found| row(key, found)))
    }

    /// Nodes of the base feature level would misread page markers and miss relocated request keys.
    fn is_upgraded(&self) -> bool {
        self.upgraded.load(Ordering::Relaxed)
    }

    async fn delete_row(&self, key: Key) -> Result<(), Error> {
        let statements = self.table(key.table).await?;
        let refusal = self.conditional_on(&key, &statements.delete, (&key.partition, &key.sort)).await?;
        // A marker repeats its row's key, which would keep an erased username readable.
        if refusal.is_none() && self.is_upgraded() && key.table != Table::Usernames {
            // The row is gone either way, and scans tolerate missing markers.
            let _ = self.write(&statements.marker, marker(&key)).await;
        }
        Ok(())
    }

    async fn put_row(&self, key: Key, value: Bytes, expect: Expect) -> Result<Put, Error> {
        match expect {
            Expect::Absent => self.put_new(&key, &value).await,
            Expect::Version(0) => Ok(Put::Conflict { version: self.version(&key).await? }),
            Expect::Version(version) => self.replace(&key, &value, version).await,
            Expect::Any => {
                let mut version = self.version(&key).await?;
                for _ in 0..ATTEMPTS_MAX {
                    let put = if version == 0 { self.put_new(&key, &value).await? } else { self.replace(&key, &value, version).await? };
                    match put {
                        Put::Done { .. } => return Ok(put),
                        Put::Conflict { version: current } => version = current,
                    }
                }
                Err(Error::Unknown(format!("too many concurrent writes to a row of {}", key.table.name())))
            }
        }
    }

    async fn put_new(&self, key: &Key, value: &Bytes) -> Result<Put, Error> {
        let refusal = self.conditional_on(key, &self.table(key.table).await?.put, (&key.partition, &key.sort, value)).await?;
        Ok(refusal.map_or(Put::Done { version: 1 }, conflict))
    }

    async fn replace(&self, key: &Key, value: &Bytes, version: u64) -> Result<Put, Error> {
        let statement = self.table(key.table).await?.replace.as_ref().expect("the table is written conditionally");
        let old = version as i64;
        let new = version as i64 + 1;
        let refusal = self.conditional_on(key, statement, (value, new, &key.partition, &key.sort, old)).await?;
        Ok(refusal.map_or(Put::Done { version: version + 1 }, conflict))
    }

    async fn version(&self, key: &Key) -> Result<u64, Error> {
        Ok(self.get_row(key.clone()).await?.map_or(0, |row| row.stamp))
    }

    /// Writes one batch from `batches`. It has at most `BATCH_BYTES_MAX`, unless it is a single larger row.
    async fn write_batch(&self, writes: Vec<Write>) -> Result<(), Error> {
        self.metrics.writes.increment(1);
        self.metrics.rows.increment(writes.len() as u64);
        let Some(first) = writes.first() else { return Ok(()) };
        let statements = self.table(first.key.table).await?;
        if first.value.is_some() {
            let put = |write: &Write| (write.key.partition.clone(), write.key.sort.clone(), write.value.clone(), stamp(write.stamp));
            let puts = writes.iter().map(|write| (&statements.put, put(write))).collect();
            return self.send_writes(puts).await;
        }
        let delete = |write: &Write| (stamp(write.stamp), write.key.partition.clone(), write.key.sort.clone());
        let mut deletes: Vec<_> = writes.iter().map(|write| (&statements.delete, delete(write))).collect();
        if self.is_upgraded() {
            deletes.extend(writes.iter().map(|write| (&statements.marker, marker(&write.key))));
        }
        self.send_writes(deletes).await
    }

    /// A single statement is not sent as a batch, because ScyllaDB tells the driver where a tablet is only in the response to the former.
    async fn send_writes<V: SerializeRow>(&self, writes: Vec<(&PreparedStatement, V)>) -> Result<(), Error> {
        let session = self.link.session();
        let result = if let [(statement, values)] = writes.as_slice() {
            session.execute_unpaged(statement, values).await
        } else {
            let mut batch = Batch::new(BatchType::Unlogged);
            batch.set_is_idempotent(true);
            let mut rows = Vec::with_capacity(writes.len());
            for (statement, values) in writes {
                batch.append_statement(statement.clone());
                rows.push(values);
            }
            session.batch(&batch, rows).await
        };
        self.record(result).map(drop)
    }

    async fn write_plain(&self, mut writes: Vec<Write>) -> Result<(), Error> {
        if self.is_upgraded() {
            relocate(&mut writes);
        }
        stream::iter(batches(writes)).map(|batch| self.write_batch(batch)).buffer_unordered(BATCHES_IN_FLIGHT_MAX).try_collect().await
    }
}

/// Pure. Groups writes into batches of puts or deletes for one partition. If a row appears twice, both are sent and the stamps decide.
fn batches(writes: Vec<Write>) -> Vec<Vec<Write>> {
    let mut partitions: HashMap<(Key, bool), Vec<Write>> = HashMap::new();
    for write in writes {
        let mut partition = Key { sort: Bytes::new(), ..write.key.clone() };
        if partition.table == Table::RequestKeys {
            partition.partition.clear();
        }
        partitions.entry((partition, write.value.is_none())).or_default().push(write);
    }
    let mut batches = Vec::new();
    for writes in partitions.into_values() {
        let mut batch = Vec::new();
        let mut bytes = 0;
        for write in writes {
            let size = write.key.partition.len() + write.key.sort.len() + write.value.as_ref().map_or(0, Bytes::len);
            let is_full = write.key.table == Table::RequestKeys && batch.len() == REQUEST_KEYS_PER_BATCH;
            if is_full || (bytes + size > BATCH_BYTES_MAX && !batch.is_empty()) {
                batches.push(std::mem::take(&mut batch));
                bytes = 0;
            }
            bytes += size;
            batch.push(write);
        }
        batches.push(batch);
    }
    batches
}

/// Database timestamps are signed. Real stamps stay far below the sign bit.
fn stamp(stamp: u64) -> i64 {
    i64::try_from(stamp).unwrap_or(i64::MAX)
}

/// The values of the statement that writes a deleted row's page marker.
fn marker(key: &Key) -> (i64, Bytes, Bytes) {
    (stamp(now_ms() * 1_000), key.partition.clone(), marker_key(&key.sort))
}

/// Returns `None` for a page marker, and for a row without a value, which a conditional delete is removing.
pub(super) fn row(key: Key, (value, stamp): RawRow) -> Option<Row> {
    let value = value.filter(|value| !is_marker(&key.sort, value))?;
    Some(Row { key, value, stamp: stamp?.try_into().ok()? })
}

fn conflict(refusal: Refusal) -> Put {
    Put::Conflict { version: refusal.number("version").unwrap_or(0) }
}

impl Records for Cql {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        Box::pin(self.get_row(key))
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        Box::pin(self.scan_rows(range))
    }
    fn scan_all(&self, ranges: Vec<Range>) -> StoreFuture<'_, Result<Vec<Vec<Row>>, Error>> {
        Box::pin(stream::iter(ranges).map(|range| self.scan_rows(range)).buffered(SCANS_IN_FLIGHT_MAX).try_collect())
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        Box::pin(self.list_partitions(after, limit))
    }
    fn table_pages(&self, table: Table) -> Option<RowPages<'_>> {
        Some(self.concurrent_pages(table))
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        Box::pin(async move {
            Op::Put { key: key.clone(), value: value.clone(), expect }.check()?;
            self.put_row(key, value, expect).await
        })
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            let op = Op::PutMany(writes);
            op.check()?;
            let Op::PutMany(writes) = op else { unreachable!("the operation was built as PutMany") };
            self.write_plain(writes).await
        })
    }
    fn put_max_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            Op::PutMax { key: key.clone(), value: value.clone(), stamp }.check()?;
            debug_assert_eq!(key.table.mode(), Mode::Max);
            self.write_batch(vec![Write { key, stamp, value: Some(value) }]).await
        })
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            Op::Delete(key.clone()).check()?;
            self.delete_row(key).await
        })
    }
    fn write_barrier(&self) -> StoreFuture<'_, Result<Option<Barrier<'_>>, Error>> {
        Box::pin(self.barrier())
    }
    /// CQL has no statement that syncs: either every write is synced already, or there is a write barrier.
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }

    fn refuse_base_level(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async {
            super::migrate::refuse_base_level(&self.link.session(), &self.config).await?;
            self.upgraded.store(true, Ordering::Relaxed);
            Ok(())
        })
    }
}
