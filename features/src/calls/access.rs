//! Who may watch, speak and present.

use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::CallKind;
use schema::{ErrorCode, RoomId, UserId};

use super::Calls;
use super::livekit::Seat;
use crate::platform::host::View;

impl Calls {
    pub(super) async fn view(&self, room: RoomId) -> Result<View, RequestError> {
        Ok(self.host.room(room).await?.ok_or(ErrorCode::NotFound)?)
    }

    /// Applies at joining and throughout the call.
    pub(super) async fn check_access(&self, user: UserId, room: RoomId, kind: CallKind, seat: Seat) -> Result<(), RequestError> {
        if self.host.is_disabled(user).await? {
            return Err(forbidden("this account is disabled"));
        }
        if room == RoomId::direct(user, UserId::ASSISTANT) {
            return Err(forbidden("the assistant cannot be called"));
        }
        if seat == Seat::Viewer {
            return Ok(self.host.authorize(user, room, Action::Read).await?);
        }
        self.host.permit(user, room, if kind == CallKind::Stream { Action::PresentStream } else { Action::JoinCall }).await
    }
}

/// Separates a refusal from a failure to decide.
pub fn is_allowed(check: Result<(), RequestError>) -> Result<bool, RequestError> {
    match check {
        Err(error) if error.code.is_temporary() => Err(error),
        decided => Ok(decided.is_ok()),
    }
}

pub fn forbidden(detail: &str) -> RequestError {
    RequestError::new(ErrorCode::Forbidden, detail)
}
