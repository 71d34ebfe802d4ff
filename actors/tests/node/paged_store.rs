//! A store that reads whole tables as a database does: in pages that cut across partitions, from token ranges that alternate.

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use schema::record::{Key, Table};
use store::records::RowPages;
use store::{Error, Expect, Put, Range, Records, Row, SimStore, StoreFuture, Write};

/// Its table scans do not count as the inner store's `scan_count`.
pub struct PagedStore {
    pub inner: SimStore,
    pub page_rows: usize,
}

impl Records for PagedStore {
    fn table_pages(&self, table: Table) -> Option<RowPages<'_>> {
        let mut ranges: [Vec<Row>; 2] = Default::default();
        self.inner.with(|core| {
            for (index, partition) in core.partitions(&Key::new(table, &[], &[]), usize::MAX).into_iter().enumerate() {
                ranges[index % 2].extend(core.scan(&Range::all(partition, usize::MAX)));
            }
        });
        let mut pages: Vec<(usize, &[Row])> = ranges.iter().flat_map(|rows| rows.chunks(self.page_rows).enumerate()).collect();
        pages.sort_by_key(|(number, _)| *number);
        let pages: Vec<Result<Vec<Row>, Error>> = pages.into_iter().map(|(_, rows)| Ok(rows.to_vec())).collect();
        Some(stream::iter(pages).boxed())
    }
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        self.inner.get(key)
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        self.inner.scan(range)
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        self.inner.partitions(after, limit)
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        self.inner.put(key, value, expect)
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.put_max(key, value, stamp)
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.delete(key)
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.sync()
    }
}
