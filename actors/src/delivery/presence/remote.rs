//! Presence across nodes. A user's session owner sends the status to each node that has a watcher. It includes the user's rooms, so that
//! the receiving node can decide which watchers may see it.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use schema::client::Status;
use schema::peer::PeerMessage;
use schema::server::{Presence as PresenceEvent, UserStatus};
use schema::{ConnectionId, RoomId, ServerEvent, UserId};

use super::Attachment;
use super::{Attachments, Inner, OnlineDeltas, Presence};
use crate::delivery::Delivery;
use crate::delivery::subscribers::Subscribers;

/// Maximum users per batch of watch requests, and the delay between batches.
pub const WATCH_BATCH_MAX: usize = 4_096;
pub const WATCH_BATCH_DELAY: Duration = Duration::from_millis(50);

/// The session owner's side.
impl Presence {
    /// Registers `node` as a watcher of `users` and sends it their statuses, except for offline users who `may_connect` soon.
    pub fn add_watching_node(&self, _: &Subscribers, node: NodeId, users: Vec<UserId>, may_connect: impl Fn(UserId) -> bool) {
        let mut inner = self.0.lock();
        for user in users {
            let nodes = inner.watching_nodes.entry(user).or_default();
            if !nodes.contains(&node) {
                nodes.push(node);
            }
            if inner.status(user) != Status::Offline || !may_connect(user) {
                inner.outbox.add(node, user, None);
            }
        }
    }
    pub fn remove_watching_node(&self, node: NodeId, users: &[UserId]) {
        let mut inner = self.0.lock();
        users.iter().for_each(|user| inner.remove_watch(*user, node));
    }
    pub fn remove_node_watches(&self, node: NodeId) {
        let mut inner = self.0.lock();
        inner.watching_nodes.retain(|_, nodes| {
            nodes.retain(|other| *other != node);
            !nodes.is_empty()
        });
    }

    pub fn attachments_matching(&self, filter: impl Fn(ConnectionId) -> bool) -> Vec<(UserId, Attachment)> {
        let inner = self.0.lock();
        let attachments = inner.users.iter().flat_map(|(user, entry)| entry.attachments.clone().take().into_iter().map(|a| (*user, a)));
        attachments.filter(|(_, attachment)| filter(attachment.connection)).collect()
    }

    /// Makes this node the session owner of the matching users. Their statuses are unknown until reported.
    pub fn acquire_sessions(&self, filter: impl Fn(UserId) -> bool, is_local: impl Fn(ConnectionId) -> bool) -> OnlineDeltas {
        let mut inner = self.0.lock();
        let were_online = inner.watchers.keys().copied().filter(|user| inner.status(*user) != Status::Offline && filter(*user));
        let were_online: Vec<UserId> = were_online.collect();
        were_online.iter().for_each(|user| inner.reset_notified(*user));
        inner.unreported.extend(were_online);
        inner.outbox.discard(&filter);
        inner.reset_ownership(filter, is_local, |_, _| false)
    }
    /// Gives up session ownership of the matching users. Local watchers keep the last status until the new owner reports one.
    pub fn release_sessions(&self, filter: impl Fn(UserId) -> bool, is_local: impl Fn(ConnectionId) -> bool) -> OnlineDeltas {
        let mut inner = self.0.lock();
        inner.watching_nodes.retain(|user, _| !filter(*user));
        inner.reset_ownership(filter, is_local, |inner, user| inner.watchers.contains_key(&user))
    }

    /// Returns the matching users whose local or remote watchers may still be waiting for a status.
    pub fn awaiting_status(&self, filter: impl Fn(UserId) -> bool) -> HashSet<UserId> {
        let inner = self.0.lock();
        inner
            .unreported
            .iter()
            .chain(inner.watching_nodes.keys())
            .copied()
            .filter(|user| filter(*user) && inner.status(*user) == Status::Offline)
            .collect()
    }
    /// Reports as offline those `users` who did not reconnect to this session owner in time. Each watching connection gets one event.
    pub fn report_offline(&self, subscribers: &Subscribers, users: &[UserId]) {
        let (mut inner, mut updates) = (self.0.lock(), HashMap::<ConnectionId, Vec<UserStatus>>::new());
        for user in users.iter().copied() {
            if inner.status(user) == Status::Offline {
                inner.notify_nodes(user, None);
                if inner.unreported.remove(&user) {
                    inner
                        .first_status_updates(user)
                        .into_iter()
                        .for_each(|(connection, status)| updates.entry(connection).or_default().push(status));
                }
            }
        }
        updates.into_iter().for_each(|(connection, users)| subscribers.send(connection, ServerEvent::Presence(PresenceEvent { users })));
    }
}

