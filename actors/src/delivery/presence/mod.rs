//! The node's presence table: attached users, their statuses, and the connections that watch them.
//!
//! Sessions decide statuses; this table stores and distributes the latest one. `conceal` decides who may see a status. To all
//! others, the user is indistinguishable from one who does not exist.
//!
//! The table is sharded by user, and a user's status and watchers change under one lock. Locks are taken in this order: `batches`, a shard,
//! a `WatchingUser`'s rooms, a shard of the interner. Only a holder of `batches` may hold two shards.

use std::collections::HashSet;
use std::sync::Arc;

use cluster::NodeId;
use parking_lot::MutexGuard;
use schema::client::Status;
use schema::hash::FastMap;
use schema::server::UserStatus;
use schema::{ConnectionId, RoomId, UserId};
use store::locks::{NodeMutex, Sharded};
use tokio::sync::Notify;

use crate::delivery::room_sets::{RoomInterner, RoomSet, intersects};
use crate::delivery::subscribers::Subscribers;
use crate::restrictions::SharedSource;
use crate::routing::directory::shrink_if_sparse;
pub use attachment::{Attachment, CacheGeneration};
use disconnected::DisconnectedUsers;
use outbox::Outbox;
use watch::{Watcher, Watches};

/// With this as its only room, the system user sees every status.
pub(crate) const ANY_ROOM: RoomId = RoomId::from_bytes([0; 16]);

pub struct Presence {
    shards: Sharded<Shard>,
    /// Held while statuses from several shards are collected and sent together.
    batches: NodeMutex<()>,
    interner: Arc<RoomInterner>,
    outbox_signal: Arc<Notify>,
    disconnect_signal: Arc<Notify>,
}

struct Shard {
    /// Users who have a connection or a status other than offline.
    users: FastMap<UserId, UserEntry>,
    /// By watched user.
    watchers: FastMap<UserId, Vec<Watcher>>,
    /// By watching user.
    watches: FastMap<UserId, Watches>,
    /// Watched users who may be online, but whose status has not been reported since this node subscribed to it or took over their session.
    unreported: HashSet<UserId>,
    /// For each locally owned session, the nodes that have watchers of its user.
    watching_nodes: FastMap<UserId, Vec<NodeId>>,
    outbox: Outbox,
    interner: Arc<RoomInterner>,
    /// Covers only locally owned sessions.
    disconnected: DisconnectedUsers,
    source: SharedSource,
}

/// Rooms whose online count rises (`true`) or falls (`false`) by one.
pub type OnlineDeltas = Vec<(RoomId, bool)>;

#[derive(Default)]
struct UserEntry {
    status: Option<Status>,
    /// Whether the user is included in the online counts of their rooms. Only the session owner counts a user.
    is_counted: bool,
    /// Whether the session has decided that the user appears offline although connected. Only the session owner knows that.
    is_invisible: bool,
    /// Whether `rooms` were set for the current attachments. They then tell what the connections have been sent, so the rooms in a
    /// status from the session owner must not replace them.
    has_synced_rooms: bool,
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

impl Default for Presence {
    fn default() -> Self {
        let interner = Arc::<RoomInterner>::default();
        let outbox_signal = Arc::<Notify>::default();
        let source = SharedSource::default();
        let shards = Sharded::new(|_| Shard {
            users: FastMap::default(),
            watchers: FastMap::default(),
            watches: FastMap::default(),
            unreported: HashSet::new(),
            watching_nodes: FastMap::default(),
            outbox: Outbox::new(outbox_signal.clone()),
            interner: interner.clone(),
            disconnected: DisconnectedUsers::default(),
            source: source.clone(),
        });
        Self { shards, batches: NodeMutex::default(), interner, outbox_signal, disconnect_signal: Arc::default() }
    }
}

impl Presence {
    fn shard(&self, user: UserId) -> MutexGuard<'_, Shard> {
        self.shards.lock(user.as_bytes())
    }

    /// Runs a change that may alter the user's rooms or concealment, and then completes it outside the user's shard.
    fn change_visibility<T>(&self, subscribers: &Subscribers, user: UserId, change: impl FnOnce(&mut Shard) -> T) -> T {
        let mut shard = self.shard(user);
        let result = change(&mut shard);
        let watched = shard.take_stale_watches(user);
        let is_being_sent = shard.outbox.is_sending(user);
        drop(shard);
        for other in watched {
            self.shard(other).recheck_watchers(subscribers, other, |watching| watching == user);
        }
        if is_being_sent {
            // The caller may announce the change next, which must not overtake the previous rooms.
            drop(self.batches.lock());
        }
        result
    }

