//! Tenants, and the limits that an application puts on its users.
//!
//! A tenant is a workspace with users, rooms and API keys of its own. Its external ids form a namespace, so they cannot collide with or
//! reveal those of another tenant.
//!
//! Invariant: a user, room or key gets its tenant before it exists, and keeps it. Answers can therefore be cached without invalidation.

mod additions;
mod contacts;
mod customers;
mod names;
mod outside;
mod policy;
mod state;
mod unlisted;

use std::sync::Arc;

pub(crate) use additions::Entry;
pub use names::{issuer_in, room_id_in, split_issuer};
pub use policy::{Contacts, Directory, Permission, Policy};
use schema::error::RequestError;
use schema::record::{Record, Tenancy, TenancyKind, TenantEntry};
use schema::{ErrorCode, IntegrationId, RoomId, RoomKind, UserId};
pub(crate) use state::{is_suspended, state_of, suspension_error};
use store::{Expect, Range, RecordsExt};
use uuid::Uuid;

use crate::Host;
use crate::platform::rows;

#[derive(Clone)]
pub struct Tenants {
    host: Host,
    policy: Arc<Policy>,
    pub(crate) has_open_presence: bool,
}

impl Tenants {
    /// With the default policy, which is enough to look up tenants.
    pub fn new(host: Host) -> Self {
        Self::with_policy(host, Policy::default())
    }

    pub fn with_policy(host: Host, policy: Policy) -> Self {
        Self { host, policy: Arc::new(policy), has_open_presence: false }
    }

    /// Sets whether users outside tenants see each other's presence without sharing a room.
    pub fn with_open_presence(self, has_open_presence: bool) -> Self {
        Self { has_open_presence, ..self }
    }

    /// The tenant that owns the account. Joining a workspace does not make a user its property.
    pub async fn of_user(&self, user: UserId) -> Result<Option<RoomId>, RequestError> {
        Ok(self.cached(TenancyKind::User, user.0).await?)
    }

    /// The workspace that the key is limited to.
    pub(crate) async fn of_key(&self, key: IntegrationId) -> Result<Option<RoomId>, RequestError> {
        Ok(self.cached(TenancyKind::ApiKey, key.0).await?)
    }

    /// The room's scope for moderation, the audit log, retention and deletion: a workspace itself, a channel's workspace, or the tenant of
    /// a group or direct room. `None` also if the room does not exist.
    pub async fn of_room(&self, room: RoomId) -> Result<Option<RoomId>, RequestError> {
        Ok(self.workspace_of(room).await?)
    }

    /// Like `of_room`, without waiting. A room that is not cached yet has no tenant, and is loaded in the background.
    pub fn peek_room(&self, room: RoomId) -> Option<RoomId> {
        let cached = self.host.tenancies.workspaces.get(&room);
        if cached.is_none()
            && let Ok(permit) = self.host.tenancies.background_loads.clone().try_acquire_owned()
        {
            let tenants = self.clone();
            crate::task::spawn(async move { drop((tenants.workspace_of(room).await, permit)) });
        }
        cached.flatten()
    }

    pub(crate) async fn workspace_of(&self, room: RoomId) -> Result<Option<RoomId>, store::Error> {
        if let Some(workspace) = self.host.tenancies.workspaces.get(&room) {
            return Ok(workspace);
        }
        let Some(view) = self.host.room(room).await? else { return Ok(None) };
        let own = if view.kind == RoomKind::Workspace { Some(room) } else { view.settings.workspace };
        let workspace = if own.is_some() { own } else { self.creator_of(room).await? };
        self.host.tenancies.workspaces.insert(room, workspace);
        Ok(workspace)
    }

    /// The tenant by whose key, or with whose users, the room was created. The room must have admitted its first event.
    pub(crate) async fn creator_of(&self, room: RoomId) -> Result<Option<RoomId>, store::Error> {
        self.cached(TenancyKind::Room, room.0).await
    }

    /// Finds a workspace by its external id or its id. Errors: `NotFound`.
    pub async fn find(&self, name: &str) -> Result<RoomId, RequestError> {
        for room in [Some(room_id_in(None, name)), name.parse().ok()].into_iter().flatten() {
            if self.of_room(room).await? == Some(room) && !self.host.is_deleted(room).await? {
                return Ok(room);
            }
        }
        Err(RequestError::new(ErrorCode::NotFound, "no workspace has this id or external id; create it with `POST /v1/server/rooms`"))
    }

