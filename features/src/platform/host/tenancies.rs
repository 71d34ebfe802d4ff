//! The node's cache of which tenant owns what. An owner never changes, so entries need no invalidation.

use quick_cache::sync::Cache;
use schema::RoomId;
use schema::record::TenancyKind;
use uuid::Uuid;

const CACHED: usize = 100_000;

pub(crate) struct Tenancies {
    pub assigned: Cache<(TenancyKind, Uuid), Option<RoomId>>,
    pub workspaces: Cache<RoomId, Option<RoomId>>,
}

impl Default for Tenancies {
    fn default() -> Self {
        Self { assigned: Cache::new(CACHED), workspaces: Cache::new(CACHED) }
    }
}
