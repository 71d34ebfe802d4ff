//! The journal of a slot: an ordered, fenced log of blocks, and the authority on what happened (`docs/contribute/internals/journal.md`).
//!
//! Blocks are numbered from 1 without gaps. The *head* is the last block's number: the first append expects head 0 and writes block 1.
//!
//! - **Fence.** An owner first fences the slot with its epoch and learns the head. From then on the store rejects every lower epoch.
//! - **Conditional append.** An append succeeds only if its epoch is the fenced one, its head is current, and its batch is not the last one
//!   again. A rejected append writes nothing and returns `Moved` with the slot's epoch, head and last batch.
//! - **Unknown outcomes.** After `Error::Unknown` a call may have taken effect, or may still do so. The caller must retry the identical
//!   append until the result is definite. `Moved` with the caller's own batch as `last_batch` means that an earlier attempt committed, even
//!   if the epoch has risen. Once a new owner has appended, the result no longer shows this.
//! - **Read.** A read returns consecutive blocks and sees every acknowledged append. A page may be short; only an empty one marks the end.
//! - **Trim.** A trim drops whole sealed segments at or below a block number, so it may keep more than asked. It changes neither the epoch
//!   nor the head. The caller must first project those blocks and write the watermark.

use std::sync::Arc;

use bytes::Bytes;
use schema::SlotId;
use uuid::Uuid;

use crate::{Error, StoreFuture};

/// Receives the result of [`Journal::start_append`]. It must not block.
///
/// It must not own the journal either. If its runtime has shut down, it is dropped on a store thread, which the store's own drop joins.
pub type AppendCallback = Box<dyn FnOnce(Result<Appended, Error>) + Send>;

/// Each call is atomic, and durable once it returns `Ok`. After `Err(Error::Unknown)` it may still take effect later.
pub trait Journal: Send + Sync + 'static {
    /// Makes `epoch` the only epoch whose appends are accepted, unless a higher one was fenced. Fencing the current epoch again is allowed.
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>>;

    /// Writes block `head + 1` if the slot's epoch is `epoch` and its head is `head`. A retry of an applied append returns `Moved` with its
    /// own batch as `last_batch`, as long as its block is the last one.
    ///
    /// Errors: `Unknown`, `ReadOnly`. Panics if the block exceeds `limits::BLOCK_BYTES_MAX`, which is a bug in the caller.
    fn append(&self, append: Append) -> StoreFuture<'_, Result<Appended, Error>>;

    /// Like [`Self::append`], but returns at once and later calls `done` on the caller's tokio runtime. A backend overrides it if it
    /// needs no task per append.
    fn start_append(self: Arc<Self>, append: Append, done: AppendCallback) {
        tokio::spawn(async move { done(self.append(append).await) });
    }

    /// Returns up to `limit` blocks in order, starting at block `from`. The read is never stale. A backend may limit the page size, so only
    /// an empty result means that there are no further blocks.
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>>;

    /// Drops whole segments whose blocks are all ≤ `upto`. A read of a trimmed block starts at the first retained block instead.
    ///
    /// Records written before this call are durable before any block is dropped, so a watermark never falls below the trimmed blocks. On a
    /// store with a write barrier, the caller must have written the watermark behind one.
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>>;

    /// Returns the grant from which a standalone node builds its epochs (`grant << 16 | activation`). It rises each time a process starts
    /// on this data.
    ///
    /// In a cluster, an owner takes its slot's grant from the ownership table, whose grants start above this one. An owner that gets
    /// `Fenced::Stale { epoch }` reports it, so that the cluster issues a grant above `epoch >> 16`.
    fn grant(&self) -> u64;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fenced {
    Ok {
        head: u64,
    },
    /// A higher epoch owns the slot.
    Stale {
        epoch: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Append {
    pub slot: SlotId,
    pub epoch: u64,
    /// The expected head: the number of the block before this one.
    pub head: u64,
    pub batch: Uuid,
    pub block: Bytes,
}

/// The version bits of a batch ID. All four are set for a removal, so the mark passes unchanged through every backend and through
/// encryption.
const REMOVAL_BITS: u128 = 0xf << 76;

impl Append {
    /// Marks the block as one that only removes data, which a store accepts even if its disk is nearly full. It changes `batch`.
    pub fn into_removal(self) -> Self {
        Self { batch: Uuid::from_u128(self.batch.as_u128() | REMOVAL_BITS), ..self }
    }

    pub fn is_removal(&self) -> bool {
        self.batch.as_u128() & REMOVAL_BITS == REMOVAL_BITS
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Appended {
    Applied,
    /// The append was rejected. If `last_batch` is the caller's own batch, an earlier attempt committed; check that before the epoch.
    Moved {
        epoch: u64,
        head: u64,
        last_batch: Option<Uuid>,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredBlock {
    pub number: u64,
    pub block: Bytes,
}
