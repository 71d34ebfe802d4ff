//! Coalesces a room's ephemeral state: typing, receipts, and the counts of online members and viewers.
//!
//! A room of any size costs its members one frame per tick; the rest waits for the next tick and is coalesced further. A count is current
//! when it is sent. A receipt may be late but is never lost. Durable events do not pass through the relay, but reactions in large rooms
//! wait for the same ticks (`subscribers/reaction_buffer.rs`).

mod online;
mod pacing;
mod receipts;
mod typing;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use parking_lot::{Mutex, MutexGuard};
use schema::peer::PeerMessage;
use schema::viewer::Viewers;
use schema::{RoomId, ServerEvent, UserId};
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::delivery::Delivery;
use crate::routing::MessageBatches;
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
    inner: Mutex<Inner>,
    /// Ends the sleep of `run`, which does not tick while the relay is empty.
    changed: Notify,
}

#[derive(Default)]
struct Inner {
    typing: Typing,
    receipts: Receipts,
    online: Online,
    viewers: Online,
    tick: usize,
    /// Whether receipts go only to the authors they concern, so that their cost does not grow with the room.
    routes_receipts: bool,
}

/// At most one event per room.
type TickEvents = HashMap<RoomId, ServerEvent>;

impl Relay {
    pub fn typing(&self, room: RoomId, user: UserId, on: bool, now_ms: u64) {
        self.change().typing.record(room, user, on, now_ms);
    }
    pub fn receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        let inner = &mut *self.change();
        inner.receipts.record(room, user, (seq, delivered), inner.tick);
    }
    /// Returns the room's recent receipts as (user, read seq, delivered seq). They may not be saved yet.
    pub fn recent_receipts(&self, room: RoomId) -> Vec<(UserId, u64, u64)> {
        self.inner.lock().receipts.recent(room)
    }

    /// Adds a member to the room's local online count, or subtracts one.
    pub fn update_online(&self, room: RoomId, is_online: bool) {
        self.change().online.update(room, is_online);
    }
    /// `table` is the newest table version that `node` knew.
    pub fn set_remote_count(&self, room: RoomId, (node, table): (NodeId, u64), count: u32) {
        self.change().online.set_remote_count(room, (node, table), count);
    }
    /// Schedules a broadcast of the room's count for a subscriber that has not received it.
    pub fn schedule_count(&self, room: RoomId) {
        let inner = &mut *self.change();
        inner.online.schedule(room);
        if inner.viewers.total(&room) > 0 {
            inner.viewers.schedule(room);
        }
    }
    pub fn add_viewers(&self, room: RoomId, change: i32) {
        self.change().viewers.add(room, change);
    }
    /// `table` is the newest table version that `node` knew.
    pub fn set_remote_viewers(&self, room: RoomId, (node, table): (NodeId, u64), count: u32) {
        self.change().viewers.set_remote_count(room, (node, table), count);
    }
    /// Discards the counts that the node reported.
    pub fn remove_node(&self, node: NodeId) {
        let inner = &mut *self.change();
        inner.online.remove_node(node, inner.tick);
        inner.viewers.remove_node(node, inner.tick);
    }
    /// Holds back counts while sessions change owner.
    pub fn on_sessions_moved(&self) {
        let inner = &mut *self.change();
        inner.online.on_sessions_moved(inner.tick);
        inner.viewers.on_sessions_moved(inner.tick);
    }
    /// Resends the counts of rooms whose owner has changed or has lost its counts.
    pub fn resend_counts(&self, is_affected: &impl Fn(RoomId) -> bool) {
        let inner = &mut *self.change();
        inner.online.resend_counts(is_affected);
        inner.viewers.resend_counts(is_affected);
    }
    /// Drops the state of rooms that this node no longer owns. Their pending receipts go to the new owner on the next tick.
    pub fn release_rooms(&self, table: u64, is_released: &impl Fn(RoomId) -> bool) {
        let inner = &mut *self.change();
        inner.online.release_rooms(table, is_released);
        inner.viewers.release_rooms(table, is_released);
        inner.typing.release_rooms(is_released);
    }

    /// The woken task needs the lock to look at the state, so it sees the caller's change.
    fn change(&self) -> MutexGuard<'_, Inner> {
        let inner = self.inner.lock();
        self.changed.notify_one();
        inner
    }

    /// Whether a tick would neither send nor expire anything.
    fn is_empty(&self) -> bool {
        let Inner { typing, receipts, online, viewers, tick, .. } = &*self.inner.lock();
        typing.is_empty() && receipts.is_empty() && online.is_settled(*tick) && viewers.is_settled(*tick)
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
        loop {
            if self.wait_for_work(&ctx).await {
                // The ticks keep their phase, so the first change after a pause waits as long as any other.
                ticks.reset_after(TICK - Duration::from_nanos((last_tick.elapsed().as_nanos() % TICK.as_nanos()) as u64));
            }
            last_tick = ticks.tick().await;
            let Some(delivery) = ctx.upgrade() else { return };
            let table = delivery.ring.version();
            let is_local = |room| delivery.reader.owner(room).is_none();
            self.inner.lock().routes_receipts = delivery.routes_receipts();
            let events = self.tick(delivery.router.elapsed_ms(), table, &is_local);
            let (mut batches, mut others) = (MessageBatches::default(), Vec::new());
            self.viewer_counts(table, &is_local).for_each(|viewers| self.send_viewers(&delivery, table, viewers, &mut batches));
            for (room, event) in events {
                match event {
                    // A count is only valid for the current routing table, so it is not delayed.
                    ServerEvent::Online(online) => self.send_online(&delivery, table, room, online.count, &mut batches),
                    event => others.push((room, event)),
                }
            }
            batches.send(&delivery.peers, |node| delivery.ring.understands_extra(node));
            delivery.subscribers.tick();
            drop(delivery);
            pacing::spread(others, |(room, event)| {
                if let Some(delivery) = ctx.upgrade() {
                    send(&delivery, room, event);
                }
            })
            .await;
        }
    }

    /// `table` is the version of the routing table when the count was taken.
    fn send_online(&self, ctx: &Delivery, table: u64, room: RoomId, count: u32, batches: &mut MessageBatches) {
        match ctx.reader.owner(room) {
            None => {
                let restrictions = ctx.reader.restrictions.get().filter(|_| count < ANONYMOUS_COUNT);
                let Some(is_hidden) = restrictions.map_or(Some(false), |source| source.hides_online_count(room)) else {
                    return self.schedule_count(room);
                };
                let count = if is_hidden { 0 } else { count };
                ctx.subscribers.broadcast_count(room, ServerEvent::Online(schema::server::Online { room, count }), batches);
            }
            // The count may have been taken while this node owned the room, and then includes other nodes' users.
            Some(_) if ctx.ring.version() != table => self.schedule_count(room),
            Some(owner) => batches.add(owner, PeerMessage::Online { room, count }),
        }
    }

    fn viewer_counts(&self, table: u64, is_local: &impl Fn(RoomId) -> bool) -> impl Iterator<Item = Viewers> {
        let (inner, mut events) = (&mut *self.inner.lock(), TickEvents::new());
        inner.viewers.collect_due(inner.tick, table, is_local, &mut events);
        events.into_values().filter_map(|event| match event {
            ServerEvent::Online(online) => Some(Viewers { room: online.room, count: online.count }),
            _ => None,
        })
    }

    fn send_viewers(&self, ctx: &Delivery, table: u64, Viewers { room, count }: Viewers, batches: &mut MessageBatches) {
        match ctx.reader.owner(room) {
            // The count is a total or a share, depending on who owned the room when it was taken.
            _ if ctx.ring.version() != table => self.change().viewers.schedule(room),
            None => ctx.subscribers.broadcast_count(room, ServerEvent::Viewers(Viewers { room, count }), batches),
            Some(owner) => batches.add(owner, PeerMessage::Viewers { room, count }),
        }
    }

    fn tick(&self, now_ms: u64, table: u64, is_local: &impl Fn(RoomId) -> bool) -> TickEvents {
        let Inner { typing, receipts, online, tick, routes_receipts, .. } = &mut *self.inner.lock();
        *tick += 1;
        typing.expire(now_ms);
        if tick.is_multiple_of(PRUNE_INTERVAL_TICKS) {
            receipts.prune(*tick);
        }
        let mut events = TickEvents::new();
        // No topic can starve another: counts have their own ticks, and typing and receipts alternate in priority.
        online.collect_due(*tick, table, is_local, &mut events);
        let recipients = |room: &RoomId| if *routes_receipts { 1 } else { online.total(room) };
        if (*tick + *tick / online::TICKS_PER_COUNT).is_multiple_of(2) {
            typing.collect_due(now_ms, &mut events);
            receipts.collect_due(recipients, &mut events);
        } else {
            receipts.collect_due(recipients, &mut events);
            typing.collect_due(now_ms, &mut events);
        }
        events
    }
}

