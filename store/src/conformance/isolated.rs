//! A view of a store with its own slots and partitions, so that many checks can share one keyspace.

use std::sync::Arc;

use bytes::Bytes;
use schema::SlotId;
use schema::record::Key;

use crate::{Answer, Append, Appended, Barrier, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoredBlock, Write};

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

fn back(row: Row) -> Row {
    Row { key: Key { partition: row.key.partition.slice(2..), ..row.key }, ..row }
}

impl<S: Journal> Journal for Isolated<S> {
    fn fence(&self, slot: SlotId, epoch: u64) -> Answer<'_, Result<Fenced, Error>> {
        self.store.fence(self.slot(slot), epoch)
    }
    fn append(&self, append: Append) -> Answer<'_, Result<Appended, Error>> {
        self.store.append(Append { slot: self.slot(append.slot), ..append })
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> Answer<'_, Result<Vec<StoredBlock>, Error>> {
        self.store.read(self.slot(slot), from, limit)
    }
    fn trim(&self, slot: SlotId, upto: u64) -> Answer<'_, Result<(), Error>> {
        self.store.trim(self.slot(slot), upto)
    }
    fn grant(&self) -> u64 {
        self.store.grant()
    }
}

impl<S: Records> Records for Isolated<S> {
    fn get(&self, key: Key) -> Answer<'_, Result<Option<Row>, Error>> {
        Box::pin(async move { Ok(self.store.get(self.key(key)).await?.map(back)) })
    }
    fn scan(&self, range: Range) -> Answer<'_, Result<Vec<Row>, Error>> {
        Box::pin(async move { Ok(self.store.scan(self.range(range)).await?.into_iter().map(back).collect()) })
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> Answer<'_, Result<Put, Error>> {
        self.store.put(self.key(key), value, expect)
    }
    fn put_many(&self, writes: Vec<Write>) -> Answer<'_, Result<(), Error>> {
        self.store.put_many(writes.into_iter().map(|write| Write { key: self.key(write.key), ..write }).collect())
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> Answer<'_, Result<(), Error>> {
        self.store.put_max(self.key(key), value, stamp)
    }
    fn delete(&self, key: Key) -> Answer<'_, Result<(), Error>> {
        self.store.delete(self.key(key))
    }
    fn write_barrier(&self) -> Answer<'_, Result<Option<Barrier<'_>>, Error>> {
        self.store.write_barrier()
    }
    fn sync(&self) -> Answer<'_, Result<(), Error>> {
        self.store.sync()
    }
}
