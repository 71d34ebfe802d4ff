//! Opens the database, counts the start, loads every slot's ledger, and verifies all blocks above the watermarks, so that corruption is
//! reported before any request is served. It never attempts a repair.

use std::collections::{BTreeMap, VecDeque};
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use schema::SlotId;
use schema::record::{LastGrant, Watermark};
use schema::wire::from_msgpack;

use super::layout;
use super::{EmbeddedConfig, mark, scrub, wal};
use crate::Error;
use crate::ledger::{Ledger, Segment};

/// Rises when bytes written by this code cannot be read by older code.
const FORMAT: u64 = 3;

#[derive(Clone)]
pub struct Tables {
    pub db: Database,
    pub journal: Keyspace,
    pub records: Keyspace,
}

pub struct Opened {
    pub tables: Tables,
    pub ledgers: BTreeMap<SlotId, Ledger>,
    pub grant: u64,
    /// Number of the last group that was committed with an fsync.
    pub group: u64,
    pub mark: mark::Mark,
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
pub fn create_folder(folder: &Path) -> Result<(), Error> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
    created.map_err(|error| unusable(format!("cannot create the directory {}: {error}", folder.display())))
}

pub fn database_folder(folder: &Path) -> PathBuf {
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
                Self::open_database(&path, cache_bytes, memtable_bytes, workers)
            };
            scope.spawn(open).join()
        });
        let damaged =
            |why: String| Error::Corrupt(format!("cannot read the database in {} ({why}); restore the last backup", path.display()));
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
            .max_journaling_size(256 << 20)
            // Blocks are compressed when they reach the tables. On the write path, CPU time costs more than disk bandwidth.
            .journal_compression(fjall::CompressionType::None)
            .with_compaction_filter_factories(Arc::new(scrub::cancel::filter_factory))
            .open()?;
        let options = || KeyspaceCreateOptions::default().max_memtable_size(memtable_bytes);
        let (journal, records) = (db.keyspace("journal", options)?, db.keyspace("records", options)?);
        Ok(Self { db, journal, records })
    }

    pub fn counter(&self, name: &str) -> Result<u64, Error> {
        let key = layout::counter_key(name);
        let value = self.journal.get(&key).map_err(|error| storage_error("reading a counter", error))?;
        value.map_or(Ok(0), |value| layout::decode_number(&key, &value))
    }
}

/// Limits this thread and those it spawns to about a third of a normal CPU share. No request waits for them until they are far behind.
pub fn lower_priority() {
    const NICE: i32 = 5;
    if let Err(error) = rustix::process::nice(NICE) {
        tracing::warn!(%error, "cannot lower the priority of the store's background threads");
    }
}

pub fn open(folder: &Path, config: &EmbeddedConfig) -> Result<Opened, Error> {
    let (mark, marked) = mark::Mark::open(folder)?;
    wal::check(&database_folder(folder), marked)?;
    let tables = Tables::open(folder, config)?;
    let format = tables.counter("format")?;
    if format > FORMAT {
        return Err(unusable(format!(
            "the data in {} was written by a newer version (format {format}, this version reads {FORMAT}); run that version",
            folder.display()
        )));
    }
    let group = tables.counter("group")?;
    if marked > group {
        return Err(Error::Corrupt(format!(
            "the data in {} ends at write {group}, but {marked} were acknowledged: a file was truncated or replaced; restore \
             the last backup, or delete the file \"{}\" there to accept the data loss",
            folder.display(),
            mark::FILE
        )));
    }
    let ledgers = load_ledgers(&tables)?;
    for (slot, ledger) in &ledgers {
        verify(&tables, *slot, ledger)?;
    }
    let highest_fenced = ledgers.values().map(|ledger| ledger.epoch() >> 16).max().unwrap_or(0);
    let grant = tables.counter("starts")?.max(highest_fenced).max(last_remote_grant(&tables)?) + 1;
    let mut batch = tables.db.batch().durability(Some(PersistMode::SyncAll));
    for (name, number) in [("format", FORMAT), ("starts", grant), ("group", group + 1)] {
        let key = layout::counter_key(name);
        let value = layout::encode_number(&key, number);
        batch.insert(&tables.journal, key, value);
    }
    batch.commit().map_err(|error| storage_error("updating the start counter", error))?;
    Ok(Opened { tables, ledgers, grant, group: group + 1, mark })
}

