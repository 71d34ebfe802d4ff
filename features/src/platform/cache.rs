//! Per-node caches: [`Cache`] for stored settings, and [`Expiring`] for answers that may be briefly out of date. Both take their
//! capacity from the memory budget.

use std::hash::Hash;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use schema::UserId;
use schema::error::RequestError;
use schema::level::Capability;
use schema::timing::{Backoff, jitter};
use store::memory::{self, Bounds};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;
use tokio::time::Instant;
use uuid::Uuid;

use crate::{Host, now_ms};

/// The delay after a failed reload starts at the reload period divided by this, and doubles up to the period.
const FIRST_RETRY_DIVISOR: u64 = 6;
/// Per cache, within what the recovery window admits.
const REVALIDATIONS_AT_ONCE: usize = 8;
const REVALIDATION_BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(30));
/// Spares most uses a write to memory that all threads share.
const USED_AT_RESOLUTION_MS: u64 = 1_000;
/// Precedes the user's ID in a notice.
const ERASED_PREFIX: &str = "erased:";
/// Precedes a key and its changed parts in a notice.
const PARTS_PREFIX: &str = "parts:";
/// An entry with more changed parts is evicted.
const CHANGED_PARTS_MAX: usize = 256;

pub trait Source: Send + Sync + 'static {
    type Value: Send + Sync + 'static;
    const TOPIC: &'static str;
    /// The minimum is large, because a room can need the entries of many users at once.
    const BOUNDS: Bounds = Bounds { bytes_min: 8 << 20, ..Bounds::up_to(64 << 20) };
    const RELOAD_AFTER_MS: u64;
    /// A revalidation reloads the entries that were used within this time, and drops the others.
    const IN_USE_MS: u64 = Self::RELOAD_AFTER_MS;
    /// Whether an old entry is used while it is reloaded. Otherwise it counts as missing.
    const SERVES_OLD: bool = true;

    fn load(&self, host: &Host, key: Uuid) -> impl Future<Output = Result<Self::Value, RequestError>> + Send;

    /// Returns `old` with the distinct parts that [`announce_parts`] has named read again.
    fn load_parts(
        &self,
        host: &Host,
        key: Uuid,
        _old: &Self::Value,
        _parts: &[Uuid],
    ) -> impl Future<Output = Result<Self::Value, RequestError>> + Send {
        self.load(host, key)
    }

    /// Estimates what a value owns outside its own type.
    fn heap_bytes(_value: &Self::Value) -> usize {
        0
    }

    /// Whether the value holds data of this user, although its key is not the user's. An erasure then evicts it.
    fn has_data_of(_value: &Self::Value, _user: UserId) -> bool {
        false
    }

    /// Runs on every node after a change has evicted the key, and after [`Cache::peek_or_load`] or a revalidation has loaded it.
    fn changed(&self, _host: &Host, _key: Uuid) {}

    /// Applies a change from [`Cache::update`] to the cached values. Returns false if it cannot, which evicts all of them.
    fn apply(&self, _change: &str) -> bool {
        false
    }

    /// Runs after each revalidation, to repeat what else the missed notices would have done. It is retried until it succeeds.
    fn revalidated(_cache: Arc<Cache<Self>>, _host: Host) -> BoxFuture<'static, Result<(), RequestError>>
    where
        Self: Sized,
    {
        Box::pin(async { Ok(()) })
    }
}

struct Entry<V> {
    value: ArcSwap<V>,
    /// As of the first load.
    bytes: usize,
    /// When the read of `value` began.
    loaded_at: AtomicU64,
    /// When the latest reload began, whether or not it has succeeded.
    tried_at: AtomicU64,
    /// How long after `tried_at` the next reload may begin. It is never zero, so that only one user of the entry starts it.
    retry_after_ms: AtomicU64,
    /// The reloads that have begun since the last successful one.
    attempts: AtomicU32,
    used_at: AtomicU64,
    /// How many changes of parts have been announced, and how many of them `value` includes.
    announced: AtomicU64,
    applied: AtomicU64,
    /// The parts of the changes that `value` lacks, oldest first.
    changed_parts: Mutex<Vec<Uuid>>,
}

