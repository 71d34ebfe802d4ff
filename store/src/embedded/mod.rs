//! The single-machine store: an append-only log for journal blocks, and fjall for everything else. One writer thread commits everything
//! queued as a group, and a few threads serve reads. Its safeguards are a lock file, a free-space reserve, checksums and a count of
//! acknowledged commits. No fjall type leaves this module.

mod backup;
mod backup_rows;
pub(crate) mod backup_stream;
mod commit;
mod config;
pub mod decoders;
mod disk;
mod journals;
mod layout;
mod lock;
mod log;
mod mark;
mod memory;
mod open;
mod queue;
mod read;
mod readers;
mod repair;
mod replies;
mod restore;
mod rows;
mod scan;
mod scrub;
mod used_tables;
mod wal;
mod writer;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::SlotId;
use schema::record::{Key, Table};
use tokio::sync::{Semaphore, broadcast};

pub use backup::{BackupSummary, check_manifest};
pub use backup_rows::{backup_partitions, verify_backup, visit_backup_rows};
pub use config::{EmbeddedConfig, OnFatal};
pub use disk::{FreeBytes, free_bytes};
pub use lock::Lock;
pub(crate) use open::needs_conversion;
pub use repair::{Repair, repair};
pub use restore::restore;
pub use restore::{Restore, RestoreChanges};
pub use scan::{FileMatches, Matches, scan_words};

use crate::encryption::keyring::MasterKey;
use crate::metrics::{Metrics, ReadCounters};
use crate::op::Op;
use crate::{Append, AppendCallback, Appended, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoreFuture, StoredBlock, Write};
use open::{Opened, Tables, create_folder, storage_error, unusable};
use used_tables::UsedTables;

/// Dropping the store writes all queued operations and releases the lock. That blocks, so do it off the async workers.
pub struct Embedded {
    folder: PathBuf,
    grant: u64,
    queue: Arc<queue::Queue>,
    writer: Option<JoinHandle<()>>,
    readers: readers::Readers,
    reads: ReadCounters,
    tables: Tables,
    used_tables: Arc<UsedTables>,
    journals: Arc<journals::Journals>,
    space: Arc<disk::Space>,
    backup_permit: Arc<Semaphore>,
    /// The thread of the current or most recent backup.
    backup: Mutex<Option<JoinHandle<()>>>,
    scrubber: Arc<scrub::Scrubber>,
    scrub_schedule: Mutex<Option<JoinHandle<()>>>,
    erasures: broadcast::Sender<()>,
    /// Declared last, so that the lock is released after everything else has stopped.
    _lock: lock::Lock,
}

impl Embedded {
    /// Opens the store, and creates the directory if necessary. Blocks, for seconds after a crash. Only one process may open a directory.
    pub fn open(path: impl AsRef<Path>, config: EmbeddedConfig) -> Result<Self, Error> {
        Self::open_with_key(path, config, None)
    }

