//! Who is here, and who looks at whom: the node's table of attached users, their status, and the connections that watch them.
//!
//! A session decides what a user's status is; this only keeps and passes on the last word. A status is for those who share
//! a room with the user: for everybody else they are as somebody who does not exist.

use std::collections::{HashMap, HashSet};

use cluster::NodeId;
use parking_lot::Mutex;
use schema::client::Status;
use schema::server::UserStatus;
use schema::{ConnectionId, RoomId, UserId};

use crate::delivery::acquaintance::{Numbers, Rooms, meet};
use crate::delivery::subscribers::Subscribers;
use crate::restrictions::SourceSlot;
use crate::routing::directory::let_go;
pub use attachment::{Attachment, Heard};
use gone::Gone;
use watch::Watcher;

#[derive(Default)]
pub struct Presence(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    /// Everybody whose status is not plain offline, or who has a connection here.
    users: HashMap<UserId, Seen>,
    watchers: HashMap<UserId, Vec<Watcher>>,
    watched: HashMap<ConnectionId, Vec<UserId>>,
    /// Those of them who may be here, and of whom nobody has said how they are since this node asked, or became their home.
    untold: HashSet<UserId>,
    /// Nodes that are told of a user whose home is here, for those who watch there.
    nodes: HashMap<UserId, Vec<NodeId>>,
    numbers: Numbers,
    /// Of those whose home is here.
    gone: Gone,
    source: SourceSlot,
}

/// Rooms that have one more who is here (`true`), or one less.
pub type Counts = Vec<(RoomId, bool)>;

#[derive(Default)]
struct Seen {
    status: Option<Status>,
    /// Their rooms have one more who is here, by them: this node is their home.
    is_counted: bool,
    /// Kept here and not in the session, which sleeps, and which may break.
    attachments: Attachments,
    /// Their session says it, before it says a status.
    rooms: Rooms,
}

/// Most users have one: it needs no memory of its own.
#[derive(Clone, Default)]
enum Attachments {
    #[default]
    None,
    One(Attachment),
    /// Invariant: two or more. (A box, so that a user stays small.)
    #[allow(clippy::box_collection)]
    Many(Box<Vec<Attachment>>),
}

impl Attachments {
    fn of(mut attachments: Vec<Attachment>) -> Self {
        match *attachments {
            [] => Self::None,
            [one] => Self::One(one),
            _ => {
                attachments.shrink_to_fit();
                Self::Many(Box::new(attachments))
            }
        }
    }
    fn take(&mut self) -> Vec<Attachment> {
        match std::mem::take(self) {
            Self::None => Vec::new(),
            Self::One(one) => vec![one],
            Self::Many(many) => *many,
        }
    }
    fn is_empty(&self) -> bool {
        matches!(self, Self::None)
    }
    fn has(&self, connection: ConnectionId) -> bool {
        match self {
            Self::None => false,
            Self::One(one) => one.connection == connection,
            Self::Many(many) => many.iter().any(|attachment| attachment.connection == connection),
        }
    }
}

impl Presence {
    pub fn is_attached(&self, user: UserId) -> bool {
        self.0.lock().users.get(&user).is_some_and(|seen| !seen.attachments.is_empty())
    }
    pub fn attached(&self, user: UserId, attachment: Attachment) {
        let mut inner = self.0.lock();
        inner.gone.forget(user);
        let seen = inner.users.entry(user).or_default();
        let mut attachments = seen.attachments.take();
        // Said again, as after a node was away.
        attachments.retain(|known| known.connection != attachment.connection);
        attachments.push(attachment);
        seen.attachments = Attachments::of(attachments);
    }
    pub fn has(&self, user: UserId, connection: ConnectionId) -> bool {
        self.0.lock().users.get(&user).is_some_and(|seen| seen.attachments.has(connection))
    }
    pub fn attachments(&self, user: UserId) -> Vec<Attachment> {
        self.0.lock().users.get(&user).map(|seen| seen.attachments.clone().take()).unwrap_or_default()
    }
    /// The answer are those whom nobody here watches any more.
    pub fn detached(&self, user: UserId, connection: ConnectionId) -> Vec<UserId> {
        let mut inner = self.0.lock();
        let unwatched = inner.unwatch(connection);
        inner.forget_untold(&unwatched);
        let Some(seen) = inner.users.get_mut(&user) else { return unwatched };
        let mut attachments = seen.attachments.take();
        attachments.retain(|attachment| attachment.connection != connection);
        seen.attachments = Attachments::of(attachments);
        inner.forget_gone(user);
        unwatched
    }

