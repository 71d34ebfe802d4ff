//! Subscribes connections to rooms and sends them ephemeral events. `memberships.rs` decides to which rooms.

use std::sync::Arc;

use cluster::NodeId;
use futures_util::FutureExt;
use schema::error::ErrorEvent;
use schema::peer::SessionRoom;
use schema::{CloseCode, ConnectionId, ErrorCode, LoginId, RoomId, ServerEvent, UserId};

use crate::delivery::presence::{OnlineDeltas, Presence};
use crate::delivery::relay::Relay;
use crate::delivery::subscribers::{DeferredRoom, ReplayBudget, Subscribers};
use crate::env::NodeEnv;
use crate::history::{Reader, View};
use crate::limits::RETRY_MS;
use crate::routing::{FORWARD_TIMEOUT_MS, PendingSessionRequests};
use crate::telemetry::metrics::metrics;

/// Manages the subscriptions and ephemeral events of this node's connections. Durable events go through `Subscribers::broadcast` instead.
pub struct Delivery {
    pub env: Arc<NodeEnv>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub presence: Arc<Presence>,
    pub relay: Arc<Relay>,
    pub topics: super::topics::Topics,
    pub rpc_handlers: super::rpc::RpcHandlers,
}

impl Delivery {
    /// Closes the local connections of a revoked login.
    pub fn close_login(&self, user: UserId, login: LoginId) {
        for attachment in self.presence.attachments(user).into_iter().filter(|attachment| attachment.login == login) {
            if self.env.peers.remote_connection(attachment.connection).is_none() {
                self.subscribers.close(attachment.connection, CloseCode::Revoked);
            }
        }
    }
    /// Applies changes in the online counts of rooms, caused by users whose sessions this node owns.
    pub(crate) fn update_online_counts(&self, counts: OnlineDeltas) {
        counts.into_iter().for_each(|(room, is_online)| self.relay.update_online(room, is_online));
    }
    /// Schedules a broadcast of the room's online count for a new subscriber. Only the room's owner broadcasts it.
    pub(crate) fn schedule_online_count(&self, room: RoomId) {
        if self.reader.owner(room).is_none() {
            self.relay.schedule_count(room);
        }
    }
    /// Subscribes the connection to the events after the returned view. `None` if the room does not exist or the user has left it.
    pub async fn join(&self, user: UserId, session_room: &SessionRoom, connection: ConnectionId) -> Result<Option<View>, store::Error> {
        self.join_with(&self.reader, user, session_room, connection).await
    }
    /// Like `join`, through a reader that may have prefetched the room's tail.
    pub(crate) async fn join_with(
        &self,
        reader: &Reader,
        user: UserId,
        session_room: &SessionRoom,
        connection: ConnectionId,
    ) -> Result<Option<View>, store::Error> {
        let view = self.subscribers.join(reader, (user, session_room.since), session_room.room, connection).await?;
        if view.as_ref().is_some_and(|view| view.online == 0) {
            self.schedule_online_count(session_room.room);
        }
        Ok(view)
    }
    /// Subscribes the connection to a room that was unavailable at its initial sync. Returns false if the user is not a member.
    pub(crate) async fn join_deferred(
        &self,
        reader: &Reader,
        user: UserId,
        deferred: &DeferredRoom,
        budget: &ReplayBudget,
        connection: ConnectionId,
    ) -> Result<bool, store::Error> {
        let Some(view) = self.subscribers.join_deferred(reader, user, deferred, budget, connection).await? else { return Ok(false) };
        if view.online == 0 {
            self.schedule_online_count(deferred.session_room.room);
        }
        self.correct_room_state(user, &deferred.session_room, connection, &view).await;
        Ok(true)
    }
    /// Sends the room's state again if `entry`, which the connection has received, has other mentions or another marker as of `view`.
    pub(super) async fn correct_room_state(&self, user: UserId, entry: &SessionRoom, connection: ConnectionId, view: &View) {
        let current = self.reader.with_mentions(user, entry.clone(), view).await;
        if current.mentions != entry.mentions || current.marker != entry.marker {
            self.subscribers.record_skipped(user, connection, entry.marker, &current);
            self.send_room_state(user, &current, connection, view.removed).await;
        }
    }
    /// Sends the room's whole state, unless its last removal is no longer `removed`.
    pub(crate) async fn send_room_state(&self, user: UserId, entry: &SessionRoom, connection: ConnectionId, removed: Option<u64>) {
        let current = self.with_mentions(user, entry.clone()).await;
        self.subscribers.record_skipped(user, connection, entry.marker, &current);
        self.subscribers.send_room_state(user, &current, connection, removed);
    }
    /// Returns `session_room` with its mentions as of the broadcast head. Repeats the lookup if the room advances meanwhile.
    async fn with_mentions(&self, user: UserId, mut session_room: SessionRoom) -> SessionRoom {
        const ATTEMPTS: usize = 3;
        let mut head = 0;
        for _ in 0..ATTEMPTS {
            let Some(view) = self.subscribers.view(session_room.room).filter(|view| view.head != head) else { break };
            head = view.head;
            session_room = self.reader.with_mentions(user, session_room, &view).await;
        }
        session_room
    }

    /// Forwards a local connection's message to the session owner. The request with this ID gets a response even if the
    /// message is lost. `send` returns false if it could not send the message.
    pub(crate) fn forward_to_session_owner(&self, owner: NodeId, (connection, id): (ConnectionId, u32), send: impl FnOnce() -> bool) {
        self.env.peers.session_requests.lock().add(connection, id, owner, self.env.router.elapsed_ms() + FORWARD_TIMEOUT_MS);
        if !send() {
            self.fail_forwarded(|pending, _| pending.complete(connection, id).then_some((connection, id)).into_iter().collect());
        }
    }
    /// Responds `unavailable` to the selected forwarded requests, whose outcome is unknown.
    pub(crate) fn fail_forwarded(&self, select: impl FnOnce(&mut PendingSessionRequests, u64) -> Vec<(ConnectionId, u32)>) {
        let lost = select(&mut self.env.peers.session_requests.lock(), self.env.router.elapsed_ms());
        metrics().forwards_lost.increment(lost.len() as u64);
        lost.into_iter().for_each(|(connection, id)| self.subscribers.send(connection, unavailable(id)));
    }
}

/// Runs `work` on the caller's stack, and gives it a task only if it has to wait. Most signals are decided from memory.
pub(super) fn run_or_spawn(work: impl Future<Output = ()> + Send + 'static) {
    let mut work = Box::pin(work);
    if work.as_mut().now_or_never().is_none() {
        tokio::spawn(work);
    }
}

pub fn unavailable(id: u32) -> ServerEvent {
    ServerEvent::Error(ErrorEvent { retry_after_ms: Some(RETRY_MS), ..ErrorEvent::new(id, ErrorCode::Unavailable) })
}
