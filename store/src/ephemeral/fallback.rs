//! The ephemeral store that a node uses: the shared store, with local memory as a fallback. No call fails because the shared store does,
//! and none waits for it longer than a short timeout.
//!
//! Tickets and attempts are written to both, so nothing needs to migrate when the shared store fails or recovers. See `take` for the cost.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, MissedTickBehavior};

use super::metrics::Metrics;
use super::{Budget, Digest, Ephemeral, Memory, Taken};
use crate::breaker::Breaker;
use crate::{Error, StoreFuture};

/// Far above a healthy store's latency (under 1 ms), and too short for a user to notice.
const CALL_TIMEOUT: Duration = Duration::from_millis(100);
/// Consecutive failures after which only `watch` calls the shared store, so that few users wait for a timeout.
const FAILURES_MAX: u32 = 3;
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
const SCRATCH_TTL: Duration = Duration::from_secs(10);
/// An attempt expires at once, so that each refund deletes the key even if an earlier refund failed.
const SCRATCH_BUDGET: Budget = Budget { name: "probe", burst: 1_000, interval_ms: 1 };

pub struct FallbackEphemeral {
    shared: Arc<dyn Ephemeral>,
    local: Memory,
    breaker: Mutex<Breaker>,
    /// The error of the last probe.
    last_error: Mutex<Option<String>>,
    started: Instant,
    metrics: Metrics,
}

impl FallbackEphemeral {
    pub fn new(shared: Arc<dyn Ephemeral>, local: Memory) -> Self {
        Self {
            shared,
            local,
            breaker: Breaker::with_failures_max(FAILURES_MAX).into(),
            last_error: Mutex::default(),
            started: Instant::now(),
            metrics: Metrics::new(),
        }
    }

    /// Probes the shared store until all other references are dropped. Without this task, a store that failed is never tried again.
    pub async fn watch(self: Arc<Self>) {
        let this = Arc::downgrade(&self);
        drop(self);
        let mut ticks = tokio::time::interval(PROBE_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while let Some(this) = this.upgrade() {
            this.probe().await;
            drop(this);
            ticks.tick().await;
        }
    }

    /// Makes each kind of call once on scratch keys, which expire. A store may refuse only some: a full one still serves reads, and a
    /// user may lack one command.
    pub async fn probe(&self) {
        let outcome = self.make_each_call().await;
        let current = outcome.err().map(|error| match error {
            Error::Unknown(reason) | Error::ReadOnly(reason) => reason,
            other => other.to_string(),
        });
        let previous = std::mem::replace(&mut *self.last_error.lock(), current.clone());
        match (previous, current) {
            (None, Some(reason)) => tracing::warn!("{reason}. Until it recovers, rate limits and tickets are local to each node"),
            (Some(_), None) => tracing::info!("Redis is available again"),
            _ => {}
        }
    }

    /// The calls wait longer than normal ones in order to learn the real error.
    async fn make_each_call(&self) -> Result<(), Error> {
        let key = Digest::default();
        let sent_at = Instant::now();
        let in_time = async {
            self.shared.put_single_use(key, Bytes::new(), SCRATCH_TTL).await?;
            // A response that would be too late for users counts as a failure.
            if sent_at.elapsed() > CALL_TIMEOUT { Err(timeout_error()) } else { Ok(()) }
        };
        self.call_with_timeout(PROBE_INTERVAL, in_time).await?;
        // A ticket that is gone takes another path.
        for _ in 0..2 {
            self.call_with_timeout(PROBE_INTERVAL, self.shared.take(key)).await?;
        }
        let _verdict = self.call_with_timeout(PROBE_INTERVAL, self.shared.count(SCRATCH_BUDGET, key)).await?;
        self.call_with_timeout(PROBE_INTERVAL, self.shared.refund(SCRATCH_BUDGET, key)).await?;
        self.call_with_timeout(PROBE_INTERVAL, self.shared.cache_put(key, Bytes::new(), SCRATCH_TTL)).await?;
        self.call_with_timeout(PROBE_INTERVAL, self.shared.cache_get(key)).await.map(drop)
    }

    /// Returns the error message of the last probe, if it failed.
    pub fn check(&self) -> Result<(), String> {
        self.last_error.lock().clone().map_or(Ok(()), Err)
    }

    /// Fails without making the call while the circuit breaker is open.
    async fn call<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        if self.breaker.lock().is_open() {
            self.metrics.skipped.increment(1);
            return Err(Error::Unknown("Redis calls are paused after repeated failures".into()));
        }
        self.call_with_timeout(CALL_TIMEOUT, call).await
    }

