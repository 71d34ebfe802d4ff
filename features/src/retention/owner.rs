//! Tells a room's owner about rows that retention has changed without an event.
//!
//! The owner caches what these rows say, and a notice can be lost. A job therefore fails, and is retried, until the owner has confirmed.

use std::sync::Arc;

use schema::error::RequestError;
use schema::{ErrorCode, RoomId, UserId};
use serde::{Deserialize, Serialize};

use super::Retention;
use crate::platform::host::{Caller, RoomService};

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Changed {
    Policy,
    ExpiredRanges,
}

pub(super) struct Owner(pub Retention);

impl RoomService for Owner {
    const NAME: &'static str = "retention.changed";
    type Request = Changed;
    type Response = ();

    async fn handle(self: Arc<Self>, caller: Caller, changed: Changed) -> Result<(), RequestError> {
        if caller.from_client {
            return Err(ErrorCode::Forbidden.into());
        }
        match changed {
            Changed::Policy => self.0.announce_policy(caller.room),
            Changed::ExpiredRanges => self.0.host.node.reader().forget_expired_ranges(caller.room),
        }
        Ok(())
    }
}

impl Retention {
    pub(super) async fn notify_owner(&self, room: RoomId, changed: Changed) -> anyhow::Result<()> {
        let result = self.host.rpc::<Owner>(UserId::SYSTEM, room, &changed).await;
        result.map_err(|error| anyhow::anyhow!("the owner of room {room} has not confirmed a change: {error}"))
    }
}
