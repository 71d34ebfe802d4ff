//! The subscriber's side of renewing subscriptions: after a move, after lost messages, and at a shard's deadline.

use std::cmp::Reverse;
use std::sync::atomic::Ordering;

use cluster::NodeId;
use schema::peer::PeerMessage;
use schema::server::{Behind, Typing};
use schema::{RoomId, ServerEvent, SlotId};

use super::muting::Muting;
use super::{Entry, Shard, Subscribers, shards_of};
use crate::delivery::worker_queue::EncodedEvent;
use crate::history::Reader;
use crate::routing::MessageBatches;
use crate::routing::reconciler::{Check, Found, OwnerState};

/// The requests that one owner is sent at once, about 12,000. A burst that overflows the link's queue resets the link, which repeats it.
const BURST_BYTES_MAX: usize = 6 << 20;

impl Subscribers {
    /// Must be called, under the room's lock, whenever its subscription may have become pending.
    pub(super) fn start_deadline(&self, room: RoomId, owner: NodeId) {
        self.deadlines[self.shard_index(room)].lock().on_request(owner);
    }

    /// Subscribes the matching rooms at their current owners, from the local heads. Rooms without subscribers are dropped. For a room that
    /// is now local, the slot actor broadcasts the missed events instead (`slot/actor/catch_up.rs`).
    pub fn resubscribe(&self, reader: &Reader, is_affected: &impl Fn(RoomId) -> bool) {
        self.renew_shards(reader, 0..self.shards.len(), is_affected);
    }

    /// Like `resubscribe`.
    pub(crate) fn renew_slots(&self, reader: &Reader, slots: impl Iterator<Item = SlotId>) {
        self.renew_shards(reader, slots.flat_map(shards_of), &|_| true);
    }

    fn renew_shards(&self, reader: &Reader, shards: impl Iterator<Item = usize>, is_affected: &dyn Fn(RoomId) -> bool) {
        let mut batches = MessageBatches::default();
        for index in shards {
            self.shards[index].lock().retain(|room, entry| !is_affected(*room) || self.renew_room(reader, *room, entry, &mut batches));
        }
        self.send_requests(batches);
    }

    /// Like `resubscribe`, for those of the rooms that `owner` owns. It may not know that a subscription has ended.
    pub(crate) fn renew_rooms(&self, reader: &Reader, owner: NodeId, rooms: Vec<RoomId>) {
        let mut batches = MessageBatches::default();
        for room in rooms.into_iter().filter(|room| reader.owner(*room) == Some(owner)) {
            let mut shard = self.shard(room).lock();
            match shard.get_mut(&room).map(|entry| self.renew_room(reader, room, entry, &mut batches)) {
                Some(true) => {}
                Some(false) => _ = shard.remove(&room),
                // Sent under the lock, so that it cannot overtake a new subscription.
                None => _ = self.peers.send(owner, &PeerMessage::Unsubscribe { room }),
            }
        }
        self.send_requests(batches);
    }

    /// Returns whether the room's entry is still needed.
    fn renew_room(&self, reader: &Reader, room: RoomId, entry: &mut Entry, batches: &mut MessageBatches) -> bool {
        if entry.is_typing {
            // The previous owner may never send the stop event. Users who are still typing send a new notice.
            let ended = Typing { room, users: Vec::new(), count: 0 };
            self.push_ephemeral(entry, room, ServerEvent::Typing(ended), None);
        }
        // Another owner may have received receipts meanwhile.
        entry.receipts = None;
        let request_id = self.next_request_id();
        let remote = entry.remote.get_or_insert_default();
        remote.muting = Muting::default();
        remote.sent_request = request_id;
        let before = remote.subscriptions.owner();
        let owner = remote.subscriptions.reset(reader.owner(room), request_id);
        // An entry that served only remote subscribers is not needed, because they move to the new owner.
        let is_needed = !entry.is_idle();
        match owner {
            Some(owner) if is_needed => {
                self.start_deadline(room, owner);
                batches.add(owner, entry.subscribe_message(room, request_id));
            }
            Some(owner) if before == Some(owner) => _ = self.peers.send(owner, &PeerMessage::Unsubscribe { room }),
            Some(_) => {}
            None => entry.wake_joins(),
        }
        is_needed
    }

    /// Sends subscription requests. If an owner has too many, the rooms that have been idle for longest wait for the next second.
    fn send_requests(&self, mut batches: MessageBatches) {
        let excess = batches.take_excess(BURST_BYTES_MAX, |message| match message {
            PeerMessage::Subscribe { view: Some(view), .. } => Reverse(view.at),
            _ => Reverse(u64::MAX),
        });
        batches.send(&self.peers);
        let rooms =
            excess.into_iter().filter_map(|message| if let PeerMessage::Subscribe { room, .. } = message { Some(room) } else { None });
        self.postponed.lock().extend(rooms);
    }

    /// Sends the subscription requests that were postponed or have passed their deadline. Must be called once a second.
    ///
    /// A subscription that stays unconfirmed or without a link is reported with `behind`. Closing its connections would cost them their
    /// other rooms, and would turn every slow failover into a reconnect storm.
    pub fn retry_subscriptions(&self) {
        let linked = self.peers.linked_nodes();
        let late: Vec<NodeId> = linked.iter().copied().filter(|node| self.peers.recovery.is_either_late(*node)).collect();
        let state_of = |owner| match (linked.contains(&owner), late.contains(&owner)) {
            (false, _) => OwnerState::Unlinked,
            (true, true) => OwnerState::Late,
            (true, false) => OwnerState::Linked,
        };
        let last_request = self.last_request_id.load(Ordering::Relaxed);
        let mut due = std::mem::take(&mut *self.postponed.lock());
        let mut reported = 0;
        for (shard, deadline) in self.shards.iter().zip(&self.deadlines) {
            let Some(check) = deadline.lock().tick(last_request, state_of) else { continue };
            let shard = shard.lock();
            deadline.lock().on_checked(self.check_shard(&shard, check, &linked, &mut due, &mut reported));
        }
        if reported > 0 {
            tracing::warn!(rooms = reported, "rooms receive no events from their owners; told their clients that they are behind");
        }
        due.sort_unstable();
        due.dedup();
        let mut batches = MessageBatches::default();
        for room in due {
            if let Some(entry) = self.shard(room).lock().get(&room)
                && let Some((owner, request_id)) = entry.remote.as_ref().and_then(|remote| remote.subscriptions.pending_subscription())
            {
                batches.add(owner, entry.subscribe_message(room, request_id));
            }
        }
        self.send_requests(batches);
    }

    fn check_shard(&self, shard: &Shard, check: Check, linked: &[NodeId], due: &mut Vec<RoomId>, reported: &mut usize) -> Found {
        let mut found = Found::NoSubscription;
        for (room, entry) in shard {
            let Some(subscriptions) = entry.remote.as_ref().map(|remote| &remote.subscriptions) else { continue };
            let Some(owner) = subscriptions.owner() else { continue };
            let is_overdue = subscriptions.pending_subscription().is_some_and(|(_, request_id)| request_id <= check.last_request);
            if !is_overdue && linked.contains(&owner) {
                found = found.max(Found::NoStall);
                continue;
            }
            found = Found::Stall;
            if is_overdue && check.must_resend {
                due.push(*room);
            }
            if let Some(head) = entry.head().filter(|_| check.must_report && !entry.workers.is_empty()) {
                self.push_to_workers(entry, *room, &EncodedEvent::new(ServerEvent::Behind(Behind { room: *room, head })), None);
                *reported += 1;
            }
        }
        found
    }
}