    /// Like [`Self::open`]. The key is used only to repair encrypted data, after the operator has deleted the mark file.
    pub fn open_with_key(path: impl AsRef<Path>, mut config: EmbeddedConfig, master: Option<&MasterKey>) -> Result<Self, Error> {
        let folder = path.as_ref().to_owned();
        create_folder(&folder)?;
        let lock = lock::Lock::take(&folder)?;
        restore::check_finished(&folder)?;
        let space = Arc::new(disk::Space::new(std::mem::replace(&mut config.free_bytes, Box::new(disk::free_bytes)), config.reserve_bytes));
        space.check_start(&folder)?;
        let Opened { tables, journals, grant } = open::open(&folder, &config, master)?;
        let metrics = Metrics::new();
        let disk = disk::Disk::new(&folder, space.clone(), config.ballast_bytes, config.disk_interval, metrics.clone());
        let spawn_error = |error: std::io::Error| unusable(format!("cannot start a thread: {error}"));
        let readers = readers::Readers::start(config.readers, &tables, &metrics).map_err(spawn_error)?;
        let queue = Arc::new(queue::Queue::new(config.queue_bytes));
        let used_tables = Arc::new(UsedTables::load(&tables.records));
        let writer = writer::Writer::new(tables.clone(), used_tables.clone(), journals.clone(), disk, metrics, config.group_bytes);
        let writer_queue = queue.clone();
        let on_fatal = config.on_fatal;
        let writer = std::thread::Builder::new()
            .name("store-write".into())
            .spawn(move || writer.run(&writer_queue, on_fatal))
            .map_err(spawn_error)?;
        let scrubber = Arc::new(scrub::Scrubber::new(tables.clone(), journals.clone(), &folder, space.clone()));
        Ok(Self {
            folder,
            grant,
            queue,
            writer: Some(writer),
            readers,
            reads: ReadCounters::new(),
            tables,
            used_tables,
            journals,
            space,
            backup_permit: Arc::new(Semaphore::new(1)),
            backup: Mutex::default(),
            scrubber,
            scrub_schedule: Mutex::default(),
            erasures: broadcast::Sender::new(1),
            _lock: lock,
        })
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Gets a notice after an account's erasure is first stored.
    pub fn erasure_notices(&self) -> broadcast::Receiver<()> {
        self.erasures.subscribe()
    }

    /// Returns whether the disk is nearly full. New content is then rejected until space is freed.
    pub fn is_read_only(&self) -> bool {
        self.space.is_read_only.load(Ordering::Relaxed)
    }

    /// Returns whether the disk is too full even for sign-ins and deletions.
    pub fn is_full(&self) -> bool {
        self.space.is_full.load(Ordering::Relaxed)
    }

    /// Measures the free disk space. Otherwise only a write does.
    pub async fn check_disk(&self) {
        // A full disk refuses even an empty batch.
        let _ = self.queue.submit(Op::PutMany(Vec::new())).await;
    }

    /// Stops accepting writes and cancels any backup or scrub. Writes that were already accepted still complete.
    pub fn close(&self) {
        self.queue.close();
        self.space.is_closing.store(true, Ordering::Relaxed);
        self.scrubber.wake();
    }

    /// Writes a consistent online backup into `to`, an absent or empty directory. One backup runs at a time; closing the store cancels it.
    pub async fn backup(&self, to: impl Into<PathBuf>) -> Result<BackupSummary, Error> {
        let running = self.backup_permit.clone().try_acquire_owned();
        let running = running.map_err(|_| unusable("a backup is already running; wait for it to finish".into()))?;
        let to = to.into();
        let tables = self.tables.clone();
        let journals = self.journals.clone();
        let space = self.space.clone();
        let (reply, result) = tokio::sync::oneshot::channel();
        let thread = std::thread::Builder::new().name("store-backup".into()).spawn(move || {
            let written = backup::backup(&tables, &journals, &to, &space);
            drop((tables, journals, running));
            // The caller may have been cancelled, which does not affect the backup.
            let _ = reply.send(written);
        });
        *self.backup.lock() = Some(thread.map_err(|error| unusable(format!("cannot start a thread: {error}")))?);
        result.await.unwrap_or_else(|_| Err(unusable("the backup is incomplete because of an internal error".into())))
    }

    /// Removes from the store's files every row and journal block that was deleted, overwritten or trimmed before this call. Only
    /// the keys of deleted stamped rows stay. Blocks until all tables are rewritten; reads and writes continue meanwhile.
    ///
    /// Errors: `ReadOnly` if the disk has no room for a second copy of the tables.
    pub fn scrub(&self) -> Result<(), Error> {
        self.scrubber.scrub()
    }

    /// Starts a background thread that scrubs once per `interval`, counted across restarts. Zero disables it. Only the first call
    /// with an interval has an effect. May block for one fsync.
    pub fn schedule_scrubs(&self, interval: Duration) -> Result<(), Error> {
        let mut schedule = self.scrub_schedule.lock();
        if interval.is_zero() || schedule.is_some() {
            return Ok(());
        }
        self.scrubber.init_schedule(interval)?;
        let scrubber = self.scrubber.clone();
        let thread = std::thread::Builder::new().name("store-scrub".into()).spawn(move || {
            open::lower_priority();
            scrubber.run_schedule(interval);
        });
        *schedule = Some(thread.map_err(|error| unusable(format!("cannot start a thread: {error}")))?);
        Ok(())
    }

    /// Trims every slot's journal to its stored watermark, as a running node does by itself.
    pub async fn trim_projected(&self) -> Result<(), Error> {
        let watermarks = self.readers.read(read::watermarks).await?;
        futures_util::future::try_join_all(watermarks.into_iter().map(|(slot, block)| self.trim(slot, block))).await.map(drop)
    }

    /// Returns up to `limit` live rows of all tables after `after`, in storage order.
    pub async fn rows(&self, after: Option<Key>, limit: usize) -> Result<Vec<Row>, Error> {
        self.readers.read(move |tables| read::rows(tables, after.as_ref(), limit)).await
    }

    /// The disk space that the data uses, excluding the ballast file.
    pub fn disk_bytes(&self) -> Result<u64, Error> {
        let tables = self.tables.db.disk_space().map_err(|error| storage_error("measuring the data size", error))?;
        Ok(tables + log::disk_bytes(&self.folder)?)
    }

    /// Runs `read` on a reader thread. If the table has no rows, returns the empty result instead.
    async fn read_table<T: Default + Send + 'static>(
        &self,
        table: Table,
        read: impl FnOnce(&Tables) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        if self.used_tables.contains(table) {
            return self.readers.read(read).await;
        }
        // A caller's loop of such reads must not starve other tasks.
        tokio::task::coop::consume_budget().await;
        Ok(T::default())
    }
}

