//! A backend's records with a bound on the calls that somebody waits for (reads, conditional writes): so many at once, each
//! with a deadline for waiting and one for being answered, and none for a while when the backend does not answer. Who waited in
//! vain says nothing of the backend: it is asked as much as it answers.
//!
//! A caller that goes away gives its place back: its own deadline holds if it is shorter. Plain writes and syncs pass:
//! nobody waits for them, and backends bound their queue.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metrics::{Counter, Gauge, counter, gauge};
use parking_lot::Mutex;
use schema::record::Key;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use crate::breaker::Breaker;
use crate::{Answer, Barrier, Error, Expect, Put, Range, Records, Row, Write};

pub struct Calls {
    records: Arc<dyn Records>,
    places: Semaphore,
    places_max: usize,
    used: Gauge,
    within: Duration,
    breaker: Mutex<Breaker>,
    started: Instant,
    late: Counter,
    refused: Counter,
    open: Gauge,
}

impl Calls {
    pub fn new(records: Arc<dyn Records>, calls_max: usize, within: Duration) -> Self {
        Self {
            records,
            places: Semaphore::new(calls_max.max(1)),
            places_max: calls_max.max(1),
            used: gauge!(
                description: "Queue utilisation, 0 to 1. At 1, new work waits or is rejected.",
                "hubbub_queue_used_ratio", "queue" => "store_calls"
            ),
            within,
            breaker: Mutex::default(),
            started: Instant::now(),
            late: counter!(description: "Store calls that timed out.", "hubbub_store_calls_late_total"),
            refused: counter!(description: "Store calls rejected by the circuit breaker.", "hubbub_store_calls_refused_total"),
            open: gauge!(description: "1 while the store's circuit breaker is open.", "hubbub_store_calls_stopped"),
        }
    }

    async fn make<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        if !self.breaker.lock().admits(self.now_ms()) {
            self.refused.increment(1);
            return Err(Error::Unknown("the store is not responding and calls are paused; retry later".into()));
        }
        // It is never closed.
        let Ok(_place) = tokio::time::timeout(self.within, self.places.acquire()).await else {
            self.late.increment(1);
            return Err(Error::Unknown("the store is overloaded; retry later".into()));
        };
        let in_turn = async {
            self.used.set(1.0 - self.places.available_permits() as f64 / self.places_max as f64);
            call.await
        };
        let answer = tokio::time::timeout(self.within, in_turn).await.unwrap_or_else(|_| {
            self.late.increment(1);
            Err(Error::Unknown("store call timed out".into()))
        });
        self.learn(matches!(answer, Err(Error::Unknown(_))));
        answer
    }

    fn learn(&self, failed: bool) {
        let now_ms = self.now_ms();
        let mut breaker = self.breaker.lock();
        let was_open = breaker.is_open();
        if failed {
            breaker.failed(now_ms)
        } else {
            breaker.answered()
        }
        if breaker.is_open() != was_open {
            self.open.set(if was_open { 0.0 } else { 1.0 });
            tracing::warn!(stopped = !was_open, "store circuit breaker changed state");
        }
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }
}

impl Records for Calls {
    fn get(&self, key: Key) -> Answer<'_, Result<Option<Row>, Error>> {
        Box::pin(self.make(self.records.get(key)))
    }
    fn scan(&self, range: Range) -> Answer<'_, Result<Vec<Row>, Error>> {
        Box::pin(self.make(self.records.scan(range)))
    }
    fn scan_all(&self, ranges: Vec<Range>) -> Answer<'_, Result<Vec<Vec<Row>>, Error>> {
        Box::pin(self.make(self.records.scan_all(ranges)))
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> Answer<'_, Result<Put, Error>> {
        Box::pin(self.make(self.records.put(key, value, expect)))
    }
    fn delete(&self, key: Key) -> Answer<'_, Result<(), Error>> {
        Box::pin(self.make(self.records.delete(key)))
    }
    fn put_many(&self, writes: Vec<Write>) -> Answer<'_, Result<(), Error>> {
        self.records.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> Answer<'_, Result<(), Error>> {
        self.records.put_max(key, value, stamp)
    }
    fn sync(&self) -> Answer<'_, Result<(), Error>> {
        self.records.sync()
    }
    fn write_barrier(&self) -> Answer<'_, Result<Option<Barrier<'_>>, Error>> {
        self.records.write_barrier()
    }
    fn refuse_base_level(&self) -> Answer<'_, Result<(), Error>> {
        self.records.refuse_base_level()
    }
}
