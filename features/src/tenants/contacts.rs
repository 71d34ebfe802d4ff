//! Decides whom a confined user may contact, and whose profile a user may see.

use std::collections::HashSet;

use futures_util::future::try_join_all;
use schema::access::ViewerPolicy;
use schema::error::RequestError;
use schema::limits::PAGE_MAX;
use schema::record::{AuthorSpan, Record, TenancyKind};
use schema::{RoomId, UserId};
use store::{Range, RecordsExt};

use super::{Contacts, Tenants};
use crate::platform::batches::in_batches;

const READS_AT_ONCE: usize = 32;

impl Tenants {
    /// A tenant's users are confined whatever the policy, because their tenant's key can obtain their tokens.
    pub async fn is_confined(&self, user: UserId) -> Result<bool, RequestError> {
        Ok(self.policy.contacts == Contacts::Workspace || self.of_user(user).await?.is_some())
    }

    /// Whether the user must not learn that a stranger's id exists.
    pub async fn sees_only_contacts(&self, user: UserId) -> Result<bool, RequestError> {
        Ok(self.is_confined(user).await? || self.is_customer(user).await?)
    }

    /// Those of `users` whose profile, picture and keys `viewer` may read.
    ///
    /// Besides contacts, a confined user sees the authors in their rooms: current and former members, and viewers who wrote there.
    /// A customer sees only those, whatever the policy. For any other viewer, the same rule applies to unlisted accounts alone.
    pub async fn visible(&self, viewer: UserId, users: &[UserId]) -> Result<HashSet<UserId>, RequestError> {
        let mut visible: HashSet<UserId> = users.iter().copied().collect();
        let mut others: Vec<UserId> = visible.iter().copied().filter(|user| ![viewer, UserId::ASSISTANT].contains(user)).collect();
        if !others.is_empty() && !self.sees_only_contacts(viewer).await? {
            others = self.unlisted(&others).await?;
        }
        if others.is_empty() {
            return Ok(visible);
        }
        let workspaces = self.host.without_hidden(viewer, self.workspaces_of(viewer).await?).await?;
        let strangers = self.outside(&workspaces, others).await?;
        let rooms = if strangers.is_empty() { Vec::new() } else { self.host.visible_rooms(viewer).await? };
        let checks: Vec<_> = strangers.iter().map(|user| self.knows(viewer, *user, &rooms)).collect();
        for (user, is_known) in strangers.iter().zip(in_batches(READS_AT_ONCE, checks).await?) {
            if !is_known {
                visible.remove(user);
            }
        }
        Ok(visible)
    }

    /// Those of `mentioned` whose names may be shown in the room. An author can write any id, also a customer's or another tenant's.
    pub(crate) async fn nameable(&self, room: RoomId, mentioned: Vec<UserId>) -> Result<Vec<UserId>, store::Error> {
        let mut nameable = Vec::with_capacity(mentioned.len());
        let unlisted = self.unlisted(&mentioned).await?;
        for user in mentioned {
            let is_known = match self.cached(TenancyKind::User, user.0).await? {
                None if unlisted.contains(&user) => match self.workspace_of(room).await? {
                    Some(workspace) => self.host.role(workspace, user).await?.is_some() && !self.is_customer_of(workspace, user).await?,
                    None => false,
                },
                None => true,
                Some(tenant) => self.workspace_of(room).await? == Some(tenant) && !self.is_customer_of(tenant, user).await?,
            };
            if is_known || self.host.role(room, user).await?.is_some() {
                nameable.push(user);
            }
        }
        Ok(nameable)
    }

    /// Whether the room is in another workspace than the user's tenant. For such a room, the user does not count as signed in.
    pub async fn is_foreign(&self, user: UserId, room: RoomId) -> Result<bool, RequestError> {
        let Some(tenant) = self.of_user(user).await? else { return Ok(false) };
        Ok(self.of_room(room).await?.is_some_and(|workspace| workspace != tenant))
    }