/// Makes every node read these parts of the key's value again at its next use, instead of the whole value.
pub(crate) fn announce_parts<S: Source>(host: &Host, key: Uuid, parts: &[Uuid]) {
    // Release 0.6.0 would clear its whole cache at such a notice.
    if !host.supports(Capability::SafeDefaults) {
        return host.broadcast(S::TOPIC, key.to_string());
    }
    let ids: Vec<String> = [key].iter().chain(parts).map(Uuid::to_string).collect();
    host.broadcast(S::TOPIC, format!("{PARTS_PREFIX}{}", ids.join(",")));
}

/// A room can read it without waiting. A change evicts its key on every node, and a node that may have missed that notice revalidates all
/// entries. Offline commands send no notice, so an old entry is also reloaded in the background when it is used.
pub struct Cache<S: Source> {
    host: Host,
    source: S,
    entries: memory::Cache<Uuid, Arc<Entry<S::Value>>>,
    /// Counts the erasures, each before its scan.
    erasures: AtomicU64,
}

impl<S: Source> Cache<S> {
    pub fn new(host: Host, source: S) -> Arc<Self> {
        let changes = host.subscribe(S::TOPIC);
        let entries = memory::Cache::new(S::BOUNDS, |_, entry: &Arc<Entry<S::Value>>| entry.bytes);
        let cache = Arc::new(Self { host, source, entries, erasures: AtomicU64::new(0) });
        crate::task::spawn(Self::evict_changed(Arc::downgrade(&cache), changes));
        crate::task::spawn(Self::keep_revalidating(Arc::downgrade(&cache), cache.host.revalidations()));
        cache
    }

    /// `None` until [`Cache::get`] has loaded the key.
    pub fn peek(self: &Arc<Self>, key: Uuid, now: u64) -> Option<Arc<S::Value>> {
        let entry = self.entries.get(&key)?;
        if entry.applied.load(Ordering::SeqCst) != entry.announced.load(Ordering::SeqCst) {
            return None;
        }
        let value = entry.value.load_full();
        let is_old = Self::is_old(&entry, now);
        if is_old && !S::SERVES_OLD {
            self.entries.remove(&key);
            return None;
        }
        if now.abs_diff(entry.used_at.load(Ordering::Relaxed)) > USED_AT_RESOLUTION_MS {
            entry.used_at.store(now, Ordering::Relaxed);
        }
        let take_turn = |tried_at: u64| (now.abs_diff(tried_at) > entry.retry_after_ms.load(Ordering::Relaxed)).then_some(now);
        if is_old && entry.tried_at.try_update(Ordering::Relaxed, Ordering::Relaxed, take_turn).is_ok() {
            let earlier_attempts = entry.attempts.fetch_add(1, Ordering::Relaxed);
            entry.retry_after_ms.store(Self::retry_delay_ms(earlier_attempts), Ordering::Relaxed);
            let cache = self.clone();
            crate::task::spawn(async move {
                if let Err(error) = cache.reload(key, &entry, now).await {
                    tracing::warn!(%error, cache = S::TOPIC, "cannot reload a cache entry; using the old one");
                }
            });
        }
        Some(value)
    }

    /// Like `peek`, but a miss starts a load in the background.
    pub(crate) fn peek_or_load(self: &Arc<Self>, key: Uuid) -> Option<Arc<S::Value>> {
        let value = self.peek(key, now_ms());
        if value.is_none() {
            let cache = self.clone();
            crate::task::spawn(async move {
                if cache.get(key).await.is_ok() {
                    cache.source.changed(&cache.host, key);
                }
            });
        }
        value
    }

