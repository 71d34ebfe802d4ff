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
use store::locks::shard_of;

use super::Attachment;
use super::{Attachments, OnlineDeltas, Presence, Shard};
use crate::delivery::Delivery;
use crate::delivery::subscribers::Subscribers;

/// Maximum users per batch of watch requests, and the delay between batches.
pub(crate) const WATCH_BATCH_MAX: usize = 4_096;
pub(crate) const WATCH_BATCH_DELAY: Duration = Duration::from_millis(50);

/// The session owner's side.
impl Presence {
    /// Registers `node` as a watcher of `users` and sends it their statuses, except for offline users who `may_connect` soon.
    pub(crate) fn add_watching_node(&self, _: &Subscribers, node: NodeId, users: Vec<UserId>, may_connect: impl Fn(UserId) -> bool) {
        for user in users {
            let mut shard = self.shard(user);
            let nodes = shard.watching_nodes.entry(user).or_default();
            if !nodes.contains(&node) {
                nodes.push(node);
            }
            let is_decided = shard.users.get(&user).is_some_and(|entry| entry.status.is_some() || entry.is_invisible);
            if is_decided || !may_connect(user) {
                shard.outbox.add(node, user, None);
            }
        }
    }
    pub(crate) fn remove_watching_node(&self, node: NodeId, users: &[UserId]) {
        users.iter().for_each(|user| self.shard(*user).remove_watch(*user, node));
    }
    pub(crate) fn remove_node_watches(&self, node: NodeId) {
        for mut shard in self.shards.each() {
            shard.watching_nodes.retain(|_, nodes| {
                nodes.retain(|other| *other != node);
                !nodes.is_empty()
            });
        }
    }

    pub(crate) fn attachments_matching(&self, filter: impl Fn(ConnectionId) -> bool) -> Vec<(UserId, Attachment)> {
        let mut matching = Vec::new();
        for shard in self.shards.each() {
            let attachments = shard.users.iter().flat_map(|(user, entry)| entry.attachments.clone().take().into_iter().map(|a| (*user, a)));
            matching.extend(attachments.filter(|(_, attachment)| filter(attachment.connection)));
        }
        matching
    }

    /// Makes this node the session owner of the matching users. Their statuses are unknown until reported.
    pub(crate) fn acquire_sessions(&self, filter: impl Fn(UserId) -> bool, is_local: impl Fn(ConnectionId) -> bool) -> OnlineDeltas {
        let mut deltas = OnlineDeltas::new();
        for mut shard in self.shards.each() {
            let were_online = shard.watchers.keys().copied().filter(|user| shard.status(*user) != Status::Offline && filter(*user));
            let were_online: Vec<UserId> = were_online.collect();
            were_online.iter().for_each(|user| shard.reset_notified(*user));
            shard.unreported.extend(were_online);
            shard.outbox.discard(&filter);
            deltas.extend(shard.reset_ownership(&filter, &is_local, |_, _| false));
        }
        deltas
    }
    /// Gives up session ownership of the matching users. Local watchers keep the last status until the new owner reports one.
    pub(crate) fn release_sessions(&self, filter: impl Fn(UserId) -> bool, is_local: impl Fn(ConnectionId) -> bool) -> OnlineDeltas {
        let mut deltas = OnlineDeltas::new();
        for mut shard in self.shards.each() {
            shard.watching_nodes.retain(|user, _| !filter(*user));
            deltas.extend(shard.reset_ownership(&filter, &is_local, |shard, user| shard.watchers.contains_key(&user)));
        }
        deltas
    }

