//! The process's memory budget, which everything that can be reloaded or flushed shares.
//!
//! A [`Holder`] registers itself and reports its size. The node's monitor regularly divides the budget and gives each holder its limit.
//! Until then, and in a process without a monitor, a holder has only its own upper bound.

mod cache;
mod division;

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

pub use cache::{Bounds, Cache, Entries, Weigher};
pub use division::{budget_bytes, fair_limit, store_cache_bytes};

static HOLDERS: Mutex<Vec<(Kind, Weak<dyn Holder>)>> = Mutex::new(Vec::new());

/// The configured budget, which memory pressure does not lower.
static BUDGET_BYTES: AtomicU64 = AtomicU64::new(0);

pub fn set_budget(bytes: u64) {
    BUDGET_BYTES.store(bytes, Relaxed);
}

/// The limit of a buffer that grows with the node's users: `per_gib` for each GiB of the budget, and at least that.
pub fn scaled_limit(per_gib: usize) -> usize {
    division::scale(per_gib, BUDGET_BYTES.load(Relaxed))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Active rooms, with their recent events.
    Rooms,
    /// The snapshots of passive sessions.
    Sessions,
    Caches,
    /// Compiled moderation patterns and word lists.
    Patterns,
    SearchIndex,
    Memtables,
    /// The embedded store's block cache. It cannot be resized, so it ignores its limit.
    StoreCache,
}

impl Kind {
    pub const ALL: [Self; 7] =
        [Self::Rooms, Self::Sessions, Self::Caches, Self::Patterns, Self::SearchIndex, Self::Memtables, Self::StoreCache];

    pub fn label(self) -> &'static str {
        match self {
            Self::Rooms => "rooms",
            Self::Sessions => "sessions",
            Self::Caches => "caches",
            Self::Patterns => "patterns",
            Self::SearchIndex => "search_index",
            Self::Memtables => "memtables",
            Self::StoreCache => "store_cache",
        }
    }
}

/// Its methods run on an async worker and must not wait for I/O.
pub trait Holder: Send + Sync {
    fn bytes(&self) -> u64;
    /// The holder keeps what it needs in order to work, also if that exceeds the limit.
    fn set_limit(&self, bytes: u64);
}

/// The holder takes part until it is dropped.
pub fn register<H: Holder + 'static>(kind: Kind, holder: &Arc<H>) {
    let holder: Weak<H> = Arc::downgrade(holder);
    let holder: Weak<dyn Holder> = holder;
    let mut holders = HOLDERS.lock();
    holders.retain(|(_, holder)| holder.strong_count() > 0);
    holders.push((kind, holder));
}

/// A holder for an owner that reports its size and applies its limit on its own schedule.
#[derive(Debug)]
pub struct Share {
    bytes: AtomicU64,
    limit: AtomicU64,
}

impl Share {
    pub fn new(kind: Kind) -> Arc<Self> {
        let share = Arc::new(Self { bytes: AtomicU64::new(0), limit: AtomicU64::new(u64::MAX) });
        register(kind, &share);
        share
    }

    pub fn set_bytes(&self, bytes: u64) {
        self.bytes.store(bytes, Relaxed);
    }

    /// For one of several owners, whose part has changed.
    pub fn replace_bytes(&self, before: u64, after: u64) {
        self.bytes.fetch_add(after.wrapping_sub(before), Relaxed);
    }

    pub fn limit(&self) -> u64 {
        self.limit.load(Relaxed)
    }
}

impl Holder for Share {
    fn bytes(&self) -> u64 {
        self.bytes.load(Relaxed)
    }

    fn set_limit(&self, bytes: u64) {
        self.limit.store(bytes, Relaxed);
    }
}

/// All holders, each with its size at one moment.
pub struct Holdings(Vec<(Kind, Arc<dyn Holder>, u64)>);

impl Holdings {
    pub fn measure() -> Self {
        let holders = HOLDERS.lock().clone();
        let measured = holders.into_iter().filter_map(|(kind, holder)| {
            let holder = holder.upgrade()?;
            let bytes = holder.bytes();
            Some((kind, holder, bytes))
        });
        Self(measured.collect())
    }

    pub fn bytes_of(&self, kind: Kind) -> u64 {
        self.0.iter().filter(|(other, ..)| *other == kind).map(|(.., bytes)| *bytes).sum()
    }

    /// The size of everything except the store's block cache.
    pub fn shrinkable_bytes(&self) -> u64 {
        self.shrinkable_sizes().sum()
    }

    /// Divides the bytes among the holders that can shrink.
    pub fn divide(&self, available_bytes: u64) {
        let limit = fair_limit(self.shrinkable_sizes().collect(), available_bytes);
        self.0.iter().for_each(|(_, holder, _)| holder.set_limit(limit));
    }

    fn shrinkable_sizes(&self) -> impl Iterator<Item = u64> {
        self.0.iter().filter(|(kind, ..)| *kind != Kind::StoreCache).map(|(.., bytes)| *bytes)
    }
}
