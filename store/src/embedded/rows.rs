//! Applies the write modes to rows, for the writer thread.
//!
//! Each write depends on the row's current stamp. Only the writer changes rows, so it remembers the stamps of those it wrote recently, and
//! a row that is rewritten often, such as a room's head, is rarely read.

use std::sync::Arc;

use bytes::Bytes;
use fjall::{Keyspace, Slice};
use schema::hash::FastMap;
use schema::record::{Key, Table};

use super::commit::Batch;
use super::layout;
use super::open::storage_error;
use super::used_tables::UsedTables;
use crate::cell::{self, Cell};
use crate::{Error, Expect, Put, Write};

const RECENT_BYTES_MAX: usize = 2 << 20;
/// The memory of an entry, apart from its key.
const RECENT_ENTRY_BYTES: usize = 64;

pub(crate) struct RowWriter {
    records: Keyspace,
    used_tables: Arc<UsedTables>,
    /// A row's stamp and whether it has a value, or `None` if it was removed. Includes all rows of the uncommitted batch.
    recent: FastMap<Slice, Option<(u64, bool)>>,
    recent_bytes: usize,
    /// The encoded key of the row that is being written.
    key: Vec<u8>,
    value: Vec<u8>,
    written: u64,
}

impl RowWriter {
    pub fn new(records: Keyspace, used_tables: Arc<UsedTables>) -> Self {
        Self { records, used_tables, recent: FastMap::default(), recent_bytes: 0, key: Vec::new(), value: Vec::new(), written: 0 }
    }

    pub fn put(&mut self, batch: &mut Batch, key: &Key, value: &[u8], expect: Expect) -> Result<Put, Error> {
        let put = cell::conditional(self.select(key)?.as_ref(), expect);
        if let Put::Done { version } = put {
            self.store(batch, key.table, version, Some(value));
            batch.needs_sync = true;
        }
        Ok(put)
    }

    pub fn put_stamped(&mut self, batch: &mut Batch, write: &Write) -> Result<(), Error> {
        if write.is_purge() {
            if self.select(&write.key)?.is_some() {
                let key = self.record_write(None);
                batch.rows.remove(&self.records, key);
            }
        } else if cell::stamped_wins(self.select(&write.key)?.as_ref(), write.stamp, write.value.is_none()) {
            self.store(batch, write.key.table, write.stamp, write.value.as_deref());
        }
        Ok(())
    }

    pub fn put_max(&mut self, batch: &mut Batch, key: &Key, value: &[u8], stamp: u64) -> Result<(), Error> {
        if cell::max_wins(self.select(key)?.as_ref(), stamp) {
            self.store(batch, key.table, stamp, Some(value));
        }
        Ok(())
    }

    pub fn delete(&mut self, batch: &mut Batch, key: &Key) -> Result<(), Error> {
        if self.select(key)?.is_some() {
            let key = self.record_write(None);
            batch.rows.remove(&self.records, key);
            batch.needs_sync = true;
        }
        Ok(())
    }

    /// Must be called after the batch is committed. Returns the number of rows that it wrote.
    pub fn finish_batch(&mut self) -> u64 {
        if self.recent_bytes > RECENT_BYTES_MAX {
            self.recent.clear();
            self.recent_bytes = 0;
        }
        std::mem::take(&mut self.written)
    }

    /// Makes this the row that `store` writes, and returns its cell. The write modes ignore a value's bytes, so those are left out.
    fn select(&mut self, key: &Key) -> Result<Option<Cell>, Error> {
        self.key.clear();
        layout::put_record_key(&mut self.key, key);
        let key = &self.key[..];
        let current = match self.recent.get(key) {
            Some(current) => *current,
            None => {
                let row = self.records.get(key).map_err(|error| storage_error(&layout::record_name(key), error))?;
                row.map(|row| layout::split_cell(key, &row).map(|(stamp, value)| (stamp, value.is_some()))).transpose()?
            }
        };
        Ok(current.map(|(stamp, has_value)| Cell { stamp, value: has_value.then(Bytes::new) }))
    }

    fn store(&mut self, batch: &mut Batch, table: Table, stamp: u64, value: Option<&[u8]>) {
        self.used_tables.mark(table);
        self.value.clear();
        layout::put_cell(&mut self.value, &self.key, stamp, value);
        let key = self.record_write(Some((stamp, value.is_some())));
        batch.rows.insert(&self.records, key, &self.value[..]);
    }

    /// Returns the selected row's key, which shares its memory with the one in `recent`.
    fn record_write(&mut self, current: Option<(u64, bool)>) -> Slice {
        let key = Slice::new(&self.key);
        if self.recent.insert(key.clone(), current).is_none() {
            self.recent_bytes += key.len() + RECENT_ENTRY_BYTES;
        }
        self.written += 1;
        key
    }
}
