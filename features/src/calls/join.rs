//! Starts and joins calls, and issues the credentials for their media.

use schema::error::{Reason, RequestError};
use schema::id::{CallId, PeerId};
use schema::rest::{Call, CallKind, CallOptions, CallTicket, CallTransport, JoinCall, MediaAccess};
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use uuid::Uuid;

use super::access::{forbidden, is_allowed};
use super::livekit::{Identity, LiveKit, Seat};
use super::room::RoomCall;
use super::{Calls, roster};
use crate::now_ms;
use crate::platform::host::View;

/// A larger group does not ring. Like a channel, it only shows that a call is running.
const RINGING_MAX: usize = 50;
const STARTS_PER_MINUTE: u32 = 20;
const HEARTBEATS_PER_TIMEOUT: u64 = 5;

impl Calls {
    pub(super) async fn options(&self, user: UserId, room: RoomId) -> Result<CallOptions, RequestError> {
        let can_present =
            self.config.livekit.is_some() && is_allowed(self.check_access(user, room, CallKind::Stream, Seat::Speaker).await)?;
        Ok(CallOptions { transport: self.preferred_transport(&self.view(room).await?), can_present })
    }

    pub(super) async fn join(
        &self,
        current: &mut RoomCall,
        user: UserId,
        room: RoomId,
        request: JoinCall,
    ) -> Result<CallTicket, RequestError> {
        self.record(current).await?;
        let running = current.call().cloned();
        if request.call.is_some() && request.call != running.as_ref().map(|call| call.id) {
            return Err(Reason::CallEnded.into());
        }
        let identity = Identity { user, peer: request.peer, seat: if request.watch == Some(true) { Seat::Viewer } else { Seat::Speaker } };
        if identity.seat == Seat::Viewer {
            let access = self.stream_access(current, room, identity).await?;
            return Ok(self.ticket(current, user, Some(access)));
        }
        let kind = running.as_ref().map(|call| call.kind).or(request.kind).unwrap_or_default();
        // A user who meant to talk must not find themselves broadcasting.
        if request.call.is_none() && kind != request.kind.unwrap_or_default() {
            return Err(forbidden("the room already has a call or stream; join that, or wait until it ends"));
        }
        self.check_access(user, room, kind, Seat::Speaker).await?;
        let call = match running {
            Some(call) => call,
            None => self.new_call(user, room, kind).await?,
        };
        let mut call = roster::join(call, user, request.peer, self.config.livekit.is_some(), now_ms())?;
        let mut access = None;
        if call.transport == CallTransport::Livekit {
            match self.media_access(call.id, identity).await {
                // While LiveKit is down, a new call still works for four participants.
                Err(_) if current.call().is_none() && kind == CallKind::Call => call.transport = CallTransport::Mesh,
                result => access = Some(result?),
            }
        }
        self.commit(current, call).await?;
        current.touch(request.peer);
        Ok(self.ticket(current, user, access))
    }

    pub(super) async fn whip(&self, current: &RoomCall, user: UserId, room: RoomId) -> Result<MediaAccess, RequestError> {
        self.stream_access(current, room, Identity { user, peer: PeerId(Uuid::new_v4()), seat: Seat::Encoder }).await
    }

    async fn stream_access(&self, current: &RoomCall, room: RoomId, identity: Identity) -> Result<MediaAccess, RequestError> {
        let stream = current.call().filter(|call| call.kind == CallKind::Stream);
        let stream = stream.ok_or_else(|| RequestError::new(ErrorCode::NotFound, "the room has no running stream"))?;
        self.check_access(identity.user, room, CallKind::Stream, identity.seat).await?;
        self.media_access(stream.id, identity).await
    }

    /// Creates the LiveKit room each time, because LiveKit forgets its rooms when it restarts.
    async fn media_access(&self, call: CallId, identity: Identity) -> Result<MediaAccess, RequestError> {
        let livekit = self.livekit()?;
        livekit.create_room(call).await?;
        livekit.access(call, identity)
    }

    fn livekit(&self) -> Result<&LiveKit, RequestError> {
        self.config.livekit.as_ref().ok_or_else(|| forbidden("streams and large calls need LiveKit; an administrator must configure it"))
    }

    fn preferred_transport(&self, view: &View) -> CallTransport {
        if self.config.livekit.is_some() && view.members as usize > roster::MESH_MAX { CallTransport::Livekit } else { CallTransport::Mesh }
    }

    async fn new_call(&self, user: UserId, room: RoomId, kind: CallKind) -> Result<Call, RequestError> {
        let id = CallId(Uuid::new_v4());
        let now = now_ms();
        self.count_start(user, now)?;
        let view = self.view(room).await?;
        let (transport, ringing) = match kind {
            CallKind::Call => (self.preferred_transport(&view), self.callees(user, room, &view).await?),
            CallKind::Stream => (CallTransport::Livekit, Vec::new()),
        };
        self.schedule_watchdog(room, id).await?;
        let answered_at = ringing.is_empty().then_some(now);
        let participants = Vec::new();
        let declined = Vec::new();
        Ok(Call { id, kind, transport, started_by: user, started_at: now, answered_at, participants, ringing, declined, viewers: 0 })
    }

    fn count_start(&self, user: UserId, now: u64) -> Result<(), RequestError> {
        let key = (user, now / 60_000);
        let started = self.starts.get(&key).unwrap_or(0);
        if started >= STARTS_PER_MINUTE {
            return Err(RequestError::new(ErrorCode::RateLimited, "you have started too many calls; wait a minute"));
        }
        self.starts.insert(key, started + 1);
        Ok(())
    }

    async fn callees(&self, caller: UserId, room: RoomId, view: &View) -> Result<Vec<UserId>, RequestError> {
        let mut callees = Vec::new();
        if view.kind != RoomKind::Channel && view.members as usize <= RINGING_MAX {
            for (user, _) in self.host.room_for(caller, room).await?.members().await? {
                if user != caller && !self.moderation.blocks.silences(user, caller, room).await? {
                    callees.push(user);
                }
            }
        }
        Ok(callees)
    }

    fn ticket(&self, current: &RoomCall, user: UserId, livekit: Option<MediaAccess>) -> CallTicket {
        CallTicket {
            state: current.state(),
            ice_servers: [self.config.ice.servers(user, now_ms()), self.relays.fixed.clone()].concat(),
            livekit_ice_servers: self.relays.from_livekit,
            relay_only: self.config.ice.relay_only,
            heartbeat_ms: self.config.participant_timeout.as_secs() * 1000 / HEARTBEATS_PER_TIMEOUT,
            livekit,
        }
    }
}
