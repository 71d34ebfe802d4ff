//! A concurrent cache that is weighed in bytes and takes its capacity from the budget. Any entry may be evicted at any time.

use std::hash::Hash;
use std::sync::Arc;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use quick_cache::{OptionsBuilder, Weighter};

use super::{Holder, Kind, register};

/// An entry's links and its place in the hash table.
const ENTRY_OVERHEAD_BYTES: usize = 32;
/// Only sizes the list of recently evicted keys.
const TYPICAL_ENTRY_BYTES: u64 = 1_024;
/// `quick_cache` uses fewer shards if it expects fewer entries in each.
const SHARD_ENTRIES_MIN: usize = 32;

pub type Entries<K, V> = quick_cache::sync::Cache<K, V, Weigher<K, V>>;

#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The budget does not reduce the capacity below this.
    pub bytes_min: u64,
    /// Keeps outdated entries from filling a large budget.
    pub bytes_max: u64,
    /// A power of two. An entry that is larger than one shard's part of the capacity is not cached.
    pub shards: usize,
}

impl Bounds {
    /// For entries that are soon outdated.
    pub const SMALL: Self = Self::up_to(4 << 20);
    /// For an entry per active user or room.
    pub const LARGE: Self = Self::up_to(32 << 20);

    pub const fn up_to(bytes_max: u64) -> Self {
        Self { bytes_min: 1 << 20, bytes_max, shards: 16 }
    }

    /// The capacity moves in powers of two, so that it rarely changes.
    fn capacity(self, limit: u64) -> u64 {
        let mut capacity = self.bytes_max;
        while capacity > limit && capacity / 2 >= self.bytes_min {
            capacity /= 2;
        }
        capacity
    }
}

pub struct Weigher<K, V>(fn(&K, &V) -> usize);

impl<K, V> Clone for Weigher<K, V> {
    fn clone(&self) -> Self {
        Self(self.0)
    }
}

impl<K, V> Weighter<K, V> for Weigher<K, V> {
    fn weight(&self, key: &K, value: &V) -> u64 {
        (size_of::<(K, V)>() + ENTRY_OVERHEAD_BYTES + (self.0)(key, value)) as u64
    }
}

pub struct Cache<K, V>(Arc<Inner<K, V>>);

struct Inner<K, V> {
    entries: ArcSwap<Entries<K, V>>,
    capacity: Mutex<u64>,
    bounds: Bounds,
    weigher: Weigher<K, V>,
}

impl<K: Eq + Hash + Send + Sync + 'static, V: Clone + Send + Sync + 'static> Cache<K, V> {
    /// `heap_bytes` estimates what an entry owns outside its key and value types. It must not change while the entry is cached.
    pub fn new(bounds: Bounds, heap_bytes: fn(&K, &V) -> usize) -> Self {
        let weigher = Weigher(heap_bytes);
        let entries = ArcSwap::from_pointee(empty(bounds.bytes_max, bounds.shards, weigher.clone()));
        let inner = Arc::new(Inner { entries, capacity: Mutex::new(bounds.bytes_max), bounds, weigher });
        register(Kind::Caches, &inner);
        Self(inner)
    }
}

impl<K: Eq + Hash, V: Clone> Cache<K, V> {
    pub fn get(&self, key: &K) -> Option<V> {
        self.0.entries.load().get(key)
    }

    pub fn insert(&self, key: K, value: V) {
        self.0.entries.load().insert(key, value);
    }

    /// Also keeps a load that is in progress from inserting its result.
    pub fn remove(&self, key: &K) -> Option<(K, V)> {
        self.0.entries.load().remove(key)
    }

    pub fn clear(&self) {
        self.0.entries.load().clear();
    }

    /// Concurrent calls for a key share one load.
    pub async fn get_or_insert_async<E>(&self, key: &K, load: impl Future<Output = Result<V, E>>) -> Result<V, E>
    where
        K: Clone,
    {
        if let Some(value) = self.get(key) {
            return Ok(value);
        }
        self.entries().get_or_insert_async(key, load).await
    }

    /// The current table. The budget may replace it with an empty one, so it must not be kept.
    pub fn entries(&self) -> Arc<Entries<K, V>> {
        self.0.entries.load_full()
    }

    /// The bytes of the cached entries.
    pub fn weight(&self) -> u64 {
        self.0.entries.load().weight()
    }

    pub fn holder(&self) -> &dyn Holder
    where
        K: Send + Sync,
        V: Send + Sync,
    {
        &*self.0
    }
}

impl<K: Eq + Hash + Send + Sync, V: Clone + Send + Sync> Holder for Inner<K, V> {
    fn bytes(&self) -> u64 {
        let entries = self.entries.load();
        entries.weight().max(entries.memory_used().total() as u64)
    }

    fn set_limit(&self, bytes: u64) {
        let capacity = self.bounds.capacity(bytes);
        let mut current = self.capacity.lock();
        if capacity == *current {
            return;
        }
        let entries = self.entries.load_full();
        // Evictions do not shrink the table itself. Its entries are not copied, because that could undo a concurrent removal.
        if capacity < *current && entries.memory_used().total() as u64 > capacity {
            self.entries.store(Arc::new(empty(capacity, self.bounds.shards, self.weigher.clone())));
        } else {
            entries.set_capacity(capacity);
        }
        *current = capacity;
    }
}

fn empty<K: Eq + Hash, V: Clone>(capacity: u64, shards: usize, weigher: Weigher<K, V>) -> Entries<K, V> {
    let expected = ((capacity / TYPICAL_ENTRY_BYTES) as usize).max(shards * SHARD_ENTRIES_MIN);
    let options = OptionsBuilder::new().shards(shards).estimated_items_capacity(expected).weight_capacity(capacity).build();
    Entries::with_options(options.expect("both capacities are set"), weigher, Default::default(), Default::default())
}
