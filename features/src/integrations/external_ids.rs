//! Names users by the ids that an application gave them.

use std::time::Duration;

use schema::error::RequestError;
use schema::record::ManagedAccount;
use schema::{RoomId, UserId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use store::RecordsExt;
use store::memory::Bounds;
use tokio::time::Instant;

use crate::Host;
use crate::platform::cache::Expiring;
use crate::tenants::{Tenants, split_issuer};

/// Bounds how long a node misses a newly linked identity, or names an erased user.
const LIFETIME: Duration = Duration::from_secs(60);

/// A user's fields in a payload. All are absent for a user without an external identity.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ExternalId {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_external_id: Option<String>,
    /// Absent for the default issuer. Two issuers may use the same id for different users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_issuer: Option<String>,
    /// The workspace within which the id is unique, for a tenant's user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_tenant: Option<RoomId>,
}

pub struct ExternalIds {
    host: Host,
    tenants: Tenants,
    default_issuer: String,
    cache: Expiring<UserId, ExternalId>,
}

impl ExternalIds {
    pub fn new(host: Host, default_issuer: String) -> Self {
        let heap_bytes = |_: &UserId, id: &ExternalId| id.user_external_id.iter().chain(&id.user_issuer).map(String::len).sum::<usize>();
        Self { tenants: Tenants::new(host.clone()), host, default_issuer, cache: Expiring::new(Bounds::LARGE, LIFETIME, heap_bytes) }
    }

    pub async fn get(&self, user: UserId) -> Result<ExternalId, store::Error> {
        match self.cache.get(&user) {
            Some(id) => Ok(id),
            None => self.read(user).await,
        }
    }

    /// Bypasses the cache. Of several identities, that of the default issuer is chosen.
    pub async fn read(&self, user: UserId) -> Result<ExternalId, store::Error> {
        let read_at = Instant::now();
        let account = self.host.records().fetch::<ManagedAccount>(ManagedAccount::key_of(user)).await?;
        let identities = account.map(|(account, _)| account.identities).unwrap_or_default();
        let ids = identities.into_iter().map(|identity| {
            let (user_tenant, issuer) = split_issuer(&identity.issuer);
            // The default issuer takes over the users who were created without one.
            let user_issuer = (!issuer.is_empty() && issuer != self.default_issuer).then(|| issuer.to_owned());
            ExternalId { user_external_id: Some(identity.subject), user_issuer, user_tenant }
        });
        let id = ids.max_by_key(|id| id.user_issuer.is_none()).unwrap_or_default();
        self.cache.insert(user, id.clone(), read_at);
        Ok(id)
    }

    /// The tenant that created the room, and within which its external id is unique. The room must exist.
    pub(crate) async fn room_tenant(&self, room: RoomId) -> Result<Option<RoomId>, RequestError> {
        Ok(self.tenants.creator_of(room).await?)
    }

    /// Adds the user's fields and `room_tenant` to a payload.
    pub async fn complete(&self, data: &mut Value, user: UserId, room: RoomId) -> Result<(), RequestError> {
        self.get(user).await?.add_to(data);
        // A client can name a room that does not exist yet.
        if self.tenants.of_room(room).await?.is_some()
            && let Some(tenant) = self.room_tenant(room).await?
        {
            data["room_tenant"] = json!(tenant);
        }
        Ok(())
    }
}

impl ExternalId {
    pub fn add_to(&self, data: &mut Value) {
        if let (Value::Object(data), Value::Object(fields)) = (data, json!(self)) {
            data.extend(fields);
        }
    }
}