    async fn call_with_timeout<T>(&self, timeout: Duration, call: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let sent_at = Instant::now();
        let result = tokio::time::timeout(timeout, call).await.unwrap_or_else(|_| Err(timeout_error()));
        self.metrics.seconds.record(sent_at.elapsed());
        let mut breaker = self.breaker.lock();
        match &result {
            Err(Error::Unknown(_)) => {
                self.metrics.failed.increment(1);
                breaker.record_failure(self.started.elapsed().as_millis() as u64);
            }
            result => {
                let outcome = if result.is_ok() { &self.metrics.succeeded } else { &self.metrics.full };
                outcome.increment(1);
                breaker.record_success();
            }
        }
        self.metrics.unavailable.set(if breaker.is_open() { 1.0 } else { 0.0 });
        result
    }
}

fn timeout_error() -> Error {
    Error::Unknown("Redis is not responding in time; check that it is running and not overloaded".into())
}

impl Ephemeral for FallbackEphemeral {
    fn put_single_use(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            let local = self.local.put_single_use(key, value.clone(), ttl).await;
            let shared = self.call(self.shared.put_single_use(key, value, ttl)).await;
            shared.or(local)
        })
    }

    /// The shared store knows what any node consumed, so local memory decides only if that store fails or has lost the value. A value is
    /// therefore consumed once, unless it is outstanding when the shared store fails or recovers: then two nodes may each return it once.
    fn take(&self, key: Digest) -> StoreFuture<'_, Result<Taken, Error>> {
        Box::pin(async move {
            let shared = self.call(self.shared.take(key)).await;
            let local = self.local.take(key).await;
            match shared {
                Ok(Taken::Unknown) | Err(_) => local,
                known => known,
            }
        })
    }

    /// An attempt that the local count rejects would be rejected globally too. Not forwarding it shields the shared store from an attack.
    fn count(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<Result<(), u32>, Error>> {
        Box::pin(async move {
            if let Err(wait_ms) = self.local.count(budget, key).await? {
                // The shared store counted the last attempt up to one timeout later, so it also allows the next one that much later.
                return Ok(Err(wait_ms.saturating_add(CALL_TIMEOUT.as_millis() as u32)));
            }
            let shared = self.call(self.shared.count(budget, key)).await.unwrap_or(Ok(()));
            if shared.is_err() {
                self.local.refund(budget, key).await?;
            }
            Ok(shared)
        })
    }

    fn refund(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            self.local.refund(budget, key).await?;
            // If the refund is lost, the attempt counts until its interval ends.
            let _ = self.call(self.shared.refund(budget, key)).await;
            Ok(())
        })
    }

    /// Uses local memory only while the shared store fails, because this node has closer caches for its own results.
    fn cache_put(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            match self.call(self.shared.cache_put(key, value.clone(), ttl)).await {
                Err(_) => self.local.cache_put(key, value, ttl).await,
                done => done,
            }
        })
    }
    fn cache_get(&self, key: Digest) -> StoreFuture<'_, Result<Option<Bytes>, Error>> {
        Box::pin(async move {
            match self.call(self.shared.cache_get(key)).await {
                Err(_) => self.local.cache_get(key).await,
                cached => cached,
            }
        })
    }
}
