//! Applies sanctions and blocks to actions that are not room events, and so never reach the room's policy.

use schema::authz::Action;
use schema::rest::{Sanction, SanctionKind};
use schema::{ErrorCode, RoomId, UserId};

use super::Moderation;
use crate::Error;

pub(super) const BLOCKING: &str = "you have blocked this user";
pub(super) const BLOCKED: &str = "this user does not accept your messages";
pub(super) const ANNOUNCEMENT_ONLY: &str = "only moderators can post in this channel";

pub(super) fn describe(sanction: &Sanction) -> String {
    let state = if sanction.kind == SanctionKind::Ban { "you are banned" } else { "you are timed out" };
    if sanction.reason.is_empty() { state.to_owned() } else { format!("{state}: {}", sanction.reason) }
}

impl Moderation {
    /// Authorises the action, and refuses it under a sanction or in a blocked direct room. `Post` also respects announcement-only mode.
    pub async fn authorize(&self, user: UserId, room: RoomId, action: Action) -> Result<(), Error> {
        let is_post = matches!(action, Action::Post);
        self.host.authorize(user, room, action).await?;
        let status = self.settings.posting_status(room, user).await?;
        if let Some(sanction) = &status.sanction {
            return Err(Error::new(ErrorCode::Forbidden, describe(sanction)));
        }
        if is_post && status.limits.announcement_only && !status.exempt {
            return Err(Error::new(ErrorCode::Forbidden, ANNOUNCEMENT_ONLY));
        }
        let Some(peer) = self.host.room(room).await?.and_then(|view| view.peer(user)) else { return Ok(()) };
        if self.blocks.has_blocked(user, peer).await? {
            return Err(Error::new(ErrorCode::Forbidden, BLOCKING));
        }
        if self.blocks.has_blocked(peer, user).await? {
            return Err(Error::new(ErrorCode::Forbidden, BLOCKED));
        }
        Ok(())
    }
}