    pub async fn get(self: &Arc<Self>, key: Uuid) -> Result<Arc<S::Value>, RequestError> {
        if let Some(value) = self.peek(key, now_ms()) {
            return Ok(value);
        }
        if let Some(value) = Box::pin(self.load_changed_parts(key)).await? {
            return Ok(value);
        }
        let load = async {
            let started = now_ms();
            let value = self.read(key).await?;
            let bytes = Self::entry_bytes(&value);
            let value = ArcSwap::from_pointee(value);
            let [loaded_at, tried_at, used_at] = [started; 3].map(AtomicU64::new);
            let retry_after_ms = AtomicU64::new(S::RELOAD_AFTER_MS);
            Ok::<_, RequestError>(Arc::new(Entry {
                value,
                bytes,
                loaded_at,
                tried_at,
                retry_after_ms,
                attempts: AtomicU32::new(0),
                used_at,
                announced: AtomicU64::new(0),
                applied: AtomicU64::new(0),
                changed_parts: Mutex::default(),
            }))
        };
        let erasures = self.erasures.load(Ordering::SeqCst);
        let entry = self.entries.get_or_insert_async(&key, load).await?;
        self.evict_if_erased_since(key, erasures);
        Ok(entry.value.load_full())
    }

    /// Bypasses the cache.
    pub async fn read(&self, key: Uuid) -> Result<S::Value, RequestError> {
        self.source.load(&self.host, key).await
    }

    pub fn invalidate(&self, key: Uuid) {
        self.entries.remove(&key);
        self.host.broadcast(S::TOPIC, key.to_string());
    }

    /// Like [`announce_parts`], but this node's next use already sees the change.
    pub(crate) fn invalidate_parts(&self, key: Uuid, parts: &[Uuid]) {
        self.mark_parts(key, parts);
        announce_parts::<S>(&self.host, key, parts);
    }

    fn mark_parts(&self, key: Uuid, parts: &[Uuid]) {
        if let Some(entry) = self.entries.get(&key) {
            let mut changed = entry.changed_parts.lock();
            if changed.len() + parts.len() <= CHANGED_PARTS_MAX {
                changed.extend(parts);
                entry.announced.fetch_add(parts.len() as u64, Ordering::SeqCst);
                return;
            }
        }
        // This also discards a first load that is in progress.
        self.entries.remove(&key);
    }

    /// Returns false if the notice is not from `announce_parts`.
    fn apply_parts(&self, notice: &str) -> bool {
        let Some(ids) = notice.strip_prefix(PARTS_PREFIX) else { return false };
        let ids: Vec<Uuid> = ids.split(',').filter_map(|id| Uuid::try_parse(id).ok()).collect();
        let Some((key, parts)) = ids.split_first() else { return false };
        self.mark_parts(*key, parts);
        true
    }

    /// `None` if the key needs a whole load.
    async fn load_changed_parts(&self, key: Uuid) -> Result<Option<Arc<S::Value>>, RequestError> {
        let Some(entry) = self.entries.get(&key) else { return Ok(None) };
        if Self::is_old(&entry, now_ms()) {
            self.entries.remove(&key);
            return Ok(None);
        }
        let erasures = self.erasures.load(Ordering::SeqCst);
        let (old, mut parts) = {
            let changed = entry.changed_parts.lock();
            (entry.value.load_full(), changed.clone())
        };
        let count = parts.len();
        parts.sort_unstable();
        parts.dedup();
        let value = Arc::new(self.source.load_parts(&self.host, key, &old, &parts).await?);
        {
            let mut changed = entry.changed_parts.lock();
            // Otherwise another caller has replaced the value first.
            if Arc::ptr_eq(&old, &entry.value.load_full()) {
                entry.value.store(value.clone());
                changed.drain(..count);
                entry.applied.fetch_add(count as u64, Ordering::SeqCst);
            }
        }
        self.evict_if_erased_since(key, erasures);
        // The budget counts an entry's size at its first load.
        if Self::entry_bytes(&value) > 2 * entry.bytes {
            self.entries.remove(&key);
        }
        Ok(Some(value))
    }

    /// Evicts the values with data of this user on every node. Each node scans its entries for that.
    pub(crate) fn erase(&self, user: UserId) {
        self.host.broadcast(S::TOPIC, format!("{ERASED_PREFIX}{}", user.0));
    }

    /// Returns false if the notice is not from `erase`.
    fn apply_erasure(&self, notice: &str) -> bool {
        let Some(Ok(user)) = notice.strip_prefix(ERASED_PREFIX).map(Uuid::try_parse) else { return false };
        self.erasures.fetch_add(1, Ordering::SeqCst);
        self.entries.entries().retain(|_, entry| !S::has_data_of(&entry.value.load(), UserId(user)));
        true
    }

