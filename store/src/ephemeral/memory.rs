//! The in-process ephemeral store: a limited table of single-use values, a cache, and one fixed-size throttle table per budget.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::throttle::Throttle;
use super::ttl_cache::TtlCache;
use super::{Budget, CACHED_BYTES_MAX, Digest, Ephemeral, Taken, VALUE_BYTES_MAX};
use crate::clock::now_ms;
use crate::locks::NodeMutex;
use crate::{Error, StoreFuture};

/// The limit on unexpired single-use values, whether consumed or not.
const TICKETS_MAX: usize = 50_000;

/// Milliseconds since 1970.
pub type Clock = Arc<dyn Fn() -> u64 + Send + Sync>;

pub struct Memory {
    clock: Clock,
    /// The throttles' hash seed. It is random, so that an attacker cannot choose which keys share a budget.
    seed: u64,
    tickets: NodeMutex<Tickets>,
    cache: NodeMutex<TtlCache>,
    throttles: NodeMutex<HashMap<&'static str, Throttle>>,
}

#[derive(Default)]
struct Tickets {
    /// The expiry time, and the value until it is consumed.
    entries: HashMap<Digest, (u64, Option<Bytes>)>,
    /// The same keys, ordered by expiry.
    by_expiry: BTreeSet<(u64, Digest)>,
}

impl Memory {
    pub fn new() -> Self {
        Self::with_clock(Arc::new(now_ms))
    }

    pub fn with_clock(clock: Clock) -> Self {
        Self { clock, seed: rand::random(), tickets: NodeMutex::default(), cache: NodeMutex::default(), throttles: NodeMutex::default() }
    }

    fn with_throttle<T>(&self, budget: Budget, action: impl FnOnce(&mut Throttle, u64) -> T) -> T {
        let now = (self.clock)();
        let mut throttles = self.throttles.lock();
        let new = || Throttle::new(self.seed, budget.burst, budget.interval_ms);
        action(throttles.entry(budget.name).or_insert_with(new), now)
    }
}

impl Default for Memory {
    fn default() -> Self {
        Self::new()
    }
}

impl Tickets {
    fn remove_expired(&mut self, now: u64) {
        while let Some(&(expires_at, key)) = self.by_expiry.first()
            && expires_at < now
        {
            self.by_expiry.pop_first();
            self.entries.remove(&key);
        }
    }

    fn insert(&mut self, key: Digest, value: Bytes, expires_at: u64) -> Result<(), Error> {
        if let Some((old_expiry, _)) = self.entries.remove(&key) {
            self.by_expiry.remove(&(old_expiry, key));
        }
        if self.entries.len() >= TICKETS_MAX {
            return Err(Error::ReadOnly(format!("the limit of {TICKETS_MAX} outstanding tickets is reached; retry later")));
        }
        self.entries.insert(key, (expires_at, Some(value)));
        self.by_expiry.insert((expires_at, key));
        Ok(())
    }

    fn take(&mut self, key: &Digest) -> Taken {
        match self.entries.get_mut(key) {
            Some((_, value)) => value.take().map_or(Taken::AlreadyConsumed, Taken::Consumed),
            None => Taken::Unknown,
        }
    }
}

impl Ephemeral for Memory {
    fn put_single_use(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        let now = (self.clock)();
        let mut tickets = self.tickets.lock();
        tickets.remove_expired(now);
        let outcome = match value.len() {
            0..=VALUE_BYTES_MAX => tickets.insert(key, value, now + ttl.as_millis() as u64),
            _ => Err(too_large(VALUE_BYTES_MAX)),
        };
        Box::pin(std::future::ready(outcome))
    }

    fn take(&self, key: Digest) -> StoreFuture<'_, Result<Taken, Error>> {
        let mut tickets = self.tickets.lock();
        tickets.remove_expired((self.clock)());
        let taken = tickets.take(&key);
        Box::pin(std::future::ready(Ok(taken)))
    }

    fn count(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<Result<(), u32>, Error>> {
        let counted = self.with_throttle(budget, |throttle, now| throttle.take(&key, now));
        Box::pin(std::future::ready(Ok(counted)))
    }

    fn refund(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<(), Error>> {
        self.with_throttle(budget, |throttle, _| throttle.refund(&key));
        Box::pin(std::future::ready(Ok(())))
    }

    fn cache_put(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        let fits = value.len() <= CACHED_BYTES_MAX;
        if fits {
            self.cache.lock().insert(key, value, (self.clock)() + ttl.as_millis() as u64);
        }
        Box::pin(std::future::ready(if fits { Ok(()) } else { Err(too_large(CACHED_BYTES_MAX)) }))
    }

    fn cache_get(&self, key: Digest) -> StoreFuture<'_, Result<Option<Bytes>, Error>> {
        let cached = self.cache.lock().get(key, (self.clock)());
        Box::pin(std::future::ready(Ok(cached)))
    }
}

pub(super) fn too_large(bytes_max: usize) -> Error {
    Error::Unusable(format!("an ephemeral value is limited to {bytes_max} bytes"))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[tokio::test]
    async fn tickets_over_the_limit_are_rejected_until_some_expire() {
        let now = Arc::new(AtomicU64::new(0));
        let clock = now.clone();
        let memory = Memory::with_clock(Arc::new(move || clock.load(Ordering::Relaxed)));
        let leave = |number: usize| {
            let mut key = Digest::default();
            key[..8].copy_from_slice(&number.to_le_bytes());
            memory.put_single_use(key, Bytes::new(), Duration::from_secs(30))
        };
        for number in 0..TICKETS_MAX {
            leave(number).await.unwrap();
        }
        leave(0).await.expect("replacing an entry needs no extra capacity");
        now.store(30_000, Ordering::Relaxed);
        assert!(matches!(leave(TICKETS_MAX).await, Err(Error::ReadOnly(_))));
        now.store(30_001, Ordering::Relaxed);
        leave(TICKETS_MAX).await.unwrap();
        let tickets = memory.tickets.lock();
        assert_eq!((tickets.entries.len(), tickets.by_expiry.len()), (1, 1));
    }
}
