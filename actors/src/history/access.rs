//! Reads the state that authorisation and the workspace cascade depend on.

use futures_util::future::try_join_all;
use schema::authz::Workspace;
use schema::record::{RoomTombstone, SettingsRow};
use schema::{EventBody, Role, RoomId, RoomKind, UserId};
use store::Error;

use super::{Confirmation, Reader};

impl Reader {
    /// Has the room's owner confirm its ownership with the store, so that later reads include everything committed so far.
    pub async fn read_barrier(&self, room: RoomId) -> Result<(), Error> {
        self.fetch_tail(room, Confirmation::Now).await.map(drop)
    }

    /// The role of each user, in the same order.
    pub async fn roles(&self, room: RoomId, users: &[UserId]) -> Result<Vec<Option<Role>>, Error> {
        let tail = self.tail_outline(room).await?;
        try_join_all(users.iter().map(|user| self.role_with_tail(room, *user, &tail))).await
    }

    /// The user's current role in a workspace, and whether the room really is a workspace.
    pub(crate) async fn workspace(&self, workspace: RoomId, user: UserId) -> Result<(Workspace, bool), Error> {
        let tail = self.fetch_tail(workspace, Confirmation::Now).await?.tail;
        let (role, view) = tokio::try_join!(self.role_with_tail(workspace, user, &tail), self.cached_view(workspace))?;
        let archived = view.as_ref().is_some_and(|view| view.settings.archived);
        Ok((Workspace { role, archived }, view.is_some_and(|view| view.kind == RoomKind::Workspace)))
    }

    pub async fn is_deleted(&self, room: RoomId) -> Result<bool, Error> {
        let is_in_tail = self.tail_outline(room).await?.iter().any(|event| matches!(event.body, EventBody::RoomDeleted { .. }));
        Ok(is_in_tail || self.env.records.get(RoomTombstone::key_of(room)).await?.is_some())
    }

    /// The author of the room's current settings.
    pub async fn settings_author(&self, room: RoomId) -> Result<Option<UserId>, Error> {
        Ok(self.settings_request(room).await?.map(|(author, _)| author))
    }

    /// The author and the request id of the room's current settings.
    pub async fn settings_request(&self, room: RoomId) -> Result<Option<(UserId, schema::Cmid)>, Error> {
        let tail = self.tail_outline(room).await?;
        if let Some(event) = tail.iter().rfind(|event| matches!(event.body, EventBody::Created { .. } | EventBody::Settings(_))) {
            return Ok(Some((event.user, event.cmid)));
        }
        let Some(row) = self.env.records.get(SettingsRow::key_of(room)).await? else { return Ok(None) };
        Ok(self.events(room, row.stamp, row.stamp).await?.first().map(|event| (event.user, event.cmid)))
    }
}
