//! A `Records` decorator that limits latency-sensitive calls (reads and conditional writes). It applies a concurrency limit, one timeout
//! for queueing and one for the call, and a circuit breaker. A queueing timeout does not count against the backend, so a slow backend still
//! gets as many calls as it can serve. While the breaker is open, a task probes the backend, so that recovery depends on no caller.
//!
//! A slow call that a later one has overtaken waits for its own partition and not for a busy backend, so it moves to a larger pool of
//! permits. Slow partitions then do not hold up the calls for the others.
//!
//! A cancelled call releases its permit, so a caller can apply a shorter deadline. Plain writes and syncs bypass the limits: no request
//! waits for them, and each backend limits its own queue.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};
use schema::SlotId;
use schema::record::{Key, Table, Watermark};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};

use crate::breaker::Breaker;
use crate::locks::NodeMutex;
use crate::records::RowPages;
use crate::{Barrier, Error, Expect, Put, Range, Records, Row, StoreFuture, Write};

const SELF_PROBE_INTERVAL: Duration = Duration::from_millis(250);
/// A timeout that is noticed this much too late shows that this process was not running the call, so the backend is not to blame.
const OVERDUE: Duration = Duration::from_millis(250);
const SLOW_THRESHOLD: Duration = Duration::from_millis(100);
/// The size of the pool for overtaken calls, in multiples of the concurrency limit.
const OVERTAKEN_FACTOR: usize = 8;
const PAUSED: &str = "the store is not responding and calls are paused";

pub struct LimitedRecords {
    records: Arc<dyn Records>,
    permits: Semaphore,
    permits_max: usize,
    overtaken_permits: Semaphore,
    /// Calls are numbered in the order of their start.
    last_started: AtomicU64,
    /// The highest number of a call that succeeded within `SLOW_THRESHOLD`.
    last_fast: AtomicU64,
    utilisation: Gauge,
    timeout: Duration,
    circuit: Arc<Circuit>,
    /// Holds the latest probing task, which ends when it is replaced or dropped.
    prober: NodeMutex<JoinSet<()>>,
    timed_out: Counter,
    rejected: Counter,
    read_seconds: Histogram,
}

impl LimitedRecords {
    pub fn new(records: Arc<dyn Records>, calls_max: usize, timeout: Duration) -> Self {
        Self {
            records,
            permits: Semaphore::new(calls_max.max(1)),
            permits_max: calls_max.max(1),
            overtaken_permits: Semaphore::new(calls_max.max(1).saturating_mul(OVERTAKEN_FACTOR).min(Semaphore::MAX_PERMITS)),
            last_started: AtomicU64::new(0),
            last_fast: AtomicU64::new(0),
            utilisation: gauge!(
                description: "Queue utilisation, 0 to 1. At 1, new work waits or is rejected.",
                "hubbub_queue_used_ratio", "queue" => "store_calls"
            ),
            timeout,
            circuit: Arc::new(Circuit {
                breaker: NodeMutex::default(),
                started: Instant::now(),
                open: gauge!(description: "1 while the store's circuit breaker is open.", "hubbub_store_calls_stopped"),
            }),
            prober: NodeMutex::default(),
            timed_out: counter!(description: "Store calls that timed out.", "hubbub_store_calls_late_total"),
            rejected: counter!(description: "Store calls rejected by the circuit breaker.", "hubbub_store_calls_refused_total"),
            read_seconds: histogram!(
                description: "Read latency as a node sees it, including queueing and the network.",
                "hubbub_store_read_call_seconds"
            ),
        }
    }

    /// Returns an error message while the circuit breaker is open.
    pub fn check(&self) -> Result<(), String> {
        if self.circuit.is_open() { Err(PAUSED.into()) } else { Ok(()) }
    }

