//! A write buffer in front of a backend. Buffered documents are searched in memory, so commits can be infrequent.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::condition::Condition;
use crate::document::{Change, Lookup, Position};
use crate::embedded::Embedded;
use crate::opensearch::OpenSearch;
use crate::priority::at_low_priority;

/// The range of the buffer size at which writers wait for a commit.
const BUFFER_BYTES_MIN: usize = 1 << 20;
const BUFFER_BYTES_MAX: usize = 8 << 20;
/// What the embedded index's writer may use per byte that it commits.
pub(crate) const WRITER_BYTES_PER_BYTE: usize = 4;
const CHANGE_OVERHEAD_BYTES: usize = 128;

pub enum Backend {
    Embedded(Arc<Embedded>),
    OpenSearch(Box<OpenSearch>),
}

#[derive(Default)]
struct Buffer {
    /// Each batch with its arrival time. A batch leaves only after a successful commit.
    batches: Vec<(Instant, Arc<Vec<Change>>)>,
    bytes: usize,
    /// For the buffer and the writer together.
    memory_limit: Option<usize>,
    /// Keeps a message that was read just before its author's erasure out of the index.
    erased_authors: HashSet<Uuid>,
}

pub struct Index {
    backend: Backend,
    buffer: Mutex<Buffer>,
    committing: tokio::sync::Mutex<()>,
}

async fn blocking<T: Send + 'static>(index: &Arc<Embedded>, work: impl FnOnce(&Embedded) -> Result<T> + Send + 'static) -> Result<T> {
    let index = index.clone();
    tokio::task::spawn_blocking(move || work(&index)).await?
}

pub(crate) fn weight(change: &Change) -> usize {
    match change {
        Change::Put(document) => CHANGE_OVERHEAD_BYTES + document.tokens.len(),
        Change::Delete { .. } => CHANGE_OVERHEAD_BYTES,
    }
}

impl Index {
    pub fn new(backend: Backend) -> Self {
        Self { backend, buffer: Mutex::default(), committing: tokio::sync::Mutex::default() }
    }

    /// Opens or creates the index. The result changes whenever the index was lost; the caller must then add everything again.
    pub async fn generation(&self) -> Result<String> {
        match &self.backend {
            Backend::Embedded(index) => match index.known_generation() {
                Some(generation) => Ok(generation),
                None => blocking(index, Embedded::generation).await,
            },
            Backend::OpenSearch(index) => index.generation().await,
        }
    }

    /// Deletes the index, which starts a new generation.
    pub async fn clear(&self) -> Result<()> {
        let _committing = self.committing.lock().await;
        match &self.backend {
            Backend::Embedded(index) => blocking(index, Embedded::clear).await?,
            Backend::OpenSearch(index) => index.clear().await?,
        }
        Ok(())
    }

    /// Drops the changes that were meant for an earlier generation.
    pub async fn discard_pending(&self) {
        let _committing = self.committing.lock().await;
        let mut buffer = self.buffer.lock();
        buffer.batches.clear();
        buffer.bytes = 0;
    }

    pub async fn add(&self, mut changes: Vec<Change>) -> Result<()> {
        if self.is_full() {
            let _committing = self.committing.lock().await;
            if self.is_full() {
                self.write_buffer().await?;
            }
        }
        let mut buffer = self.buffer.lock();
        changes.retain(|change| !matches!(change, Change::Put(document) if buffer.erased_authors.contains(&document.author)));
        buffer.bytes += changes.iter().map(weight).sum::<usize>();
        buffer.batches.push((Instant::now(), Arc::new(changes)));
        Ok(())
    }

    fn is_full(&self) -> bool {
        let buffer = self.buffer.lock();
        let bytes_max = buffer.memory_limit.map_or(BUFFER_BYTES_MAX, |limit| limit / (1 + WRITER_BYTES_PER_BYTE));
        buffer.bytes >= bytes_max.clamp(BUFFER_BYTES_MIN, BUFFER_BYTES_MAX)
    }

    /// The buffer, and what the writer needs to commit it.
    pub fn memory_bytes(&self) -> usize {
        self.buffer.lock().bytes * (1 + WRITER_BYTES_PER_BYTE)
    }

    /// Makes commits smaller and more frequent, so that [`Self::memory_bytes`] stays within the limit.
    pub fn set_memory_limit(&self, bytes: usize) {
        self.buffer.lock().memory_limit = Some(bytes);
    }