/// Returns the last grant that a node allocated while a store process served this data.
fn last_remote_grant(tables: &Tables) -> Result<u64, Error> {
    let key = layout::record_key(&LastGrant::key_of());
    let row = tables.records.get(&key).map_err(|error| storage_error("reading the last grant", error))?;
    let value = row.map(|row| layout::decode_cell(&key, &row)).transpose()?.and_then(|cell| cell.value);
    let damaged = |error| Error::Corrupt(format!("cannot read {}: {error}", layout::record_name(&key)));
    value.map_or(Ok(0), |value| from_msgpack::<LastGrant>(&value).map(|last| last.grant).map_err(damaged))
}

fn load_ledgers(tables: &Tables) -> Result<BTreeMap<SlotId, Ledger>, Error> {
    let reading = |error| storage_error("reading the journals' heads", error);
    let mut ledgers = BTreeMap::new();
    for row in tables.journal.prefix(layout::slots_prefix()) {
        let (key, value) = row.into_inner().map_err(reading)?;
        let slot = layout::slot_of(&key).ok_or_else(|| Error::Corrupt("a journal has no slot".into()))?;
        ledgers.insert(slot, load_ledger(tables, slot, layout::decode_head(slot, &key, &value)?)?);
    }
    Ok(ledgers)
}

/// The head is the last block's number, or the stored head if all blocks were trimmed.
fn load_ledger(tables: &Tables, slot: SlotId, stored: layout::StoredHead) -> Result<Ledger, Error> {
    let reading = |error| storage_error(&format!("reading slot {}'s journal", slot.0), error);
    let mut segments = VecDeque::new();
    for row in tables.journal.prefix(layout::segments_prefix(slot)) {
        let (key, value) = row.into_inner().map_err(reading)?;
        let first = layout::number_of(&key).ok_or_else(|| Error::Corrupt(format!("a segment of slot {} has no number", slot.0)))?;
        segments.push_back(Segment { first, opened_at: layout::decode_number(&key, &value)? });
    }
    let (mut head, mut last_batch) = (stored.head, stored.last_batch);
    if let Some(row) = tables.journal.prefix(layout::blocks_prefix(slot)).next_back() {
        let (key, value) = row.into_inner().map_err(reading)?;
        let number = layout::number_of(&key).unwrap_or(0);
        let (epoch, batch, _) = layout::decode_block(&key, &value)?;
        if epoch > stored.epoch {
            return Err(Error::Corrupt(format!("{} has epoch {epoch}, which was never fenced", layout::block_name(&key))));
        }
        if number >= head {
            (head, last_batch) = (number, Some(batch));
        }
    }
    Ok(Ledger::load(stored.epoch, head, last_batch, segments))
}

/// Checks that every block above the watermark is present and intact. The projections hold everything below it.
fn verify(tables: &Tables, slot: SlotId, ledger: &Ledger) -> Result<(), Error> {
    let key = layout::record_key(&Watermark::key_of(slot));
    let row = tables.records.get(&key).map_err(|error| storage_error("reading a watermark", error))?;
    let watermark = row.map_or(Ok(0), |row| layout::decode_cell(&key, &row).map(|cell| cell.stamp))?;
    let mut next = ledger.first_retained().max(watermark + 1);
    let rows = tables.journal.range(layout::block_key(slot, next)..=layout::block_key(slot, ledger.head()));
    for row in (next <= ledger.head()).then_some(rows).into_iter().flatten() {
        let (key, value) = row.into_inner().map_err(|error| storage_error(&format!("reading block {next} of slot {}", slot.0), error))?;
        if layout::number_of(&key) != Some(next) {
            break;
        }
        layout::decode_block(&key, &value)?;
        next += 1;
    }
    if next <= ledger.head() {
        return Err(Error::MissingBlock { slot: slot.0, block: next });
    }
    Ok(())
}
