//! Counts record operations as a database would count statements.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::record::{Key, Table};
use store::{Embedded, Error, Expect, Journal, Put, Range, Records, Row, StoreFuture, Write};

use crate::fixture::Store;

/// The table of each statement.
#[derive(Debug, Default)]
pub struct Counts {
    pub reads: Vec<Table>,
    /// One for each partition of a call.
    pub writes: Vec<Table>,
    pub conditional: Vec<Table>,
}

pub struct Counting<S = Embedded> {
    pub inner: Arc<S>,
    counts: Mutex<Counts>,
    failing: Mutex<Option<Bytes>>,
}

impl<S: Journal + Records> Counting<S> {
    pub fn new(inner: Arc<S>) -> Arc<Self> {
        Arc::new(Self { inner, counts: Mutex::default(), failing: Mutex::default() })
    }

    /// The journal is not counted.
    pub fn store(self: &Arc<Self>) -> Store {
        (self.inner.clone(), self.clone())
    }

    /// Makes conditional writes of this value fail without effect.
    pub fn fail_puts_of(&self, value: Option<Bytes>) {
        *self.failing.lock() = value;
    }

    /// The counts since the last call.
    pub fn take(&self) -> Counts {
        std::mem::take(&mut *self.counts.lock())
    }
}

impl<S: Records> Records for Counting<S> {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        self.counts.lock().reads.push(key.table);
        Records::get(&*self.inner, key)
    }

    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        self.counts.lock().reads.push(range.partition.table);
        Records::scan(&*self.inner, range)
    }

    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        self.counts.lock().reads.push(after.table);
        Records::partitions(&*self.inner, after, limit)
    }

    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        self.counts.lock().conditional.push(key.table);
        if self.failing.lock().as_ref() == Some(&value) {
            return Box::pin(async { Err(Error::Unknown("injected failure".into())) });
        }
        Records::put(&*self.inner, key, value, expect)
    }

    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        let partitions: HashSet<(Table, Vec<u8>)> = writes.iter().map(|write| (write.key.table, write.key.partition.to_vec())).collect();
        self.counts.lock().writes.extend(partitions.into_iter().map(|(table, _)| table));
        Records::put_many(&*self.inner, writes)
    }

    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.counts.lock().writes.push(key.table);
        Records::put_max(&*self.inner, key, value, stamp)
    }

    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.counts.lock().conditional.push(key.table);
        Records::delete(&*self.inner, key)
    }

    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        Records::sync(&*self.inner)
    }
}