    async fn read<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        // The breaker's immediate refusals would make an unreachable store look fast.
        let started = (!self.circuit.is_open()).then(Instant::now);
        let result = self.run(call).await;
        started.into_iter().for_each(|started| self.read_seconds.record(started.elapsed()));
        result
    }

    async fn run<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        if !self.circuit.admits() {
            self.rejected.increment(1);
            return Err(Error::Unknown(format!("{PAUSED}; retry later")));
        }
        // The semaphore is never closed, so only the timeout can fail.
        let Ok(Ok(permit)) = tokio::time::timeout(self.timeout, self.permits.acquire()).await else {
            self.timed_out.increment(1);
            return Err(Error::Unknown("the store is overloaded; retry later".into()));
        };
        self.utilisation.set(1.0 - self.permits.available_permits() as f64 / self.permits_max as f64);
        let deadline = Instant::now() + self.timeout;
        let result = self.run_until(deadline, permit, call).await.unwrap_or_else(|| {
            self.timed_out.increment(1);
            Err(Error::Unknown("store call timed out".into()))
        });
        if !matches!(result, Err(Error::Unknown(_))) {
            self.circuit.record(false);
        } else if deadline.elapsed() < OVERDUE {
            self.record_failure();
        }
        result
    }

    /// Returns `None` at the deadline.
    async fn run_until<'a, T>(
        &'a self,
        deadline: Instant,
        mut permit: SemaphorePermit<'a>,
        call: impl Future<Output = Result<T, Error>>,
    ) -> Option<Result<T, Error>> {
        let number = self.last_started.fetch_add(1, Ordering::Relaxed) + 1;
        let mut call = pin!(call);
        let mut is_slow = false;
        loop {
            if let Ok(result) = tokio::time::timeout_at(deadline.min(Instant::now() + SLOW_THRESHOLD), call.as_mut()).await {
                if !is_slow && result.is_ok() {
                    self.last_fast.fetch_max(number, Ordering::Relaxed);
                }
                return Some(result);
            }
            if Instant::now() >= deadline {
                return None;
            }
            is_slow = true;
            if self.last_fast.load(Ordering::Relaxed) > number
                && let Ok(overtaken) = self.overtaken_permits.try_acquire()
            {
                drop(std::mem::replace(&mut permit, overtaken));
                return tokio::time::timeout_at(deadline, call).await.ok();
            }
        }
    }

    fn record_failure(&self) {
        if self.circuit.record(true) {
            let mut prober = JoinSet::new();
            prober.spawn(self.circuit.clone().probe_until_closed(self.records.clone(), self.timeout));
            *self.prober.lock() = prober;
        }
    }
}

/// The breaker and what reports its state. Callers and the prober share it.
struct Circuit {
    breaker: NodeMutex<Breaker>,
    started: Instant,
    open: Gauge,
}

impl Circuit {
    fn admits(&self) -> bool {
        self.breaker.lock().admits(self.now_ms())
    }

    fn is_open(&self) -> bool {
        self.breaker.lock().is_open()
    }

    /// Returns whether this outcome opened or closed the breaker.
    fn record(&self, failed: bool) -> bool {
        let now_ms = self.now_ms();
        let mut breaker = self.breaker.lock();
        let was_open = breaker.is_open();
        if failed {
            breaker.record_failure(now_ms)
        } else {
            breaker.record_success()
        }
        let has_changed = breaker.is_open() != was_open;
        if has_changed {
            self.open.set(if was_open { 0.0 } else { 1.0 });
            tracing::warn!(stopped = !was_open, "store circuit breaker changed state");
        }
        has_changed
    }

    /// Probes overlap, so that one which the outage swallowed does not delay the next. Each reads another partition, so that the breaker
    /// closes if only some are unavailable. A failed probe is not recorded, and callers still get their turn.
    async fn probe_until_closed(self: Arc<Self>, records: Arc<dyn Records>, timeout: Duration) {
        let mut ticks = tokio::time::interval(SELF_PROBE_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut probes = FuturesUnordered::new();
        let mut slot = SlotId(0);
        while self.is_open() {
            tokio::select! {
                _ = ticks.tick() => {
                    probes.push(tokio::time::timeout(timeout, records.get(Watermark::key_of(slot))));
                    slot.0 = slot.0.wrapping_add(1);
                }
                Some(result) = probes.next() => {
                    if !matches!(result, Err(_) | Ok(Err(Error::Unknown(_)))) {
                        self.record(false);
                    }
                }
            }
        }
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }
}

impl Records for LimitedRecords {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        Box::pin(self.read(self.records.get(key)))
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        Box::pin(self.read(self.records.scan(range)))
    }
    fn scan_all(&self, ranges: Vec<Range>) -> StoreFuture<'_, Result<Vec<Vec<Row>>, Error>> {
        Box::pin(self.read(self.records.scan_all(ranges)))
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        self.records.partitions(after, limit)
    }
    fn table_pages(&self, table: Table) -> Option<RowPages<'_>> {
        self.records.table_pages(table)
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
    fn put_max_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.records.put_max_many(writes)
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
