//! The steps of a scrub: empty the journal log, replace fjall's write-ahead log, compact all tables, and wait until fjall has deleted
//! the old files.
//!
//! Relies on the behaviour and the undocumented methods of the pinned fjall version.

use std::path::Path;
use std::time::{Duration, Instant};

use fjall::{AbstractTree, Keyspace, PersistMode};
use schema::record::{Key, Table};
use schema::timing::Backoff;

use super::{Scrubber, cancel};
use crate::Error;
use crate::embedded::open::{database_folder, storage_error, sync_folder};
use crate::embedded::{layout, log, wal};

/// fjall starts a new log only when a flush finds the current one longer than this, and has no call to force it.
const LOG_ROTATION_BYTES: usize = 64_000_000;
/// A commit waits for at most one batch of padding.
const PADDING_KEYS: u8 = 4;
const PADDING_KEY_BYTES: usize = 60_000;
const POLL: Duration = Duration::from_millis(10);
const SNAPSHOT_BACKOFF: Backoff = Backoff::new(POLL, Duration::from_secs(30));

fn failed(error: fjall::Error) -> Error {
    storage_error("scrubbing", error)
}

impl Scrubber {
    pub(super) fn rewrite_files(&self) -> Result<(), Error> {
        let database = database_folder(&self.folder);
        self.empty_journal_log()?;
        self.replace_log(&database)?;
        self.release_old_versions()?;
        for keyspace in self.keyspaces() {
            cancel::when_closing(&self.space, || keyspace.major_compact()).map_err(failed)?;
        }
        self.release_old_versions()?;
        wal::remove_saved_copies(&database)?;
        // Otherwise a power cut could bring the deleted files back.
        let directories = self.keyspaces().map(|keyspace| keyspace.path().join("tables"));
        directories.iter().chain([&database, &self.folder.join(log::FOLDER)]).try_for_each(|directory| sync_folder(directory))
    }

    /// Returns when every file of the journal log that existed at the call is deleted. Their retained blocks move to the tables.
    fn empty_journal_log(&self) -> Result<(), Error> {
        let last_group = self.journals.lock()?.seal_log()?;
        loop {
            let started = Instant::now();
            if !self.journals.lock()?.evacuate_log(last_group)? {
                return Ok(());
            }
            // Appends wait during a step, so they get as much time in between.
            self.pause(started.elapsed())?;
        }
    }

    fn keyspaces(&self) -> [&Keyspace; 2] {
        [&self.tables.journal, &self.tables.records]
    }

    /// Returns when every log file that existed at the call is deleted.
    fn replace_log(&self, database: &Path) -> Result<(), Error> {
        let logs = || wal::log_files(database).map(|files| files.into_iter().map(|(id, _)| id));
        let active = logs()?.max();
        let is_rotated = || logs().map(|ids| ids.max() > active);
        let mut written = 0;
        while written <= LOG_ROTATION_BYTES && !is_rotated()? {
            let started = Instant::now();
            written += self.write_padding()?;
            // The log's mutex is not fair: without a pause the writer could starve.
            self.pause(started.elapsed())?;
        }
        self.flush()?;
        self.wait_until(is_rotated)?;
        self.flush()?;
        self.wait_until(|| logs().map(|ids| ids.min() > active))
    }

    /// The padding deletes long keys that never existed, so no reader or backup sees it and compaction drops it.
    fn write_padding(&self) -> Result<usize, Error> {
        let mut batch = self.tables.db.batch().durability(Some(PersistMode::SyncData));
        for number in 0..PADDING_KEYS {
            let mut key = vec![0; PADDING_KEY_BYTES];
            let name = [layout::PADDING_PREFIX, &[number]].concat();
            key[..name.len()].copy_from_slice(&name);
            batch.remove(&self.tables.journal, key);
        }
        batch.commit().map_err(failed)?;
        Ok(usize::from(PADDING_KEYS) * PADDING_KEY_BYTES)
    }

    /// Moves all earlier writes into tables. fjall also deletes obsolete logs and tables when it rotates a memtable.
    ///
    /// It first writes one row to each keyspace. fjall does not rotate an empty memtable, and keeps a log until the tables hold a
    /// sequence number as high as the log's last, which a compacted deletion does not leave.
    fn flush(&self) -> Result<(), Error> {
        let Self { tables, .. } = self;
        let seqno = tables.db.seqno();
        // A deletion marker in a partition that no room has: invisible to readers, but a value to fjall.
        let marker = layout::record_key(&Key::new(Table::History, &[b"-"], &[]));
        let mut batch = tables.db.batch();
        tables.set_counter(&mut batch, "scrub flush", 0);
        batch.insert(&tables.records, &marker[..], layout::encode_cell(&marker, 0, None));
        batch.commit().map_err(failed)?;
        for keyspace in self.keyspaces() {
            keyspace.rotate_memtable().map_err(failed)?;
        }
        self.wait_until(|| Ok(self.keyspaces().iter().all(|keyspace| keyspace.tree.get_highest_persisted_seqno() >= Some(seqno))))
    }

    /// Waits until no snapshot, such as a running backup, needs rows or tables that were replaced before this call.
    fn release_old_versions(&self) -> Result<(), Error> {
        let seqno = self.tables.db.seqno();
        let mut backoff = SNAPSHOT_BACKOFF;
        self.flush()?;
        while self.tables.db.supervisor.snapshot_tracker.get_seqno_safe_to_gc() < seqno {
            self.pause(backoff.next_delay())?;
            self.flush()?;
        }
        // The threshold may have risen after the last flush deleted files.
        self.flush()
    }

    fn wait_until(&self, is_done: impl Fn() -> Result<bool, Error>) -> Result<(), Error> {
        while !is_done()? {
            // Fails if a background flush has poisoned the database.
            self.tables.db.persist(PersistMode::Buffer).map_err(failed)?;
            self.pause(POLL)?;
        }
        Ok(())
    }
}
