//! Disposable state that nodes share: single-use tickets, attempt counters and cached pages.
//!
//! A backend that is unavailable, slow, flushed or full may cost performance but never correctness, so no message, permission or membership
//! may depend on it. Every entry expires. `Memory` is local to a process, `Redis` is shared by all nodes, and `FallbackEphemeral`, which
//! nodes use, is Redis with a fallback to memory.
//!
//! Keys are digests, so a backend never holds a usable ticket, a readable name or an address.

mod cache;
mod fallback;
mod memory;
mod metrics;
mod remote;
mod throttle;
mod ttl_cache;

use std::time::Duration;

use bytes::Bytes;

pub use self::cache::Cache;
pub use self::fallback::FallbackEphemeral;
pub use self::memory::{Clock, Memory};
pub use self::remote::{Redis, RedisConfig};
use crate::{Error, StoreFuture};

pub type Digest = [u8; 32];

/// Larger values are refused as `Unusable`.
pub const VALUE_BYTES_MAX: usize = 1024;
/// The size limit for cached values.
pub(crate) const CACHED_BYTES_MAX: usize = 1 << 20;

/// Every call may fail with `ReadOnly` while the backend is full, or with `Unknown` if it does not respond.
pub trait Ephemeral: Send + Sync + 'static {
    /// Stores a single-use value for `ttl`, for the first caller of `take`. Replaces any previous value under the key.
    fn put_single_use(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>>;

    /// Consumes a value that `put_single_use` stored.
    fn take(&self, key: Digest) -> StoreFuture<'_, Result<Taken, Error>>;

    /// Counts an attempt by `key`. `Ok(Err(ms))` rejects it without counting it: the next attempt is allowed in `ms` milliseconds.
    fn count(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<Result<(), u32>, Error>>;

    /// Refunds one attempt that turned out to be legitimate.
    fn refund(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<(), Error>>;

    /// Caches a value for at most `ttl`. It can be read any number of times.
    fn cache_put(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>>;

    /// Returns a cached value, or `None` if it never existed, expired or was evicted.
    fn cache_get(&self, key: Digest) -> StoreFuture<'_, Result<Option<Bytes>, Error>>;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Taken {
    /// This call consumed the value.
    Consumed(Bytes),
    /// An earlier call consumed the value.
    AlreadyConsumed,
    /// The value never existed, expired or was lost.
    Unknown,
}

/// A rate limit: a burst of attempts, then one per interval (GCRA, ITU-T I.371, stored as one timestamp per key).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// What is counted. A key has a separate budget under each name.
    pub name: &'static str,
    pub burst: u32,
    pub interval_ms: u64,
}
