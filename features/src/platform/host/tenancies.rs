//! The node's cache of which tenant owns what. An owner never changes, so entries need no invalidation.

use std::sync::Arc;
use std::time::Duration;

use quick_cache::sync::Cache;
use schema::record::TenancyKind;
use schema::{RoomId, UserId};
use tokio::sync::Semaphore;
use uuid::Uuid;

use crate::platform::cache::Expiring;

const CACHED: usize = 100_000;
const BACKGROUND_LOADS_MAX: usize = 8;
/// Linking or unlinking an identity can change what a user is denied.
const CUSTOMER_LIFETIME: Duration = Duration::from_secs(300);

pub(crate) struct Tenancies {
    pub assigned: Cache<(TenancyKind, Uuid), Option<RoomId>>,
    pub workspaces: Cache<RoomId, Option<RoomId>>,
    pub is_workspace: Cache<RoomId, bool>,
    pub is_customer: Expiring<UserId, bool>,
    pub background_loads: Arc<Semaphore>,
}

impl Default for Tenancies {
    fn default() -> Self {
        Self {
            assigned: Cache::new(CACHED),
            workspaces: Cache::new(CACHED),
            is_workspace: Cache::new(CACHED),
            is_customer: Expiring::new(CACHED, CUSTOMER_LIFETIME),
            background_loads: Arc::new(Semaphore::new(BACKGROUND_LOADS_MAX)),
        }
    }
}