    /// If that was the last connection of somebody who is seen, they are away since now.
    pub fn went(&self, user: UserId, elapsed_ms: u64) {
        let mut inner = self.0.lock();
        if inner.users.get(&user).is_some_and(|seen| seen.attachments.is_empty()) {
            inner.gone.went(user, elapsed_ms);
        }
    }
    pub fn gone_since(&self, user: UserId) -> Option<u64> {
        self.0.lock().gone.since(user)
    }
    /// Those who have been away for so long.
    pub fn due(&self, elapsed_ms: u64, after_ms: u64) -> Vec<UserId> {
        self.0.lock().gone.due(elapsed_ms, after_ms)
    }
    /// One of them did not come back, unless they did in this very moment.
    pub fn offline(&self, subscribers: &Subscribers, user: UserId, (elapsed_ms, after_ms): (u64, u64), last_seen: Option<u64>) -> Counts {
        let mut inner = self.0.lock();
        if inner.gone.since(user).is_none_or(|since| since + after_ms > elapsed_ms) {
            return Vec::new();
        }
        inner.set_home(subscribers, user, Status::Offline, last_seen)
    }

    /// Whether setting this status would send an update to a watcher on any node.
    pub fn would_announce(&self, user: UserId, status: Status) -> bool {
        let inner = self.0.lock();
        inner.status(user) != status && (inner.watchers.contains_key(&user) || inner.nodes.contains_key(&user))
    }

    pub fn status(&self, user: UserId) -> Status {
        self.0.lock().status(user)
    }

    /// The user is in these rooms, and in no others.
    pub fn rooms(&self, subscribers: &Subscribers, user: UserId, rooms: impl IntoIterator<Item = RoomId>) -> Counts {
        let mut inner = self.0.lock();
        if !inner.users.contains_key(&user) {
            return Vec::new();
        }
        let rooms = inner.numbers.take(rooms);
        inner.replace(subscribers, user, rooms)
    }
    pub fn entered(&self, subscribers: &Subscribers, user: UserId, room: RoomId) -> Counts {
        let mut inner = self.0.lock();
        let Some(seen) = inner.users.get(&user) else { return Vec::new() };
        let rooms = inner.numbers.of(&seen.rooms).chain([room]).collect::<Vec<_>>();
        let rooms = inner.numbers.take(rooms);
        inner.replace(subscribers, user, rooms)
    }
    pub fn exited(&self, subscribers: &Subscribers, user: UserId, room: RoomId) -> Counts {
        let mut inner = self.0.lock();
        let Some(seen) = inner.users.get(&user) else { return Vec::new() };
        let rooms = inner.numbers.of(&seen.rooms).filter(|known| *known != room).collect::<Vec<_>>();
        let rooms = inner.numbers.take(rooms);
        inner.replace(subscribers, user, rooms)
    }

    /// A user's status as others see it, by their home; watchers hear of it if it is another one. `is_home`: nothing is said if somebody else is it
    /// by now. Whoever becomes it later takes back what was.
    pub fn set(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        status: Status,
        last_seen: Option<u64>,
        is_home: impl FnOnce() -> bool,
    ) -> Counts {
        let mut inner = self.0.lock();
        if is_home() { inner.set_home(subscribers, user, status, last_seen) } else { Vec::new() }
    }

    /// A user whose session sleeps has a connection, if it is not gone again. `is_home` is that of `set`.
    pub fn came(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        connection: ConnectionId,
        status: Status,
        is_home: impl FnOnce() -> bool,
    ) -> Counts {
        let mut inner = self.0.lock();
        let is_new = |seen: &Seen| seen.status.is_none() && seen.attachments.has(connection);
        let status = if status == Status::Invisible { Status::Offline } else { status };
        if inner.users.get(&user).is_some_and(is_new) && is_home() {
            return inner.set_home(subscribers, user, status, None);
        }
        Vec::new()
    }

    /// How these are for somebody who need not be here, and is in these rooms.
    pub fn seen_from(&self, user: UserId, rooms: impl IntoIterator<Item = RoomId>, users: &[UserId]) -> Vec<UserStatus> {
        let inner = self.0.lock();
        let rooms = inner.numbers.known(rooms);
        users.iter().map(|seen| inner.seen(*seen, *seen == user || meet(&rooms, inner.rooms(seen)))).collect()
    }
}

impl Inner {
    /// The same, and they are counted where they are here.
    fn set_home(&mut self, subscribers: &Subscribers, user: UserId, status: Status, last_seen: Option<u64>) -> Counts {
        let is_here = status != Status::Offline;
        let seen = self.users.entry(user).or_default();
        let was_counted = std::mem::replace(&mut seen.is_counted, is_here);
        // Who has no connection that was said to this home yet: nobody is told before they had time to come (`stayed_away`).
        let may_come = !is_here && seen.attachments.is_empty() && self.untold.remove(&user);
        let rooms = if was_counted == is_here { Vec::new() } else { self.rooms_of(user) };
        self.set(subscribers, user, status, last_seen);
        if may_come {
            self.untold.insert(user);
        }
        rooms.into_iter().map(|room| (room, is_here)).collect()
    }
    fn set(&mut self, subscribers: &Subscribers, user: UserId, status: Status, last_seen: Option<u64>) {
        let before = self.status(user);
        self.users.entry(user).or_default().status = (status != Status::Offline).then_some(status);
        self.forget_gone(user);
        if before != status {
            self.tell_nodes(subscribers, user, last_seen);
        }
        if self.untold.remove(&user) {
            self.tell_all_watchers(subscribers, user);
        } else if before != status {
            self.tell_watchers(subscribers, UserStatus { user, status, last_seen });
        }
    }

