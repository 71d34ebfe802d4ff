//! Creates, verifies and revokes API keys.

use std::sync::Arc;

use schema::error::RequestError;
use schema::record::{ApiKeyRecord, Record, TenancyKind};
use schema::rest::{ApiKey, ApiScope, CreateApiKey, CreatedApiKey};
use schema::{ErrorCode, IntegrationId, RoomId};
use store::{Expect, RecordsExt};

use crate::integrations::{Registry, Snapshot, secret, validate};
use crate::now_ms;
use crate::platform::rows;
use crate::tenants::{self, Tenants};

/// Tells a key from an access token, and lets secret scanners find a leaked one.
pub const KEY_PREFIX: &str = "hbk_";
/// Includes revoked keys, the oldest of which makes room for a new key.
const KEYS_MAX: usize = 1_000;

#[derive(Clone)]
pub struct ApiKeys {
    registry: Registry,
    tenants: Tenants,
}

impl ApiKeys {
    pub fn new(registry: Registry) -> Self {
        Self { tenants: Tenants::new(registry.host.clone()), registry }
    }

    pub fn validate(request: &CreateApiKey) -> Result<(), RequestError> {
        validate::line("name", request.name.trim(), 1..=80)?;
        validate::require(!request.scopes.is_empty(), "field `scopes`: must list at least one scope")?;
        validate::require(
            request.workspace.is_none() || !request.scopes.iter().any(|scope| matches!(scope, ApiScope::Webhooks | ApiScope::Bots)),
            "field `scopes`: `webhooks` and `bots` apply to the whole server, so a key that is limited to a workspace cannot have them",
        )
    }

    /// The workspace that the key is limited to.
    pub async fn workspace_of(&self, key: IntegrationId) -> Result<Option<RoomId>, RequestError> {
        self.tenants.of_key(key).await
    }

    pub async fn create(&self, request: CreateApiKey) -> Result<CreatedApiKey, RequestError> {
        Self::validate(&request)?;
        let CreateApiKey { name, mut scopes, workspace } = request;
        let workspace = match workspace {
            Some(workspace) => Some(self.tenants.find(&workspace).await?),
            None => None,
        };
        self.make_room().await?;
        scopes.sort_unstable();
        scopes.dedup();
        let secret = secret::bearer(KEY_PREFIX)?;
        let (id, hash) = secret::identify(&secret);
        let record = ApiKeyRecord { id, hash, name: name.trim().to_owned(), scopes, created_at: now_ms(), revoked_at: None };
        if let Some(workspace) = workspace {
            tenants::assign(&self.registry.host, TenancyKind::ApiKey, id.0, workspace).await?;
        }
        self.registry.host.records().store(&record, Expect::Absent).await?;
        self.registry.publish().await?;
        Ok(CreatedApiKey { key: describe(record, workspace), secret })
    }

    async fn make_room(&self) -> Result<(), RequestError> {
        let keys = self.stored().await?;
        let oldest_revoked = keys.iter().filter(|key| key.revoked_at.is_some()).min_by_key(|key| key.revoked_at);
        match oldest_revoked {
            Some(key) if keys.len() >= KEYS_MAX => Ok(self.registry.host.records().delete(key.key()).await?),
            _ => validate::capacity("API keys", keys.len(), KEYS_MAX),
        }
    }

    /// Active keys first, then by age.
    pub async fn list(&self) -> Result<Vec<ApiKey>, RequestError> {
        let mut keys = self.stored().await?;
        keys.sort_by_key(|key| (key.revoked_at.is_some(), key.created_at));
        let mut described = Vec::with_capacity(keys.len());
        for key in keys {
            let workspace = self.workspace_of(key.id).await?;
            described.push(describe(key, workspace));
        }
        Ok(described)
    }

    pub async fn revoke(&self, id: IntegrationId) -> Result<(), RequestError> {
        rows::update(&self.registry.host, ApiKeyRecord::key_of(&id), |key: Option<ApiKeyRecord>| {
            let key = key.ok_or_else(|| RequestError::new(ErrorCode::NotFound, "no API key has this id"))?;
            Ok(ApiKeyRecord { revoked_at: key.revoked_at.or(Some(now_ms())), ..key })
        })
        .await?;
        self.registry.publish().await
    }

    /// Errors: `Unauthenticated`.
    pub async fn verify(&self, secret: &str) -> Result<Arc<ApiKeyRecord>, RequestError> {
        let (id, hash) = secret::identify(secret);
        match self.find(id).await?.filter(|key| key.hash == hash) {
            Some(key) if key.revoked_at.is_none() => Ok(key),
            Some(_) => Err(RequestError::new(ErrorCode::Unauthenticated, "this API key was revoked")),
            None => Err(RequestError::new(ErrorCode::Unauthenticated, "unknown API key")),
        }
    }

    pub(crate) async fn is_active(&self, id: IntegrationId) -> Result<bool, RequestError> {
        Ok(self.find(id).await?.is_some_and(|key| key.revoked_at.is_none()))
    }

    /// Like `is_active`, without a read. It is briefly false for a key that another node has just created.
    pub(crate) fn is_known_active(&self, id: IntegrationId) -> bool {
        self.registry.current().keys.get(&id).is_some_and(|key| key.revoked_at.is_none())
    }

    /// Calls `on_revoked` for every key that is already revoked, and then whenever this node learns of another. It never returns while
    /// the node runs.
    pub async fn watch_revocations(self, on_revoked: impl Fn(IntegrationId) + Send) {
        let mut changes = self.registry.watch();
        let mut previous = Arc::<Snapshot>::default();
        loop {
            let current = changes.borrow_and_update().clone();
            // A node that was cut off may find that a revoked key has already been deleted.
            let deleted = previous.keys.keys().filter(|id| !current.keys.contains_key(id));
            let revoked = current.keys.values().filter(|key| key.revoked_at.is_some()).map(|key| &key.id);
            for id in deleted.chain(revoked) {
                if previous.keys.get(id).is_none_or(|key| key.revoked_at.is_none()) {
                    on_revoked(*id);
                }
            }
            previous = current;
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    async fn find(&self, id: IntegrationId) -> Result<Option<Arc<ApiKeyRecord>>, RequestError> {
        let known = self.registry.current().keys.get(&id).cloned();
        if known.is_some() {
            return Ok(known);
        }
        // Another node may have created it a moment ago.
        Ok(rows::get::<ApiKeyRecord>(&self.registry.host, ApiKeyRecord::key_of(&id)).await?.map(Arc::new))
    }

    async fn stored(&self) -> Result<Vec<ApiKeyRecord>, RequestError> {
        rows::list(&self.registry.host, ApiKeyRecord::partition()).await
    }
}

fn describe(ApiKeyRecord { id, hash: _, name, scopes, created_at, revoked_at }: ApiKeyRecord, workspace: Option<RoomId>) -> ApiKey {
    ApiKey { id, name, scopes, created_at, revoked_at, workspace }
}
