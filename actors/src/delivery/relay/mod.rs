//! Coalesces a room's ephemeral state: typing, receipts, and the counts of online members and viewers.
//!
//! A room of any size costs its members one frame per tick, besides a count that had to wait; the rest waits for the next tick and is
//! coalesced further. A count is current when it is sent. A receipt may be late but is never lost. Durable events do not pass through the
//! relay, but reactions in large rooms wait for the same ticks (`subscribers/reaction_buffer.rs`).

mod count_queue;
mod online;
mod pacing;
mod receipts;
mod typing;

use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use cluster::recovery::Headroom;
use parking_lot::MutexGuard;
use schema::hash::FastMap;
use schema::peer::PeerMessage;
use schema::viewer::Viewers;
use schema::{RoomId, ServerEvent, UserId};
use store::locks::Sharded;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::delivery::Delivery;
use crate::delivery::signal_queues::SignalQueues;
use crate::delivery::stored_receipts::UnsavedReceipt;
use crate::delivery::write_buffer::WriteBuffer;
use crate::routing::MessageBatches;
use count_queue::CountQueue;
use online::Online;
pub(super) use receipts::MARKERS_MAX;
use receipts::Receipts;
use typing::Typing;

/// Interval at which coalesced events are sent.
pub const TICK: Duration = Duration::from_millis(250);
/// An online count of at least this size does not reveal any one member's presence.
const ANONYMOUS_COUNT: u32 = 10;
/// Ticks between removals of old receipts.
const PRUNE_INTERVAL_TICKS: usize = 8;
/// How long the task may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Relay {
    /// By room.
    shards: Sharded<Shard>,
    recent_receipts: AtomicUsize,
    pub(super) unsaved_receipts: Arc<WriteBuffer<UnsavedReceipt>>,
    /// Each receipt holds a clone while it is checked.
    pub(super) receipt_checks: Arc<()>,
    pub(super) signals: SignalQueues,
    /// Ends the sleep of `run`, which does not tick while the relay is empty.
    changed: Notify,
}

#[derive(Default)]
struct Shard {
    typing: Typing,
    receipts: Receipts,
    online: Online,
    viewers: Online,
    tick: usize,
}

impl Shard {
    /// Whether a tick would neither send nor expire anything.
    fn is_empty(&self) -> bool {
        self.typing.is_empty() && self.receipts.is_empty() && self.online.is_settled(self.tick) && self.viewers.is_settled(self.tick)
    }
}

/// At most one event per room.
type TickEvents = FastMap<RoomId, ServerEvent>;

