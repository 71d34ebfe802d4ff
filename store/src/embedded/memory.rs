//! Reports the tables' memory to the budget, flushes a memtable early if the budget requires it, and frees old memtables. Runs on the
//! writer thread.

use std::sync::Arc;
use std::time::{Duration, Instant};

use fjall::{AbstractTree, Keyspace};

use super::open::{Tables, storage_error};
use crate::Error;
use crate::memory::{Kind, Share};

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Smaller memtables would make compaction fall behind.
const MEMTABLE_BYTES_MIN: u64 = 4 << 20;
/// fjall keeps a flushed memtable until the next rotation.
const MEMTABLES_HELD: u64 = 2;
/// fjall's size of a memtable leaves out its skip list and the allocator's rounding.
const REAL_SIZE_PERCENT: u64 = 150;

pub(crate) struct TableMemory {
    tables: Tables,
    keyspaces: [Memtables; 2],
    memtables: Arc<Share>,
    cache: Arc<Share>,
    checked_at: Option<Instant>,
}

/// fjall does not export the type.
type Memtable = Arc<dyn Send + Sync>;

/// Holds a keyspace's memtables, so that fjall is not their last owner. It would free one on a low-priority thread, under a lock
/// that every read and write needs. On a busy core, that stops the store for hundreds of milliseconds.
struct Memtables {
    keyspace: Keyspace,
    active_id: u64,
    active: Memtable,
    active_bytes: u64,
    /// fjall releases a flushed one at a later rotation, if no snapshot needs it. It is then freed after the store's next write.
    sealed: Vec<Memtable>,
    previous_bytes: u64,
}

impl TableMemory {
    pub fn new(tables: Tables) -> Self {
        let keyspaces = [tables.journal.clone(), tables.records.clone()];
        let keyspaces = keyspaces.map(Memtables::new);
        Self { tables, keyspaces, memtables: Share::new(Kind::Memtables), cache: Share::new(Kind::StoreCache), checked_at: None }
    }

    /// `may_flush` is false while the disk is nearly full.
    pub fn check(&mut self, now: Instant, may_flush: bool) -> Result<(), Error> {
        if self.checked_at.is_some_and(|at| now < at + CHECK_INTERVAL) {
            return Ok(());
        }
        self.checked_at = Some(now);
        let bytes_max = (self.memtables.limit() / (MEMTABLES_HELD * REAL_SIZE_PERCENT) * 100).max(MEMTABLE_BYTES_MIN);
        let mut memtable_bytes = 0;
        let mut cache_bytes = self.tables.db.cache_size();
        for memtables in &mut self.keyspaces {
            memtables.measure();
            memtable_bytes += memtables.active_bytes + memtables.previous_bytes;
            let keyspace = &memtables.keyspace;
            cache_bytes += (keyspace.tree.pinned_filter_size() + keyspace.tree.pinned_block_index_size()) as u64;
            // A rotation also releases the previous memtable. It waits for that one's flush, because a queue of flushes stalls writes.
            let is_due = memtables.active_bytes > bytes_max
                || memtables.previous_bytes > 2 * bytes_max && memtables.active_bytes > MEMTABLE_BYTES_MIN / 4;
            if may_flush && is_due && keyspace.sealed_memtable_count() == 0 {
                keyspace.rotate_memtable().map_err(|error| storage_error("flushing a memtable", error))?;
                memtables.measure();
            }
        }
        self.memtables.set_bytes(memtable_bytes * REAL_SIZE_PERCENT / 100);
        self.cache.set_bytes(cache_bytes);
        Ok(())
    }
}

impl Memtables {
    fn new(keyspace: Keyspace) -> Self {
        let active = keyspace.tree.active_memtable();
        Self { keyspace, active_id: active.id(), active, active_bytes: 0, sealed: Vec::new(), previous_bytes: 0 }
    }

    fn measure(&mut self) {
        let active = self.keyspace.tree.active_memtable();
        if active.id() != self.active_id {
            self.active_id = active.id();
            self.previous_bytes = self.active_bytes;
            self.sealed.push(std::mem::replace(&mut self.active, active.clone()));
        }
        for released in self.sealed.extract_if(.., |memtable| Arc::strong_count(memtable) == 1) {
            // If no thread can be started, this one frees the memtable.
            let _ = std::thread::Builder::new().name("store-free".into()).spawn(move || drop(released));
        }
        self.active_bytes = active.size();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flushed_memtable_is_freed_after_fjall_has_released_it() {
        let directory = tempfile::tempdir().unwrap();
        let db = fjall::Database::builder(directory.path()).open().unwrap();
        let keyspace = db.keyspace("records", Default::default).unwrap();
        let mut memtables = Memtables::new(keyspace.clone());
        let reader = keyspace.tree.active_memtable();
        let first = Arc::downgrade(&reader);
        let flush = || {
            keyspace.insert("key", "value").unwrap();
            keyspace.rotate_memtable_and_wait().unwrap();
        };

        flush();
        memtables.measure();
        keyspace.insert("other key", "value").unwrap();
        flush();
        memtables.measure();
        let is_held = memtables.sealed.iter().any(|held| std::ptr::addr_eq(Arc::as_ptr(held), first.as_ptr()));
        assert!(is_held, "the memtable is held for as long as a reader has it");
        drop(reader);
        assert_eq!(first.strong_count(), 1, "fjall and a slow reader have released the memtable without freeing it");

        memtables.measure();
        let deadline = Instant::now() + Duration::from_secs(30);
        while first.strong_count() > 0 {
            assert!(Instant::now() < deadline, "the memtable was never freed");
            std::thread::sleep(Duration::from_millis(1)); // poll: until the other thread has freed it
        }
    }
}
