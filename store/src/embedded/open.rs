//! Opens the database and the journal log, and counts the start. Corruption is reported before any request is served.

use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fjall::config::{CompressionPolicy, PartitioningPolicy};
use fjall::{Database, Keyspace, KeyspaceCreateOptions, OwnedWriteBatch, PersistMode};
use schema::level::FeatureLevel;
use schema::record::{Key, LastGrant, Record, StoredLevel};

use super::commit::Committer;
use super::journals::{self, Journals};
use super::log::{self, Log};
use super::mark::{Mark, Marked};
use super::{EmbeddedConfig, layout, scrub, wal};
use crate::Error;
use crate::encryption::keyring::MasterKey;

/// The newest format. From 5 on, a format belongs to a feature level and is stored with it, so the previous release opens the data until
/// the level rises.
const FORMAT: u64 = format_of(FeatureLevel::CURRENT);
/// The format that added the journal log. Opening converts older data to it.
pub const LOG_FORMAT: u64 = 4;
/// The counter that holds the format.
pub(crate) const FORMAT_COUNTER: &str = "format";

#[derive(Clone)]
pub struct Tables {
    pub db: Database,
    pub journal: Keyspace,
    pub records: Keyspace,
}

pub struct Opened {
    pub tables: Tables,
    pub journals: Arc<Journals>,
    pub grant: u64,
}

/// The format of an opened store at this feature level.
pub(crate) const fn format_of(level: FeatureLevel) -> u64 {
    LOG_FORMAT + (level.0 as u64).saturating_sub(2)
}

/// Whether the store in `folder` has no journal log, which opening would add. That also holds for restored data.
pub(crate) fn needs_conversion(folder: &Path) -> bool {
    database_folder(folder).exists() && !folder.join(log::FOLDER).exists()
}

pub fn unusable(text: String) -> Error {
    Error::Unusable(text)
}

/// Converts a database error. `what` describes the operation that failed.
pub fn storage_error(what: &str, error: fjall::Error) -> Error {
    let text = format!("{what}: {}", describe_error(&error));
    match error {
        fjall::Error::Storage(error) if !matches!(error, fjall::LsmError::Io(_)) => Error::Corrupt(text),
        _ => Error::Unusable(text),
    }
}

/// Describes an error in terms of the files, because fjall's own messages are written for its developers.
fn describe_error(error: &fjall::Error) -> String {
    use fjall::LsmError as Lsm;
    match error {
        fjall::Error::Io(error) | fjall::Error::Storage(Lsm::Io(error)) => error.to_string(),
        fjall::Error::Storage(Lsm::ChecksumMismatch { .. }) | fjall::Error::JournalRecovery(_) => "checksum mismatch".into(),
        fjall::Error::Storage(Lsm::Unrecoverable) | fjall::Error::Unrecoverable => "a file is truncated or missing".into(),
        fjall::Error::Storage(_) | fjall::Error::InvalidVersion(_) | fjall::Error::InvalidTag(_) | fjall::Error::InvalidTrailer => {
            "a file is corrupt".into()
        }
        fjall::Error::Poisoned => "an earlier write failed; check the disk and restart".into(),
        error => format!("{error:?}"),
    }
}

/// Creates a directory that only its owner can access, because it holds keys and password hashes. An existing directory is unchanged.
pub(crate) fn create_folder(folder: &Path) -> Result<(), Error> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
    created.map_err(|error| unusable(format!("cannot create the directory {}: {error}", folder.display())))
}

/// Makes the creation and deletion of the directory's files durable.
pub(crate) fn sync_folder(folder: &Path) -> Result<(), Error> {
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(|error| unusable(format!("cannot write {}: {error}", folder.display())))
}

pub(crate) fn database_folder(folder: &Path) -> PathBuf {
    folder.join("db")
}

impl Tables {
    /// Converts a panic of the database on a corrupt file into an error.
    pub fn open(folder: &Path, config: &EmbeddedConfig) -> Result<Self, Error> {
        let path = database_folder(folder);
        // A separate low-priority thread opens the database, so that its flush and compaction workers inherit that priority.
        let EmbeddedConfig { cache_bytes, memtable_bytes, workers, .. } = *config;
        let opened = std::thread::scope(|scope| {
            let open = || {
                lower_priority();
                let open_at = |path: &Path| Self::open_database(path, cache_bytes, memtable_bytes, workers);
                if !path.try_exists()? {
                    create_atomically(folder, open_at)?;
                }
                open_at(&path)
            };
            scope.spawn(open).join()
        });
        let damaged =
            |reason: String| Error::Corrupt(format!("cannot read the database in {} ({reason}); restore the last backup", path.display()));
        match opened {
            Ok(Ok(tables)) => Ok(tables),
            Ok(Err(error)) => Err(damaged(describe_error(&error))),
            Err(_) => Err(damaged("a file is corrupt".into())),
        }
    }

