//! The store of one machine, on fjall: one writer thread that commits whatever waits with one fsync, a few reader threads,
//! and guard rails (lock, free space, checksums, a mark of what was acknowledged). No fjall type leaves this folder.

mod backup;
mod backup_keys;
mod config;
#[doc(hidden)]
pub mod decoders;
mod disk;
pub(crate) mod draft;
mod layout;
mod lock;
mod mark;
mod open;
mod queue;
mod read;
mod readers;
mod replies;
mod scan;
mod scrub;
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
use schema::record::Key;
use tokio::sync::Semaphore;

pub use backup::{BackupSummary, restore};
pub use backup_keys::backup_partitions;
pub use config::{EmbeddedConfig, OnFatal};
pub use disk::{FreeBytes, free_bytes};
pub use lock::Lock;
pub use scan::{FileMatches, Matches, scan_words};

use crate::metrics::{Metrics, Reads};
use crate::op::Op;
use crate::{Answer, Append, Appended, Error, Expect, Fenced, Journal, Put, Range, Records, Row, StoredBlock, Write};
use open::{Tables, make_folder, storage, unusable};

/// Dropping it writes out what waits and lets the data go; do that off an async worker.
pub struct Embedded {
    folder: PathBuf,
    grant: u64,
    queue: Arc<queue::Queue>,
    writer: Option<JoinHandle<()>>,
    readers: readers::Readers,
    reads: Reads,
    tables: Tables,
    space: Arc<disk::Space>,
    /// One permit: one backup at a time.
    backups: Arc<Semaphore>,
    /// The one that runs, or ran last.
    backup: Mutex<Option<JoinHandle<()>>>,
    scrubber: Arc<scrub::Scrubber>,
    scrub_schedule: Mutex<Option<JoinHandle<()>>>,
    /// Last: the next process may come in when everything else has ended.
    _lock: lock::Lock,
}

