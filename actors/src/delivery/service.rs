//! Subscribes connections to rooms and sends them ephemeral events.

use std::sync::Arc;

use cluster::{NodeId, Ring};
use schema::peer::{OwnRoom, Word};
use schema::server::{Refusal, RoomState};
use schema::{CloseCode, ConnectionId, ErrorCode, LoginId, RoomId, ServerEvent, UserId};

use crate::delivery::presence::{Counts, Presence};
use crate::delivery::relay::Relay;
use crate::delivery::subscribers::Subscribers;
use crate::history::{Reader, View};
use crate::limits::RETRY_MS;
use crate::routing::{GIVE_UP_MS, Peers, Remarks, Router};
use crate::telemetry::metrics::metrics;

/// Sends events to this node's connections.
pub struct Delivery {
    pub ring: Arc<Ring>,
    pub peers: Arc<Peers>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub presence: Arc<Presence>,
    pub relay: Arc<Relay>,
    pub router: Arc<Router>,
    pub topics: super::topics::Topics,
    pub rpc_handlers: super::rpc::RpcHandlers,
}

impl Delivery {
    /// Closes the sockets that a revoked login has here.
    pub fn close_login(&self, user: UserId, login: LoginId) {
        for attachment in self.presence.attachments(user).into_iter().filter(|attachment| attachment.login == login) {
            if self.peers.abroad(attachment.connection).is_none() {
                self.subscribers.close(attachment.connection, CloseCode::Revoked);
            }
        }
    }
    /// Members of rooms came, or went, whose home is here.
    pub fn count(&self, counts: Counts) {
        counts.into_iter().for_each(|(room, came)| self.relay.online(room, came));
    }
    /// Somebody has the room who was not told how many are here. Its owner says it.
    pub fn count_soon(&self, room: RoomId) {
        if self.reader.owner(room).is_none() {
            self.relay.count_soon(room);
        }
    }
    /// How far a member of a room has read, for the others.
    pub fn receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        match self.reader.owner(room) {
            None => {
                self.subscribers.tracer.read(room, user, seq);
                self.relay.receipt(room, user, seq, delivered);
            }
            Some(owner) if self.peers.say(owner, &Word::Receipt { room, user, seq, delivered }) => {}
            // Until somebody is heard who has the room.
            Some(_) => self.relay.receipt(room, user, seq, delivered),
        }
    }
    /// From the answered view on the connection gets the room's events. `None`: there is no such room, or the user is not
    /// in it any more.
    pub async fn join(&self, user: UserId, own: &OwnRoom, connection: ConnectionId) -> Result<Option<View>, store::Error> {
        let view = self.subscribers.join(&self.reader, (user, own.since), own.room, connection).await?;
        if view.as_ref().is_some_and(|view| view.online == 0) {
            self.count_soon(own.room);
        }
        Ok(view)
    }
    /// Returns `own` with the mentions as of what subscribers have received. Looks again if the room advances meanwhile.
    pub async fn with_mentions(&self, user: UserId, mut own: OwnRoom) -> OwnRoom {
        const ATTEMPTS: usize = 3;
        let mut head = 0;
        for _ in 0..ATTEMPTS {
            let Some(view) = self.subscribers.view(own.room).filter(|view| view.head != head) else { break };
            head = view.head;
            own = self.reader.with_mentions(user, own, &view).await;
        }
        own
    }
    /// These connections of theirs get one room more, and hear of it.
    pub async fn bring(&self, user: UserId, own: &OwnRoom, connections: Vec<ConnectionId>) {
        for connection in connections {
            match self.join(user, own, connection).await {
                Ok(Some(view)) => {
                    // Sent before any lookup, because clients drop events of rooms they do not know yet.
                    self.subscribers.send(connection, ServerEvent::Room(room_state(user, own, &view)));
                    if self.reader.with_mentions(user, own.clone(), &view).await.mentions != own.mentions {
                        self.subscribers.tell_state(user, &self.with_mentions(user, own.clone()).await, connection, view.removed);
                    }
                }
                Ok(None) => {}
                // It comes with the next greeting.
                Err(error) => {
                    tracing::warn!(%error, room = %own.room, "failed to subscribe a connection to a room; closing the connection");
                    self.subscribers.close(connection, CloseCode::Busy);
                }
            }
        }
    }

    pub(crate) fn typing(self: &Arc<Self>, room: RoomId, user: UserId, on: bool) {
        self.if_member(room, user, move |ctx| ctx.relay.typing(room, user, on, ctx.router.elapsed_ms()));
    }
    pub(crate) fn signal(self: &Arc<Self>, signal: schema::server::Signal, from: ConnectionId) {
        let (room, user) = (signal.room, signal.user);
        self.if_member(room, user, move |ctx| ctx.subscribers.tell(room, ServerEvent::Signal(signal), Some(from)));
    }
    /// Where nobody has the room, nobody is to be told.
    fn if_member(self: &Arc<Self>, room: RoomId, user: UserId, then: impl FnOnce(&Arc<Self>) + Send + 'static) {
        let Some(view) = self.subscribers.view(room) else { return };
        let ctx = self.clone();
        tokio::spawn(async move {
            if ctx.reader.may_signal(user, room, &view).await {
                then(&ctx);
            }
        });
    }

    /// Says to a home what a connection here says to its session. `asked`: by whom, as which request; it is answered, whatever comes.
    pub(crate) fn remark(&self, home: NodeId, asked: Option<(ConnectionId, u32)>, word: &Word) {
        if let Some((connection, id)) = asked {
            self.peers.remarks.lock().said(connection, id, home, self.router.elapsed_ms() + GIVE_UP_MS);
        }
        if !self.peers.say(home, word)
            && let Some((connection, id)) = asked
        {
            self.give_up(|remarks, _| remarks.answered(connection, id).then_some((connection, id)).into_iter().collect());
        }
    }
    /// These are told that nobody knows what became of what they said.
    pub(crate) fn give_up(&self, which: impl FnOnce(&mut Remarks, u64) -> Vec<(ConnectionId, u32)>) {
        let lost = which(&mut self.peers.remarks.lock(), self.router.elapsed_ms());
        metrics().forwards_lost.increment(lost.len() as u64);
        lost.into_iter().for_each(|(connection, id)| self.subscribers.send(connection, unavailable(id)));
    }
}

pub fn unavailable(id: u32) -> ServerEvent {
    ServerEvent::Error(Refusal { retry_after_ms: Some(RETRY_MS), ..Refusal::new(id, ErrorCode::Unavailable) })
}

/// A room as one member is told of it.
pub fn room_state(user: UserId, own: &OwnRoom, view: &View) -> RoomState {
    RoomState {
        room: own.room,
        kind: view.kind,
        settings: (*view.settings).clone(),
        role: own.role,
        head: view.head,
        ordinal: view.ordinal,
        at: view.at,
        read_seq: own.mark.seq.min(view.head),
        read_ordinal: own.mark.ordinal.min(view.ordinal),
        unread_from: own.unread_from,
        mentions: own.mentions.clone(),
        draft: own.draft.clone(),
        peer: view.peer(user),
        members: view.members,
        online: view.online,
        encrypted_since: view.encrypted_since,
    }
}
