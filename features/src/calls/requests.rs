//! The requests that a room's call serves, over REST and over the socket.

use std::sync::Arc;

use schema::authz::Action;
use schema::error::RequestError;
use schema::id::PeerId;
use schema::rest::{CallHeartbeat, CallKind, CallSignal, JoinCall, LeaveCall};
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::room::RoomCall;
use super::{Calls, roster};
use crate::{Caller, RoomService};

const SIGNAL_BYTES_MAX: usize = 48 * 1024;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    Get,
    Options,
    Join(JoinCall),
    Leave(LeaveCall),
    Decline,
    End,
    Heartbeat(CallHeartbeat),
    Signal(CallSignal),
    Whip,
    /// Returns the id of the unfinished call. Only the system user may send it.
    Watchdog,
}

impl RoomService for Calls {
    const NAME: &'static str = "calls";
    type Request = Request;
    type Response = Value;

    async fn handle(self: Arc<Self>, caller: Caller, request: Request) -> Result<Value, RequestError> {
        let Caller { user, room, .. } = caller;
        if !matches!(request, Request::Watchdog) {
            self.host.authorize(user, room, Action::Read).await?;
        } else if user != UserId::SYSTEM {
            return Err(ErrorCode::Forbidden.into());
        }
        let mut current = self.lock(room).await?;
        let response = Box::pin(self.respond(&mut current, user, room, request)).await;
        self.supervise(room, &mut current);
        response
    }
}

impl Calls {
    async fn respond(&self, current: &mut RoomCall, user: UserId, room: RoomId, request: Request) -> Result<Value, RequestError> {
        match request {
            Request::Get => Ok(json!(current.state())),
            Request::Options => self.options(user, room).await.map(|options| json!(options)),
            Request::Join(join) => self.join(current, user, room, join).await.map(|ticket| json!(ticket)),
            Request::Whip => self.whip(current, user, room).await.map(|access| json!(access)),
            Request::Leave(leave) => self.leave(current, user, room, leave.peer).await.map(|()| Value::Null),
            Request::Decline => self.decline(current, user).await.map(|()| Value::Null),
            Request::End => self.end(current, user, room).await.map(|()| Value::Null),
            Request::Signal(signal) => self.relay(current, user, &signal).map(|()| Value::Null),
            Request::Watchdog => Ok(json!(current.unfinished().map(|call| call.id))),
            Request::Heartbeat(heartbeat) => {
                if current.user_of(heartbeat.peer) == Some(user) {
                    for peer in heartbeat.connected.into_iter().take(roster::MESH_MAX).chain([heartbeat.peer]) {
                        current.touch(peer);
                    }
                }
                Ok(json!(current.state()))
            }
        }
    }

    async fn leave(&self, current: &mut RoomCall, user: UserId, room: RoomId, peer: PeerId) -> Result<(), RequestError> {
        let Some(mut call) = current.call().filter(|call| roster::user_of(call, peer) == Some(user)).cloned() else { return Ok(()) };
        let ends_for_both = call.kind == CallKind::Call && self.view(room).await?.kind == RoomKind::Direct;
        call.participants.retain(|participant| participant.peer != peer && !ends_for_both);
        current.touch(peer);
        self.commit(current, call).await
    }

    async fn decline(&self, current: &mut RoomCall, user: UserId) -> Result<(), RequestError> {
        let Some(mut call) = current.call().cloned() else { return Ok(()) };
        roster::decline(&mut call, user);
        self.commit(current, call).await
    }

    async fn end(&self, current: &mut RoomCall, user: UserId, room: RoomId) -> Result<(), RequestError> {
        let Some(mut call) = current.call().cloned() else { return Ok(()) };
        if call.started_by != user {
            self.host.permit(user, room, Action::EndCall).await?;
        }
        for participant in std::mem::take(&mut call.participants) {
            current.touch(participant.peer);
        }
        self.commit(current, call).await
    }

    fn relay(&self, current: &RoomCall, user: UserId, signal: &CallSignal) -> Result<(), RequestError> {
        if signal.data.len() > SIGNAL_BYTES_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, format!("field `data` exceeds {SIGNAL_BYTES_MAX} bytes")));
        }
        let recipient = current.user_of(signal.to).filter(|_| current.user_of(signal.from) == Some(user));
        let recipient =
            recipient.ok_or_else(|| RequestError::new(ErrorCode::NotFound, "`from` must be your peer, and `to` must be in the call"))?;
        self.host.signal_user(recipient, "call.signal", json!(signal).to_string());
        Ok(())
    }
}