impl Embedded {
    /// Makes the folder if it is not there. Blocks (for seconds after a crash); one process per folder.
    pub fn open(path: impl AsRef<Path>, mut config: EmbeddedConfig) -> Result<Self, Error> {
        let folder = path.as_ref().to_owned();
        make_folder(&folder)?;
        let lock = lock::Lock::take(&folder)?;
        backup::check_finished(&folder)?;
        let space = Arc::new(disk::Space::new(std::mem::replace(&mut config.free_bytes, Box::new(disk::free_bytes)), config.reserve_bytes));
        space.check_start(&folder)?;
        let opened = open::open(&folder, &config)?;
        let metrics = Metrics::new();
        let disk = disk::Disk::new(&folder, space.clone(), config.ballast_bytes, config.disk_interval, metrics.clone());
        let (grant, tables) = (opened.grant, opened.tables.clone());
        let no_thread = |error: std::io::Error| unusable(format!("cannot start a thread: {error}"));
        let readers = readers::Readers::start(config.readers, &tables, &metrics).map_err(no_thread)?;
        let queue = Arc::new(queue::Queue::new(config.queue_bytes));
        let writer = writer::Writer::new(opened, disk, metrics, config.group_bytes);
        let (work, on_fatal) = (queue.clone(), config.on_fatal);
        let writer =
            std::thread::Builder::new().name("store-write".into()).spawn(move || writer.run(&work, on_fatal)).map_err(no_thread)?;
        let scrubber = Arc::new(scrub::Scrubber::new(tables.clone(), &folder, space.clone()));
        Ok(Self {
            folder,
            grant,
            queue,
            writer: Some(writer),
            readers,
            reads: Reads::new(),
            tables,
            space,
            backups: Arc::new(Semaphore::new(1)),
            backup: Mutex::default(),
            scrubber,
            scrub_schedule: Mutex::default(),
            _lock: lock,
        })
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The disk is nearly full: appends and conditional writes are refused until there is space again.
    pub fn is_read_only(&self) -> bool {
        self.space.is_read_only.load(Ordering::Relaxed)
    }

    /// Takes no more writes, and cancels a backup or scrub; what was taken is still written and answered.
    pub fn close(&self) {
        self.queue.close();
        self.space.is_closing.store(true, Ordering::Relaxed);
        self.scrubber.wake();
    }

    /// Writes one moment of the data into `to`, a folder that is absent or empty, while everything goes on. One at a time;
    /// closing the store gives it up.
    pub async fn backup(&self, to: impl Into<PathBuf>) -> Result<BackupSummary, Error> {
        let running = self.backups.clone().try_acquire_owned();
        let running = running.map_err(|_| unusable("a backup is already running; wait for it to finish".into()))?;
        let (to, tables, space) = (to.into(), self.tables.clone(), self.space.clone());
        let (reply, answer) = tokio::sync::oneshot::channel();
        let thread = std::thread::Builder::new().name("store-backup".into()).spawn(move || {
            let written = backup::backup(&tables, &to, &space);
            drop((tables, running));
            // Whoever asked may have gone; the backup is there or it is not.
            let _ = reply.send(written);
        });
        *self.backup.lock() = Some(thread.map_err(|error| unusable(format!("cannot start a thread: {error}")))?);
        answer.await.unwrap_or_else(|_| Err(unusable("the backup is incomplete because of an internal error".into())))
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
        self.scrubber.init_schedule()?;
        let scrubber = self.scrubber.clone();
        let thread = std::thread::Builder::new().name("store-scrub".into()).spawn(move || {
            open::give_way();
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

    /// Rows of all tables in an order of their own, deleted ones apart; those after `after`, at most `limit`.
    pub async fn rows(&self, after: Option<Key>, limit: usize) -> Result<Vec<Row>, Error> {
        self.readers.read(move |tables| read::rows(tables, after.as_ref(), limit)).await
    }

    /// What the data takes on the disk, the ballast apart.
    pub fn disk_bytes(&self) -> Result<u64, Error> {
        self.tables.db.disk_space().map_err(|error| storage("measuring the data size", error))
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
    fn fence(&self, slot: SlotId, epoch: u64) -> Answer<'_, Result<Fenced, Error>> {
        Box::pin(async move { Ok(self.queue.submit(Op::Fence { slot, epoch }).await?.fenced()) })
    }
    fn append(&self, append: Append) -> Answer<'_, Result<Appended, Error>> {
        Box::pin(async move { Ok(self.queue.submit(Op::Append(append)).await?.appended()) })
    }
    fn read(&self, slot: SlotId, from: u64, limit: usize) -> Answer<'_, Result<Vec<StoredBlock>, Error>> {
        Box::pin(self.readers.read(move |tables| read::blocks(tables, slot, from, limit)))
    }
    fn trim(&self, slot: SlotId, upto: u64) -> Answer<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::Trim { slot, upto }).await.map(drop) })
    }
    fn grant(&self) -> u64 {
        self.grant
    }
}

impl Records for Embedded {
    fn get(&self, key: Key) -> Answer<'_, Result<Option<Row>, Error>> {
        self.reads.count(key.table);
        Box::pin(self.readers.read(move |tables| read::get(tables, key)))
    }
    fn scan(&self, range: Range) -> Answer<'_, Result<Vec<Row>, Error>> {
        self.reads.count(range.partition.table);
        Box::pin(self.readers.read(move |tables| read::scan(tables, &range)))
    }
    fn scan_all(&self, ranges: Vec<Range>) -> Answer<'_, Result<Vec<Vec<Row>>, Error>> {
        ranges.iter().for_each(|range| self.reads.count(range.partition.table));
        Box::pin(self.readers.read(move |tables| ranges.iter().map(|range| read::scan(tables, range)).collect()))
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> Answer<'_, Result<Put, Error>> {
        Box::pin(async move { Ok(self.queue.submit(Op::Put { key, value, expect }).await?.put()) })
    }
    fn put_many(&self, writes: Vec<Write>) -> Answer<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::PutMany(writes)).await.map(drop) })
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> Answer<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::PutMax { key, value, stamp }).await.map(drop) })
    }
    fn delete(&self, key: Key) -> Answer<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::Delete(key)).await.map(drop) })
    }
    fn sync(&self) -> Answer<'_, Result<(), Error>> {
        Box::pin(async move { self.queue.submit(Op::Sync).await.map(drop) })
    }
}
