//! Scrubbing removes deleted and overwritten data from the store's files, which a quiet store would otherwise keep indefinitely.
//!
//! A scrub uses only the writes, moves, flushes and compactions that also occur without one, so a crash during one is an ordinary crash.

pub mod cancel;
mod schedule;
mod steps;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

use super::disk::Space;
use super::journals::Journals;
use super::log;
use super::open::{Tables, unusable};
use crate::Error;
use crate::clock::now_ms;

/// Room for the log padding and the flushes around it.
const HEADROOM_BYTES: u64 = 128 << 20;

pub(crate) struct Scrubber {
    tables: Tables,
    journals: Arc<Journals>,
    folder: PathBuf,
    space: Arc<Space>,
    running: Mutex<()>,
    sleeping: Mutex<()>,
    closed: Condvar,
}

impl Scrubber {
    pub fn new(tables: Tables, journals: Arc<Journals>, folder: &Path, space: Arc<Space>) -> Self {
        Self {
            tables,
            journals,
            folder: folder.to_owned(),
            space,
            running: Mutex::new(()),
            sleeping: Mutex::new(()),
            closed: Condvar::new(),
        }
    }

    /// Removes everything that was deleted or overwritten before this call.
    pub fn scrub(&self) -> Result<(), Error> {
        let _running = self.running.lock();
        self.pause(Duration::ZERO)?;
        let table_bytes = self.table_bytes();
        // The journal log's blocks may all move to the tables, and are then compacted too.
        self.check_space(table_bytes + 2 * log::disk_bytes(&self.folder)?)?;
        let started = Instant::now();
        let started_ms = now_ms();
        tracing::info!(table_bytes, "store scrub started");
        let rewritten = catch_unwind(AssertUnwindSafe(|| self.rewrite_files()));
        rewritten.unwrap_or_else(|_| Err(Error::Corrupt("the database files are corrupt".into())))?;
        self.record_scrub(started_ms)?;
        tracing::info!(table_bytes = self.table_bytes(), elapsed_ms = started.elapsed().as_millis() as u64, "store scrub finished");
        Ok(())
    }

    /// The caller must have set `Space::is_closing`.
    pub fn wake(&self) {
        let _sleeping = self.sleeping.lock();
        self.closed.notify_all();
    }

    fn is_closing(&self) -> bool {
        self.space.is_closing.load(Ordering::Relaxed)
    }

    /// Fails as soon as the store closes.
    fn pause(&self, duration: Duration) -> Result<(), Error> {
        self.closed.wait_while_for(&mut self.sleeping.lock(), |()| !self.is_closing(), duration);
        if self.is_closing() { Err(unusable("the store was closed before the scrub finished".into())) } else { Ok(()) }
    }

    fn table_bytes(&self) -> u64 {
        self.tables.journal.disk_space() + self.tables.records.disk_space()
    }

    /// A compaction frees its input only after all of its output is written.
    fn check_space(&self, copied_bytes: u64) -> Result<(), Error> {
        let folder = self.folder.display();
        let free = (self.space.probe_free)(&self.folder);
        let free = free.map_err(|error| unusable(format!("cannot determine free space for {folder}: {error}")))?;
        let needed = self.space.reserve_bytes.saturating_add(copied_bytes + HEADROOM_BYTES);
        if free >= needed {
            return Ok(());
        }
        let needed = needed.div_ceil(1 << 20);
        let free = free >> 20;
        Err(Error::ReadOnly(format!("a scrub needs {needed} MiB free and the disk holding {folder} has {free} MiB; free some space")))
    }
}
