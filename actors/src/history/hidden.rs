//! Hides a workspace from its customers: the members below moderator who are denied the directory.
//!
//! The membership stays stored, so the workspace's channels, bans and API keys treat a customer like any member. The workspace's own room
//! holds the roster, and is absent from everything that a customer reads. No event is filtered, so no client sees a gap.
//!
//! A customer keeps their role in each channel that they are in. Everywhere else they count as a guest, so they cannot find, join or
//! create a channel.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use schema::{Role, RoomId, RoomKind, UserId};
use store::Error;

use super::{Reader, View};

impl Reader {
    /// Whether any user may be a customer.
    pub fn has_customers(&self) -> bool {
        self.restrictions.get().is_some_and(|source| source.has_customers())
    }

    /// Whether the room may be hidden from a member. A cached role then decides nothing, because it may predate a demotion.
    pub(super) fn may_hide(&self, view: &View) -> bool {
        view.kind == RoomKind::Workspace && self.has_customers()
    }

    /// Finds the rooms that are hidden from a user with these roles. `None` if that needs no lookup, because none is.
    pub(crate) fn find_hidden(
        &self,
        user: UserId,
        roles: impl IntoIterator<Item = (RoomId, Role)>,
    ) -> Option<BoxFuture<'static, Result<Vec<RoomId>, Error>>> {
        let source = self.restrictions.get().filter(|source| source.has_customers())?;
        let candidates = roles.into_iter().filter(|(room, role)| !room.is_direct() && *role < Role::Moderator);
        let rooms: Vec<RoomId> = candidates.map(|(room, _)| room).collect();
        (!rooms.is_empty()).then(|| source.customer_workspaces(user, rooms))
    }

    pub(crate) async fn is_hidden(&self, user: UserId, room: RoomId, role: Role) -> Result<bool, Error> {
        let Some(lookup) = self.find_hidden(user, [(room, role)]) else { return Ok(false) };
        Ok(!lookup.await?.is_empty())
    }

    /// What the user's role in the workspace counts as, outside the channels that they are in.
    pub(super) async fn browsing_role(&self, user: UserId, workspace: RoomId, role: Option<Role>) -> Result<Option<Role>, Error> {
        let is_customer = role == Some(Role::Member) && self.is_hidden(user, workspace, Role::Member).await?;
        Ok(if is_customer { Some(Role::Guest) } else { role })
    }

    /// Like `role`, but `None` if the room is hidden from the user.
    pub(crate) async fn visible_role(&self, room: RoomId, user: UserId) -> Result<Option<Role>, Error> {
        let Some(role) = self.role(room, user).await? else { return Ok(None) };
        Ok((!self.is_hidden(user, room, role).await?).then_some(role))
    }

    /// Removes the hidden rooms from the user's room list.
    pub(crate) async fn remove_hidden(&self, user: UserId, rooms: &mut BTreeMap<RoomId, (Role, u64)>) -> Result<(), Error> {
        let Some(lookup) = self.find_hidden(user, rooms.iter().map(|(room, (role, _))| (*room, *role))) else { return Ok(()) };
        for room in lookup.await? {
            rooms.remove(&room);
        }
        Ok(())
    }

    /// Like `remove_hidden`, for a caller that does not know the roles. It keeps the order, and the rooms that the user is not in.
    pub async fn without_hidden(&self, user: UserId, mut rooms: Vec<RoomId>) -> Result<Vec<RoomId>, Error> {
        let Some(lookup) = self.find_hidden(user, rooms.iter().map(|room| (*room, Role::Guest))) else { return Ok(rooms) };
        for workspace in lookup.await? {
            if self.role(workspace, user).await?.is_some_and(|role| role < Role::Moderator) {
                rooms.retain(|room| *room != workspace);
            }
        }
        Ok(rooms)
    }
}
