//! The node's presence table: attached users, their statuses, and the connections that watch them.
//!
//! Sessions decide statuses; this table stores and distributes the latest one. A status is visible only to users who share a room. To all
//! others, the user is indistinguishable from one who does not exist.

use std::collections::HashSet;
use std::sync::Arc;

use cluster::NodeId;
use parking_lot::Mutex;
use schema::client::Status;
use schema::hash::FastMap;
use schema::server::UserStatus;
use schema::{ConnectionId, RoomId, UserId};
use tokio::sync::Notify;

use crate::delivery::room_sets::{RoomInterner, RoomSet, intersects};
use crate::delivery::subscribers::Subscribers;
use crate::restrictions::SharedSource;
use crate::routing::directory::shrink_if_sparse;
pub use attachment::{Attachment, CacheGeneration};
use disconnected::DisconnectedUsers;
use watch::Watcher;

#[derive(Default)]
pub struct Presence(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    /// Users who have a connection or a status other than offline.
    users: FastMap<UserId, UserEntry>,
    watchers: FastMap<UserId, Vec<Watcher>>,
    watched: FastMap<ConnectionId, Vec<UserId>>,
    /// Watched users who may be online, but whose status has not been reported since this node subscribed to it or took over their session.
    unreported: HashSet<UserId>,
    /// For each locally owned session, the nodes that have watchers of its user.
    watching_nodes: FastMap<UserId, Vec<NodeId>>,
    outbox: outbox::Outbox,
    interner: RoomInterner,
    /// Covers only locally owned sessions.
    disconnected: DisconnectedUsers,
    disconnect_signal: Arc<Notify>,
    source: SharedSource,
}

/// Rooms whose online count rises (`true`) or falls (`false`) by one.
pub type OnlineDeltas = Vec<(RoomId, bool)>;

#[derive(Default)]
struct UserEntry {
    status: Option<Status>,
    /// Whether the user is included in the online counts of their rooms. Only the session owner counts a user.
    is_counted: bool,
    /// Stored here because the session may passivate or fail.
    attachments: Attachments,
    /// The session sets the rooms before it sets a status.
    rooms: RoomSet,
}

/// Most users have one connection, which is stored inline.
#[derive(Clone, Default)]
enum Attachments {
    #[default]
    None,
    One(Attachment),
    /// Invariant: holds two or more. Boxed to keep `UserEntry` small.
    #[allow(clippy::box_collection)]
    Many(Box<Vec<Attachment>>),
}

impl Attachments {
    fn from_vec(mut attachments: Vec<Attachment>) -> Self {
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
        self.0.lock().users.get(&user).is_some_and(|entry| !entry.attachments.is_empty())
    }
    pub fn attach(&self, user: UserId, attachment: Attachment) {
        let mut inner = self.0.lock();
        inner.disconnected.remove(user);
        let entry = inner.users.entry(user).or_default();
        let mut attachments = entry.attachments.take();
        // An attachment may be repeated, for example after a node was unreachable.
        attachments.retain(|existing| existing.connection != attachment.connection);
        attachments.push(attachment);
        entry.attachments = Attachments::from_vec(attachments);
    }
    pub fn has(&self, user: UserId, connection: ConnectionId) -> bool {
        self.0.lock().users.get(&user).is_some_and(|entry| entry.attachments.has(connection))
    }
    pub fn attachments(&self, user: UserId) -> Vec<Attachment> {
        self.0.lock().users.get(&user).map(|entry| entry.attachments.clone().take()).unwrap_or_default()
    }
    /// Removes the connection and its watches. Returns the users who no longer have a local watcher.
    pub fn detach(&self, user: UserId, connection: ConnectionId) -> Vec<UserId> {
        let mut inner = self.0.lock();
        let unwatched = inner.unwatch(connection);
        inner.clear_unreported(&unwatched);
        let Some(entry) = inner.users.get_mut(&user) else { return unwatched };
        let mut attachments = entry.attachments.take();
        attachments.retain(|attachment| attachment.connection != connection);
        entry.attachments = Attachments::from_vec(attachments);
        inner.remove_if_unused(user);
        unwatched
    }