    /// Whether the rooms belong to two different workspaces.
    pub(crate) async fn separates(&self, one: RoomId, other: RoomId) -> Result<bool, RequestError> {
        Ok(self.of_room(one).await?.zip(self.of_room(other).await?).is_some_and(|(one, other)| one != other))
    }

    /// Whether tenancy keeps a signed-in user without a viewer token from viewing the room.
    pub async fn hides(&self, user: UserId, room: RoomId) -> Result<bool, RequestError> {
        Ok(self.is_foreign(user, room).await?
            && self.host.room_access(room).await?.viewers != ViewerPolicy::Anyone
            && self.host.role(room, user).await?.is_none())
    }

    /// The workspaces that give the user contacts. For a tenant's user, only the tenant counts.
    pub(crate) async fn workspaces_of(&self, user: UserId) -> Result<Vec<RoomId>, RequestError> {
        if let Some(tenant) = self.of_user(user).await? {
            return Ok(if self.host.role(tenant, user).await?.is_none() { Vec::new() } else { vec![tenant] });
        }
        let mut rooms = self.host.joined_rooms(user).await?;
        let mut workspaces = Vec::new();
        rooms.retain(|room| !room.is_direct());
        for rooms in rooms.chunks(READS_AT_ONCE) {
            let owners = try_join_all(rooms.iter().map(|room| self.of_room(*room)).collect::<Vec<_>>()).await?;
            workspaces.extend(rooms.iter().zip(owners).filter(|(room, owner)| *owner == Some(**room)).map(|(room, _)| *room));
        }
        Ok(workspaces)
    }

    /// Those of `users` who are members of none of the workspaces.
    pub async fn outside(&self, workspaces: &[RoomId], mut users: Vec<UserId>) -> Result<Vec<UserId>, RequestError> {
        for workspace in workspaces {
            let mut remaining = Vec::new();
            for page in users.chunks(PAGE_MAX) {
                let roles = self.host.roles(*workspace, page).await?;
                remaining.extend(page.iter().zip(roles).filter(|(_, role)| role.is_none()).map(|(user, _)| *user));
            }
            users = remaining;
        }
        Ok(users)
    }

    /// Whether the user stays outside the workspace, or it is hidden from them.
    async fn is_customer_of(&self, workspace: RoomId, user: UserId) -> Result<bool, store::Error> {
        Ok(self.is_outside(workspace, user).await? || self.host.without_hidden(user, vec![workspace]).await?.is_empty())
    }

    /// `rooms` are the viewer's, sorted.
    async fn knows(&self, viewer: UserId, user: UserId, rooms: &[RoomId]) -> Result<bool, RequestError> {
        Ok(self.has_met(user, rooms).await? || self.serves(viewer, user).await?)
    }

    /// Whether the user is or was in one of the rooms, or wrote to one as a viewer. `rooms` is sorted.
    async fn has_met(&self, user: UserId, rooms: &[RoomId]) -> Result<bool, RequestError> {
        // Each read skips to the next of `rooms`, so the shorter of the two lists limits the cost.
        let mut remaining = rooms;
        while let Some(&room) = remaining.first() {
            let first = AuthorSpan { user, room, span: 0 }.key();
            let spans = self.host.records().list::<AuthorSpan>(Range::all(first.clone(), PAGE_MAX).from(first.sort)).await?;
            if spans.iter().any(|(span, _)| remaining.binary_search(&span.room).is_ok()) {
                return Ok(true);
            }
            let Some((last, _)) = spans.get(PAGE_MAX - 1) else { break };
            remaining = &remaining[remaining.partition_point(|room| *room <= last.room)..];
        }
        // The author index lags, so it may lack a new member.
        Ok(!rooms.is_empty() && self.host.joined_rooms(user).await?.iter().any(|room| rooms.binary_search(room).is_ok()))
    }
}
