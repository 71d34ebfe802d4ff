//! A simulated store that counts reads, records conditional writes and deletions, and can fail plain writes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use schema::record::Key;
use store::{Error, Expect, Put, Range, Records, Row, SimStore, StoreFuture, Write};

pub struct Observed {
    inner: SimStore,
    /// Statements, and the rows that they returned.
    reads: AtomicUsize,
    pub puts: Mutex<Vec<Key>>,
    pub deletes: Mutex<Vec<Key>>,
    pub plain_writes: Mutex<Vec<Write>>,
    /// Calls of `put_many` fail once `plain_writes` has this length.
    pub plain_writes_max: AtomicUsize,
}

impl Observed {
    pub fn new(store: &SimStore) -> Arc<Self> {
        Arc::new(Self {
            inner: store.clone(),
            reads: AtomicUsize::new(0),
            puts: Mutex::default(),
            deletes: Mutex::default(),
            plain_writes: Mutex::default(),
            plain_writes_max: AtomicUsize::new(usize::MAX),
        })
    }

    /// The reads since the previous call.
    pub fn take_reads(&self) -> usize {
        self.reads.swap(0, Ordering::SeqCst)
    }
}

impl Records for Observed {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        self.reads.fetch_add(1, Ordering::SeqCst);
        self.inner.get(key)
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        Box::pin(async move {
            let rows = self.inner.scan(range).await?;
            self.reads.fetch_add(rows.len().max(1), Ordering::SeqCst);
            // Lets another node's call run in between, as a real store would.
            tokio::task::yield_now().await;
            Ok(rows)
        })
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        self.puts.lock().push(key.clone());
        self.inner.put(key, value, expect)
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        let mut recorded = self.plain_writes.lock();
        if recorded.len() >= self.plain_writes_max.load(Ordering::SeqCst) {
            return Box::pin(async { Err(Error::Unknown("injected".into())) });
        }
        recorded.extend(writes.iter().cloned());
        self.inner.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.put_max(key, value, stamp)
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.deletes.lock().push(key.clone());
        self.inner.delete(key)
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.inner.sync()
    }
}