    fn open_database(path: &Path, cache_bytes: u64, memtable_bytes: u64, workers: usize) -> fjall::Result<Self> {
        let db = Database::builder(path)
            .cache_size(cache_bytes)
            .worker_threads(workers)
            .max_cached_files(Some(open_tables_max()))
            // The journal keyspace rarely fills its memtable, so only this limit lets fjall delete the logs that a start would replay.
            .max_journaling_size(64 << 20)
            // Rows are compressed when they reach the tables. On the write path, CPU time costs more than disk bandwidth.
            .journal_compression(fjall::CompressionType::None)
            .with_compaction_filter_factories(Arc::new(scrub::cancel::filter_factory))
            .open()?;
        let options = || KeyspaceCreateOptions::default().max_memtable_size(memtable_bytes);
        // An existing keyspace keeps the options that it was created with.
        let record_options = || {
            options()
                // By default fjall leaves its first two levels uncompressed.
                .data_block_compression_policy(CompressionPolicy::all(fjall::CompressionType::Lz4))
                // A large table's whole index or filter takes megabytes. If a small cache cannot keep it, every read loads it again.
                .index_block_partitioning_policy(PartitioningPolicy::new([false, true]))
                .filter_block_partitioning_policy(PartitioningPolicy::new([false, true]))
        };
        let journal = db.keyspace("journal", options)?;
        let records = db.keyspace("records", record_options)?;
        Ok(Self { db, journal, records })
    }

    pub fn counter(&self, name: &str) -> Result<u64, Error> {
        let key = layout::counter_key(name);
        let value = self.journal.get(&key).map_err(|error| storage_error("reading a counter", error))?;
        value.map_or(Ok(0), |value| layout::decode_number(&key, &value))
    }

    pub(crate) fn set_counter(&self, batch: &mut OwnedWriteBatch, name: &str, number: u64) {
        let key = layout::counter_key(name);
        batch.insert(&self.journal, &key[..], layout::encode_number(&key, number));
    }
}

/// fjall can neither open nor finish a database whose creation was interrupted, so a new one gets its name only when it is whole.
fn create_atomically(folder: &Path, open_at: impl Fn(&Path) -> fjall::Result<Tables>) -> fjall::Result<()> {
    let path = database_folder(folder);
    let unfinished = path.with_extension("new");
    if unfinished.try_exists()? {
        std::fs::remove_dir_all(&unfinished)?;
    }
    drop(open_at(&unfinished)?);
    std::fs::rename(unfinished, path)?;
    Ok(File::open(folder)?.sync_all()?)
}

/// Limits this thread and those it spawns to about a tenth of a normal CPU share. No request waits for them until they are far behind.
pub(crate) fn lower_priority() {
    const NICE: i32 = 10;
    // On other systems, the call would lower the priority of the whole process.
    if cfg!(target_os = "linux")
        && let Err(error) = rustix::process::nice(NICE)
    {
        tracing::warn!(%error, "cannot lower the priority of the store's background threads");
    }
}

/// The tables' log must have been checked. Also returns the mark, which now counts as absent only if it was deleted.
pub(crate) fn open_tables(folder: &Path, config: &EmbeddedConfig, marked: Marked) -> Result<(Tables, Marked), Error> {
    let tables = Tables::open(folder, config)?;
    let format = tables.counter(FORMAT_COUNTER)?;
    if format > FORMAT {
        return Err(unusable(format!(
            "the data in {} was written by a newer version (format {format}, this version reads {FORMAT}); run that version",
            folder.display()
        )));
    }
    // New and restored data has neither a mark nor a log before its first start.
    Ok((tables, Marked { is_absent: marked.is_absent && format >= LOG_FORMAT, ..marked }))
}

pub fn open(folder: &Path, config: &EmbeddedConfig, master: Option<&MasterKey>) -> Result<Opened, Error> {
    let (mark, marked) = Mark::open(folder)?;
    wal::check(&database_folder(folder), marked.tables)?;
    let (tables, marked) = open_tables(folder, config, marked)?;
    let loaded = journals::load(folder, &tables, marked, master)?;
    // Nodes allocate grants too, while a store process serves this data.
    let remote_grant = read_row::<LastGrant>(&tables, &LastGrant::key_of())?.map_or(0, |last| last.grant);
    let grant = tables.counter("starts")?.max(loaded.highest_epoch() >> 16).max(remote_grant) + 1;
    let level = read_row::<StoredLevel>(&tables, &StoredLevel::key_of())?.map_or(FeatureLevel::BASE, |stored| stored.level);
    let group = tables.counter("group")? + 1;
    let mut batch = tables.db.batch().durability(Some(PersistMode::SyncAll));
    for (name, number) in [(FORMAT_COUNTER, format_of(level)), ("starts", grant), ("group", group)] {
        tables.set_counter(&mut batch, name, number);
    }
    batch.commit().map_err(|error| storage_error("updating the start counter", error))?;
    let log = Log::open(folder, &loaded.scan, config.memtable_bytes)?;
    mark.establish(folder, group, log.last_group())?;
    let committer = Committer::new(tables.clone(), mark, group, log.last_group());
    Ok(Opened { journals: Arc::new(Journals::new(tables.clone(), loaded, log, committer)), tables, grant })
}

/// Reads a row that is never encrypted.
fn read_row<R: Record>(tables: &Tables, key: &Key) -> Result<Option<R>, Error> {
    let key = layout::record_key(key);
    let row = tables.records.get(&key).map_err(|error| storage_error(&layout::record_name(&key), error))?;
    let value = row.map(|row| layout::decode_cell(&key, &row)).transpose()?.and_then(|cell| cell.value);
    let damaged = |error| Error::Corrupt(format!("cannot read {}: {error}", layout::record_name(&key)));
    value.map(|value| R::decode_row(&value).map_err(damaged)).transpose()
}

/// Half of the files that a node withholds from its clients.
fn open_tables_max() -> usize {
    let files = rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX);
    (files / 8).min(384).max(files / 256).clamp(10, 900) as usize
}
