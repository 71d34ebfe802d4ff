//! What a connection says that is no request to a room: markers, drafts, presence, typing, signals.

use schema::client::{self, Signal};
use schema::peer::{Mark, Word};
use schema::server::{Done, Refusal};
use schema::{ClientEvent, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId, limits};

use super::Node;
use crate::delivery::subscribers::Subscribers;
use crate::error::{Refused, code_of};
use crate::history::View;
use crate::limits::RETRY_NODE_MS;
use crate::limits::shed::Class;
use crate::session::core::BEYOND;
use crate::session::unsaved::Unsaved;
use crate::telemetry::metrics::metrics;

impl Node {
    /// What a connection says besides ordered requests and pages. Answered through its lot where it has an id.
    pub fn say(&self, user: UserId, connection: ConnectionId, event: ClientEvent) {
        let shed = &self.services.shed;
        let mut beyond = false;
        let event = match event {
            ClientEvent::Read(e) => match self.mark(e.room, e.seq, e.ordinal) {
                Some((seq, ordinal)) => ClientEvent::Read(client::Read { seq, ordinal, ..e }),
                None => {
                    beyond = true;
                    ClientEvent::Read(e)
                }
            },
            ClientEvent::Unread(e) => {
                beyond =
                    e.from.is_some_and(|from| self.services.subscribers.view(e.room).is_some_and(|view| from == 0 || from > view.head));
                ClientEvent::Unread(e)
            }
            ClientEvent::Delivered(e) if self.services.subscribers.view(e.room).is_some_and(|view| e.seq > view.head) => return,
            // A client that does not know of encryption sends its drafts. An error would make it send them again.
            ClientEvent::Draft(e) if self.services.subscribers.view(e.room).is_some_and(|view| view.encrypted_since.is_some()) => {
                ClientEvent::Draft(client::Draft { text: String::new(), ..e })
            }
            ClientEvent::Presence(e) => match shed.check(Class::Presence) {
                Ok(()) => ClientEvent::Presence(e),
                Err(code) => return self.refuse(connection, e.id, code),
            },
            ClientEvent::Watch(e) => match shed.check(Class::Presence) {
                Ok(()) => return self.watch(user, connection, e.id, e.users),
                Err(code) => return self.refuse(connection, e.id, code),
            },
            ClientEvent::Typing(_) | ClientEvent::Signal(_) if shed.check(Class::Presence).is_err() => return,
            ClientEvent::Typing(e) => return self.typing(user, e.room, e.on),
            ClientEvent::Signal(e) => return self.signal(user, connection, e),
            event => event,
        };
        match self.services.router.home(user) {
            None => self.services.sessions.said(user, connection, event, beyond),
            Some(home) => {
                let mark = match &event {
                    ClientEvent::Read(e) if !beyond => Some((e.room, Mark { seq: e.seq, ordinal: e.ordinal, delivered: e.seq })),
                    ClientEvent::Delivered(e) => Some((e.room, Mark { delivered: e.seq, ..Mark::default() })),
                    _ => None,
                };
                // Of a room that is not here somebody may say anything.
                if let Some((room, mark)) = mark.filter(|(room, _)| self.services.subscribers.audience(*room) > 0) {
                    self.services.peers.mark(user, room, mark);
                }
                let (asked, word) = (id_of(&event), Word::Said { user, connection, event, beyond });
                self.services.delivery.remark(home, asked.map(|id| (connection, id)), &word);
            }
        }
    }

    fn mark(&self, room: RoomId, seq: u64, ordinal: u64) -> Option<(u64, u64)> {
        // A room that somebody watches has a view; whether this one is a member of it the session says.
        self.services.subscribers.view(room).map_or(Some((seq, ordinal)), |view| mark(&view, seq, ordinal))
    }

    fn refuse(&self, connection: ConnectionId, id: u32, why: impl Into<Refused>) {
        let refused = why.into();
        let retry_after_ms = refused.code.is_temporary().then_some(RETRY_NODE_MS);
        self.services.subscribers.send(connection, ServerEvent::Error(Refusal { retry_after_ms, ..refused.refusal(id) }));
    }