    pub fn is_attached(&self, user: UserId) -> bool {
        self.shard(user).users.get(&user).is_some_and(|entry| !entry.attachments.is_empty())
    }
    pub fn attach(&self, user: UserId, attachment: Attachment) {
        let mut shard = self.shard(user);
        shard.disconnected.remove(user);
        let entry = shard.users.entry(user).or_default();
        let mut attachments = entry.attachments.take();
        entry.has_synced_rooms &= !attachments.is_empty();
        // An attachment may be repeated, for example after a node was unreachable.
        attachments.retain(|existing| existing.connection != attachment.connection);
        attachments.push(attachment);
        entry.attachments = Attachments::from_vec(attachments);
    }
    pub fn has(&self, user: UserId, connection: ConnectionId) -> bool {
        self.shard(user).users.get(&user).is_some_and(|entry| entry.attachments.has(connection))
    }
    pub fn attachments(&self, user: UserId) -> Vec<Attachment> {
        self.shard(user).users.get(&user).map(|entry| entry.attachments.clone().take()).unwrap_or_default()
    }
    /// Removes the connection and its watches. Returns the users who no longer have a local watcher.
    pub fn detach(&self, user: UserId, connection: ConnectionId) -> Vec<UserId> {
        let mut shard = self.shard(user);
        let watched = shard.remove_watches(user, connection);
        if let Some(entry) = shard.users.get_mut(&user) {
            let mut attachments = entry.attachments.take();
            attachments.retain(|attachment| attachment.connection != connection);
            entry.attachments = Attachments::from_vec(attachments);
            shard.remove_if_unused(user);
        }
        drop(shard);
        self.remove_watchers(connection, watched)
    }

    /// Starts the offline delay if the user is in the table and has no connection left.
    pub(crate) fn mark_disconnected(&self, user: UserId, elapsed_ms: u64) {
        let mut shard = self.shard(user);
        if shard.users.get(&user).is_some_and(|entry| entry.attachments.is_empty()) {
            shard.disconnected.insert(user, elapsed_ms);
            self.disconnect_signal.notify_one();
        }
    }
    /// If no offline delay is running, returns a signal that is notified when one starts.
    pub(crate) fn signal_if_none_disconnected(&self) -> Option<Arc<Notify>> {
        self.shards.each().all(|shard| shard.disconnected.is_empty()).then(|| self.disconnect_signal.clone())
    }
    pub(crate) fn disconnected_since(&self, user: UserId) -> Option<u64> {
        self.shard(user).disconnected.since(user)
    }
    /// Returns the users who have been disconnected for at least `after_ms`.
    pub(crate) fn due_offline(&self, elapsed_ms: u64, after_ms: u64) -> Vec<UserId> {
        self.shards.each().flat_map(|shard| shard.disconnected.due(elapsed_ms, after_ms)).collect()
    }
    /// Sets a user from `due_offline` offline, unless the user has reconnected meanwhile.
    pub(crate) fn set_offline_if_due(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        (elapsed_ms, after_ms): (u64, u64),
        last_seen: Option<u64>,
    ) -> OnlineDeltas {
        let mut shard = self.shard(user);
        if shard.disconnected.since(user).is_none_or(|since| since + after_ms > elapsed_ms) {
            return Vec::new();
        }
        shard.set_owned_status(subscribers, user, Status::Offline, last_seen)
    }

    /// Whether setting this status would send an update to a watcher on any node.
    pub(crate) fn would_announce(&self, user: UserId, status: Status) -> bool {
        let shard = self.shard(user);
        shard.status(user) != status && (shard.watchers.contains_key(&user) || shard.watching_nodes.contains_key(&user))
    }

    pub fn status(&self, user: UserId) -> Status {
        self.shard(user).status(user)
    }

    /// Whether the user's session has reported the room. A removal reaches this table later than it reaches the room's subscribers.
    pub(crate) fn lists_room(&self, user: UserId, room: RoomId) -> bool {
        let shard = self.shard(user);
        intersects(&shard.interner.lookup([room]), shard.rooms(&user))
    }

    pub fn set_rooms(&self, subscribers: &Subscribers, user: UserId, rooms: impl IntoIterator<Item = RoomId>) -> OnlineDeltas {
        let rooms = self.interner.acquire(rooms);
        self.change_visibility(subscribers, user, |shard| {
            shard.users.entry(user).and_modify(|entry| entry.has_synced_rooms = true);
            shard.replace_rooms(subscribers, user, rooms)
        })
    }
    pub fn add_room(&self, subscribers: &Subscribers, user: UserId, room: RoomId) -> OnlineDeltas {
        self.change_visibility(subscribers, user, |shard| {
            let rooms = self.interner.acquire(shard.rooms_of(user).into_iter().chain([room]));
            shard.replace_rooms(subscribers, user, rooms)
        })
    }
    pub fn remove_room(&self, subscribers: &Subscribers, user: UserId, room: RoomId) -> OnlineDeltas {
        self.change_visibility(subscribers, user, |shard| {
            let rooms = self.interner.acquire(shard.rooms_of(user).into_iter().filter(|other| *other != room));
            shard.replace_rooms(subscribers, user, rooms)
        })
    }