/// Sends typing or receipts.
fn send(ctx: &Arc<Delivery>, room: RoomId, event: ServerEvent) {
    match (ctx.reader.owner(room), event) {
        (None, ServerEvent::Read(read)) => ctx.broadcast_receipts(read),
        (None, event) => ctx.subscribers.broadcast_ephemeral(room, event, None),
        (Some(_), ServerEvent::Read(read)) => {
            read.marks.iter().for_each(|marker| ctx.send_receipt(room, marker.user, marker.seq, marker.delivered));
        }
        // The room has just moved, and typing state is not handed over.
        (Some(_), _) => {}
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use schema::server::Online as OnlineEvent;

    use super::receipts::MARKER_DELIVERIES_MAX;
    use super::typing::TYPING_MS;
    use super::*;

    fn run_tick(relay: &Relay, now_ms: u64) -> Vec<(RoomId, ServerEvent)> {
        relay.tick(now_ms, 1, &|_| true).into_iter().collect()
    }

    #[test]
    fn typing_lists_three_names_with_a_count_and_expires() {
        let relay = Relay::default();
        let room = RoomId::default();
        (1..=4).for_each(|n| relay.typing(room, UserId::from_bytes([n; 16]), true, 0));
        let events = run_tick(&relay, 1);
        let ServerEvent::Typing(typing) = &events[0].1 else { panic!("{events:?}") };
        assert_eq!((typing.users.len(), typing.count), (3, 4));
        assert!(run_tick(&relay, 2).is_empty(), "nothing changed");
        let ServerEvent::Typing(typing) = &run_tick(&relay, TYPING_MS)[0].1 else { panic!() };
        assert_eq!((typing.users.len(), typing.count), (0, 0));
        assert!(run_tick(&relay, TYPING_MS + 1).is_empty());
    }

    #[test]
    fn ongoing_typing_is_repeated_before_clients_expire_it() {
        let (relay, room) = (Relay::default(), RoomId::default());
        let sent_at = (0..60u64).filter(|tick| {
            let now_ms = tick * 250;
            if tick % 8 == 0 {
                relay.typing(room, user(1), true, now_ms);
            }
            !run_tick(&relay, now_ms).is_empty()
        });
        assert_eq!(sent_at.collect::<Vec<_>>(), [0, 12, 24, 36, 48]);
    }

    fn user(n: u32) -> UserId {
        UserId::from_bytes(u128::from(n).to_be_bytes())
    }

    #[test]
    fn large_room_gets_at_most_five_frames_a_second_with_exact_totals() {
        const MEMBERS: u32 = 10_000;
        let (relay, room) = (Relay::default(), RoomId::default());
        (0..MEMBERS).for_each(|_| relay.update_online(room, true));
        let ticks_per_second = 1_000 / TICK.as_millis() as u64;
        let (mut read, mut typing, mut online) = (HashMap::new(), None, None);
        let mut receive = |now_ms: u64| {
            let events = run_tick(&relay, now_ms);
            for (_, event) in &events {
                match event {
                    ServerEvent::Typing(update) => typing = Some((update.users.clone(), update.count)),
                    ServerEvent::Online(update) => online = Some(update.count),
                    ServerEvent::Read(update) => {
                        assert!(update.marks.len() * MEMBERS as usize <= MARKER_DELIVERIES_MAX);
                        read.extend(update.marks.iter().map(|marker| (marker.user, marker.seq)));
                    }
                    other => panic!("{other:?}"),
                }
            }
            events.len() as u64
        };
        for second in 0..4 {
            let mut frames = 0;
            for tick in 0..ticks_per_second {
                let now_ms = second * 1_000 + tick * 250;
                (0..MEMBERS).for_each(|n| relay.receipt(room, user(n), second * 4 + tick, 0));
                (0..3_000).for_each(|n| relay.typing(room, user(n), true, now_ms));
                relay.update_online(room, tick % 2 == 0);
                frames += receive(now_ms);
            }
            assert!(frames <= 5, "{frames} frames in a second");
        }
        let mut ticks = 0;
        while receive(4_000) > 0 {
            ticks += 1;
            assert!(ticks < MEMBERS, "the relay never drains");
        }
        assert!(read.len() == MEMBERS as usize && read.values().all(|seq| *seq == 15), "every reader's latest receipt is sent");
        assert_eq!(typing, Some((vec![user(0), user(1), user(2)], 3_000)));
        assert_eq!(online, Some(MEMBERS));
    }

    #[test]
    fn every_change_wakes_the_relay_until_it_has_been_sent_and_expired() {
        let changes: [fn(&Relay, RoomId); 5] = [
            |relay, room| relay.typing(room, user(1), true, 0),
            |relay, room| relay.receipt(room, user(1), 1, 1),
            |relay, room| relay.update_online(room, true),
            |relay, room| relay.add_viewers(room, 1),
            |relay, _| relay.on_sessions_moved(),
        ];
        for change in changes {
            let relay = Relay::default();
            assert!(relay.is_empty());
            change(&relay, RoomId::default());
            assert!(!relay.is_empty() && relay.changed.notified().now_or_never().is_some());
            for tick in 0..100 {
                let was_empty = relay.is_empty();
                let sent = run_tick(&relay, tick * 250).len() + relay.viewer_counts(1, &|_| true).count();
                assert!(!was_empty || sent == 0);
            }
            assert!(relay.is_empty());
        }
    }

    #[test]
    fn no_topic_starves_another() {
        let (relay, room) = (Relay::default(), RoomId::default());
        let mut received = [0; 3];
        for tick in 0..32 {
            relay.receipt(room, user(1), tick, 0);
            relay.typing(room, user(1), tick % 2 == 0, tick);
            relay.update_online(room, true);
            let events = run_tick(&relay, tick);
            assert_eq!(events.len(), 1);
            let topic = match events[0].1 {
                ServerEvent::Typing(_) => 0,
                ServerEvent::Read(_) => 1,
                _ => 2,
            };
            received[topic] += 1;
        }
        assert_eq!(received, [13, 15, 4]);
    }

    #[test]
    fn changing_online_count_backs_off_to_eight_seconds() {
        let (relay, room) = (Relay::default(), RoomId::default());
        let mut sent = Vec::new();
        let mut tick = |relay: &Relay, tick: u64| {
            let events = run_tick(relay, tick * 250);
            sent.extend(events.into_iter().map(|(_, event)| (tick, event)));
        };
        for at in 1..=96 {
            relay.update_online(room, true);
            tick(&relay, at);
        }
        (97..=200).for_each(|at| tick(&relay, at));
        relay.update_online(room, false);
        (201..=204).for_each(|at| tick(&relay, at));
        let online = |(tick, count)| (tick, ServerEvent::Online(OnlineEvent { room, count }));
        assert_eq!(sent, [(4, 4), (8, 8), (16, 16), (32, 32), (64, 64), (96, 96), (204, 95)].map(online));
    }
}
