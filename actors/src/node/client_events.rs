//! Client events that are not room requests: read markers, receipts, drafts, presence, typing and signals.

use schema::client::{self, Signal};
use schema::draft::{Precondition, ReplaceDraft};
use schema::error::{ErrorEvent, RequestError};
use schema::peer::{PeerMessage, ReadMarker, Topic, TopicChange};
use schema::server::Done;
use schema::wire::Format;
use schema::{ClientEvent, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId, limits};
use store::code_of;

use super::Node;
use crate::delivery::subscribers::Subscribers;
use crate::delivery::unavailable;
use crate::history::{Confirmation, View};
use crate::limits::shed::Class;
use crate::limits::{RETRY_NODE_MS, overloaded_error};
use crate::session::core::beyond_head_error;
use crate::telemetry::metrics::metrics;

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
        self.route_client_event(user, connection, event, None);
    }

    /// Handles a request to the `rpc` service `draft`: a `draft` event with a precondition.
    pub fn replace_draft(&self, user: UserId, connection: ConnectionId, request: client::Rpc) {
        let client::Rpc { id, room, data, .. } = request;
        match Format::Json.decode(data.as_bytes()) {
            Ok(ReplaceDraft { text, replaces }) => {
                self.route_client_event(user, connection, ClientEvent::Draft(client::Draft { id, room, text }), Some(replaces));
            }
            Err(error) => {
                let refusal = ErrorEvent { message: error.0, ..ErrorEvent::new(id, ErrorCode::BadRequest) };
                self.services.subscribers.send(connection, ServerEvent::Error(refusal));
            }
        }
    }

    fn route_client_event(&self, user: UserId, connection: ConnectionId, event: ClientEvent, precondition: Option<Precondition>) {
        // Only a room with subscribers has a view. The session checks membership.
        let view = match event {
            ClientEvent::Read(client::Read { room, .. }) | ClientEvent::Unread(client::Unread { room, .. }) => {
                self.services.subscribers.view(room)
            }
            _ => None,
        };
        let mut is_beyond_head = false;
        let event = match event {
            ClientEvent::Read(e) => match view.as_ref().map_or(Some((e.seq, e.ordinal)), |view| validate_marker(view, e.seq, e.ordinal)) {
                Some((seq, ordinal)) => ClientEvent::Read(client::Read { seq, ordinal, ..e }),
                None => {
                    is_beyond_head = true;
                    ClientEvent::Read(e)
                }
            },
            ClientEvent::Unread(e) => {
                is_beyond_head = e.from.is_some_and(|from| view.as_ref().is_some_and(|view| from == 0 || from > view.head));
                ClientEvent::Unread(e)
            }
            ClientEvent::Delivered(e) => return self.services.delivery.handle_delivered(e.room, user, e.seq),
            // A client that does not know of encryption sends its drafts. An error would make it send them again.
            ClientEvent::Draft(e) if self.services.subscribers.view(e.room).is_some_and(|view| view.encrypted_since.is_some()) => {
                ClientEvent::Draft(client::Draft { text: String::new(), ..e })
            }
            ClientEvent::Presence(e) => match self.admit_ephemeral() {
                Ok(()) => ClientEvent::Presence(e),
                Err(code) => return self.refuse(connection, e.id, code),
            },
            ClientEvent::Watch(e) => match self.admit_ephemeral() {
                Ok(()) => return self.watch(user, connection, e.id, e.users),
                Err(code) => return self.refuse(connection, e.id, code),
            },
            ClientEvent::Typing(_) if self.admit_ephemeral().is_err() => return,
            ClientEvent::Typing(e) => return self.typing(user, e.room, e.on),
            ClientEvent::Signal(e) => return self.signal(user, connection, e),
            // The I/O worker has applied it, and lists only the newly shown rooms that the user is a member of.
            ClientEvent::Show(e) => return e.rooms.into_iter().for_each(|room| self.services.delivery.send_counts(user, connection, room)),
            event => event,
        };
        let peers = &self.services.env.peers;
        if let ClientEvent::Read(client::Read { id, room, seq, .. }) | ClientEvent::Unread(client::Unread { id, room, from: Some(seq) }) =
            event
            && view.as_ref().is_some_and(|view| seq > view.head)
            && peers.is_clustered()
            && self.services.presence.lists_room(user, room)
        {
            return self.refuse_beyond_view(connection, id, room, seq);
        }
        // The session refuses a draft for any other room, and recording it would only take memory.
        if !matches!(&event, ClientEvent::Draft(draft) if !self.services.presence.lists_room(user, draft.room)) {
            self.services.subscribers.record_request(connection, &event);
        }
        // Without local subscribers the marker could not be validated, so it is not retained for resending.
        if let ClientEvent::Read(e) = &event
            && peers.is_clustered()
            && !is_beyond_head
            && self.services.subscribers.audience(e.room) > 0
        {
            peers.record_marker(user, e.room, ReadMarker { seq: e.seq, ordinal: e.ordinal, delivered: e.seq });
        }
        let Some(owner) = self.services.env.router.session_owner(user) else {
            return self.services.sessions.handle_client_event(user, connection, event, is_beyond_head, precondition);
        };
        // A connection has few requests in flight, so a series of markers must not wait for a batch at every step.
        let can_wait = matches!(event, ClientEvent::Read(_)) && !peers.session_requests.lock().has_any(connection);
        let request = session_request_id(&event).map(|id| (connection, id));
        self.services.delivery.forward_to_session_owner(owner, request, || {
            if let Some(precondition) = precondition {
                let message = precondition.encode_for_peer(user, connection, &event);
                return peers.send_change(owner, TopicChange::Request(Topic::Session(user)), message);
            }
            let message = PeerMessage::ClientEvent { user, connection, event, is_beyond_head };
            if can_wait { peers.send_soon(owner, &message) } else { peers.send(owner, &message) }
        });
    }

    /// Presence, typing and signals give way first, to overload and to memory pressure.
    fn admit_ephemeral(&self) -> Result<(), RequestError> {
        if self.is_overloaded() {
            metrics().shed(Class::Presence as usize).increment(1);
            return Err(overloaded_error());
        }
        self.services.shed.check(Class::Presence)
    }

    /// The client may have events from another node that this one lacks, so only the room's owner can make the refusal final.
    fn refuse_beyond_view(&self, connection: ConnectionId, id: u32, room: RoomId, seq: u64) {
        if self.admit_ephemeral().is_err() {
            return self.services.subscribers.send(connection, unavailable(id));
        }
        let services = self.services.clone();
        tokio::spawn(async move {
            let response = match services.reader.head(room, Confirmation::Now).await {
                Ok(head) if head < seq => ServerEvent::Error(beyond_head_error().into_event(id)),
                _ => unavailable(id),
            };
            services.subscribers.send(connection, response);
        });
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

    /// Sets a read marker without a connection, for REST. The marker is stored before this returns, because no client would resend it.
    /// Errors: `not_found`, `bad_request` beyond the head, `unavailable`.
    pub async fn read(&self, user: UserId, room: RoomId, seq: u64, ordinal: u64) -> Result<(), RequestError> {
        self.check_member(room, user).await?;
        let view = self.services.reader.view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)?;
        let (seq, ordinal) = validate_marker(&view, seq, ordinal).ok_or_else(beyond_head_error)?;
        let marker = ReadMarker { seq, ordinal, delivered: seq };
        Ok(self.services.sessions.store_marker(user, room, marker).await.map_err(code_of)?)
    }
}

/// The request ID of an event that the session responds to.
fn session_request_id(event: &ClientEvent) -> Option<u32> {
    match event {
        ClientEvent::Read(e) => Some(e.id),
        ClientEvent::Unread(e) => Some(e.id),
        ClientEvent::Draft(e) => Some(e.id),
        ClientEvent::Presence(e) => Some(e.id),
        _ => None,
    }
}

/// Returns the marker to store, or `None` beyond the head. At the head the room's ordinal wins, because a wrong one skews the unread count.
fn validate_marker(view: &View, seq: u64, ordinal: u64) -> Option<(u64, u64)> {
    if seq == view.head {
        metrics().unread_mismatches.increment(u64::from(ordinal != view.ordinal));
        return Some((seq, view.ordinal));
    }
    (seq < view.head && ordinal <= view.ordinal).then_some((seq, ordinal))
}
