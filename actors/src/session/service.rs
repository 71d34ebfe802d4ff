//! Routes messages to sessions, waking them or forwarding to their owner as needed.

use std::sync::Arc;

use cluster::Ring;
use schema::peer::{Change, Mark, OwnRoom, Word};
use schema::{ClientEvent, ConnectionId, ErrorCode, Event, RoomId, UserId};
use tokio::sync::oneshot;

use crate::config::Config;
use crate::delivery::Delivery;
use crate::delivery::presence::Presence;
use crate::delivery::subscribers::Subscribers;
use crate::error::code_of;
use crate::history::{Reader, Sure};
use crate::journal::{SlotMessage, for_each_change};
use crate::routing::directory::{Directory, Told};
use crate::routing::{Peers, Router};
use crate::session::core::Input;
use crate::session::homes::Homes;
use crate::session::owed::Owed;
use crate::session::{Asleep, Ended, SessionMessage};
use crate::telemetry::metrics::metrics;

/// This node's sessions, active or cached. Each session actor holds one pointer to it.
pub struct Sessions {
    pub config: Arc<Config>,
    pub ring: Arc<Ring>,
    pub peers: Arc<Peers>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub presence: Arc<Presence>,
    pub router: Arc<Router>,
    pub delivery: Arc<Delivery>,
    pub directory: Directory<UserId, SessionMessage>,
    pub asleep: Asleep,
    pub ended: Ended,
    pub homes: Homes,
}

impl Sessions {
    /// The user's rooms, by their session, which is here.
    pub async fn own_rooms(&self, user: UserId) -> Result<Vec<OwnRoom>, ErrorCode> {
        self.check_home(user).await?;
        let (answer, answered) = oneshot::channel();
        self.tell_session(user, SessionMessage::Rooms { answer });
        answered.await.map_err(|_| ErrorCode::Unavailable)
    }
    /// Errors: `unavailable`, another node may be the user's home by now.
    pub async fn check_home(&self, user: UserId) -> Result<(), ErrorCode> {
        match self.reader.confirm(self.router.session_slot(user), Sure::Lately).await.map_err(code_of)? {
            true => Ok(()),
            false => Err(ErrorCode::Unavailable),
        }
    }
    /// How far somebody has read, to their session. `again`: it may be known there. False: it will not hear of it.
    pub fn marked(&self, user: UserId, room: RoomId, mark: Mark, again: bool) -> bool {
        let Mark { seq, ordinal, delivered } = mark;
        if let Some(home) = self.router.home(user) {
            return self.peers.say(home, &Word::Marked { user, room, seq, ordinal, again, delivered });
        }
        // A session that wakes for this finds the marker already stored, and would not report it.
        self.reader.commits().notify(|listener| listener.marker_moved(user, room, seq));
        let input = if again { Input::HadRead { room, mark } } else { Input::Read { connection: None, id: 0, room, seq, ordinal } };
        self.tell_session(user, SessionMessage::Event(input));
        true
    }
    /// Not if somebody else has the session: whoever says it says it to them as soon as they know.
    pub fn tell_session(&self, user: UserId, message: SessionMessage) {
        if self.router.home(user).is_some() {
            return;
        }
        if self.directory.tell(user, message) == Told::Wake {
            let _ = self.router.slot(self.router.session_slot(user)).cast(SlotMessage::WakeSession(user));
        }
    }
    /// What a connection, of whatever node, says to the session of its user, whose home is here.
    pub(crate) fn said(&self, user: UserId, connection: ConnectionId, event: ClientEvent, beyond: bool) {
        match input(connection, event, beyond) {
            Some(input) => {
                let owed = input.asked_by().map(|(connection, id)| Owed::new(connection, id, self.subscribers.clone()));
                self.tell_session(user, SessionMessage::Said { input, owed });
            }
            None => metrics().words_unknown.increment(1),
        }
    }

    /// Of these people, whom the events take into a room or out of it.
    pub(crate) fn tell_members(self: &Arc<Self>, events: &[Arc<Event>], which: impl Fn(UserId) -> bool) {
        for event in events {
            for_each_change(event, |user, change| {
                if which(user) {
                    self.is_in(user, change);
                }
            });
        }
    }
    /// A room's word on whether somebody is in it, to their home.
    pub(crate) fn is_in(self: &Arc<Self>, user: UserId, (room, role, seq): crate::journal::Change) {
        self.change(user, room, seq, role.map_or(Change::Left, |role| Change::Joined { role }));
    }
    /// What a room says of somebody, to their home.
    pub(crate) fn change(self: &Arc<Self>, user: UserId, room: RoomId, seq: u64, change: Change) {
        match self.router.home(user) {
            None => self.changed(user, room, seq, change),
            Some(home) if self.peers.say(home, &Word::Changed { user, room, seq, change }) => {}
            Some(home) => self.peers.changes.lock().missed(home),
        }
    }
    /// What a room says of a user whose home is here.
    pub(crate) fn changed(self: &Arc<Self>, user: UserId, room: RoomId, seq: u64, change: Change) {
        self.begin_homes();
        let input = match change {
            Change::Joined { role } => Input::Joined { room, role, seq },
            Change::Left => Input::Left { room, seq },
            Change::Mentioned { by } => Input::Mentioned { room, seq, by },
        };
        self.tell_attached(user, input);
    }
    /// Only those who are here need to hear it, and sessions that are awake for somebody who is not (over REST); the
    /// others read it when they wake.
    pub(crate) fn tell_attached(&self, user: UserId, input: Input) {
        let is_named = matches!(input, Input::Mentioned { .. });
        // Who went a moment ago may have been lost with a node that is back soon, and who has another home since then comes yet.
        let may_come = || self.presence.gone_since(user).is_some() || self.homes.may_come(self.router.session_slot(user));
        let may_be_back = is_named && may_come();
        if !self.presence.is_attached(user) && !may_be_back {
            self.unheard(user, is_named);
            // Who came in between may have been greeted by what was known before.
            if !self.presence.is_attached(user) {
                self.directory.tell_awake(user, SessionMessage::Event(input));
                return;
            }
        }
        self.tell_session(user, SessionMessage::Event(input));
    }
}

/// As a session takes it. `beyond`: of a marker, that it is beyond the room's head. `None`: it is for a room, for the node or for the lot,
/// and a node that sends it here knows something that this one does not.
fn input(connection: ConnectionId, event: ClientEvent, beyond: bool) -> Option<Input> {
    Some(match event {
        ClientEvent::Read(e) if beyond => Input::Misread { connection, id: e.id, room: e.room },
        ClientEvent::Unread(e) if beyond => Input::Misread { connection, id: e.id, room: e.room },
        ClientEvent::Read(e) => Input::Read { connection: Some(connection), id: e.id, room: e.room, seq: e.seq, ordinal: e.ordinal },
        ClientEvent::Unread(e) => Input::Unread { connection, id: e.id, room: e.room, from: e.from },
        ClientEvent::Delivered(e) => Input::Delivered { room: e.room, seq: e.seq },
        ClientEvent::Draft(e) => Input::Draft { connection, id: e.id, room: e.room, text: e.text },
        ClientEvent::Presence(e) => Input::Presence { connection, id: e.id, status: e.status },
        _ => return None,
    })
}
