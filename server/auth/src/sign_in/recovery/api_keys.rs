//! The creators of API keys. A key outlives its creator's reset, because a backend depends on it; the operator decides.

use std::collections::BTreeMap;

use features::server_api::ApiKeys;
use schema::record::{ApiKeyRecord, Grant, Granted};
use schema::rest::ApiKey;
use schema::{IntegrationId, UserId};
use store::{Range, RecordsExt};

use crate::{Error, SignIn};

/// Above the limit on stored keys.
const KEYS_MAX: usize = 10_000;

impl SignIn {
    /// Must succeed before the key's secret is disclosed.
    pub async fn grant_api_key(&self, id: IntegrationId, grant: Grant) -> Result<(), Error> {
        let apply = |key: Option<Granted<ApiKeyRecord>>| Ok(Granted::with_grant(key.ok_or(Error::NotFound)?.record, grant));
        self.env.update(ApiKeyRecord::key_of(&id), apply).await.map(drop)
    }

    /// By key id, for the active keys whose creator is known.
    pub async fn api_key_creators(&self) -> Result<BTreeMap<String, UserId>, Error> {
        let keys = self.env.records().list::<Granted<ApiKeyRecord>>(Range::all(ApiKeyRecord::partition(), KEYS_MAX)).await?;
        let active = keys.into_iter().filter(|(key, _)| key.record.revoked_at.is_none());
        Ok(active.filter_map(|(key, _)| Some((key.record.id.to_string(), key.grant?.account?.user))).collect())
    }

    /// The active keys that the user created.
    pub async fn api_keys_of(&self, user: UserId, keys: &ApiKeys) -> Result<Vec<ApiKey>, Error> {
        let mut creators = self.api_key_creators().await?;
        creators.retain(|_, creator| *creator == user);
        if creators.is_empty() {
            return Ok(Vec::new());
        }
        let all = keys.list().await.map_err(Error::Refused)?;
        Ok(all.into_iter().filter(|key| creators.contains_key(&key.id.to_string())).collect())
    }
}
