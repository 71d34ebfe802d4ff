//! Reads a room on behalf of a caller.

use std::sync::Arc;

use schema::authz::Action;
use schema::error::RequestError;
use schema::{ErrorCode, Event, Role, RoomId, UserId};

use super::{Host, View};

/// A room that a caller may read. The permission is decided once, so the value must not outlive its request.
pub(crate) struct PermittedRoom<'a> {
    host: &'a Host,
    room: RoomId,
}

impl Host {
    /// Errors: `NotFound`, whether the room is missing or hidden from the user.
    pub(crate) async fn room_for(&self, user: UserId, room: RoomId) -> Result<PermittedRoom<'_>, RequestError> {
        self.permit(user, room, Action::Read).await?;
        Ok(PermittedRoom { host: self, room })
    }

    /// Like [`Self::room_for`], with `None` for a room that the user may not read.
    pub(crate) async fn try_room_for(&self, user: UserId, room: RoomId) -> Result<Option<PermittedRoom<'_>>, RequestError> {
        Ok(self.may(user, room, Action::Read).await?.then_some(PermittedRoom { host: self, room }))
    }
}

impl PermittedRoom<'_> {
    pub async fn view(&self) -> Result<View, RequestError> {
        Ok(self.host.room(self.room).await?.ok_or(ErrorCode::NotFound)?)
    }

    /// The undeleted messages among `seqs`, and their latest edits and pins.
    pub async fn messages_at(&self, seqs: &[u64]) -> Result<(Vec<Event>, Vec<Event>), store::Error> {
        self.host.messages_at_unchecked(self.room, seqs).await
    }

    /// The events `from..=to`, which must not pass the head.
    pub async fn events(&self, from: u64, to: u64) -> Result<Vec<Arc<Event>>, store::Error> {
        self.host.all_events_unchecked(self.room, from, to).await
    }

    /// Every member, ordered by id.
    pub async fn members(&self) -> Result<Vec<(UserId, Role)>, store::Error> {
        self.host.all_members_unchecked(self.room).await
    }
}
