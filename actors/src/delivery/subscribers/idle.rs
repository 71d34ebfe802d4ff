//! Retains the entries of rooms that have lost their last subscriber. Users often return after a dropped connection, a node restart or a
//! timed-out initial sync, and the room then needs no store read or new subscription.

use std::collections::VecDeque;
use std::time::Duration;

use cluster::NodeId;
use schema::RoomId;
use schema::peer::PeerMessage;
use store::locks::NodeMutex;
use store::memory::scaled_limit;
use tokio::time::Instant;

use super::{Entry, Shard, Subscribers};
use crate::routing::MessageBatches;
use crate::telemetry::metrics::metrics;

/// Counted from when the room first became idle, even if subscribers come and go meanwhile.
pub const IDLE_RETENTION: Duration = Duration::from_secs(30);
/// Beyond this many retained rooms, an idle room is evicted at once.
const ROOMS_PER_GIB: usize = 65_536;

/// Idle rooms in order of expiry.
#[derive(Default)]
pub(super) struct IdleRooms(NodeMutex<VecDeque<(Instant, RoomId)>>);

impl IdleRooms {
    /// Returns false if the queue is full.
    fn push(&self, room: RoomId) -> bool {
        let mut rooms = self.0.lock();
        let has_capacity = rooms.len() < scaled_limit(ROOMS_PER_GIB);
        if has_capacity {
            rooms.push_back((Instant::now() + IDLE_RETENTION, room));
        }
        has_capacity
    }
    fn pop_expired(&self, now: Instant) -> Option<RoomId> {
        let mut rooms = self.0.lock();
        metrics().idle_rooms.set(rooms.len() as f64);
        rooms.pop_front_if(|(expires_at, _)| *expires_at <= now).map(|(_, room)| room)
    }
}

impl Entry {
    /// Returns whether the entry has a view or is waiting for one.
    fn is_worth_retaining(&self) -> bool {
        self.view.is_some() || self.remote.as_ref().is_some_and(|remote| remote.subscriptions.pending_subscription().is_some())
    }
}

impl Subscribers {
    /// Evicts the entry if it has no subscribers, now or after `IDLE_RETENTION`.
    pub(super) fn release_if_idle(&self, shard: &mut Shard, room: RoomId) {
        let Some(entry) = shard.get_mut(&room).filter(|entry| entry.is_idle()) else { return };
        let is_retained = entry.is_worth_retaining() && (entry.is_retained || self.idle.push(room));
        entry.is_retained = is_retained;
        if !is_retained && let Some(owner) = evict(shard, room) {
            self.peers.send(owner, &PeerMessage::Unsubscribe { room });
        }
    }

    /// Evicts the rooms whose retention has expired and that are still idle.
    pub fn evict_idle(&self, now: Instant) {
        let mut batches = MessageBatches::default();
        let mut ended = Vec::new();
        while let Some(room) = self.idle.pop_expired(now) {
            let mut shard = self.shard(room).lock();
            let Some(entry) = shard.get_mut(&room) else { continue };
            entry.is_retained = false;
            if entry.is_idle()
                && let Some(owner) = evict(&mut shard, room)
            {
                batches.add(owner, PeerMessage::Unsubscribe { room });
                ended.push((room, owner));
            }
        }
        batches.send(&self.peers);
        ended.into_iter().for_each(|(room, owner)| self.renew_subscription(room, owner));
    }

    /// Repeats a subscription that began after the room's eviction, because its request may have overtaken the `Unsubscribe`.
    fn renew_subscription(&self, room: RoomId, owner: NodeId) {
        if let Some(entry) = self.shard(room).lock().get_mut(&room)
            && let Some(remote) = entry.remote.as_deref_mut().filter(|remote| remote.subscriptions.is_subscribed_to(owner))
        {
            let request_id = self.next_request_id();
            remote.subscriptions.reset(Some(owner), request_id);
            self.start_deadline(room, owner);
            self.peers.send(owner, &entry.subscribe_message(room, request_id));
        }
    }
}

/// Returns the node that must be sent `Unsubscribe`.
fn evict(shard: &mut Shard, room: RoomId) -> Option<NodeId> {
    shard.remove(&room)?.remote?.subscriptions.owner()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_rooms_expire_in_order_and_their_number_is_limited() {
        let (idle, room) = (IdleRooms::default(), |n: usize| RoomId::from_bytes((n as u128).to_be_bytes()));
        assert!((0..ROOMS_PER_GIB).all(|n| idle.push(room(n))));
        assert!(!idle.push(room(ROOMS_PER_GIB)));
        assert_eq!(idle.pop_expired(Instant::now()), None);
        let later = Instant::now() + IDLE_RETENTION;
        assert_eq!([idle.pop_expired(later), idle.pop_expired(later)], [Some(room(0)), Some(room(1))]);
        assert!(idle.push(room(ROOMS_PER_GIB)));
    }
}