    /// The room that an external id means to a user: their tenant's if it exists, and otherwise the server's.
    ///
    /// A workspace's external id and a line feed in front of it select that tenant. No external id contains a line feed.
    pub async fn room_named(&self, user: Option<UserId>, external_id: &str) -> Result<RoomId, RequestError> {
        if let Some((workspace, external_id)) = external_id.split_once('\n') {
            return Ok(room_id_in(Some(room_id_in(None, workspace)), external_id));
        }
        let tenant = if let Some(user) = user { self.of_user(user).await? } else { None };
        let own = room_id_in(tenant, external_id);
        Ok(if tenant.is_none() || self.of_room(own).await?.is_some() { own } else { room_id_in(None, external_id) })
    }

    /// Whether the room has this external id in its own tenant.
    pub async fn is_named(&self, room: RoomId, external_id: &str) -> Result<bool, RequestError> {
        Ok(room == room_id_in(self.of_room(room).await?, external_id))
    }

    /// A page of the tenant's users, ordered by id. An interrupted creation can leave an id without an account.
    pub async fn users(&self, workspace: RoomId, after: Option<UserId>, limit: usize) -> Result<Vec<UserId>, RequestError> {
        Ok(self.page(TenancyKind::User, workspace, after.map(|user| user.0), limit).await?.into_iter().map(UserId).collect())
    }

    /// Like `users`, for the rooms that were created by the tenant's keys or with its users.
    pub async fn rooms(&self, workspace: RoomId, after: Option<RoomId>, limit: usize) -> Result<Vec<RoomId>, RequestError> {
        Ok(self.page(TenancyKind::Room, workspace, after.map(|room| room.0), limit).await?.into_iter().map(RoomId).collect())
    }

    pub(crate) async fn page(
        &self,
        kind: TenancyKind,
        workspace: RoomId,
        after: Option<Uuid>,
        limit: usize,
    ) -> Result<Vec<Uuid>, RequestError> {
        let last = TenantEntry::from(Tenancy { kind, id: after.unwrap_or_default(), workspace }).key();
        let from = [&last.sort[..], &[0]].concat();
        let entries = self.host.records().list::<TenantEntry>(Range::all(last, limit).from(from)).await?;
        Ok(entries.into_iter().map(|(entry, _)| entry.id).collect())
    }

    /// `None` until `cached` has loaded the answer.
    pub(crate) fn peek(&self, kind: TenancyKind, id: Uuid) -> Option<Option<RoomId>> {
        self.host.tenancies.assigned.get(&(kind, id))
    }

    pub(crate) async fn cached(&self, kind: TenancyKind, id: Uuid) -> Result<Option<RoomId>, store::Error> {
        if let Some(workspace) = self.peek(kind, id) {
            return Ok(workspace);
        }
        let row = self.host.records().fetch::<Tenancy>(Tenancy::key_of(kind, id)).await?;
        let workspace = row.map(|(row, _)| row.workspace);
        self.host.tenancies.assigned.insert((kind, id), workspace);
        Ok(workspace)
    }
}

/// The tenant whose share of a pool the user's work takes. It does not fail, because the work matters more than its fair order.
pub(crate) async fn share_of(host: &Host, user: UserId) -> Option<RoomId> {
    Tenants::new(host.clone()).of_user(user).await.ok().flatten()
}

/// Gives a user, room or key its tenant. It must run before the subject is created, and can be repeated.
///
/// Errors: `Forbidden` if the tenant is suspended.
pub async fn assign(host: &Host, kind: TenancyKind, id: Uuid, workspace: RoomId) -> Result<(), RequestError> {
    if is_suspended(host, workspace).await? {
        return Err(suspension_error());
    }
    let tenancy = Tenancy { kind, id, workspace };
    if rows::update(host, tenancy.key(), move |stored: Option<Tenancy>| Ok(stored.unwrap_or(tenancy))).await? != tenancy {
        return Err(ErrorCode::IdConflict.into());
    }
    host.records().store(&TenantEntry::from(tenancy), Expect::Absent).await?;
    Ok(())
}

/// Must run before an API key creates a room. `workspace` is the key's limit.
pub(crate) async fn prepare_room(host: &Host, workspace: Option<RoomId>, room: RoomId, kind: RoomKind) -> Result<(), RequestError> {
    match workspace {
        None => Ok(()),
        Some(_) if kind == RoomKind::Workspace => Err(RequestError::new(ErrorCode::Forbidden, "a tenant cannot create another workspace")),
        Some(workspace) => assign(host, TenancyKind::Room, room.0, workspace).await,
    }
}