    fn watch(&self, user: UserId, connection: ConnectionId, id: u32, users: Vec<UserId>) {
        let subscribers = &self.services.subscribers;
        if users.len() > limits::WATCH_MAX {
            return self.refuse(connection, id, ErrorCode::TooLong);
        }
        self.services.sessions.begin_homes();
        // The watch is registered at once, so that a later one replaces it. Only its answer waits for the load.
        let load = self.reader().restrictions.get().and_then(|source| source.load_concealed(&users));
        let may_come = |user| self.services.sessions.may_come(user);
        let (users, changed) = self.services.presence.watch(connection, user, users, load.is_some(), may_come);
        let answer = move |subscribers: &Subscribers, users| {
            subscribers.send(connection, ServerEvent::Ok(Done { id, room: None, seq: None, ordinal: None, at: None }));
            subscribers.send(connection, ServerEvent::Presence(schema::server::Presence { users }));
        };
        match load {
            None => answer(subscribers, users),
            Some(load) => {
                let services = self.services.clone();
                tokio::spawn(async move {
                    // After a failure the users stay concealed until a later load succeeds.
                    let _ = load.await;
                    answer(&services.subscribers, services.presence.reveal(connection, user));
                });
            }
        }
        self.services.delivery.watch(changed.begun);
        self.services.delivery.unwatch(changed.ended);
    }

    fn typing(&self, user: UserId, room: RoomId, on: bool) {
        match self.services.reader.owner(room) {
            None => self.services.delivery.typing(room, user, on),
            Some(owner) => _ = self.services.peers.say(owner, &Word::Typing { room, user, on }),
        }
    }

    fn signal(&self, user: UserId, connection: ConnectionId, signal: Signal) {
        let Signal { room, kind, data } = signal;
        if kind.len() + data.len() > limits::SIGNAL_BYTES_MAX {
            return;
        }
        match self.services.reader.owner(room) {
            None => self.services.delivery.signal(schema::server::Signal { room, user, kind, data }, connection),
            Some(owner) => _ = self.services.peers.say(owner, &Word::Signal { room, user, kind, data, connection }),
        }
    }

    /// A read marker without a connection, for REST. It is written when this returns: nobody says it again. Errors: `not_found`, `bad_request`
    /// beyond the head, `unavailable`.
    pub async fn read(&self, user: UserId, room: RoomId, seq: u64, ordinal: u64) -> Result<(), Refused> {
        self.check_member(room, user).await?;
        let view = self.services.reader.view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)?;
        let (seq, ordinal) = mark(&view, seq, ordinal).ok_or(BEYOND)?;
        let mut unsaved = Unsaved::default();
        let mark = Mark { seq, ordinal, delivered: seq };
        unsaved.read(vec![(room, mark)]);
        unsaved.write(&*self.services.reader.records, user).await.map_err(code_of)?;
        if self.services.sessions.marked(user, room, mark, false) { Ok(()) } else { Err(ErrorCode::Unavailable.into()) }
    }
}

/// Of what a session answers.
fn id_of(event: &ClientEvent) -> Option<u32> {
    match event {
        ClientEvent::Read(e) => Some(e.id),
        ClientEvent::Unread(e) => Some(e.id),
        ClientEvent::Draft(e) => Some(e.id),
        ClientEvent::Presence(e) => Some(e.id),
        _ => None,
    }
}

/// A marker as it may be kept: nobody has read beyond the head, and at the head the ordinal is known. Whoever says another one there
/// shows their user a wrong number of unread messages.
fn mark(view: &View, seq: u64, ordinal: u64) -> Option<(u64, u64)> {
    if seq == view.head {
        metrics().unread_differs.increment(u64::from(ordinal != view.ordinal));
        return Some((seq, view.ordinal));
    }
    (seq < view.head && ordinal <= view.ordinal).then_some((seq, ordinal))
}