    fn status(&self, user: UserId) -> Status {
        self.users.get(&user).and_then(|seen| seen.status).unwrap_or(Status::Offline)
    }
    fn rooms(&self, user: &UserId) -> &[u32] {
        self.users.get(user).map(|seen| &seen.rooms[..]).unwrap_or_default()
    }
    fn seen(&self, user: UserId, is_seen: bool) -> UserStatus {
        let status = self.status(user);
        UserStatus { user, status: if is_seen { status } else { Status::Offline }, last_seen: None }
    }

    fn forget_gone(&mut self, user: UserId) {
        // Who is counted is to be counted off first.
        if self.users.get(&user).is_some_and(|seen| seen.status.is_none() && seen.attachments.is_empty() && !seen.is_counted)
            && let Some(gone) = self.users.remove(&user)
        {
            self.numbers.give_back(&gone.rooms);
            self.gone.forget(user);
            let_go(&mut self.users);
        }
    }

    fn replace(&mut self, subscribers: &Subscribers, user: UserId, rooms: Rooms) -> Counts {
        let Some(seen) = self.users.get_mut(&user) else {
            self.numbers.give_back(&rooms);
            return Vec::new();
        };
        let (changed, is_here, is_counted) = (seen.rooms[..] != rooms[..], seen.status.is_some(), seen.is_counted);
        let before = std::mem::replace(&mut seen.rooms, rooms.clone());
        let only = |these: &[u32], others: &[u32]| these.iter().filter(|n| others.binary_search(n).is_err()).copied().collect::<Vec<u32>>();
        let mut counts: Counts = Vec::new();
        if is_counted && changed {
            counts.extend(self.numbers.of(&only(&rooms, &before)).map(|room| (room, true)));
            counts.extend(self.numbers.of(&only(&before, &rooms)).map(|room| (room, false)));
        }
        self.numbers.give_back(&before);
        if changed {
            // How they are is told with their rooms, when they have come.
            if is_here {
                self.tell_nodes(subscribers, user, None);
            }
            self.look_again(subscribers, user);
        }
        counts
    }
}

pub mod abroad;
mod attachment;
mod conceal;
mod gone;
mod kept;
mod packed;
mod watch;

#[cfg(test)]
mod tests {
    use schema::LoginId;

    use super::*;

    const USER: UserId = UserId::from_bytes([1; 16]);

    fn attachment(index: u32) -> Attachment {
        Attachment { connection: ConnectionId { lot: 0, generation: 0, index }, login: LoginId::default() }
    }

    fn comes(presence: &Presence, index: u32) -> bool {
        let (before, subscribers) = (presence.status(USER), Subscribers::new(Vec::new(), Default::default()));
        presence.came(&subscribers, USER, attachment(index).connection, Status::Online, || true);
        presence.status(USER) != before
    }

    #[test]
    fn a_connection_that_was_gone_before_it_was_greeted_shows_nobody() {
        let presence = Presence::default();
        presence.attached(USER, attachment(1));
        presence.detached(USER, attachment(1).connection);
        assert!(!comes(&presence, 1));
        assert_eq!(presence.status(USER), Status::Offline);
        assert!(presence.0.lock().users.is_empty());
    }

    #[test]
    fn a_user_comes_with_the_first_connection_and_stays_whatever_others_do() {
        let presence = Presence::default();
        [1, 2, 3].into_iter().for_each(|n| presence.attached(USER, attachment(n)));
        assert!(comes(&presence, 1) && !comes(&presence, 2));
        presence.detached(USER, attachment(1).connection);
        assert_eq!((presence.status(USER), presence.attachments(USER)), (Status::Online, vec![attachment(2), attachment(3)]));
    }

    #[test]
    fn who_went_before_their_home_moved_is_their_next_homes_to_wait_for_and_is_counted_off_once() {
        let (presence, subscribers) = (Presence::default(), Subscribers::new(Vec::new(), Default::default()));
        let room = RoomId::from_bytes([2; 16]);
        presence.attached(USER, attachment(1));
        presence.rooms(&subscribers, USER, [room]);
        assert_eq!(presence.came(&subscribers, USER, attachment(1).connection, Status::Online, || true), [(room, true)]);
        presence.watch(attachment(2).connection, UserId::from_bytes([3; 16]), vec![USER], false, |_| false);
        presence.detached(USER, attachment(1).connection);
        presence.went(USER, 1_000);
        assert_eq!(presence.leave_home(|_| true, |_| true), [(room, false)]);
        assert_eq!((presence.due(u64::MAX, 0), presence.status(USER)), (vec![], Status::Online));
    }

    #[test]
    fn a_user_takes_seventy_two_bytes_of_the_table() {
        assert_eq!(size_of::<(UserId, Seen)>(), 72);
    }
}
