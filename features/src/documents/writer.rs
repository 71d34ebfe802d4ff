//! Applies changes to a loaded document and makes them durable. After an error, memory can be ahead of the store, so the caller must
//! discard the writer.

use std::sync::Arc;

use parking_lot::Mutex;
use schema::error::RequestError;
use schema::record::DocumentLog;
use schema::rest::DocumentVersion;
use schema::{DocumentId, ErrorCode, UserId};
use store::Expect;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::replica::{Authors, Replica, Runs, history_full};
use super::storage::{Stored, blocking, snapshot_of, write};
use super::update::TextUpdate;
use super::usage::Usage;
use super::versions;
use crate::{Host, now_ms};

/// In UTF-16 code units.
const LENGTH_MAX: u32 = 500_000;
/// A longer log is compacted into the snapshot.
const LOG_BYTES_MAX: usize = 16 << 10;
const STATE_BYTES_MAX: usize = 4 << 20;
/// Leaves room for a full log below the store's row limit, so that erasure can always compact.
const SNAPSHOT_BYTES_MAX: usize = 940 << 10;
const AUTHOR_BYTES: usize = 28;
const VERSION_EVERY_MS: u64 = 10 * 60_000;
/// A version is saved before a deletion of this many characters.
const LARGE_DELETION: usize = 200;
const VERSION_EDITORS_MAX: usize = 20;
/// The log's `edited_since` while the only changes since the last version are deletions by users over their quota. That version has all of
/// the text, and saving more would let them store without bound.
const ONLY_SHORTENED: u64 = 1;

/// A change that is in the replica, but not yet in the store.
struct Applied {
    user: UserId,
    update: Vec<u8>,
    authors: Authors,
}

pub struct Writer {
    host: Host,
    replica: Arc<Mutex<Replica>>,
    log: DocumentLog,
    log_version: u64,
    snapshot_version: u64,
    /// This document's share of the node's budget, in KiB of encoded state.
    memory: OwnedSemaphorePermit,
    /// Durable updates that editors have not received yet. Each is one revision.
    pub unpublished: Vec<Vec<u8>>,
    pub usage: Usage,
}

impl Writer {
    pub async fn load(host: Host, id: DocumentId, budget: Arc<Semaphore>, usage: Usage) -> Result<Self, RequestError> {
        let stored = Stored::read(&host, id).await?;
        blocking(move || {
            let updates = stored.updates()?;
            let memory = reserve(budget, kib_of(updates[0].len()))?;
            let replica = Arc::new(Mutex::new(Replica::load(&updates, stored.authors())?));
            let Stored { log, log_version, snapshot_version, .. } = stored;
            Ok(Self { host, replica, log, log_version, snapshot_version, memory, unpublished: Vec::new(), usage })
        })
        .await
    }

    pub fn revision(&self) -> u64 {
        self.log.revision
    }