    /// Returns the matching users whose local or remote watchers may still be waiting for a status.
    pub(crate) fn awaiting_status(&self, filter: impl Fn(UserId) -> bool) -> HashSet<UserId> {
        let mut awaited = HashSet::new();
        for shard in self.shards.each() {
            let watched = shard.unreported.iter().chain(shard.watching_nodes.keys()).copied();
            awaited.extend(watched.filter(|user| filter(*user) && shard.status(*user) == Status::Offline));
        }
        awaited
    }
    /// Reports as offline those `users` who did not reconnect to this session owner in time. Each watching connection gets one event.
    pub(crate) fn report_offline(&self, subscribers: &Subscribers, users: &[UserId]) {
        let _batches = self.batches.lock();
        // Held until the events are queued, so that no later status overtakes them.
        let mut shards: Vec<_> = self.shards.each().collect();
        let mut updates = HashMap::<ConnectionId, Vec<UserStatus>>::new();
        for user in users.iter().copied() {
            let shard = &mut *shards[shard_of(user.as_bytes())];
            if shard.status(user) == Status::Offline {
                shard.notify_nodes(user, None);
                if shard.unreported.remove(&user) {
                    shard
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
    pub(crate) fn apply_remote_status(
        &self,
        subscribers: &Subscribers,
        update: UserStatus,
        rooms: Vec<RoomId>,
        is_from_session_owner: impl FnOnce() -> bool,
    ) -> OnlineDeltas {
        let UserStatus { user, status, last_seen } = update;
        self.change_visibility(subscribers, user, |shard| {
            if !shard.watchers.contains_key(&user) || !is_from_session_owner() {
                return OnlineDeltas::new();
            }
            let has_synced_rooms = shard.users.get(&user).is_some_and(|entry| entry.has_synced_rooms && !entry.attachments.is_empty());
            let rooms = self.interner.acquire(if has_synced_rooms { shard.rooms_of(user) } else { rooms });
            if status == Status::Offline {
                // A user who has left comes without rooms, so the watchers are told while they may still see that user.
                shard.store_status(subscribers, user, status, last_seen);
                let deltas = shard.replace_rooms(subscribers, user, rooms);
                shard.recheck_visibility(subscribers, user);
                return deltas;
            }
            shard.users.entry(user).or_default();
            let deltas = shard.replace_rooms(subscribers, user, rooms);
            shard.store_status(subscribers, user, status, last_seen);
            deltas
        })
    }
    /// Returns the matching users who have a local watcher.
    pub fn watched(&self, filter: impl Fn(UserId) -> bool) -> Vec<UserId> {
        let mut watched = Vec::new();
        for shard in self.shards.each() {
            watched.extend(shard.watchers.keys().copied().filter(|user| filter(*user)));
        }
        watched
    }
    fn still_watched(&self, users: &[UserId]) -> Vec<UserId> {
        users.iter().copied().filter(|user| self.shard(*user).watchers.contains_key(user)).collect()
    }
    pub fn rooms_of(&self, user: UserId) -> Vec<RoomId> {
        self.shard(user).rooms_of(user)
    }
    /// Clears the remote statuses of users who have no local watcher, because they are no longer updated.
    fn clear_remote_statuses(&self, users: &[UserId]) {
        for user in users {
            let mut shard = self.shard(*user);
            if !shard.watchers.contains_key(user)
                && let Some(entry) = shard.users.get_mut(user)
            {
                entry.status = None;
                shard.remove_if_unused(*user);
            }
        }
    }
}

impl Shard {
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
            entry.is_invisible = false;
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
            self.env.peers.send(owner, &PeerMessage::Watch { users });
        }
        if later.is_empty() {
            return;
        }
        let ctx = Arc::downgrade(self);
        tokio::spawn(async move {
            tokio::time::sleep(WATCH_BATCH_DELAY).await;
            let Some(ctx) = ctx.upgrade() else { return };
            ctx.watch(ctx.presence.still_watched(&later));
        });
    }
    pub(crate) fn unwatch(&self, users: Vec<UserId>) {
        for (owner, users) in self.group_by_session_owner(users) {
            self.presence.clear_remote_statuses(&users);
            let message = PeerMessage::Unwatch { users };
            self.env.peers.send(owner, &message);
            // A new watch may have been sent just before this unwatch, so it is sent again.
            let PeerMessage::Unwatch { users } = message else { unreachable!("the message was built as `Unwatch` above") };
            let users = self.presence.still_watched(&users);
            if !users.is_empty() {
                self.env.peers.send(owner, &PeerMessage::Watch { users });
            }
        }
    }
    /// Omits users whose session this node owns.
    fn group_by_session_owner(&self, users: Vec<UserId>) -> BTreeMap<NodeId, Vec<UserId>> {
        let mut owners: BTreeMap<NodeId, Vec<UserId>> = BTreeMap::new();
        for user in users {
            if let Some(owner) = self.env.router.session_owner(user) {
                owners.entry(owner).or_default().push(user);
            }
        }
        owners
    }
}
