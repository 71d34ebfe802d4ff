//! Commands that the system submits because a user asked for them.

use schema::authz::Action;
use schema::client::RoomCommand;
use schema::error::{Reason, RequestError};
use schema::peer::RoomRpc;
use schema::rest::Committed;
use schema::{Cmid, ErrorCode, RoomId, UserId};

use super::Host;

/// The room service that starts a user's interval of slow mode for a `Cmid`, or refuses. Only the room's owner has the timers.
pub(crate) const SLOW_MODE_SERVICE: &str = "slow_mode";

impl Host {
    /// Submits a command as the system, for `user`. Use it wherever a user's request leads to an event of the system.
    ///
    /// The caller decides whether the user's role suffices. The room's type must not deny them `action`. [`Action::Post`] is decided like
    /// the user's own post, and starts their interval of slow mode. An API key passes the system user, who has no limits.
    pub async fn submit_for(
        &self,
        user: UserId,
        action: Action,
        room: RoomId,
        cmid: Cmid,
        command: RoomCommand,
    ) -> Result<Committed, RequestError> {
        if user != UserId::SYSTEM
            && let Err(error) = Box::pin(self.apply_limits(user, action, room, cmid)).await
            // A retry must succeed, although a limit may apply by now.
            && !self.has_committed(UserId::SYSTEM, room, cmid).await?
        {
            return Err(error);
        }
        self.submit(UserId::SYSTEM, room, cmid, command).await
    }

    async fn apply_limits(&self, user: UserId, action: Action, room: RoomId, cmid: Cmid) -> Result<(), RequestError> {
        if action != Action::Post {
            return self.node.reader().decide_by_type(user, room, action).await;
        }
        // Slow mode is the last restriction that is checked, and this node may not have the timers.
        if let Err(error) = self.permit(user, room, action).await
            && error.reason != Some(Reason::SlowMode)
        {
            return Err(error);
        }
        let data = serde_json::to_string(&cmid).map_err(|_| ErrorCode::Internal)?;
        match self.node.rpc(RoomRpc { room, user, from_client: false, service: SLOW_MODE_SERVICE.to_owned(), data }).await {
            // An owner that has no moderation lacks the service.
            Err(error) if error.code != ErrorCode::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}
