//! Message search. An index or a scan proposes candidates, and each is checked against current membership and current text.

mod channels;
mod document;
mod failure;
mod find;
mod imported;
mod indexer;
mod marked;
mod progress;
mod relevance;
mod scan;
mod terms;

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use schema::error::RequestError;
use schema::rest::{SearchBackend, SearchStatus};
use schema::{ErrorCode, RoomId, UserId};
use search::{Backend, Embedded, Index, OpenSearch};
pub use search::{Condition, Document, Expression, Filter, Has, IndexPolicy, OpenSearchConfig, Position, Query, index_terms, normalize};
use store::memory::{Holder, Kind, register};
use tokio::sync::Notify;

pub use self::channels::PublicChannel;
use self::channels::PublicChannels;
pub(crate) use self::channels::channel_changed;
use self::failure::WriteFailures;
pub use self::failure::check_opensearch;
pub use self::find::Selection;
pub use self::find::{Found, Request};
use self::progress::Progress;
pub use self::relevance::Rank;
use crate::Host;
use crate::platform::cache::Cache;
use crate::platform::fault::Fault;
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::shares::FairSemaphore;

/// Further searches wait, so that they cannot take all CPU time or store calls from chat.
const SEARCHES_AT_ONCE: usize = 8;

#[derive(Clone)]
pub struct Search(Arc<Inner>);

struct Inner {
    host: Host,
    backend: SearchBackend,
    index: Option<Arc<Index>>,
    _memory: Option<Arc<IndexMemory>>,
    commit_after: Duration,
    progress: Progress,
    check_generation: Notify,
    permits: FairSemaphore,
    /// Created by the first search, because a cache needs a runtime.
    channels: OnceLock<Arc<Cache<PublicChannels>>>,
    /// Whether the index can be opened.
    fault: Fault,
    writes: WriteFailures,
    /// Is removed from the descriptions of errors.
    password: String,
}

/// The index's part of the memory budget.
struct IndexMemory(Arc<Index>);

impl Holder for IndexMemory {
    fn bytes(&self) -> u64 {
        self.0.memory_bytes() as u64
    }

    fn set_limit(&self, bytes: u64) {
        self.0.set_memory_limit(usize::try_from(bytes).unwrap_or(usize::MAX));
    }
}

pub fn index_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("search")
}

/// Counts the terms in the embedded index's files that contain `marker`, including those of deleted messages. It blocks.
pub fn scan_index(data_dir: &Path, key: Option<[u8; 32]>, marker: &str) -> anyhow::Result<u64> {
    search::count_terms(&index_dir(data_dir), key, marker)
}

impl Search {
    /// For a single node. New messages are searched in memory for up to `commit_after`.
    pub fn embedded(host: Host, data_dir: &Path, key: Option<[u8; 32]>, commit_after: Duration) -> Self {
        let backend = Backend::Embedded(Arc::new(Embedded::new(index_dir(data_dir), key)));
        Self::new(host, SearchBackend::Embedded, Some(backend), commit_after, String::new())
    }

    pub fn opensearch_with_policy(host: Host, client: reqwest::Client, config: OpenSearchConfig, policy: IndexPolicy) -> Self {
        let password = config.password.clone();
        let backend = Backend::OpenSearch(Box::new(OpenSearch::new(client, config).with_policy(policy)));
        Self::new(host, SearchBackend::Opensearch, Some(backend), Duration::ZERO, password)
    }

    /// Searches recent history only.
    pub fn without_index(host: Host) -> Self {
        Self::new(host, SearchBackend::Scan, None, Duration::ZERO, String::new())
    }

    fn new(host: Host, backend: SearchBackend, index: Option<Backend>, commit_after: Duration, password: String) -> Self {
        let index = index.map(|index| Arc::new(Index::new(index)));
        let permits = FairSemaphore::new("searches", SEARCHES_AT_ONCE);
        let progress = Progress::new(host.clone());
        let memory = index.clone().map(|index| Arc::new(IndexMemory(index))).inspect(|memory| register(Kind::SearchIndex, memory));
        Self(Arc::new(Inner {
            host,
            backend,
            index,
            _memory: memory,
            commit_after,
            progress,
            check_generation: Notify::new(),
            permits,
            channels: OnceLock::new(),
            fault: Fault::default(),
            writes: WriteFailures::default(),
            password,
        }))
    }

    pub fn backend(&self) -> SearchBackend {
        self.0.backend
    }

    /// Fails while the index cannot be opened or reached, and after it has failed a write, until one succeeds.
    pub fn health_check(&self) -> impl Fn() -> Result<(), String> + use<> {
        let opening = self.0.fault.clone();
        let writing = self.0.writes.local.clone();
        move || opening.check().and(writing.check())
    }

    /// Whether searches must scan because the index lacks recent messages. The embedded index searches its unwritten ones in memory.
    fn is_index_stale(&self) -> bool {
        self.0.backend == SearchBackend::Opensearch && self.0.writes.is_any_failing()
    }

    fn describe(&self, error: &anyhow::Error) -> String {
        failure::describe(error, &self.0.password)
    }

    /// `Some` while history is being indexed.
    pub fn indexed_percent(&self) -> Option<u8> {
        self.0.index.as_ref().and_then(|_| self.0.progress.percent())
    }

    /// Lets the indexer take the commits that wait for their batch, so that users find what they have just posted.
    async fn index_recent(&self) {
        self.0.host.drain_commits();
        tokio::task::yield_now().await;
    }

    pub async fn status(&self) -> SearchStatus {
        self.index_recent().await;
        let mut status = SearchStatus { backend: self.0.backend, documents: None, pending: 0, indexed_percent: self.indexed_percent() };
        if let Some(index) = &self.0.index {
            status.pending = index.pending() as u64;
            status.documents = index.documents().await.ok();
        }
        status
    }

    /// Deletes the index. Every node then indexes its rooms again.
    pub async fn rebuild(&self) -> Result<(), RequestError> {
        let index = self.0.index.as_ref().ok_or_else(|| RequestError::new(ErrorCode::BadRequest, "this server has no search index"))?;
        index.clear().await.map_err(|error| RequestError::new(ErrorCode::Unavailable, error.to_string()))?;
        self.0.progress.restart();
        self.0.check_generation.notify_one();
        Ok(())
    }
}

impl PersonalData for Search {
    fn name(&self) -> &'static str {
        "search"
    }

    fn export(&self, _user: UserId) -> BoxFuture<'_, anyhow::Result<serde_json::Value>> {
        Box::pin(async { Ok(serde_json::Value::Null) })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let Some(index) = &self.0.index else { return Ok(()) };
            self.write(index.erase_author(user.0)).await?;
            // The assistant's private answers are deleted with the account, but need not share a segment with its messages.
            if self.0.backend == SearchBackend::Embedded && self.0.host.room(RoomId::direct(user, UserId::ASSISTANT)).await?.is_some() {
                crate::feed::barrier(&self.0.host, indexer::NAME).await?;
                self.write(index.commit()).await?;
                self.write(index.purge()).await?;
            }
            Ok(())
        })
    }
}
