//! Bounds the memory that concurrent history reads hold.
//!
//! A read starts with a small permit. If its annotations exceed that, it is abandoned and repeated under a large permit. Large permits
//! have their own pool, so the readers of one popular message do not delay other reads, and hold nothing while they wait.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use schema::{Event, RoomId};
use store::Error;
use store::memory::scaled_limit;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Reader;

/// The size of each pool, per GiB of the memory budget.
const POOL_BYTES_PER_GIB: usize = 48 << 20;
const SMALL_PERMIT_BYTES: u32 = 1 << 20;
/// Covers the decoded annotations and the buffer in which they are encoded.
const LARGE_PERMIT_BYTES: u32 = 16 << 20;
/// The weight of the annotations that each permit allows.
const SMALL_ALLOWANCE_BYTES: usize = 256 << 10;
const LARGE_ALLOWANCE_BYTES: usize = 6 << 20;
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The pools are created at their first use, because the budget is set after the node has started.
pub(super) struct ReadPools {
    small: LazyLock<Arc<Semaphore>>,
    large: LazyLock<Arc<Semaphore>>,
}

impl Default for ReadPools {
    fn default() -> Self {
        let pool: fn() -> Arc<Semaphore> = || Arc::new(Semaphore::new(scaled_limit(POOL_BYTES_PER_GIB)));
        Self { small: LazyLock::new(pool), large: LazyLock::new(pool) }
    }
}

/// Counts the annotations that one read has collected.
#[derive(Default)]
pub(super) struct Allowance {
    is_large: bool,
    used_bytes: AtomicUsize,
    is_abandoned: AtomicBool,
}

impl Allowance {
    /// Fails if the read needs a large permit.
    pub fn charge(&self, bytes: usize) -> Result<(), Error> {
        let used_bytes = self.used_bytes.fetch_add(bytes, Relaxed) + bytes;
        if self.is_large || used_bytes <= SMALL_ALLOWANCE_BYTES {
            return Ok(());
        }
        self.is_abandoned.store(true, Relaxed);
        Err(Error::Unknown("the read exceeds its memory permit".into()))
    }

    pub fn is_spent(&self) -> bool {
        self.used_bytes.load(Relaxed) > LARGE_ALLOWANCE_BYTES
    }
}

/// The memory of a large read's result. It is empty for a small read.
#[derive(Debug, Default)]
pub struct ReadPermit(Option<OwnedSemaphorePermit>);

struct PermittedBytes {
    bytes: Bytes,
    _permit: Option<OwnedSemaphorePermit>,
}

impl AsRef<[u8]> for PermittedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl ReadPermit {
    /// Reduces the permit to the size of the encoded result, and holds it until those bytes are dropped.
    pub fn attach(self, bytes: Bytes) -> Bytes {
        let Some(mut permit) = self.0 else { return bytes };
        let kept = permit.split(bytes.len().min(permit.num_permits()));
        Bytes::from_owner(PermittedBytes { bytes, _permit: kept })
    }
}

impl Reader {
    /// Drops the annotations of an attempt that is repeated for fewer messages, so that they do not count against the next one.
    pub(super) fn discard_annotations(&self, annotations: &mut Vec<Event>) {
        *annotations = Vec::new();
        if let Some(allowance) = &self.allowance {
            allowance.used_bytes.store(0, Relaxed);
        }
    }

    /// Waits for memory, and runs `read` once or twice. Fails with `Unknown` if no memory becomes free in time.
    pub(crate) async fn with_permit<T, F>(&self, room: RoomId, read: impl Fn(Self) -> F) -> Result<(T, ReadPermit), Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        // Reads of unavailable rooms must not hold the permits of the others.
        let is_available = self.env.router.wait_for_owner(self.slot(room)).await;
        if !is_available && self.owner(room).is_some_and(|owner| self.env.peers.unreachable_seconds(owner) > 0) {
            return Err(Error::Unknown("the room's owner is unreachable".into()));
        }
        let within = |allowance: Arc<Allowance>| Box::pin(read(Self { allowance: Some(allowance), ..self.clone() }));
        let allowance = Arc::new(Allowance::default());
        let small = acquire(&self.pools.small, SMALL_PERMIT_BYTES).await?;
        let result = within(allowance.clone()).await;
        drop(small);
        if !allowance.is_abandoned.load(Relaxed) {
            return Ok((result?, ReadPermit(None)));
        }
        drop(result);
        let large = acquire(&self.pools.large, LARGE_PERMIT_BYTES).await?;
        let value = within(Arc::new(Allowance { is_large: true, ..Allowance::default() })).await?;
        Ok((value, ReadPermit(Some(large))))
    }
}

async fn acquire(pool: &Arc<Semaphore>, bytes: u32) -> Result<OwnedSemaphorePermit, Error> {
    if let Ok(permit) = pool.clone().try_acquire_many_owned(bytes) {
        return Ok(permit);
    }
    match tokio::time::timeout(WAIT_MAX, pool.clone().acquire_many_owned(bytes)).await {
        Ok(Ok(permit)) => Ok(permit),
        _ => Err(Error::Unknown("no memory is free for a history read".into())),
    }
}