impl Drop for Embedded {
    fn drop(&mut self) {
        self.close();
        for thread in self.writer.take().into_iter().chain(self.backup.get_mut().take()).chain(self.scrub_schedule.get_mut().take()) {
            if thread.join().is_err() {
                tracing::error!("a store thread panicked");
            }
        }
    }
}

impl Journal for Embedded {
    fn fence(&self, slot: SlotId, epoch: u64) -> StoreFuture<'_, Result<Fenced, Error>> {
        Box::pin(async move { Ok(self.queue.submit(Op::Fence { slot, epoch }).await?.fenced()) })
    }
    fn append(&self, append: Append) -> StoreFuture<'_, Result<Appended, Error>> {
        Box::pin(async move { Ok(self.queue.submit(Op::Append(append)).await?.appended()) })
    }
    fn start_append(self: Arc<Self>, append: Append, done: AppendCallback) {
        self.queue.start_append(append, done);
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> StoreFuture<'_, Result<Vec<StoredBlock>, Error>> {
        let journals = self.journals.clone();
        Box::pin(self.readers.read(move |tables| journals.read(tables, slot, from, limit)))
    }
    fn trim(&self, slot: SlotId, upto: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            if self.journals.may_trim(slot, upto) { self.queue.submit(Op::Trim { slot, upto }).await.map(drop) } else { Ok(()) }
        })
    }
    fn grant(&self) -> u64 {
        self.grant
    }
}

impl Records for Embedded {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        self.reads.count(key.table);
        Box::pin(self.read_table(key.table, move |tables| read::get(tables, key)))
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        self.reads.count(range.partition.table);
        Box::pin(self.read_table(range.partition.table, move |tables| read::scan(tables, &range)))
    }
    fn scan_all(&self, ranges: Vec<Range>) -> StoreFuture<'_, Result<Vec<Vec<Row>>, Error>> {
        ranges.iter().for_each(|range| self.reads.count(range.partition.table));
        Box::pin(self.readers.read(move |tables| ranges.iter().map(|range| read::scan(tables, range)).collect()))
    }
    fn partitions(&self, after: Key, limit: usize) -> StoreFuture<'_, Result<Vec<Key>, Error>> {
        self.reads.count(after.table);
        Box::pin(self.readers.read(move |tables| read::partitions(tables, &after, limit)))
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        let is_new_erasure = key.table == Table::Erasures && expect == Expect::Absent;
        Box::pin(async move {
            let put = self.queue.submit(Op::Put { key, value, expect }).await?.put();
            if is_new_erasure {
                let _ = self.erasures.send(());
            }
            Ok(put)
        })
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::PutMany(writes)).await.map(drop) })
    }
    fn put_max_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::PutMax { key, value, stamp }).await.map(drop) })
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::Delete(key)).await.map(drop) })
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::Sync).await.map(drop) })
    }
}