impl Relay {
    pub fn typing(&self, room: RoomId, user: UserId, on: bool, now_ms: u64) {
        self.change(room).typing.record(room, user, on, now_ms);
    }
    pub fn receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        let shard = &mut *self.change(room);
        shard.receipts.record(room, user, (seq, delivered), shard.tick, &self.recent_receipts);
    }
    /// Keeps a receipt that was sent to the room's owner, in case the owner does not save it.
    pub(super) fn retain_receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        let shard = &mut *self.change(room);
        shard.receipts.retain(room, user, (seq, delivered), shard.tick, &self.recent_receipts);
    }
    /// The seq up to which the member has recently reported delivery, or 0.
    pub(super) fn recently_delivered(&self, room: RoomId, user: UserId) -> u64 {
        self.shards.lock(room.as_bytes()).receipts.recently_delivered(room, user)
    }
    pub(super) fn rooms_with_receipts(&self) -> Vec<RoomId> {
        self.shards.each().flat_map(|shard| shard.receipts.recent_rooms()).collect()
    }
    /// Returns the room's recent receipts as (user, read seq, delivered seq). They may not be saved yet.
    pub(crate) fn recent_receipts(&self, room: RoomId) -> Vec<(UserId, u64, u64)> {
        self.shards.lock(room.as_bytes()).receipts.recent(room)
    }

    /// Adds a member to the room's local online count, or subtracts one.
    pub(crate) fn update_online(&self, room: RoomId, is_online: bool) {
        self.change(room).online.update(room, is_online);
    }
    /// `table` is the newest table version that `node` knew.
    pub(crate) fn set_remote_count(&self, room: RoomId, (node, table): (NodeId, u64), count: u32) {
        self.change(room).online.set_remote_count(room, (node, table), count);
    }
    /// Schedules a broadcast of the room's count for a subscriber that has not received it.
    pub(crate) fn schedule_count(&self, room: RoomId) {
        let shard = &mut *self.change(room);
        shard.online.schedule(room);
        if shard.viewers.total(&room) > 0 {
            shard.viewers.schedule(room);
        }
    }
    pub(crate) fn viewer_total(&self, room: RoomId) -> u32 {
        self.shards.lock(room.as_bytes()).viewers.total(&room)
    }
    pub fn add_viewers(&self, room: RoomId, change: i32) {
        self.change(room).viewers.add(room, change);
    }
    /// `table` is the newest table version that `node` knew.
    pub(crate) fn set_remote_viewers(&self, room: RoomId, (node, table): (NodeId, u64), count: u32) {
        self.change(room).viewers.set_remote_count(room, (node, table), count);
    }
    /// Discards the counts that the node reported.
    pub fn remove_node(&self, node: NodeId) {
        self.change_all(|shard| {
            shard.online.remove_node(node, shard.tick);
            shard.viewers.remove_node(node, shard.tick);
        });
    }
    /// Holds back counts while sessions change owner.
    pub(crate) fn on_sessions_moved(&self) {
        self.change_all(|shard| {
            shard.online.on_sessions_moved(shard.tick);
            shard.viewers.on_sessions_moved(shard.tick);
        });
    }
    /// Resends the counts of rooms whose owner has changed or has lost its counts.
    pub(crate) fn resend_counts(&self, is_affected: &impl Fn(RoomId) -> bool) {
        self.change_all(|shard| {
            shard.online.resend_counts(is_affected);
            shard.viewers.resend_counts(is_affected);
        });
    }
    /// Drops the state of rooms that this node no longer owns. Their pending receipts go to the new owner on the next tick.
    pub(crate) fn release_rooms(&self, table: u64, is_released: &impl Fn(RoomId) -> bool) {
        self.change_all(|shard| {
            shard.online.release_rooms(table, is_released);
            shard.viewers.release_rooms(table, is_released);
            shard.typing.release_rooms(is_released);
        });
    }

    fn change(&self, room: RoomId) -> MutexGuard<'_, Shard> {
        let shard = self.shards.lock(room.as_bytes());
        self.wake_if_empty(&shard);
        shard
    }
    fn change_all(&self, change: impl Fn(&mut Shard)) {
        for mut shard in self.shards.each() {
            self.wake_if_empty(&shard);
            change(&mut shard);
        }
    }
    /// The task sleeps only after it has found every shard empty. It needs the lock to look again, so it sees the caller's change.
    fn wake_if_empty(&self, shard: &Shard) {
        if shard.is_empty() {
            self.changed.notify_one();
        }
    }

    fn is_empty(&self) -> bool {
        self.shards.each().all(|shard| shard.is_empty())
    }

    /// Returns whether it had to wait for work.
    async fn wait_for_work(&self, ctx: &Weak<Delivery>) -> bool {
        let mut has_waited = false;
        while self.is_empty()
            && let Some(reactions) = ctx.upgrade().filter(|ctx| !ctx.subscribers.needs_tick()).map(|ctx| ctx.subscribers.tick_signal())
        {
            tokio::select! {
                biased;
                () = self.changed.notified() => {}
                () = reactions.notified() => {}
                () = crate::tick::sleep(SLEEP_MAX) => {}
            }
            has_waited = true;
        }
        has_waited
    }

    pub async fn run(self: Arc<Self>, ctx: Weak<Delivery>) {
        let mut ticks = crate::tick::interval(TICK);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut last_tick = Instant::now();
        let mut queue = CountQueue::default();
        loop {
            if queue.is_empty() && self.wait_for_work(&ctx).await {
                // The ticks keep their phase, so the first change after a pause waits as long as any other.
                ticks.reset_after(TICK - Duration::from_nanos((last_tick.elapsed().as_nanos() % TICK.as_nanos()) as u64));
            }
            last_tick = ticks.tick().await;
            let Some(delivery) = ctx.upgrade() else { return };
            let table = delivery.env.ring.version();
            let is_local = |room| delivery.reader.owner(room).is_none();
            let events = self.tick(delivery.env.router.elapsed_ms(), table, &is_local);
            let mut batches = MessageBatches::default();
            let mut others = Vec::new();
            self.viewer_counts(table, &is_local).for_each(|viewers| self.send_viewers(&delivery, table, viewers, &mut batches));
            for (room, event) in events {
                match event {
                    ServerEvent::Online(online) => match delivery.reader.owner(room) {
                        None => queue.push(room),
                        // The count may have been taken while this node owned the room, and then includes other nodes' users.
                        Some(_) if delivery.env.ring.version() != table => self.schedule_count(room),
                        // A share is only valid for the current routing table, so it is not delayed.
                        Some(owner) => batches.add(owner, PeerMessage::Online { room, count: online.count }),
                    },
                    event => others.push((room, event)),
                }
            }
            for (room, count) in self.take_counts(&mut queue, delivery.subscribers.headroom(), &is_local) {
                self.broadcast_online(&delivery, room, count, &mut batches);
            }
            batches.send(&delivery.env.peers);
            delivery.subscribers.tick();
            drop(delivery);
            pacing::spread(others, |(room, event)| {
                if let Some(delivery) = ctx.upgrade() {
                    send(&delivery, room, event);
                }
            })
            .await;
            // These events have waited for the tick already.
            ctx.upgrade().inspect(|delivery| delivery.env.peers.send_all_batches());
        }
    }

    /// Returns the current totals of the rooms whose turn has come. A room that has moved, or whose users are moving, is scheduled again.
    fn take_counts(&self, queue: &mut CountQueue, headroom: Headroom, is_local: &impl Fn(RoomId) -> bool) -> Vec<(RoomId, u32)> {
        let mut counts = Vec::new();
        queue.drain(headroom, |room| {
            let Shard { online, tick, .. } = &mut *self.change(room);
            if online.are_sessions_moving(*tick) || !is_local(room) {
                online.schedule(room);
                return 0;
            }
            let count = online.take_total(room);
            counts.push((room, count));
            count
        });
        counts
    }

    fn broadcast_online(&self, ctx: &Delivery, room: RoomId, count: u32, batches: &mut MessageBatches) {
        let restrictions = ctx.reader.restrictions.get().filter(|_| (1..ANONYMOUS_COUNT).contains(&count));
        let Some(is_hidden) = restrictions.map_or(Some(false), |source| source.hides_online_count(room)) else {
            return self.schedule_count(room);
        };
        let count = if is_hidden { 0 } else { count };
        ctx.subscribers.broadcast_count(room, ServerEvent::Online(schema::server::Online { room, count }), batches);
    }

    fn viewer_counts(&self, table: u64, is_local: &impl Fn(RoomId) -> bool) -> impl Iterator<Item = Viewers> {
        let mut events = TickEvents::default();
        for mut shard in self.shards.each() {
            let tick = shard.tick;
            shard.viewers.collect_due(tick, table, is_local, &mut events);
        }
        events.into_values().filter_map(|event| match event {
            ServerEvent::Online(online) => Some(Viewers { room: online.room, count: online.count }),
            _ => None,
        })
    }

    fn send_viewers(&self, ctx: &Delivery, table: u64, Viewers { room, count }: Viewers, batches: &mut MessageBatches) {
        match ctx.reader.owner(room) {
            // The count is a total or a share, depending on who owned the room when it was taken.
            _ if ctx.env.ring.version() != table => self.change(room).viewers.schedule(room),
            None => ctx.subscribers.broadcast_count(room, ServerEvent::Viewers(Viewers { room, count }), batches),
            Some(owner) => batches.add(owner, PeerMessage::Viewers { room, count }),
        }
    }

    fn tick(&self, now_ms: u64, table: u64, is_local: &impl Fn(RoomId) -> bool) -> TickEvents {
        let mut events = TickEvents::default();
        for mut shard in self.shards.each() {
            let Shard { typing, receipts, online, tick, .. } = &mut *shard;
            *tick += 1;
            typing.expire(now_ms);
            if tick.is_multiple_of(PRUNE_INTERVAL_TICKS) {
                receipts.prune(*tick, &self.recent_receipts);
            }
            // No topic can starve another: counts have their own ticks, and typing and receipts alternate in priority.
            online.collect_due(*tick, table, is_local, &mut events);
            if (*tick + *tick / online::TICKS_PER_COUNT).is_multiple_of(2) {
                typing.collect_due(now_ms, &mut events);
                receipts.collect_due(&mut events);
            } else {
                receipts.collect_due(&mut events);
                typing.collect_due(now_ms, &mut events);
            }
        }
        events
    }
}

/// Sends typing or receipts.
fn send(ctx: &Arc<Delivery>, room: RoomId, event: ServerEvent) {
    match (ctx.reader.owner(room), event) {
        (None, ServerEvent::Read(read)) => ctx.broadcast_receipts(read),
        (None, event) => ctx.subscribers.broadcast_ephemeral(room, event, None),
        (Some(owner), ServerEvent::Read(read)) => {
            read.marks.iter().for_each(|marker| _ = ctx.forward_receipt(owner, room, marker.user, marker.seq, marker.delivered));
        }
        // The room has just moved, and typing state is not handed over.
        (Some(_), _) => {}
    }
}

#[cfg(test)]
mod tests;
