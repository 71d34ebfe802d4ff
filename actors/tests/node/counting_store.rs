//! A store wrapper that counts reads.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::record::{Key, Table};
use store::sim::SimStore;
use store::{Error, Expect, Put, Range, Records, Row, StoreFuture, Write};
use tokio::sync::Semaphore;

/// History scans block until the test adds permits to `may_read`.
pub struct CountingStore {
    pub store: SimStore,
    reads: Mutex<HashMap<Table, usize>>,
    pub may_read: Semaphore,
}

impl CountingStore {
    pub fn new(store: &SimStore) -> Arc<Self> {
        Arc::new(Self { store: store.clone(), reads: Mutex::default(), may_read: Semaphore::new(0) })
    }
    fn count(&self, table: Table) {
        *self.reads.lock().entry(table).or_default() += 1;
    }
    pub fn total_reads(&self) -> usize {
        self.reads.lock().values().sum()
    }
    pub fn reads(&self, table: Table) -> usize {
        self.reads.lock().get(&table).copied().unwrap_or(0)
    }
}

impl Records for CountingStore {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        self.count(key.table);
        self.store.get(key)
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        self.count(range.partition.table);
        Box::pin(async move {
            if range.partition.table == Table::History {
                self.may_read.acquire().await.unwrap().forget();
            }
            self.store.scan(range).await
        })
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        self.store.put(key, value, expect)
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.store.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.store.put_max(key, value, stamp)
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.store.delete(key)
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.store.sync()
    }
}