    /// Starts the offline delay if the user is in the table and has no connection left.
    pub fn mark_disconnected(&self, user: UserId, elapsed_ms: u64) {
        let mut inner = self.0.lock();
        if inner.users.get(&user).is_some_and(|entry| entry.attachments.is_empty()) {
            inner.disconnected.insert(user, elapsed_ms);
            inner.disconnect_signal.notify_one();
        }
    }
    /// If no offline delay is running, returns a signal that is notified when one starts.
    pub fn signal_if_none_disconnected(&self) -> Option<Arc<Notify>> {
        let inner = self.0.lock();
        inner.disconnected.is_empty().then(|| inner.disconnect_signal.clone())
    }
    pub fn disconnected_since(&self, user: UserId) -> Option<u64> {
        self.0.lock().disconnected.since(user)
    }
    /// Returns the users who have been disconnected for at least `after_ms`.
    pub fn due_offline(&self, elapsed_ms: u64, after_ms: u64) -> Vec<UserId> {
        self.0.lock().disconnected.due(elapsed_ms, after_ms)
    }
    /// Sets a user from `due_offline` offline, unless the user has reconnected meanwhile.
    pub fn set_offline_if_due(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        (elapsed_ms, after_ms): (u64, u64),
        last_seen: Option<u64>,
    ) -> OnlineDeltas {
        let mut inner = self.0.lock();
        if inner.disconnected.since(user).is_none_or(|since| since + after_ms > elapsed_ms) {
            return Vec::new();
        }
        inner.set_owned_status(subscribers, user, Status::Offline, last_seen)
    }

    /// Whether setting this status would send an update to a watcher on any node.
    pub fn would_announce(&self, user: UserId, status: Status) -> bool {
        let inner = self.0.lock();
        inner.status(user) != status && (inner.watchers.contains_key(&user) || inner.watching_nodes.contains_key(&user))
    }

    pub fn status(&self, user: UserId) -> Status {
        self.0.lock().status(user)
    }

    /// Whether the user's session has reported the room. A removal reaches this table later than it reaches the room's subscribers.
    pub fn lists_room(&self, user: UserId, room: RoomId) -> bool {
        let inner = self.0.lock();
        intersects(&inner.interner.lookup([room]), inner.rooms(&user))
    }

    pub fn set_rooms(&self, subscribers: &Subscribers, user: UserId, rooms: impl IntoIterator<Item = RoomId>) -> OnlineDeltas {
        let mut inner = self.0.lock();
        if !inner.users.contains_key(&user) {
            return Vec::new();
        }
        let rooms = inner.interner.acquire(rooms);
        inner.replace_rooms(subscribers, user, rooms)
    }
    pub fn add_room(&self, subscribers: &Subscribers, user: UserId, room: RoomId) -> OnlineDeltas {
        let mut inner = self.0.lock();
        let Some(entry) = inner.users.get(&user) else { return Vec::new() };
        let rooms = inner.interner.resolve(&entry.rooms).chain([room]).collect::<Vec<_>>();
        let rooms = inner.interner.acquire(rooms);
        inner.replace_rooms(subscribers, user, rooms)
    }
    pub fn remove_room(&self, subscribers: &Subscribers, user: UserId, room: RoomId) -> OnlineDeltas {
        let mut inner = self.0.lock();
        let Some(entry) = inner.users.get(&user) else { return Vec::new() };
        let rooms = inner.interner.resolve(&entry.rooms).filter(|other| *other != room).collect::<Vec<_>>();
        let rooms = inner.interner.acquire(rooms);
        inner.replace_rooms(subscribers, user, rooms)
    }

    /// Sets the status of a user whose session this node owns, and notifies watchers if it changed. `is_session_owner` is checked under the
    /// lock, and nothing happens if it is false. A later ownership change resets the status.
    pub fn set_status(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        status: Status,
        last_seen: Option<u64>,
        is_session_owner: impl FnOnce() -> bool,
    ) -> OnlineDeltas {
        let mut inner = self.0.lock();
        if is_session_owner() { inner.set_owned_status(subscribers, user, status, last_seen) } else { Vec::new() }
    }

