//! Searches titles and current text. There is no index to keep in step with typing: a request scans a bounded number of documents.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::authz::Action;
use schema::error::RequestError;
use schema::record::{DocumentCatalog, DocumentEntry, DocumentLog};
use schema::rest::{DocumentHit, DocumentHits, SnippetPart};
use schema::{DocumentId, ErrorCode, RoomId, UserId};
use search::Expression;
use store::memory::{Bounds, Cache};
use tokio::time::Instant;

use super::catalog;
use super::storage::{Stored, blocking};
use crate::Host;
use crate::platform::rows;
use crate::platform::shares::FairSemaphore;

const HITS_MAX: usize = 20;
/// After this long, a request returns a short page with a cursor.
const TIME_SLICE: Duration = Duration::from_secs(1);
const ROOMS_AT_ONCE: usize = 128;
const SEARCHES_AT_ONCE: usize = 4;
const CACHE_BOUNDS: Bounds = Bounds { shards: 8, ..Bounds::up_to(64 << 20) };

/// A document's text at a revision.
type Cached = Arc<(u64, String)>;

pub struct Finder {
    host: Host,
    texts: Cache<DocumentId, Cached>,
    permits: FairSemaphore,
}

impl Finder {
    pub(super) fn new(host: Host) -> Self {
        Self {
            host,
            texts: Cache::new(CACHE_BOUNDS, |_, cached: &Cached| size_of::<(u64, String)>() + cached.1.len()),
            permits: FairSemaphore::new("document_searches", SEARCHES_AT_ONCE),
        }
    }

    /// False if the query finds nothing in any room.
    pub fn can_match(&self, query: &Expression) -> bool {
        query.has.is_empty() && (!query.words.is_empty() || query.has_filters())
    }

    /// `creators` and `rooms` are the query's `from:` and `in:` filters, resolved.
    pub async fn find(
        &self,
        user: UserId,
        query: impl Into<Expression>,
        creators: &[UserId],
        rooms: &[RoomId],
        cursor: Option<DocumentId>,
    ) -> Result<DocumentHits, RequestError> {
        let query: Expression = query.into();
        let mut found = DocumentHits { hits: Vec::new(), cursor: None };
        if !self.can_match(&query) {
            return Ok(found);
        }
        let _permit = self.permits.acquire(crate::tenants::share_of(&self.host, user).await).await;
        let mut candidates: Vec<(RoomId, DocumentEntry)> = Vec::new();
        for chunk in rooms.chunks(ROOMS_AT_ONCE) {
            let keys = chunk.iter().map(|room| DocumentCatalog::key_of(*room)).collect();
            let catalogs = chunk.iter().zip(rows::get_all::<DocumentCatalog>(&self.host, keys).await?);
            let reads: Vec<_> = catalogs.filter_map(|(room, catalog)| Some(self.readable(user, *room, catalog?.entries))).collect();
            candidates.extend(try_join_all(reads).await?.into_iter().flatten());
        }
        candidates.retain(|(_, entry)| query.from.is_empty() || creators.contains(&entry.created_by));
        candidates.retain(|(_, entry)| cursor.is_none_or(|cursor| entry.id <= cursor));
        candidates.sort_by_key(|(_, entry)| Reverse(entry.id));
        let query = Arc::new(query);
        let started = Instant::now();
        for (room, entry) in candidates {
            if found.hits.len() == HITS_MAX || started.elapsed() > TIME_SLICE {
                found.cursor = Some(entry.id.to_string());
                break;
            }
            match self.evaluate(query.clone(), room, entry).await {
                Err(error) if error.code == ErrorCode::NotFound => {}
                hit => found.hits.extend(hit?),
            }
        }
        Ok(found)
    }

    async fn readable(
        &self,
        user: UserId,
        room: RoomId,
        entries: Vec<DocumentEntry>,
    ) -> Result<Vec<(RoomId, DocumentEntry)>, RequestError> {
        if entries.is_empty() || !self.host.may(user, room, Action::Read).await? {
            return Ok(Vec::new());
        }
        Ok(entries.into_iter().map(|entry| (room, entry)).collect())
    }

    async fn evaluate(&self, query: Arc<Expression>, room: RoomId, entry: DocumentEntry) -> Result<Option<DocumentHit>, RequestError> {
        let log = rows::get::<DocumentLog>(&self.host, DocumentLog::key_of(entry.id)).await?.ok_or(ErrorCode::NotFound)?;
        if !query.time.contains(&log.updated_at) {
            return Ok(None);
        }
        let cached = self.text(entry.id, log.revision).await?;
        blocking(move || {
            let text = format!("{}\n{}", entry.title, cached.1);
            let Some(query) = query.interpretations().find(|query| query.matches(&text)) else { return Ok(None) };
            let snippet = query.snippet(&cached.1).into_iter().map(|(text, highlight)| SnippetPart { text, highlight }).collect();
            Ok(Some(DocumentHit { document: catalog::info(room, entry, log.updated_at), snippet }))
        })
        .await
    }

    async fn text(&self, id: DocumentId, revision: u64) -> Result<Cached, RequestError> {
        if let Some(cached) = self.texts.get(&id).filter(|cached| cached.0 == revision) {
            return Ok(cached);
        }
        let stored = Stored::read(&self.host, id).await?;
        let cached = blocking(move || Ok(Arc::new((stored.log.revision, stored.replica()?.text())))).await?;
        self.texts.insert(id, cached.clone());
        Ok(cached)
    }
}
