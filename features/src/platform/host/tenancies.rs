//! The node's cache of which tenant owns what. An owner never changes, so entries need no invalidation.

use std::sync::Arc;
use std::time::Duration;

use schema::record::TenancyKind;
use schema::{RoomId, UserId};
use store::memory::{Bounds, Cache};
use tokio::sync::Semaphore;
use uuid::Uuid;

use crate::platform::cache::Expiring;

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
            assigned: Cache::new(Bounds::LARGE, |_, _| 0),
            workspaces: Cache::new(Bounds::LARGE, |_, _| 0),
            is_workspace: Cache::new(Bounds::LARGE, |_, _| 0),
            is_customer: Expiring::new(Bounds::LARGE, CUSTOMER_LIFETIME, |_, _| 0),
            background_loads: Arc::new(Semaphore::new(BACKGROUND_LOADS_MAX)),
        }
    }
}