    /// Like `set_status`, for a newly connected user whose session is passive. Does nothing if the connection has closed again.
    pub fn set_initial_status(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        connection: ConnectionId,
        status: Status,
        is_session_owner: impl FnOnce() -> bool,
    ) -> OnlineDeltas {
        let mut inner = self.0.lock();
        let is_new = |entry: &UserEntry| entry.status.is_none() && entry.attachments.has(connection);
        let status = if status == Status::Invisible { Status::Offline } else { status };
        if inner.users.get(&user).is_some_and(is_new) && is_session_owner() {
            return inner.set_owned_status(subscribers, user, status, None);
        }
        Vec::new()
    }

    /// Returns the statuses of `users` as seen by `user`, who is in `rooms` and need not be connected.
    pub fn statuses_for(&self, user: UserId, rooms: impl IntoIterator<Item = RoomId>, users: &[UserId]) -> Vec<UserStatus> {
        let inner = self.0.lock();
        let rooms = inner.interner.lookup(rooms);
        users.iter().map(|other| inner.visible_status(*other, *other == user || intersects(&rooms, inner.rooms(other)))).collect()
    }
}

impl Inner {
    /// Sets the status as the session owner, and returns the resulting changes in online counts.
    fn set_owned_status(&mut self, subscribers: &Subscribers, user: UserId, status: Status, last_seen: Option<u64>) -> OnlineDeltas {
        let is_online = status != Status::Offline;
        let entry = self.users.entry(user).or_default();
        let was_counted = std::mem::replace(&mut entry.is_counted, is_online);
        // The user's connections may not have reattached to this owner yet, so watchers are notified only later, by `report_offline`.
        let may_connect = !is_online && entry.attachments.is_empty() && self.unreported.remove(&user);
        let rooms = if was_counted == is_online { Vec::new() } else { self.rooms_of(user) };
        self.store_status(subscribers, user, status, last_seen);
        if may_connect {
            self.unreported.insert(user);
        }
        rooms.into_iter().map(|room| (room, is_online)).collect()
    }
    fn store_status(&mut self, subscribers: &Subscribers, user: UserId, status: Status, last_seen: Option<u64>) {
        let before = self.status(user);
        self.users.entry(user).or_default().status = (status != Status::Offline).then_some(status);
        self.remove_if_unused(user);
        if before != status {
            self.notify_nodes(user, last_seen);
        }
        if self.unreported.remove(&user) {
            self.notify_first_status(subscribers, user);
        } else if before != status {
            self.notify_watchers(subscribers, UserStatus { user, status, last_seen });
        }
    }

    fn status(&self, user: UserId) -> Status {
        self.users.get(&user).and_then(|entry| entry.status).unwrap_or(Status::Offline)
    }
    fn rooms(&self, user: &UserId) -> &[u32] {
        self.users.get(user).map(|entry| &entry.rooms[..]).unwrap_or_default()
    }
    fn visible_status(&self, user: UserId, is_visible: bool) -> UserStatus {
        let status = self.status(user);
        UserStatus { user, status: if is_visible { status } else { Status::Offline }, last_seen: None }
    }

    fn remove_if_unused(&mut self, user: UserId) {
        // A counted user must be subtracted from the online counts first.
        if self.users.get(&user).is_some_and(|entry| entry.status.is_none() && entry.attachments.is_empty() && !entry.is_counted)
            && let Some(removed) = self.users.remove(&user)
        {
            self.interner.release(&removed.rooms);
            self.disconnected.remove(user);
            shrink_if_sparse(&mut self.users);
        }
    }

