//! A simulated database with a periodic commit log: the journal is durable at once, and plain writes only after the next tick.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use schema::record::Key;
use store::{Barrier, Error, Expect, Put, Range, Records, Row, SimStore, StoreFuture, Write};

const PERIOD: Duration = Duration::from_secs(10);

/// All but `Correct` are injected bugs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum BarrierKind {
    Correct,
    Missing,
    IgnoresRestarts,
}

pub struct PeriodicStore {
    /// A separate store, so that trimming syncs no rows.
    pub journal: SimStore,
    rows: SimStore,
    generation: AtomicU64,
    kind: BarrierKind,
}

impl PeriodicStore {
    pub fn start(kind: BarrierKind) -> Arc<Self> {
        let store = Arc::new(Self { journal: SimStore::default(), rows: SimStore::default(), generation: AtomicU64::new(0), kind });
        let rows = store.rows.clone();
        tokio::spawn(async move {
            loop {
                tokio::time::sleep(PERIOD).await; // poll: paused time
                rows.sync().await.unwrap();
            }
        });
        store
    }

    pub fn cut_power(&self, survives: impl FnMut(&Key) -> bool) {
        self.rows.with(|core| core.crash(survives));
        self.generation.fetch_add(1, Ordering::SeqCst);
    }
}

impl Records for PeriodicStore {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        self.rows.get(key)
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        self.rows.scan(range)
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        self.rows.put(key, value, expect)
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.rows.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.rows.put_max(key, value, stamp)
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.rows.delete(key)
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async { Ok(()) })
    }
    fn write_barrier(&self) -> StoreFuture<'_, Result<Option<Barrier<'_>>, Error>> {
        let before = self.generation.load(Ordering::SeqCst);
        let barrier: Barrier<'_> = Box::pin(async move {
            tokio::time::sleep(PERIOD * 3 / 2).await; // poll: paused time
            let is_intact = self.generation.load(Ordering::SeqCst) == before || self.kind == BarrierKind::IgnoresRestarts;
            if is_intact { Ok(()) } else { Err(Error::Unknown("the database restarted".into())) }
        });
        Box::pin(async move { Ok((self.kind != BarrierKind::Missing).then_some(barrier)) })
    }
}
