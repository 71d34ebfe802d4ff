//! Who may use a room's documents: members read them, and members who may post edit them.

use std::time::Duration;

use schema::authz::Action;
use schema::error::RequestError;
use schema::{ErrorCode, RoomId, UserId};
use store::memory::Bounds;
use tokio::time::Instant;

use crate::Host;
use crate::platform::cache::Expiring;

/// Any room event ends a grant at once. This bounds how late a sanction or a block takes effect.
const GRANT_TTL: Duration = Duration::from_secs(2);

pub struct Access {
    host: Host,
    /// The room's head when a user was last allowed to edit, so that a keystroke needs no store read.
    grants: Expiring<(RoomId, UserId), u64>,
}

impl Access {
    pub fn new(host: Host) -> Self {
        Self { host, grants: Expiring::new(Bounds::SMALL, GRANT_TTL, |_, _| 0) }
    }

    pub async fn check(&self, user: UserId, room: RoomId, action: Action) -> Result<(), RequestError> {
        self.host.permit(user, room, action).await?;
        // Documents are not encrypted, so an encrypted room only keeps its earlier ones, to be read or deleted.
        if matches!(action, Action::EditDocument) && self.host.is_encrypted(room).await? {
            return Err(RequestError::new(ErrorCode::Forbidden, "documents are read-only in end-to-end encrypted rooms"));
        }
        Ok(())
    }

    /// Fails if the user may not read. Otherwise returns why the user may not edit, if so.
    pub(crate) async fn edit_denial(&self, user: UserId, room: RoomId) -> Result<Option<RequestError>, RequestError> {
        let now = Instant::now();
        let head = self.host.cached_room(room).await?.ok_or(ErrorCode::NotFound)?.head;
        if self.grants.get(&(room, user)) == Some(head) {
            return Ok(None);
        }
        match self.check(user, room, Action::EditDocument).await {
            Ok(()) => {
                self.grants.insert((room, user), head, now);
                Ok(None)
            }
            Err(denial) if matches!(denial.code, ErrorCode::Forbidden | ErrorCode::Archived) => {
                self.check(user, room, Action::Read).await.map(|()| Some(denial))
            }
            Err(error) => Err(error),
        }
    }
}