    /// Sets the status of a user whose session this node owns, and notifies watchers if it changed. `is_session_owner` is checked under the
    /// lock, and nothing happens if it is false. A later ownership change resets the status.
    pub(crate) fn set_status(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        status: Status,
        last_seen: Option<u64>,
        is_session_owner: impl FnOnce() -> bool,
    ) -> OnlineDeltas {
        let mut shard = self.shard(user);
        if is_session_owner() { shard.set_owned_status(subscribers, user, status, last_seen) } else { Vec::new() }
    }

    /// Like `set_status`, for a user whose session is passive, with the chosen status. Does nothing if the connection has closed.
    pub(crate) fn set_initial_status(
        &self,
        subscribers: &Subscribers,
        user: UserId,
        connection: ConnectionId,
        status: Status,
        is_session_owner: impl FnOnce() -> bool,
    ) -> OnlineDeltas {
        let mut shard = self.shard(user);
        let status = if status == Status::Invisible { Status::Offline } else { status };
        if shard.users.get(&user).is_some_and(|entry| entry.attachments.has(connection)) && is_session_owner() {
            return shard.set_owned_status(subscribers, user, status, None);
        }
        Vec::new()
    }

    /// Returns the statuses of `users` as seen by `user`, who is in `rooms` and need not be connected.
    pub(crate) fn statuses_for(&self, user: UserId, rooms: impl IntoIterator<Item = RoomId>, users: &[UserId]) -> Vec<UserStatus> {
        let rooms: Vec<RoomId> = rooms.into_iter().collect();
        let sees_all = user == UserId::SYSTEM && rooms == [ANY_ROOM];
        let rooms = self.interner.acquire(rooms);
        let status_of = |other: &UserId| {
            let shard = self.shard(*other);
            shard.visible_status(*other, sees_all || *other == user || intersects(&rooms, shard.rooms(other)))
        };
        let statuses = users.iter().map(status_of).collect();
        self.interner.release(&rooms);
        statuses
    }
}

impl Shard {
    /// Sets the status as the session owner, and returns the resulting changes in online counts.
    fn set_owned_status(&mut self, subscribers: &Subscribers, user: UserId, status: Status, last_seen: Option<u64>) -> OnlineDeltas {
        let is_online = status != Status::Offline;
        let entry = self.users.entry(user).or_default();
        let was_counted = std::mem::replace(&mut entry.is_counted, is_online);
        let is_invisible = !is_online && !entry.attachments.is_empty();
        let has_become_invisible = !std::mem::replace(&mut entry.is_invisible, is_invisible) && is_invisible;
        // The user's connections may not have reattached to this owner yet, so watchers are notified only later, by `report_offline`.
        let may_connect = !is_online && entry.attachments.is_empty() && self.unreported.remove(&user);
        let rooms = if was_counted == is_online { Vec::new() } else { self.rooms_of(user) };
        self.store_status(subscribers, user, status, last_seen);
        if may_connect {
            self.unreported.insert(user);
        }
        // Other nodes may have missed the previous owner's last status.
        if has_become_invisible && !was_counted {
            self.notify_nodes(user, None);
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
            self.copy_rooms_to_watchers(user);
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
        let changed = entry.rooms[..] != rooms[..];
        let is_online = entry.status.is_some();
        let is_counted = entry.is_counted;
        let before = std::mem::replace(&mut entry.rooms, rooms.clone());
        let difference =
            |these: &[u32], others: &[u32]| these.iter().filter(|n| others.binary_search(n).is_err()).copied().collect::<Vec<u32>>();
        let mut deltas: OnlineDeltas = Vec::new();
        if is_counted && changed {
            deltas.extend(self.interner.resolve(&difference(&rooms, &before)).map(|room| (room, true)));
            deltas.extend(self.interner.resolve(&difference(&before, &rooms)).map(|room| (room, false)));
        }
        if changed {
            self.copy_rooms_to_watchers(user);
            // Other nodes receive the rooms together with the status, so an offline user needs no update.
            if is_online {
                self.notify_nodes(user, None);
            }
            self.recheck_visibility(subscribers, user);
        }
        self.interner.release(&before);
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
mod tests;