    /// An erasure's scan misses a value that is still being read. Called after the value is stored, so that one of the two evicts it.
    fn evict_if_erased_since(&self, key: Uuid, erasures: u64) {
        if self.erasures.load(Ordering::SeqCst) != erasures {
            self.entries.remove(&key);
        }
    }

    /// Makes every node apply the change in place, so that nobody waits for a reload.
    pub fn update(&self, change: String) {
        self.source.apply(&change);
        self.host.broadcast(S::TOPIC, change);
    }

    /// An entry must always fit, because a room waits until it can read it. An oversized one is therefore counted as smaller.
    fn entry_bytes(value: &S::Value) -> usize {
        let bytes = size_of::<Entry<S::Value>>() + size_of::<S::Value>() + S::heap_bytes(value);
        bytes.min(S::BOUNDS.bytes_min as usize / S::BOUNDS.shards / 2)
    }

    fn is_old(entry: &Entry<S::Value>, now: u64) -> bool {
        now.abs_diff(entry.loaded_at.load(Ordering::Relaxed)) > S::RELOAD_AFTER_MS
    }

    fn retry_delay_ms(earlier_attempts: u32) -> u64 {
        let backoff = Backoff::new(S::RELOAD_AFTER_MS / FIRST_RETRY_DIVISOR, S::RELOAD_AFTER_MS);
        jitter(Duration::from_millis(backoff.delay(earlier_attempts)), 0.5, rand::random()).as_millis() as u64
    }

    async fn reload(&self, key: Uuid, entry: &Entry<S::Value>, now: u64) -> Result<(), RequestError> {
        let erasures = self.erasures.load(Ordering::SeqCst);
        let announced = entry.announced.load(Ordering::SeqCst);
        let value = Arc::new(self.read(key).await?);
        {
            let _changed = entry.changed_parts.lock();
            entry.value.store(value);
        }
        // The read may have missed a part that has been applied meanwhile.
        if entry.announced.load(Ordering::SeqCst) != announced {
            self.entries.remove(&key);
        }
        self.evict_if_erased_since(key, erasures);
        entry.loaded_at.store(now, Ordering::Relaxed);
        entry.attempts.store(0, Ordering::Relaxed);
        Ok(())
    }

    async fn keep_revalidating(cache: Weak<Self>, mut revalidations: watch::Receiver<()>) {
        while revalidations.changed().await.is_ok() {
            let Some(cache) = cache.upgrade() else { return };
            let mut pending: Vec<Uuid> = cache.entries.entries().iter().map(|(key, _)| key).collect();
            let mut backoff = REVALIDATION_BACKOFF;
            loop {
                pending = cache.revalidate(pending).await;
                let is_applied = S::revalidated(cache.clone(), cache.host.clone()).await.is_ok();
                if is_applied && pending.is_empty() {
                    break;
                }
                tracing::warn!(cache = S::TOPIC, remaining = pending.len(), "cannot revalidate a cache; retrying");
                tokio::time::sleep(backoff.next_jittered(rand::random())).await;
                if revalidations.has_changed().unwrap_or(true) {
                    break;
                }
            }
        }
    }

    /// Drops the unused entries at once, and reloads the others in turn, so that no request waits. Returns the keys that failed.
    async fn revalidate(&self, mut keys: Vec<Uuid>) -> Vec<Uuid> {
        let now = now_ms();
        keys.retain(|key| {
            let entry = self.entries.entries().peek(key);
            let is_used = entry.is_some_and(|entry| now.abs_diff(entry.used_at.load(Ordering::Relaxed)) <= S::IN_USE_MS);
            if !is_used {
                self.entries.remove(key);
            }
            is_used
        });
        let reloads = futures_util::stream::iter(keys).map(|key| self.revalidate_entry(key));
        reloads.buffer_unordered(REVALIDATIONS_AT_ONCE).filter_map(std::future::ready).collect().await
    }

