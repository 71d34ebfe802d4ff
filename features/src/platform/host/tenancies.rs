//! The node's cache of which tenant owns what. An owner never changes, so entries need no invalidation.

use std::sync::Arc;

use quick_cache::sync::Cache;
use schema::RoomId;
use schema::record::TenancyKind;
use tokio::sync::Semaphore;
use uuid::Uuid;

const CACHED: usize = 100_000;
const BACKGROUND_LOADS_MAX: usize = 8;

pub(crate) struct Tenancies {
    pub assigned: Cache<(TenancyKind, Uuid), Option<RoomId>>,
    pub workspaces: Cache<RoomId, Option<RoomId>>,
    pub background_loads: Arc<Semaphore>,
}

impl Default for Tenancies {
    fn default() -> Self {
        Self {
            assigned: Cache::new(CACHED),
            workspaces: Cache::new(CACHED),
            background_loads: Arc::new(Semaphore::new(BACKGROUND_LOADS_MAX)),
        }
    }
}
