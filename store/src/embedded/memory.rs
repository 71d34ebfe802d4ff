//! Reports the tables' memory to the budget, and flushes a memtable early if the budget requires it. Runs on the writer thread.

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

struct Memtables {
    keyspace: Keyspace,
    active_id: u64,
    active_bytes: u64,
    previous_bytes: u64,
}

impl TableMemory {
    pub fn new(tables: Tables) -> Self {
        let keyspaces = [tables.journal.clone(), tables.records.clone()];
        let keyspaces = keyspaces.map(|keyspace| Memtables { keyspace, active_id: 0, active_bytes: 0, previous_bytes: 0 });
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
            }
        }
        self.memtables.set_bytes(memtable_bytes * REAL_SIZE_PERCENT / 100);
        self.cache.set_bytes(cache_bytes);
        Ok(())
    }
}

impl Memtables {
    fn measure(&mut self) {
        let active = self.keyspace.tree.active_memtable();
        if active.id() != self.active_id {
            self.active_id = active.id();
            self.previous_bytes = self.active_bytes;
        }
        self.active_bytes = active.size();
    }
}