    fn batches(&self) -> Vec<Arc<Vec<Change>>> {
        self.buffer.lock().batches.iter().map(|(_, batch)| batch.clone()).collect()
    }

    /// The number of buffered changes.
    pub fn pending(&self) -> usize {
        self.buffer.lock().batches.iter().map(|(_, batch)| batch.len()).sum()
    }

    /// How long the oldest buffered change has waited.
    pub fn pending_for(&self) -> Option<Duration> {
        self.buffer.lock().batches.first().map(|(since, _)| since.elapsed())
    }

    /// Makes everything added so far durable.
    pub async fn commit(&self) -> Result<()> {
        let _committing = self.committing.lock().await;
        self.write_buffer().await
    }

    /// The caller must hold `committing`.
    async fn write_buffer(&self) -> Result<()> {
        let batches = self.batches();
        let count = batches.len();
        let bytes = changes_in(&batches).into_iter().map(weight).sum::<usize>();
        match &self.backend {
            _ if bytes == 0 => {}
            // At normal priority, this burst of CPU time would delay deliveries on a busy core.
            Backend::Embedded(index) => blocking(index, move |index| at_low_priority(|| index.apply(&changes_in(&batches)))?).await?,
            Backend::OpenSearch(index) => index.apply(&changes_in(&batches)).await?,
        }
        let mut buffer = self.buffer.lock();
        buffer.batches = buffer.batches.split_off(count);
        buffer.bytes -= bytes;
        Ok(())
    }

    /// Candidates, newest first. They can include messages that have since changed.
    pub async fn find(&self, lookup: &Lookup) -> Result<Vec<Position>> {
        self.find_where(lookup, &Condition::TRUE).await
    }

    /// Like [`Self::find`], among the documents that satisfy `condition`.
    pub async fn find_where(&self, lookup: &Lookup, condition: &Condition) -> Result<Vec<Position>> {
        match &self.backend {
            Backend::OpenSearch(index) => index.find(lookup, condition).await,
            Backend::Embedded(index) => {
                // The buffer first: a change that leaves it meanwhile is in the index by then.
                let batches = self.batches();
                let lookup = lookup.clone();
                let condition = condition.clone();
                blocking(index, move |index| {
                    let mut page = BTreeSet::from_iter(index.find(&lookup, &condition)?);
                    let accepts = lookup.filter();
                    for change in changes_in(&batches).into_iter().rev() {
                        if let Change::Put(document) = change
                            && (page.len() < lookup.limit || page.first() < Some(&document.position))
                            && accepts(document)
                            && condition.holds(document)
                            && page.insert(document.position)
                            && page.len() > lookup.limit
                        {
                            page.pop_first();
                        }
                    }
                    Ok(page.into_iter().rev().collect())
                })
                .await
            }
        }
    }

    /// The number of committed documents.
    pub async fn documents(&self) -> Result<u64> {
        match &self.backend {
            Backend::Embedded(index) => Ok(index.documents()),
            Backend::OpenSearch(index) => index.documents().await,
        }
    }

    /// Deletes an author's documents. The embedded index also rewrites the segments that hold them; OpenSearch does in [`Self::maintain`].
    pub async fn erase_author(&self, author: Uuid) -> Result<()> {
        self.buffer.lock().erased_authors.insert(author);
        self.commit().await?;
        match &self.backend {
            Backend::Embedded(index) => blocking(index, move |index| index.erase_author(author)).await,
            Backend::OpenSearch(index) => index.erase_author(author).await,
        }
    }

    /// Removes the terms of deleted documents from the embedded index's files.
    pub async fn purge(&self) -> Result<()> {
        match &self.backend {
            Backend::Embedded(index) => blocking(index, Embedded::purge).await,
            Backend::OpenSearch(_) => Ok(()),
        }
    }

    /// Rolls OpenSearch over to a new index and removes the terms of deleted documents, when each is due. One node should call this
    /// regularly, and only once every node can write to several indices.
    pub async fn maintain(&self, now_ms: u64) -> Result<()> {
        match &self.backend {
            Backend::Embedded(_) => Ok(()),
            Backend::OpenSearch(index) => index.maintain(now_ms).await,
        }
    }
}

fn changes_in(batches: &[Arc<Vec<Change>>]) -> Vec<&Change> {
    batches.iter().flat_map(|batch| batch.iter()).collect()
}
