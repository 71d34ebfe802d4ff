//! Commits batches to the tables. Synced commits are numbered, and record how far the journal log reached, so that the next start can
//! tell whether either of the two has lost acknowledged writes.

use fjall::{OwnedWriteBatch, PersistMode};

use super::mark::Mark;
use super::open::{Tables, storage_error};
use crate::Error;

/// The counter that holds a group which the journal log is known to have reached.
pub(crate) const LOG_END: &str = "log end";

pub struct Batch {
    pub rows: OwnedWriteBatch,
    /// The commit must make these rows and all earlier ones durable.
    pub needs_sync: bool,
}

impl Batch {
    pub fn new(tables: &Tables) -> Self {
        Self { rows: tables.db.batch(), needs_sync: false }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Committed {
    Nothing,
    Buffered,
    Synced,
}

pub struct Committer {
    tables: Tables,
    mark: Mark,
    /// The last synced commit.
    group: u64,
    /// Rows were committed without an fsync since then.
    is_dirty: bool,
    /// The log's last group, unless the tables already have it.
    log_end: Option<u64>,
}

impl Committer {
    pub fn new(tables: Tables, mark: Mark, group: u64, log_end: u64) -> Self {
        Self { tables, mark, group, is_dirty: false, log_end: Some(log_end) }
    }

    /// The log's group must be durable.
    pub(crate) fn mark_log(&mut self, group: u64) -> Result<(), Error> {
        self.log_end = Some(group);
        self.mark.set_log(group)
    }

    /// Required for a batch that stores a journal's head without a sync.
    pub(crate) fn add_log_end(&mut self, batch: &mut Batch) {
        if let Some(group) = self.log_end.take() {
            self.tables.set_counter(&mut batch.rows, LOG_END, group);
        }
    }

    pub fn commit(&mut self, mut batch: Batch) -> Result<Committed, Error> {
        let sync = batch.needs_sync && (self.is_dirty || !batch.rows.is_empty());
        if batch.rows.is_empty() && !sync {
            return Ok(Committed::Nothing);
        }
        if sync {
            self.group += 1;
            self.tables.set_counter(&mut batch.rows, "group", self.group);
            self.add_log_end(&mut batch);
        }
        let mode = if sync { PersistMode::SyncData } else { PersistMode::Buffer };
        batch.rows.durability(Some(mode)).commit().map_err(|error| storage_error("committing a batch", error))?;
        self.is_dirty = !sync;
        if sync { self.mark.set_tables(self.group).map(|()| Committed::Synced) } else { Ok(Committed::Buffered) }
    }
}
