//! Reads rooms and their members.

use schema::access::{RoomAccess, ViewerSettings};
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::{Cmid, ErrorCode, Role, RoomId, UserId};
use store::Error;
use uuid::Uuid;

use super::{Host, View};

const CHANNELS_PAGE: usize = 200;
const MEMBERS_PAGE: usize = 1_000;

impl Host {
    /// Reads that follow include everything committed to the room before this call. Without it, they can be up to three seconds
    /// old during a network partition.
    pub async fn read_barrier(&self, room: RoomId) -> Result<(), Error> {
        self.node.reader().read_barrier(room).await
    }

    /// Like `room`, but cheap enough for every request: the owner answers from memory while the room has no new event.
    pub(crate) async fn cached_room(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        self.node.cached_view(room).await
    }

    pub(crate) async fn has_unprojected_events(&self, room: RoomId) -> Result<bool, Error> {
        Ok(!self.node.reader().tail_outline(room).await?.is_empty())
    }

    pub async fn is_deleted(&self, room: RoomId) -> Result<bool, Error> {
        self.node.reader().is_deleted(room).await
    }

    /// `false` for a room that does not exist. Once `true`, it stays so.
    pub async fn is_encrypted(&self, room: RoomId) -> Result<bool, store::Error> {
        Ok(self.room(room).await?.is_some_and(|view| view.encrypted_since.is_some()))
    }

    /// Who may view the room without joining it. A missing or deleted room is closed.
    pub(crate) async fn room_access(&self, room: RoomId) -> Result<RoomAccess, Error> {
        self.node.reader().access(room).await
    }

    /// Like [`Self::room_access`], with the settings. They are `None` unless this release or a later one saved the access.
    pub async fn access_settings(&self, room: RoomId) -> Result<(RoomAccess, Option<ViewerSettings>), Error> {
        self.node.reader().access_settings(room).await
    }

    /// Saves the access as the system user.
    pub(crate) async fn save_access(&self, room: RoomId, access: RoomAccess, settings: ViewerSettings) -> Result<(), RequestError> {
        let cmid = Cmid(Uuid::new_v8(Uuid::new_v4().into_bytes()));
        let staged = self.node.reader().stage_viewer_settings(room, cmid, settings).await;
        staged?;
        self.submit(UserId::SYSTEM, room, cmid, RoomCommand::SetAccess(access)).await?;
        Ok(())
    }

    /// The author of the room's current settings.
    pub async fn settings_author(&self, room: RoomId) -> Result<Option<UserId>, Error> {
        self.node.reader().settings_author(room).await
    }

    /// The author and the request id of the room's current settings.
    pub(crate) async fn settings_request(&self, room: RoomId) -> Result<Option<(UserId, schema::Cmid)>, Error> {
        self.node.reader().settings_request(room).await
    }

    /// The role of each user, in the same order.
    pub async fn roles(&self, room: RoomId, users: &[UserId]) -> Result<Vec<Option<Role>>, Error> {
        self.node.reader().roles(room, users).await
    }

    pub(crate) async fn role(&self, room: RoomId, user: UserId) -> Result<Option<Role>, Error> {
        Ok(self.roles(room, &[user]).await?.pop().flatten())
    }

    /// A page of members, ordered by id.
    pub async fn members_unchecked(&self, room: RoomId, after: Option<UserId>, limit: usize) -> Result<Vec<(UserId, Role)>, Error> {
        self.node.reader().members(room, after, limit).await
    }

    pub(crate) async fn all_members_unchecked(&self, room: RoomId) -> Result<Vec<(UserId, Role)>, Error> {
        let mut members: Vec<(UserId, Role)> = Vec::new();
        loop {
            let page = self.members_unchecked(room, members.last().map(|(user, _)| *user), MEMBERS_PAGE).await?;
            members.extend(&page);
            if page.len() < MEMBERS_PAGE {
                return Ok(members);
            }
        }
    }

    /// The workspace's first `limit` channels after `after`, in ID order.
    pub(crate) async fn channel_page(&self, workspace: RoomId, after: Option<RoomId>, limit: usize) -> Result<Vec<RoomId>, ErrorCode> {
        let page = self.node.all_channels(UserId::SYSTEM, workspace, after, limit).await?;
        Ok(page.into_iter().map(|entry| entry.room).collect())
    }

    /// The channels that `member` has joined, or all of them.
    pub(crate) async fn channels_of(&self, workspace: RoomId, member: Option<UserId>) -> Result<Vec<RoomId>, ErrorCode> {
        let mut channels = Vec::new();
        let mut after = None;
        loop {
            let page = match member {
                Some(user) => self.node.channels(user, workspace, after, CHANNELS_PAGE).await?,
                None => self.node.all_channels(UserId::SYSTEM, workspace, after, CHANNELS_PAGE).await?,
            };
            let Some(last) = page.last() else { return Ok(channels) };
            after = Some(last.room);
            channels.extend(page.iter().filter(|entry| entry.joined || member.is_none()).map(|entry| entry.room));
        }
    }
}