/// The watching node's side.
impl Presence {
    /// Applies a status from another node. Ignores it unless the sender is the user's session owner.
    pub fn apply_remote_status(
        &self,
        subscribers: &Subscribers,
        update: UserStatus,
        rooms: Vec<RoomId>,
        is_from_session_owner: impl FnOnce() -> bool,
    ) -> OnlineDeltas {
        let UserStatus { user, status, last_seen } = update;
        let mut inner = self.0.lock();
        if !inner.watchers.contains_key(&user) || !is_from_session_owner() {
            return OnlineDeltas::new();
        }
        let rooms = inner.interner.acquire(rooms);
        if status == Status::Offline {
            // A user who has left comes without rooms, so the watchers are told while they may still see that user.
            inner.store_status(subscribers, user, status, last_seen);
            let deltas = inner.replace_rooms(subscribers, user, rooms);
            inner.recheck_visibility(subscribers, user);
            return deltas;
        }
        inner.users.entry(user).or_default();
        let deltas = inner.replace_rooms(subscribers, user, rooms);
        inner.store_status(subscribers, user, status, last_seen);
        deltas
    }
    /// Returns the matching users who have a local watcher.
    pub fn watched(&self, filter: impl Fn(UserId) -> bool) -> Vec<UserId> {
        self.0.lock().watchers.keys().copied().filter(|user| filter(*user)).collect()
    }
    fn still_watched(&self, users: &[UserId]) -> Vec<UserId> {
        let inner = self.0.lock();
        users.iter().copied().filter(|user| inner.watchers.contains_key(user)).collect()
    }
    pub fn rooms_of(&self, user: UserId) -> Vec<RoomId> {
        self.0.lock().rooms_of(user)
    }
    /// Clears the remote statuses of users who have no local watcher, because they are no longer updated.
    fn clear_remote_statuses(&self, users: &[UserId]) {
        let mut inner = self.0.lock();
        for user in users {
            if !inner.watchers.contains_key(user)
                && let Some(entry) = inner.users.get_mut(user)
            {
                entry.status = None;
                inner.remove_if_unused(*user);
            }
        }
    }
}

impl Inner {
    /// Drops the matching users' remote connections, offline delays and, unless `keeps_status` holds, statuses.
    fn reset_ownership(
        &mut self,
        filter: impl Fn(UserId) -> bool,
        is_local: impl Fn(ConnectionId) -> bool,
        keeps_status: impl Fn(&Self, UserId) -> bool,
    ) -> OnlineDeltas {
        let users: Vec<UserId> = self.users.keys().copied().filter(|user| filter(*user)).collect();
        let mut deltas = OnlineDeltas::new();
        for user in users {
            let keeps_status = keeps_status(self, user);
            self.disconnected.remove(user);
            let Some(entry) = self.users.get_mut(&user) else { continue };
            let mut attachments = entry.attachments.take();
            attachments.retain(|attachment| is_local(attachment.connection));
            entry.attachments = Attachments::from_vec(attachments);
            entry.status = entry.status.filter(|_| keeps_status);
            if std::mem::take(&mut entry.is_counted) {
                deltas.extend(self.rooms_of(user).into_iter().map(|room| (room, false)));
            }
            self.remove_if_unused(user);
        }
        deltas
    }

    pub(super) fn notify_nodes(&mut self, user: UserId, last_seen: Option<u64>) {
        for node in self.watching_nodes.get(&user).into_iter().flatten() {
            self.outbox.add(*node, user, last_seen);
        }
    }
    pub(super) fn rooms_of(&self, user: UserId) -> Vec<RoomId> {
        self.interner.resolve(self.rooms(&user)).collect()
    }
    fn remove_watch(&mut self, user: UserId, node: NodeId) {
        if let Some(nodes) = self.watching_nodes.get_mut(&user) {
            nodes.retain(|other| *other != node);
            if nodes.is_empty() {
                self.watching_nodes.remove(&user);
            }
        }
    }
}

impl Delivery {
    /// Asks the session owners of `users` for their statuses. Large lists are sent in batches, because each user causes a response.
    pub(crate) fn watch(self: &Arc<Self>, mut users: Vec<UserId>) {
        let later = users.split_off(users.len().min(WATCH_BATCH_MAX));
        for (owner, users) in self.group_by_session_owner(users) {
            self.peers.send(owner, &PeerMessage::Watch { users });
        }
        if later.is_empty() {
            return;
        }
        let ctx = Arc::downgrade(self);
        tokio::spawn(async move {
            tokio::time::sleep(WATCH_BATCH_DELAY).await;
            let Some(ctx) = ctx.upgrade() else { return };
            let later: HashSet<UserId> = later.into_iter().collect();
            ctx.watch(ctx.presence.watched(|user| later.contains(&user)));
        });
    }
    pub(crate) fn unwatch(&self, users: Vec<UserId>) {
        for (owner, users) in self.group_by_session_owner(users) {
            self.presence.clear_remote_statuses(&users);
            let message = PeerMessage::Unwatch { users };
            self.peers.send(owner, &message);
            // A new watch may have been sent just before this unwatch, so it is sent again.
            let PeerMessage::Unwatch { users } = message else { unreachable!("the message was built as `Unwatch` above") };
            let users = self.presence.still_watched(&users);
            if !users.is_empty() {
                self.peers.send(owner, &PeerMessage::Watch { users });
            }
        }
    }
    /// Omits users whose session this node owns.
    fn group_by_session_owner(&self, users: Vec<UserId>) -> BTreeMap<NodeId, Vec<UserId>> {
        let mut owners: BTreeMap<NodeId, Vec<UserId>> = BTreeMap::new();
        for user in users {
            if let Some(owner) = self.router.session_owner(user) {
                owners.entry(owner).or_default().push(user);
            }
        }
        owners
    }
}