    fn replace_rooms(&mut self, subscribers: &Subscribers, user: UserId, rooms: RoomSet) -> OnlineDeltas {
        let Some(entry) = self.users.get_mut(&user) else {
            self.interner.release(&rooms);
            return Vec::new();
        };
        let (changed, is_online, is_counted) = (entry.rooms[..] != rooms[..], entry.status.is_some(), entry.is_counted);
        let before = std::mem::replace(&mut entry.rooms, rooms.clone());
        let difference =
            |these: &[u32], others: &[u32]| these.iter().filter(|n| others.binary_search(n).is_err()).copied().collect::<Vec<u32>>();
        let mut deltas: OnlineDeltas = Vec::new();
        if is_counted && changed {
            deltas.extend(self.interner.resolve(&difference(&rooms, &before)).map(|room| (room, true)));
            deltas.extend(self.interner.resolve(&difference(&before, &rooms)).map(|room| (room, false)));
        }
        self.interner.release(&before);
        if changed {
            // Other nodes receive the rooms together with the status, so an offline user needs no update.
            if is_online {
                self.notify_nodes(user, None);
            }
            self.recheck_visibility(subscribers, user);
        }
        deltas
    }
}

mod attachment;
mod conceal;
mod disconnected;
pub(crate) mod outbox;
mod packed;
pub mod remote;
mod snapshots;
mod watch;

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use schema::LoginId;

    use super::*;

    const USER: UserId = UserId::from_bytes([1; 16]);

    fn attachment(index: u32) -> Attachment {
        Attachment { connection: ConnectionId { lot: 0, generation: 0, index }, login: LoginId::default() }
    }

    fn changes_status(presence: &Presence, index: u32) -> bool {
        let (before, subscribers) = (presence.status(USER), Subscribers::new(Vec::new(), Default::default()));
        presence.set_initial_status(&subscribers, USER, attachment(index).connection, Status::Online, || true);
        presence.status(USER) != before
    }

    #[test]
    fn connection_closed_before_its_initial_sync_leaves_the_user_offline() {
        let presence = Presence::default();
        presence.attach(USER, attachment(1));
        presence.detach(USER, attachment(1).connection);
        assert!(!changes_status(&presence, 1));
        assert_eq!(presence.status(USER), Status::Offline);
        assert!(presence.0.lock().users.is_empty());
    }

    #[test]
    fn only_the_first_connection_sets_the_user_online() {
        let presence = Presence::default();
        [1, 2, 3].into_iter().for_each(|n| presence.attach(USER, attachment(n)));
        assert!(changes_status(&presence, 1) && !changes_status(&presence, 2));
        presence.detach(USER, attachment(1).connection);
        assert_eq!((presence.status(USER), presence.attachments(USER)), (Status::Online, vec![attachment(2), attachment(3)]));
    }

    #[test]
    fn losing_a_session_cancels_its_offline_delay_and_decrements_counts_once() {
        let (presence, subscribers) = (Presence::default(), Subscribers::new(Vec::new(), Default::default()));
        let room = RoomId::from_bytes([2; 16]);
        presence.attach(USER, attachment(1));
        presence.set_rooms(&subscribers, USER, [room]);
        assert_eq!(presence.set_initial_status(&subscribers, USER, attachment(1).connection, Status::Online, || true), [(room, true)]);
        presence.watch(attachment(2).connection, UserId::from_bytes([3; 16]), vec![USER], false, |_| false);
        presence.detach(USER, attachment(1).connection);
        presence.mark_disconnected(USER, 1_000);
        assert_eq!(presence.release_sessions(|_| true, |_| true), [(room, false)]);
        assert_eq!((presence.due_offline(u64::MAX, 0), presence.status(USER)), (vec![], Status::Online));
    }

    #[test]
    fn starting_an_offline_delay_notifies_the_signal() {
        let presence = Presence::default();
        presence.attach(USER, attachment(1));
        assert!(changes_status(&presence, 1));
        let signal = presence.signal_if_none_disconnected().expect("no user has disconnected");
        presence.detach(USER, attachment(1).connection);
        presence.mark_disconnected(USER, 1_000);
        assert!(signal.notified().now_or_never().is_some() && presence.signal_if_none_disconnected().is_none());
    }

    #[test]
    fn user_entry_takes_72_bytes() {
        assert_eq!(size_of::<(UserId, UserEntry)>(), 72);
    }
}
