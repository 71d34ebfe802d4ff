//! Client events that are not room requests: receipts, drafts, presence, typing and signals. `markers.rs` has read markers.

use schema::client::{self, Signal};
use schema::draft::{Precondition, ReplaceDraft};
use schema::error::{ErrorEvent, RequestError};
use schema::peer::{PeerMessage, Topic, TopicChange};
use schema::server::Done;
use schema::wire::Format;
use schema::{ClientEvent, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId, limits};

use super::Node;
use crate::delivery::subscribers::Subscribers;
use crate::limits::shed::Class;
use crate::limits::{RETRY_NODE_MS, overloaded_error};
use crate::telemetry::metrics::metrics;

/// A connection's request that the user's session responds to.
pub(super) struct SessionRequest {
    pub user: UserId,
    pub connection: ConnectionId,
    pub id: u32,
    pub event: ClientEvent,
    /// The session refuses it. Only the session knows whether the error may reveal that the room exists.
    pub is_beyond_head: bool,
    pub precondition: Option<Precondition>,
    /// It may wait for the next batch of messages to the session's owner.
    pub may_be_batched: bool,
}

impl SessionRequest {
    pub fn new(user: UserId, connection: ConnectionId, id: u32, event: ClientEvent) -> Self {
        Self { user, connection, id, event, is_beyond_head: false, precondition: None, may_be_batched: false }
    }
}

impl Node {
    /// Waits for the failover of a room whose owner is unreachable. Fails with `unavailable`, and then at once, if none comes.
    pub async fn wait_for_owner(&self, room: RoomId) -> Result<(), ErrorCode> {
        let slot = self.services.reader.slot(room);
        self.services.env.router.wait_for_owner(slot).await.then_some(()).ok_or(ErrorCode::Unavailable)
    }

    /// Keeps the online counts of newly shown rooms coming, for a `show` that is not passed to `handle_client_event`.
    pub fn unmute_counts(&self, rooms: &[RoomId]) {
        rooms.iter().for_each(|room| self.services.subscribers.unmute_counts(*room));
    }

    /// Handles a client event other than a room request or a page request. An event with an ID gets its response through its I/O worker.
    pub fn handle_client_event(&self, user: UserId, connection: ConnectionId, event: ClientEvent) {
        let delivery = &self.services.delivery;
        match event {
            ClientEvent::Read(read) => self.handle_read(user, connection, read),
            ClientEvent::Unread(unread) => self.handle_unread(user, connection, unread),
            ClientEvent::Delivered(e) => delivery.handle_delivered(e.room, user, e.seq),
            ClientEvent::Draft(draft) => self.handle_draft(user, connection, draft, None),
            ClientEvent::Presence(e) => match self.admit_ephemeral() {
                Ok(()) => self.submit_to_session(SessionRequest::new(user, connection, e.id, ClientEvent::Presence(e))),
                Err(error) => self.refuse(connection, e.id, error),
            },
            ClientEvent::Watch(e) => match self.admit_ephemeral() {
                Ok(()) => self.watch(user, connection, e.id, e.users),
                Err(error) => self.refuse(connection, e.id, error),
            },
            ClientEvent::Typing(_) if self.admit_ephemeral().is_err() => {}
            ClientEvent::Typing(e) => self.typing(user, e.room, e.on),
            ClientEvent::Signal(e) => self.signal(user, connection, e),
            // The I/O worker has applied it, and lists only the newly shown rooms that the user is a member of.
            ClientEvent::Show(e) => e.rooms.into_iter().for_each(|room| delivery.send_counts(user, connection, room)),
            _ => {}
        }
    }

    /// Handles a request to the `rpc` service `draft`: a `draft` event with a precondition.
    pub fn replace_draft(&self, user: UserId, connection: ConnectionId, request: client::Rpc) {
        let client::Rpc { id, room, data, .. } = request;
        match Format::Json.decode(data.as_bytes()) {
            Ok(ReplaceDraft { text, replaces }) => {
                self.handle_draft(user, connection, client::Draft { id, room, text }, Some(replaces));
            }
            Err(error) => {
                let refusal = ErrorEvent { message: error.0, ..ErrorEvent::new(id, ErrorCode::BadRequest) };
                self.services.subscribers.send(connection, ServerEvent::Error(refusal));
            }
        }
    }

    fn handle_draft(&self, user: UserId, connection: ConnectionId, mut draft: client::Draft, precondition: Option<Precondition>) {
        let client::Draft { id, room, .. } = draft;
        // A client that does not know of encryption sends its drafts. An error would make it send them again.
        if self.services.subscribers.view(room).is_some_and(|view| view.encrypted_since.is_some()) {
            draft.text = String::new();
        }
        // The session refuses a draft for any other room, and recording it would only take memory.
        if self.services.presence.lists_room(user, room) {
            self.services.subscribers.record_own_draft(connection, room, &draft.text);
        }
        self.submit_to_session(SessionRequest { precondition, ..SessionRequest::new(user, connection, id, ClientEvent::Draft(draft)) });
    }