    pub async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Replica) -> Result<T, RequestError> + Send + 'static,
    ) -> Result<T, RequestError> {
        let replica = self.replica.clone();
        blocking(move || work(&mut replica.lock())).await
    }

    /// Commits the valid updates with one write. Returns a result for each; a refused update changes nothing.
    ///
    /// If none of the users `has_space`, the updates must only delete.
    pub async fn edit(&mut self, edits: Vec<(UserId, TextUpdate)>, has_space: bool) -> Result<Results, RequestError> {
        let deletes_much = edits.iter().any(|(_, update)| update.deleted_length() >= LARGE_DELETION);
        if deletes_much || now_ms() >= self.log.edited_since + VERSION_EVERY_MS {
            self.save_version(false).await?;
        }
        let (results, applied) = self.with(move |replica| apply_edits(replica, edits)).await?;
        if !applied.is_empty() {
            self.commit(applied, has_space).await?;
        }
        Ok(results)
    }

    pub async fn replace(&mut self, user: UserId, runs: Runs) -> Result<(), RequestError> {
        self.save_version(false).await?;
        let replace = move |replica: &mut Replica| {
            let (update, authors) = replica.replacement(runs);
            Ok(Applied { user, update: replica.apply(&update, &authors)?, authors })
        };
        let applied = self.with(replace).await?;
        self.commit(vec![applied], true).await
    }

    /// Removes the user's text from the document, its log and its versions.
    pub async fn erase(&mut self, user: UserId) -> Result<(), RequestError> {
        let erase = move |replica: &mut Replica| {
            let update = replica.deletion(|author| author == user);
            replica.apply(&update, &[])
        };
        let update = self.with(erase).await?;
        self.log.revision += 1;
        self.unpublished.push(update);
        self.compact(false).await?;
        versions::erase(&self.host, self.log.id, user).await
    }

    /// An automatic version is skipped unless the document `needs_version`.
    pub async fn save_version(&mut self, manual: bool) -> Result<(), RequestError> {
        if !manual && !self.needs_version() {
            return Ok(());
        }
        // Proves that the replica is current, so that a former owner does not store erased text again.
        self.write_log().await?;
        let editors = std::mem::take(&mut self.log.editors);
        let version = DocumentVersion { revision: self.log.revision, at: self.log.updated_at, editors, manual };
        let runs = self.with(|replica| Ok(replica.runs())).await?;
        versions::save(&self.host, self.log.id, version, runs, &mut self.usage).await?;
        self.write_log().await
    }

    /// Ends an editing session with a version and an empty log.
    pub async fn close(mut self) -> Result<(), RequestError> {
        self.save_version(false).await?;
        if self.log.updates.is_empty() { Ok(()) } else { self.compact(true).await }
    }

    fn needs_version(&self) -> bool {
        !self.log.editors.is_empty() && self.log.edited_since != ONLY_SHORTENED
    }

    async fn commit(&mut self, applied: Vec<Applied>, has_space: bool) -> Result<(), RequestError> {
        let needed_version = self.needs_version();
        let log = &mut self.log;
        log.updated_at = now_ms();
        if !needed_version {
            log.edited_since = if has_space { log.updated_at } else { ONLY_SHORTENED };
        }
        for Applied { user, update, authors } in applied {
            if !log.editors.contains(&user) && log.editors.len() < VERSION_EDITORS_MAX {
                log.editors.push(user);
            }
            log.revision += 1;
            log.authors.extend(authors);
            log.updates.push(update.clone().into());
            self.unpublished.push(update);
        }
        let bytes = log.updates.iter().map(|update| update.len()).sum::<usize>() + log.authors.len() * AUTHOR_BYTES;
        if bytes > LOG_BYTES_MAX { self.compact(true).await } else { self.write_log().await }
    }

    /// Writes the snapshot before it empties the log, so that a crash in between loses nothing.
    async fn compact(&mut self, enforces_limits: bool) -> Result<(), RequestError> {
        let id = self.log.id;
        let (snapshot, state_bytes) = self.with(move |replica| snapshot_of(id, replica)).await?;
        if enforces_limits {
            if state_bytes > STATE_BYTES_MAX || snapshot.state.len() + snapshot.authors.len() * AUTHOR_BYTES > SNAPSHOT_BYTES_MAX {
                return Err(history_full());
            }
            let growth = reserve(self.memory.semaphore().clone(), kib_of(state_bytes).saturating_sub(self.memory.num_permits()))?;
            self.memory.merge(growth);
        }
        self.snapshot_version = write(&self.host, &snapshot, Expect::Version(self.snapshot_version)).await?;
        self.log.updates.clear();
        self.log.authors.clear();
        self.write_log().await?;
        self.usage.charge_state(snapshot.state.len()).await;
        Ok(())
    }

    async fn write_log(&mut self) -> Result<(), RequestError> {
        self.log_version = write(&self.host, &self.log, Expect::Version(self.log_version)).await?;
        Ok(())
    }
}

type Results = Vec<Result<(), RequestError>>;

fn apply_edits(replica: &mut Replica, edits: Vec<(UserId, TextUpdate)>) -> Result<(Results, Vec<Applied>), RequestError> {
    let mut results = Vec::new();
    let mut applied = Vec::new();
    let length_before = replica.length();
    for (user, update) in edits {
        let checked = replica.check(&update, user);
        if let Ok(authors) = &checked {
            applied.push(Applied { user, update: replica.apply(&update, authors)?, authors: authors.clone() });
        }
        results.push(checked.map(drop));
    }
    if replica.length() > LENGTH_MAX.max(length_before) {
        return Err(RequestError::new(ErrorCode::TooLong, format!("a document can have at most {LENGTH_MAX} characters")));
    }
    Ok((results, applied))
}

fn kib_of(state_bytes: usize) -> usize {
    (state_bytes + LOG_BYTES_MAX) >> 10
}

fn reserve(budget: Arc<Semaphore>, kib: usize) -> Result<OwnedSemaphorePermit, RequestError> {
    budget.try_acquire_many_owned(kib as u32).map_err(|_| RequestError::new(ErrorCode::Busy, "too many documents are open; retry later"))
}
