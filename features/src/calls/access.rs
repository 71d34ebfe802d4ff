//! Who may watch, speak and present.

use schema::authz::Action;
use schema::record::Disabled;
use schema::rest::{CallKind, SanctionKind};
use schema::{ErrorCode, RoomId, UserId};

use super::Calls;
use super::livekit::Seat;
use crate::Error;
use crate::host::View;

impl Calls {
    pub(super) async fn view(&self, room: RoomId) -> Result<View, Error> {
        Ok(self.host.room(room).await?.ok_or(ErrorCode::NotFound)?)
    }

    /// Applies at joining and throughout the call.
    pub(super) async fn check_access(&self, user: UserId, room: RoomId, kind: CallKind, seat: Seat) -> Result<(), Error> {
        self.host.authorize(user, room, Action::Post).await?;
        // Presenting addresses the whole room, as `@channel` does.
        if kind == CallKind::Stream && seat != Seat::Viewer {
            self.host.authorize(user, room, Action::MentionAll).await?;
        }
        if self.host.records().get(Disabled::key_of(user)).await?.is_some() {
            return Err(forbidden("this account is disabled"));
        }
        let status = self.moderation.settings.posting_status(room, user).await?;
        match status.sanction {
            Some(sanction) if sanction.kind == SanctionKind::Ban => Err(forbidden("you are banned")),
            _ if seat == Seat::Viewer => Ok(()),
            Some(_) => Err(forbidden("you are timed out")),
            None if status.limits.announcement_only && !status.exempt => Err(forbidden("only moderators can post in this channel")),
            None => self.check_blocks(user, room).await,
        }
    }

    /// A block closes a direct room in both directions.
    async fn check_blocks(&self, user: UserId, room: RoomId) -> Result<(), Error> {
        let Some((first, second)) = self.view(room).await?.pair else { return Ok(()) };
        let other = if first == user { second } else { first };
        if self.moderation.blocks.has_blocked(user, other).await? {
            return Err(forbidden("you have blocked this user"));
        }
        if self.moderation.blocks.has_blocked(other, user).await? {
            return Err(forbidden("this user does not accept your calls"));
        }
        Ok(())
    }
}

/// Separates a refusal from a failure to decide.
pub fn is_allowed(check: Result<(), Error>) -> Result<bool, Error> {
    match check {
        Err(error) if error.code.is_temporary() => Err(error),
        decided => Ok(decided.is_ok()),
    }
}

pub fn forbidden(detail: &str) -> Error {
    Error::new(ErrorCode::Forbidden, detail)
}