    /// Passes a request to the user's session, on this node or on its owner.
    pub(super) fn submit_to_session(&self, request: SessionRequest) {
        let SessionRequest { user, connection, id, event, is_beyond_head, precondition, may_be_batched } = request;
        let Some(owner) = self.services.env.router.session_owner(user) else {
            return self.services.sessions.handle_client_event(user, connection, event, is_beyond_head, precondition);
        };
        let peers = &self.services.env.peers;
        // A connection has few requests in flight, so a series of them must not wait for a batch at every step.
        let can_wait = may_be_batched && !peers.session_requests.lock().has_any(connection);
        self.services.delivery.forward_to_session_owner(owner, (connection, id), || {
            if let Some(precondition) = precondition {
                let message = precondition.encode_for_peer(user, connection, &event);
                return peers.send_change(owner, TopicChange::Request(Topic::Session(user)), message);
            }
            let message = PeerMessage::ClientEvent { user, connection, event, is_beyond_head };
            if can_wait { peers.send_soon(owner, &message) } else { peers.send(owner, &message) }
        });
    }

    /// Presence, typing and signals give way first, to overload and to memory pressure.
    pub(super) fn admit_ephemeral(&self) -> Result<(), RequestError> {
        if self.is_overloaded() {
            metrics().shed(Class::Presence as usize).increment(1);
            return Err(overloaded_error());
        }
        self.services.shed.check(Class::Presence)
    }

    fn refuse(&self, connection: ConnectionId, id: u32, reason: impl Into<RequestError>) {
        let refused = reason.into();
        let retry_after_ms = refused.code.is_temporary().then_some(RETRY_NODE_MS);
        self.services.subscribers.send(connection, ServerEvent::Error(ErrorEvent { retry_after_ms, ..refused.into_event(id) }));
    }

    fn watch(&self, user: UserId, connection: ConnectionId, id: u32, users: Vec<UserId>) {
        let subscribers = &self.services.subscribers;
        if users.len() > limits::WATCH_MAX {
            return self.refuse(connection, id, ErrorCode::TooLong);
        }
        self.services.sessions.init_ownership();
        // The watch is registered at once, so that a later one replaces it. Only its answer waits for the load.
        let load = self.reader().restrictions.get().and_then(|source| {
            if source.has_open_presence() { source.load_concealed(&[&users[..], &[user]].concat()) } else { source.load_concealed(&users) }
        });
        let may_reconnect = |user| self.services.sessions.may_reconnect(user);
        let (users, changed) = self.services.presence.watch(connection, user, users, load.is_some(), may_reconnect);
        let respond = move |subscribers: &Subscribers, users| {
            subscribers.send(connection, ServerEvent::Ok(Done { id, room: None, seq: None, ordinal: None, at: None }));
            subscribers.send(connection, ServerEvent::Presence(schema::server::Presence { users }));
        };
        match load {
            None => respond(subscribers, users),
            Some(load) => {
                let services = self.services.clone();
                tokio::spawn(async move {
                    // After a failure the users stay concealed until a later load succeeds.
                    let _ = load.await;
                    respond(&services.subscribers, services.presence.reveal(connection, user));
                });
            }
        }
        self.services.delivery.watch(changed.started);
        self.services.delivery.unwatch(changed.ended);
    }

    fn typing(&self, user: UserId, room: RoomId, on: bool) {
        match self.services.reader.owner(room) {
            None => self.services.delivery.typing(room, user, on),
            Some(owner) => _ = self.services.env.peers.send_soon(owner, &PeerMessage::Typing { room, user, on }),
        }
    }

    fn signal(&self, user: UserId, connection: ConnectionId, signal: Signal) {
        if let Err(reason) = self.admit_ephemeral().and_then(|()| self.route_signal(user, connection, signal)) {
            self.services.delivery.refuse_signal(connection, reason);
        }
    }

    fn route_signal(&self, user: UserId, connection: ConnectionId, signal: Signal) -> Result<(), RequestError> {
        let Signal { room, kind, data } = signal;
        if kind.len() + data.len() > limits::SIGNAL_BYTES_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, "fields `kind`, `data`: exceed `signal_bytes_max` together"));
        }
        let Some(owner) = self.services.reader.owner(room) else {
            self.services.delivery.signal(schema::server::Signal { room, user, kind, data }, connection);
            return Ok(());
        };
        let is_sent = self.services.env.peers.send(owner, &PeerMessage::Signal { room, user, kind, data, connection });
        is_sent.then_some(()).ok_or(ErrorCode::Unavailable.into())
    }
}
