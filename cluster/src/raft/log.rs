//! openraft's log storage. Compaction keeps the log short, so it is held in memory and read from disk only at start-up. Entries are
//! readable when `append` returns and durable when its callback runs. The commit index is not persisted; a restarted node relearns it.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;

use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{LogState, OptionalSend, RaftLogId, RaftLogReader, StorageIOError};
use parking_lot::Mutex;

use super::disk::{Write, encode};
use super::{Entry, Error, LogId, StorageError, Stored, TypeConfig, Vote, Writer};

/// Limits one read so that an append request fits in a frame. A read returns at least one entry.
const READ_BYTES_MAX: usize = 512 << 10;

/// Cheap to clone. Log readers are clones.
#[derive(Clone)]
pub struct LogStore {
    cache: Arc<Mutex<LogCache>>,
    writer: Writer,
    /// False only in openraft's storage suite, which writes logs with gaps.
    pub(super) refuses_gaps: bool,
}

struct LogCache {
    vote: Option<Vote>,
    purged: Option<LogId>,
    /// Each entry with its encoded size in bytes. Invariant: the indexes have no gaps.
    entries: BTreeMap<u64, (Entry, usize)>,
}

impl LogStore {
    pub fn new(stored: &mut Stored, writer: Writer) -> Self {
        let entries = std::mem::take(&mut stored.entries);
        let cache = LogCache { vote: stored.vote, purged: stored.purged, entries };
        Self { cache: Arc::new(Mutex::new(cache)), writer, refuses_gaps: true }
    }

    /// Fails if the stored log has a gap. Releases up to 0.6.0 could write one after the node's disk was rolled back.
    pub(crate) fn verify(&self) -> Result<(), Error> {
        let cache = self.cache.lock();
        ensure_no_gap(cache.purged.map_or(0, |id| id.index), cache.entries.keys().copied())
    }
}

/// Fails unless `indexes` continue a log that ends at `last`.
fn ensure_no_gap(mut last: u64, indexes: impl Iterator<Item = u64>) -> Result<(), Error> {
    for index in indexes {
        if index > last + 1 {
            return Err(Error::Damaged(format!("entries {} to {} are missing", last + 1, index - 1)));
        }
        last = last.max(index);
    }
    Ok(())
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<R>(&mut self, range: R) -> Result<Vec<Entry>, StorageError>
    where
        R: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        Ok(self.cache.lock().entries.range(range).map(|(_, (entry, _))| entry.clone()).collect())
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>, StorageError> {
        let cache = self.cache.lock();
        let mut bytes_left = READ_BYTES_MAX;
        let mut entries = Vec::new();
        for (entry, bytes) in cache.entries.range(start..end).map(|(_, row)| row) {
            if !entries.is_empty() && *bytes > bytes_left {
                break;
            }
            bytes_left = bytes_left.saturating_sub(*bytes);
            entries.push(entry.clone());
        }
        Ok(entries)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, StorageError> {
        let cache = self.cache.lock();
        let last = cache.entries.last_key_value().map(|(_, (entry, _))| *entry.get_log_id());
        Ok(LogState { last_purged_log_id: cache.purged, last_log_id: last.or(cache.purged) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        self.writer.write(Write::Vote(*vote)).await.map_err(|error| StorageIOError::write_vote(&error))?;
        self.cache.lock().vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.cache.lock().vote)
    }

    async fn append<I>(&mut self, entries: I, flushed: LogFlushed<TypeConfig>) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut rows = Vec::new();
        {
            let entries: Vec<Entry> = entries.into_iter().collect();
            let mut cache = self.cache.lock();
            if self.refuses_gaps {
                let last = cache.entries.keys().next_back().copied().or(cache.purged.map(|id| id.index));
                if let Err(error) = ensure_no_gap(last.unwrap_or(0), entries.iter().map(|entry| entry.log_id.index)) {
                    return Err(StorageIOError::write_logs(&error).into());
                }
            }
            for entry in entries {
                let index = entry.log_id.index;
                let bytes = encode(&entry);
                cache.entries.insert(index, (entry, bytes.len()));
                rows.push((index, bytes));
            }
        }
        Ok(self.writer.append(rows, flushed).await.map_err(|error| StorageIOError::write_logs(&error))?)
    }

    async fn truncate(&mut self, from: LogId) -> Result<(), StorageError> {
        drop(self.cache.lock().entries.split_off(&from.index));
        self.write_behind(Write::Truncate(from.index)).await
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), StorageError> {
        {
            let mut cache = self.cache.lock();
            cache.entries = cache.entries.split_off(&(upto.index + 1));
            cache.purged = Some(upto);
        }
        self.write_behind(Write::Purge(upto)).await
    }
}

impl LogStore {
    #[allow(clippy::result_large_err, reason = "openraft defines the error type")]
    async fn write_behind(&self, write: Write) -> Result<(), StorageError> {
        let written: io::Result<()> = self.writer.write_behind(write).await;
        Ok(written.map_err(|error| StorageIOError::write_logs(&error))?)
    }
}
