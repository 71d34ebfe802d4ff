//! Creates, verifies and revokes API keys.

use std::sync::Arc;

use schema::record::{ApiKeyRecord, Record};
use schema::rest::{ApiKey, CreateApiKey, CreatedApiKey};
use schema::{ErrorCode, IntegrationId};
use store::{Expect, RecordsExt};

use crate::integrations::{Registry, secret, validate};
use crate::platform::rows;
use crate::{Error, now_ms};

/// Tells a key from an access token, and lets secret scanners find a leaked one.
pub const KEY_PREFIX: &str = "hbk_";
/// Includes revoked keys, the oldest of which makes room for a new key.
const KEYS_MAX: usize = 1_000;

#[derive(Clone)]
pub struct ApiKeys {
    registry: Registry,
}

impl ApiKeys {
    pub fn new(registry: Registry) -> Self {
        Self { registry }
    }

    pub fn validate(request: &CreateApiKey) -> Result<(), Error> {
        validate::line("name", request.name.trim(), 1..=80)?;
        validate::require(!request.scopes.is_empty(), "field `scopes`: must list at least one scope")
    }

    pub async fn create(&self, request: CreateApiKey) -> Result<CreatedApiKey, Error> {
        Self::validate(&request)?;
        self.make_room().await?;
        let CreateApiKey { name, mut scopes } = request;
        scopes.sort_unstable();
        scopes.dedup();
        let secret = secret::bearer(KEY_PREFIX)?;
        let (id, hash) = secret::identify(&secret);
        let record = ApiKeyRecord { id, hash, name: name.trim().to_owned(), scopes, created_at: now_ms(), revoked_at: None };
        self.registry.host.records().store(&record, Expect::Absent).await?;
        self.registry.publish().await?;
        Ok(CreatedApiKey { key: describe(record), secret })
    }

    async fn make_room(&self) -> Result<(), Error> {
        let keys = self.stored().await?;
        let oldest_revoked = keys.iter().filter(|key| key.revoked_at.is_some()).min_by_key(|key| key.revoked_at);
        match oldest_revoked {
            Some(key) if keys.len() >= KEYS_MAX => Ok(self.registry.host.records().delete(key.key()).await?),
            _ => validate::capacity("API keys", keys.len(), KEYS_MAX),
        }
    }

    /// Active keys first, then by age.
    pub async fn list(&self) -> Result<Vec<ApiKey>, Error> {
        let mut keys = self.stored().await?;
        keys.sort_by_key(|key| (key.revoked_at.is_some(), key.created_at));
        Ok(keys.into_iter().map(describe).collect())
    }

    pub async fn revoke(&self, id: IntegrationId) -> Result<(), Error> {
        rows::update(&self.registry.host, ApiKeyRecord::key_of(&id), |key: Option<ApiKeyRecord>| {
            let key = key.ok_or_else(|| Error::new(ErrorCode::NotFound, "no API key has this id"))?;
            Ok(ApiKeyRecord { revoked_at: key.revoked_at.or(Some(now_ms())), ..key })
        })
        .await?;
        self.registry.publish().await
    }

    /// Errors: `Unauthenticated`.
    pub async fn verify(&self, secret: &str) -> Result<Arc<ApiKeyRecord>, Error> {
        let (id, hash) = secret::identify(secret);
        let mut key = self.registry.current().keys.get(&id).cloned();
        if key.is_none() {
            // Another node may have created it a moment ago.
            key = rows::get::<ApiKeyRecord>(&self.registry.host, ApiKeyRecord::key_of(&id)).await?.map(Arc::new);
        }
        match key.filter(|key| key.hash == hash) {
            Some(key) if key.revoked_at.is_none() => Ok(key),
            Some(_) => Err(Error::new(ErrorCode::Unauthenticated, "this API key was revoked")),
            None => Err(Error::new(ErrorCode::Unauthenticated, "unknown API key")),
        }
    }

    async fn stored(&self) -> Result<Vec<ApiKeyRecord>, Error> {
        rows::list(&self.registry.host, ApiKeyRecord::partition()).await
    }
}

fn describe(ApiKeyRecord { id, hash: _, name, scopes, created_at, revoked_at }: ApiKeyRecord) -> ApiKey {
    ApiKey { id, name, scopes, created_at, revoked_at }
}
