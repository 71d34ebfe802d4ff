//! Encrypts values on their way to a backend. Keys, stamps and versions pass through unchanged.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::TryStreamExt;
use schema::SlotId;
use schema::record::{BackupHold, BackupStatus, Installation, Key, Keyring, KnownStorage, Restored, RestoredAccounts, StoredLevel, Table};

use super::cipher::Keys;
use crate::records::RowPages;
use crate::{Append, Appended, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoreFuture, StoredBlock, Write};

/// Values and blocks must leave [`OVERHEAD`](super::OVERHEAD) bytes below the backend's limits.
pub struct Encrypted<S: ?Sized> {
    inner: Arc<S>,
    keys: Arc<Keys>,
}

impl<S: ?Sized> Encrypted<S> {
    pub fn new(inner: Arc<S>, keys: Arc<Keys>) -> Self {
        Self { inner, keys }
    }

    fn encrypt(&self, key: &Key, value: Bytes) -> Bytes {
        if stays_plain(key) { value } else { self.keys.encrypt(&row_context(key), &value) }
    }

    fn encrypt_block(&self, append: Append) -> Append {
        Append { block: self.keys.encrypt(&block_context(append.slot), &append.block), ..append }
    }

    fn decrypt(&self, row: Row) -> Result<Row, Error> {
        if stays_plain(&row.key) {
            return Ok(row);
        }
        let value = self.keys.decrypt(&row_context(&row.key), &row.value);
        Ok(Row { value: value.ok_or_else(|| Error::Corrupt(format!("cannot decrypt a row of {}", row.key.table.name())))?, ..row })
    }

    fn encrypt_all(&self, mut writes: Vec<Write>) -> Vec<Write> {
        for write in &mut writes {
            write.value = write.value.take().map(|value| self.encrypt(&write.key, value));
        }
        writes
    }

    fn decrypt_all(&self, rows: Vec<Row>) -> Result<Vec<Row>, Error> {
        rows.into_iter().map(|row| self.decrypt(row)).collect()
    }
}

/// The rows that a backend, a backup or a restore uses without a key.
fn stays_plain(key: &Key) -> bool {
    match key.table {
        Table::Watermarks | Table::Grants => true,
        Table::Installations => {
            [Installation::key_of(), BackupHold::key_of(), StoredLevel::key_of(), Keyring::key_of(), RestoredAccounts::key_of()]
                .contains(key)
                || [BackupStatus::key_of(), Restored::key_of(), KnownStorage::key_of(), crate::outbound_pause::key()].contains(key)
        }
        _ => false,
    }
}

/// Binds a value to its row, so that it cannot be moved to another.
pub(crate) fn row_context(key: &Key) -> Vec<u8> {
    [&[key.table as u8][..], &(key.partition.len() as u32).to_be_bytes(), &key.partition[..], &key.sort[..]].concat()
}

pub(crate) fn block_context(slot: SlotId) -> [u8; 2] {
    slot.0.to_be_bytes()
}

// A defaulted method that is not forwarded would silently bypass the backend.
#[deny(clippy::missing_trait_methods)]
impl<S: Records + ?Sized> Records for Encrypted<S> {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        let row = self.inner.get(key);
        Box::pin(async move { row.await?.map(|row| self.decrypt(row)).transpose() })
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        let rows = self.inner.scan(range);
        Box::pin(async move { self.decrypt_all(rows.await?) })
    }
    fn scan_all(&self, ranges: Vec<Range>) -> StoreFuture<'_, Result<Vec<Vec<Row>>, Error>> {
        let results = self.inner.scan_all(ranges);
        Box::pin(async move { results.await?.into_iter().map(|rows| self.decrypt_all(rows)).collect() })
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        self.inner.partitions(after, limit)
    }
    fn table_pages(&self, table: Table) -> Option<RowPages<'_>> {
        let decrypt = move |row: Row| self.decrypt(row.clone()).unwrap_or(Row { value: Bytes::new(), ..row });
        Some(Box::pin(self.inner.table_pages(table)?.map_ok(move |rows| rows.into_iter().map(decrypt).collect::<Vec<Row>>())))
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        let value = self.encrypt(&key, value);
        self.inner.put(key, value, expect)
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.put_many(self.encrypt_all(writes))
    }
    fn put_max_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.put_max_many(self.encrypt_all(writes))
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        let value = self.encrypt(&key, value);
        self.inner.put_max(key, value, stamp)
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.delete(key)
    }
    fn write_barrier(&self) -> StoreFuture<'_, Result<Option<crate::Barrier<'_>>, Error>> {
        self.inner.write_barrier()
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.sync()
    }
    fn refuse_base_level(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.refuse_base_level()
    }
}

#[deny(clippy::missing_trait_methods)]
impl<S: Journal + ?Sized> Journal for Encrypted<S> {
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>> {
        self.inner.fence(slot, epoch)
    }
    fn append(&self, append: Append) -> StoreFuture<'_, Result<Appended, Error>> {
        self.inner.append(self.encrypt_block(append))
    }
    fn start_append(self: Arc<Self>, append: Append, done: crate::AppendCallback) {
        self.inner.clone().start_append(self.encrypt_block(append), done);
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>> {
        let blocks = self.inner.read(slot, from, limit);
        let decrypt = move |StoredBlock { number, block }: StoredBlock| match self.keys.decrypt(&block_context(slot), &block) {
            Some(block) => Ok(StoredBlock { number, block }),
            None => Err(Error::Corrupt(format!("slot {}: cannot decrypt block {number}", slot.0))),
        };
        Box::pin(async move { blocks.await?.into_iter().map(decrypt).collect() })
    }
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.trim(slot, upto)
    }
    fn grant(&self) -> u64 {
        self.inner.grant()
    }
}