    /// Returns the key if its read failed.
    async fn revalidate_entry(&self, key: Uuid) -> Option<Uuid> {
        let step = async {
            let entry = self.entries.entries().peek(&key)?;
            if self.reload(key, &entry, now_ms()).await.is_err() {
                return Some(key);
            }
            self.source.changed(&self.host, key);
            None
        };
        self.host.revalidate(step).await
    }

    async fn evict_changed(cache: Weak<Self>, mut changes: Receiver<String>) {
        loop {
            let change = changes.recv().await;
            let Some(cache) = cache.upgrade() else { return };
            match change.map(|text| Uuid::try_parse(&text).map_err(|_| text)) {
                Ok(Ok(key)) => {
                    cache.entries.remove(&key);
                    cache.source.changed(&cache.host, key);
                }
                Ok(Err(change)) if cache.apply_erasure(&change) || cache.apply_parts(&change) || cache.source.apply(&change) => {}
                Ok(Err(_)) | Err(RecvError::Lagged(_)) => cache.entries.clear(),
                Err(RecvError::Closed) => return,
            }
        }
    }
}

/// Forgets each entry after a fixed time. Nothing evicts an entry on other nodes.
pub(crate) struct Expiring<K, V> {
    entries: memory::Cache<K, Timed<V>>,
    lifetime: Duration,
    heap_bytes: fn(&K, &V) -> usize,
}

#[derive(Clone)]
struct Timed<V> {
    value: V,
    read_at: Instant,
    heap_bytes: usize,
}

impl<K: Eq + Hash + Send + Sync + 'static, V: Clone + Send + Sync + 'static> Expiring<K, V> {
    /// `heap_bytes` estimates what an entry owns outside its key and value types.
    pub fn new(bounds: Bounds, lifetime: Duration, heap_bytes: fn(&K, &V) -> usize) -> Self {
        Self { entries: memory::Cache::new(bounds, |_, timed: &Timed<V>| timed.heap_bytes), lifetime, heap_bytes }
    }
}

impl<K: Eq + Hash, V: Clone> Expiring<K, V> {
    pub fn get(&self, key: &K) -> Option<V> {
        self.if_fresh(self.entries.get(key)?)
    }

    /// The lifetime counts from `read_at`, so that a slow read does not extend it.
    pub fn insert(&self, key: K, value: V, read_at: Instant) {
        let heap_bytes = (self.heap_bytes)(&key, &value);
        self.entries.insert(key, Timed { value, read_at, heap_bytes });
    }

    pub fn remove(&self, key: &K) -> Option<V> {
        self.if_fresh(self.entries.remove(key)?.1)
    }

    pub(crate) fn clear(&self) {
        self.entries.clear();
    }

    fn if_fresh(&self, Timed { value, read_at, .. }: Timed<V>) -> Option<V> {
        (read_at.elapsed() < self.lifetime).then_some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Slow;

    impl Source for Slow {
        type Value = ();
        const TOPIC: &'static str = "slow";
        const RELOAD_AFTER_MS: u64 = 60_000;

        async fn load(&self, _host: &Host, _key: Uuid) -> Result<(), RequestError> {
            tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_load_that_spans_an_erasure_is_not_cached() {
        let store = Arc::new(store::SimStore::default());
        let host = Host::new(actors::Node::start(actors::Config::default(), store.clone(), store, Vec::new()).await.unwrap());
        let cache = Cache::new(host, Slow);
        let (loaded, ()) = futures_util::future::join(cache.get(Uuid::nil()), async { cache.erase(UserId::default()) }).await;
        loaded.unwrap();
        assert!(cache.peek(Uuid::nil(), now_ms()).is_none());
        cache.get(Uuid::nil()).await.unwrap();
        assert!(cache.peek(Uuid::nil(), now_ms()).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn an_entry_expires_counted_from_its_read() {
        let (cache, read_at) = (Expiring::new(Bounds::SMALL, Duration::from_secs(2), |_, _| 0), Instant::now());
        tokio::time::advance(Duration::from_secs(1)).await;
        (1..=2).for_each(|key| cache.insert(key, "value", read_at));
        assert_eq!((cache.get(&1), cache.remove(&1), cache.get(&1)), (Some("value"), Some("value"), None));
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!((cache.get(&2), cache.remove(&2)), (None, None));
    }
}
