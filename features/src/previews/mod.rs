//! Link previews, fetched when a client asks for one. Posting never waits for them, and nothing is stored.

mod fetch;

use std::sync::Arc;
use std::time::Duration;

use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::rest::{LinkPreview, LinkPreviewResult};
use schema::{ErrorCode, UserId};
use sha2::{Digest, Sha256};
use store::Ephemeral;
use store::ephemeral::Budget;

use crate::outbound::Outbound;
use crate::platform::host::now_ms;
use crate::platform::shares::{FairSemaphore, Tenant};

const CACHE_ENTRIES: usize = 256;
const CACHE_MS: u64 = 30 * 60 * 1000;
const FAILURE_CACHE_MS: u64 = 60 * 1000;
const FETCHES_MAX: usize = 8;
const QUEUE_TIMEOUT: Duration = Duration::from_secs(3);
/// Fetches per user. Cache hits are free.
const BUDGET: Budget = Budget { name: "link previews", burst: 60, interval_ms: 2_000 };

#[derive(Clone)]
pub struct Previews(Arc<Inner>);

struct Inner {
    /// `None` if previews are turned off.
    outbound: Option<Outbound>,
    ephemeral: Arc<dyn Ephemeral>,
    /// By the hash of the URL.
    cache: Cache<[u8; 32], Arc<Cached>>,
    fetches: FairSemaphore,
}

struct Cached {
    expires_at: u64,
    outcome: Result<LinkPreview, RequestError>,
}

impl Previews {
    pub fn new(outbound: Option<Outbound>, ephemeral: Arc<dyn Ephemeral>) -> Self {
        Self(Arc::new(Inner {
            outbound,
            ephemeral,
            cache: Cache::new(CACHE_ENTRIES),
            fetches: FairSemaphore::new("link_previews", FETCHES_MAX),
        }))
    }

    /// Concurrent requests for one URL share a fetch. Errors: `RateLimited`, `Busy`.
    pub async fn get(&self, user: UserId, url: &str) -> Result<LinkPreviewResult, RequestError> {
        self.get_for_tenant(None, user, url).await
    }

    /// Like `get`. A fetch waits for its tenant's turn.
    pub async fn get_for_tenant(&self, tenant: Tenant, user: UserId, url: &str) -> Result<LinkPreviewResult, RequestError> {
        let none = |reason: &str| LinkPreviewResult { preview: None, reason: Some(reason.to_owned()) };
        let Some(outbound) = &self.0.outbound else { return Ok(none("link previews are turned off")) };
        if let Err(refused) = outbound.parse(url) {
            return Ok(none(&refused.message));
        }
        let key: [u8; 32] = Sha256::digest(url).into();
        if self.0.cache.peek(&key).is_some_and(|cached| cached.expires_at < now_ms()) {
            self.0.cache.remove(&key);
        }
        Ok(match &self.0.cache.get_or_insert_async(&key, self.load(outbound, tenant, user, url)).await?.outcome {
            Ok(preview) => LinkPreviewResult { preview: Some(preview.clone()), reason: None },
            Err(error) => none(&error.message),
        })
    }

    async fn load(&self, outbound: &Outbound, tenant: Tenant, user: UserId, url: &str) -> Result<Arc<Cached>, RequestError> {
        self.0.ephemeral.count(BUDGET, Sha256::digest(user).into()).await?.map_err(|_| ErrorCode::RateLimited)?;
        let _permit = tokio::time::timeout(QUEUE_TIMEOUT, self.0.fetches.acquire(tenant)).await.map_err(|_| ErrorCode::Busy)?;
        let outcome = fetch::preview(outbound, url).await;
        let lifetime_ms = if matches!(outcome, Ok((_, true))) { CACHE_MS } else { FAILURE_CACHE_MS };
        Ok(Arc::new(Cached { expires_at: now_ms() + lifetime_ms, outcome: outcome.map(|(preview, _)| preview) }))
    }
}
