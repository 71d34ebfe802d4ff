//! A view of a store with its own slots and partitions, so that many checks can share one keyspace.

use std::sync::Arc;

use bytes::Bytes;
use schema::SlotId;
use schema::record::Key;

use crate::{Append, Appended, Barrier, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoreFuture, StoredBlock, Write};

/// More than any check uses.
const SLOTS: u16 = 512;

pub struct Isolated<S> {
    store: Arc<S>,
    number: u16,
}

impl<S> Isolated<S> {
    /// Views with different numbers share nothing. `number` must be below 128.
    pub fn new(store: Arc<S>, number: u16) -> Self {
        Self { store, number }
    }
    fn slot(&self, slot: SlotId) -> SlotId {
        assert!(slot.0 < SLOTS, "a test has {SLOTS} slots");
        SlotId(self.number * SLOTS + slot.0)
    }
    fn key(&self, key: Key) -> Key {
        Key { partition: [&self.number.to_be_bytes()[..], &key.partition].concat().into(), ..key }
    }
    fn range(&self, range: Range) -> Range {
        Range { partition: self.key(range.partition), ..range }
    }
}

fn strip_prefix(row: Row) -> Row {
    Row { key: Key { partition: row.key.partition.slice(2..), ..row.key }, ..row }
}

impl<S: Journal> Journal for Isolated<S> {
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>> {
        self.store.fence(self.slot(slot), epoch)
    }
    fn append(&self, append: Append) -> StoreFuture<'_, Result<Appended, Error>> {
        self.store.append(Append { slot: self.slot(append.slot), ..append })
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>> {
        self.store.read(self.slot(slot), from, limit)
    }
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.store.trim(self.slot(slot), upto)
    }
    fn grant(&self) -> u64 {
        self.store.grant()
    }
}

impl<S: Records> Records for Isolated<S> {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        Box::pin(async move { Ok(self.store.get(self.key(key)).await?.map(strip_prefix)) })
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        Box::pin(async move { Ok(self.store.scan(self.range(range)).await?.into_iter().map(strip_prefix).collect()) })
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        self.store.put(self.key(key), value, expect)
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.store.put_many(writes.into_iter().map(|write| Write { key: self.key(write.key), ..write }).collect())
    }
    fn put_max_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.store.put_max_many(writes.into_iter().map(|write| Write { key: self.key(write.key), ..write }).collect())
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.store.put_max(self.key(key), value, stamp)
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.store.delete(self.key(key))
    }
    fn write_barrier(&self) -> StoreFuture<'_, Result<Option<Barrier<'_>>, Error>> {
        self.store.write_barrier()
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.store.sync()
    }
}
