//! A `Records` decorator that limits latency-sensitive calls (reads and conditional writes). It applies a concurrency limit, one timeout
//! for queueing and one for the call, and a circuit breaker. A queueing timeout does not count against the backend, so a slow backend still
//! gets as many calls as it can serve.
//!
//! A cancelled call releases its permit, so a caller can apply a shorter deadline. Plain writes and syncs bypass the limits: no request
//! waits for them, and each backend limits its own queue.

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
use crate::{Barrier, Error, Expect, Put, Range, Records, Row, StoreFuture, Write};

pub use crate::deprecated::limited::*;

pub struct LimitedRecords {
    records: Arc<dyn Records>,
    permits: Semaphore,
    permits_max: usize,
    utilisation: Gauge,
    timeout: Duration,
    breaker: Mutex<Breaker>,
    started: Instant,
    timed_out: Counter,
    rejected: Counter,
    breaker_open: Gauge,
}

impl LimitedRecords {
    pub fn new(records: Arc<dyn Records>, calls_max: usize, timeout: Duration) -> Self {
        Self {
            records,
            permits: Semaphore::new(calls_max.max(1)),
            permits_max: calls_max.max(1),
            utilisation: gauge!(
                description: "Queue utilisation, 0 to 1. At 1, new work waits or is rejected.",
                "hubbub_queue_used_ratio", "queue" => "store_calls"
            ),
            timeout,
            breaker: Mutex::default(),
            started: Instant::now(),
            timed_out: counter!(description: "Store calls that timed out.", "hubbub_store_calls_late_total"),
            rejected: counter!(description: "Store calls rejected by the circuit breaker.", "hubbub_store_calls_refused_total"),
            breaker_open: gauge!(description: "1 while the store's circuit breaker is open.", "hubbub_store_calls_stopped"),
        }
    }

    async fn run<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        if !self.breaker.lock().admits(self.now_ms()) {
            self.rejected.increment(1);
            return Err(Error::Unknown("the store is not responding and calls are paused; retry later".into()));
        }
        // The semaphore is never closed, so only the timeout can fail.
        let Ok(_permit) = tokio::time::timeout(self.timeout, self.permits.acquire()).await else {
            self.timed_out.increment(1);
            return Err(Error::Unknown("the store is overloaded; retry later".into()));
        };
        let admitted = async {
            self.utilisation.set(1.0 - self.permits.available_permits() as f64 / self.permits_max as f64);
            call.await
        };
        let result = tokio::time::timeout(self.timeout, admitted).await.unwrap_or_else(|_| {
            self.timed_out.increment(1);
            Err(Error::Unknown("store call timed out".into()))
        });
        self.record_outcome(matches!(result, Err(Error::Unknown(_))));
        result
    }

    fn record_outcome(&self, failed: bool) {
        let now_ms = self.now_ms();
        let mut breaker = self.breaker.lock();
        let was_open = breaker.is_open();
        if failed {
            breaker.record_failure(now_ms)
        } else {
            breaker.record_success()
        }
        if breaker.is_open() != was_open {
            self.breaker_open.set(if was_open { 0.0 } else { 1.0 });
            tracing::warn!(stopped = !was_open, "store circuit breaker changed state");
        }
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }
}

impl Records for LimitedRecords {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        Box::pin(self.run(self.records.get(key)))
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        Box::pin(self.run(self.records.scan(range)))
    }
    fn scan_all(&self, ranges: Vec<Range>) -> StoreFuture<'_, Result<Vec<Vec<Row>>, Error>> {
        Box::pin(self.run(self.records.scan_all(ranges)))
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        self.records.partitions(after, limit)
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        Box::pin(self.run(self.records.put(key, value, expect)))
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(self.run(self.records.delete(key)))
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.records.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        self.records.put_max(key, value, stamp)
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.records.sync()
    }
    fn write_barrier(&self) -> StoreFuture<'_, Result<Option<Barrier<'_>>, Error>> {
        self.records.write_barrier()
    }
    fn refuse_base_level(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.records.refuse_base_level()
    }
}
