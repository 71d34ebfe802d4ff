//! What passes between the members of a room and is kept nowhere: typing, receipts, how many are here. Conflated per room,
//! so that a room of any size costs its members one frame a turn: what there is more to say waits for the next turn and is
//! conflated further. Counts are those of the moment in which they are said; a receipt may come late and is never lost.
//! Durable events, reactions among them, do not pass through here; where many listen, reactions wait for the same turns
//! (`subscribers/held.rs`).

mod online;
mod pacing;
mod receipts;
mod typing;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use parking_lot::Mutex;
use schema::peer::Word;
use schema::{RoomId, ServerEvent, UserId};

use crate::delivery::Delivery;
use online::Online;
use receipts::Receipts;
use typing::Typing;

/// How often what gathered is sent.
pub const TURN: Duration = Duration::from_millis(250);
/// From this online count on, one member's presence cannot be told from it.
const ANONYMOUS_COUNT: u32 = 10;
/// Turns from one look at what is too old to the next.
const FORGETS_EVERY: usize = 8;

#[derive(Default)]
pub struct Relay(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    typing: Typing,
    receipts: Receipts,
    online: Online,
    turn: usize,
}

/// What each room is told in a turn: one event.
type Said = HashMap<RoomId, ServerEvent>;

impl Relay {
    pub fn typing(&self, room: RoomId, user: UserId, on: bool, now_ms: u64) {
        self.0.lock().typing.hear(room, user, on, now_ms);
    }
    pub fn receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        let inner = &mut *self.0.lock();
        inner.receipts.hear(room, user, (seq, delivered), inner.turn);
    }
    /// How far members have read, and what was delivered to them, that may not be saved yet.
    pub fn recent_receipts(&self, room: RoomId) -> Vec<(UserId, u64, u64)> {
        self.0.lock().receipts.recent(room)
    }

    /// A member came or went.
    pub fn online(&self, room: RoomId, came: bool) {
        self.0.lock().online.changed(room, came);
    }
    /// `table`: the newest that the node knew.
    pub fn online_abroad(&self, room: RoomId, (node, table): (NodeId, u64), count: u32) {
        self.0.lock().online.changed_abroad(room, (node, table), count);
    }
    /// Somebody came who was not told how many are here.
    pub fn count_soon(&self, room: RoomId) {
        self.0.lock().online.say_soon(room);
    }
    /// What a node said of its own does not count any more.
    pub fn forget(&self, node: NodeId) {
        let inner = &mut *self.0.lock();
        inner.online.forget(node, inner.turn);
    }
    /// People have other homes than before.
    pub fn move_homes(&self) {
        let inner = &mut *self.0.lock();
        inner.online.move_homes(inner.turn);
    }
    /// These rooms have another owner, or theirs has forgotten what it was told.
    pub fn count_again(&self, begins: &impl Fn(RoomId) -> bool) {
        self.0.lock().online.count_again(begins);
    }
    /// These rooms are not ours any more. What is not told yet of who has read goes to who has them, with the next turn.
    pub fn give_up(&self, table: u64, are_gone: &impl Fn(RoomId) -> bool) {
        let inner = &mut *self.0.lock();
        inner.online.give_up(table, are_gone);
        inner.typing.give_up(are_gone);
    }

    pub async fn run(self: Arc<Self>, ctx: Weak<Delivery>) {
        let mut turns = tokio::time::interval(TURN);
        turns.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            turns.tick().await;
            let Some(delivery) = ctx.upgrade() else { return };
            let table = delivery.ring.version();
            let events = self.turn(delivery.router.elapsed_ms(), table, &|room| delivery.reader.owner(room).is_none());
            // A count is only valid for the current routing table, so it is not delayed.
            let (counts, others): (Vec<_>, Vec<_>) = events.into_iter().partition(|(_, event)| matches!(event, ServerEvent::Online(_)));
            counts.into_iter().for_each(|(room, event)| self.send(&delivery, table, room, event));
            delivery.subscribers.turn();
            drop(delivery);
            pacing::spread(others, |(room, event)| {
                if let Some(delivery) = ctx.upgrade() {
                    self.send(&delivery, table, room, event);
                }
            })
            .await;
        }
    }

    /// `table` is the version of the routing table when the event was made.
    fn send(&self, ctx: &Delivery, table: u64, room: RoomId, event: ServerEvent) {
        match (ctx.reader.owner(room), event) {
            (None, ServerEvent::Online(online)) if online.count < ANONYMOUS_COUNT => {
                match ctx.reader.restrictions.get().map_or(Some(false), |source| source.hides_online_count(room)) {
                    Some(is_hidden) => {
                        let count = if is_hidden { 0 } else { online.count };
                        ctx.subscribers.tell(room, ServerEvent::Online(schema::server::Online { room, count }), None);
                    }
                    None => self.count_soon(room),
                }
            }
            (None, event) => ctx.subscribers.tell(room, event, None),
            // It may have been ours when they were counted, and those of other nodes with them.
            (Some(_), ServerEvent::Online(_)) if ctx.ring.version() != table => self.count_soon(room),
            (Some(owner), ServerEvent::Online(online)) => _ = ctx.peers.say(owner, &Word::Online { room, count: online.count }),
            (Some(_), ServerEvent::Read(read)) => {
                read.marks.iter().for_each(|mark| ctx.receipt(room, mark.user, mark.seq, mark.delivered));
            }
            // It was ours a moment ago, and is kept nowhere.
            (Some(_), _) => {}
        }
    }

    /// What is to be said now: at most one event a room.
    fn turn(&self, now_ms: u64, table: u64, is_ours: &impl Fn(RoomId) -> bool) -> Said {
        let Inner { typing, receipts, online, turn } = &mut *self.0.lock();
        *turn += 1;
        typing.let_go(now_ms);
        if turn.is_multiple_of(FORGETS_EVERY) {
            receipts.forget(*turn);
        }
        let mut said = Said::new();
        // None keeps another from its turn: counts have their own, the others take turns to be first.
        online.say(*turn, table, is_ours, &mut said);
        if (*turn + *turn / online::TURNS_A_COUNT).is_multiple_of(2) {
            typing.say(now_ms, &mut said);
            receipts.say(|room| online.of(room), &mut said);
        } else {
            receipts.say(|room| online.of(room), &mut said);
            typing.say(now_ms, &mut said);
        }
        said
    }
}

#[cfg(test)]
mod tests {
    use schema::server::Online as Counted;

    use super::receipts::MARKS_TOLD_MAX;
    use super::typing::TYPING_MS;
    use super::*;

    fn say(relay: &Relay, now_ms: u64) -> Vec<(RoomId, ServerEvent)> {
        relay.turn(now_ms, 1, &|_| true).into_iter().collect()
    }

    #[test]
    fn four_who_type_are_three_names_and_a_count_and_end_by_themselves() {
        let relay = Relay::default();
        let room = RoomId::default();
        (1..=4).for_each(|n| relay.typing(room, UserId::from_bytes([n; 16]), true, 0));
        let said = say(&relay, 1);
        let ServerEvent::Typing(typing) = &said[0].1 else { panic!("{said:?}") };
        assert_eq!((typing.users.len(), typing.count), (3, 4));
        assert!(say(&relay, 2).is_empty(), "nothing changed");
        let ServerEvent::Typing(typing) = &say(&relay, TYPING_MS)[0].1 else { panic!() };
        assert_eq!((typing.users.len(), typing.count), (0, 0));
        assert!(say(&relay, TYPING_MS + 1).is_empty());
    }

    #[test]
    fn who_goes_on_typing_is_said_again_before_clients_stop_to_show_it() {
        let (relay, room) = (Relay::default(), RoomId::default());
        let said_at = (0..60u64).filter(|turn| {
            let now_ms = turn * 250;
            if turn % 8 == 0 {
                relay.typing(room, user(1), true, now_ms);
            }
            !say(&relay, now_ms).is_empty()
        });
        assert_eq!(said_at.collect::<Vec<_>>(), [0, 12, 24, 36, 48]);
    }

    fn user(n: u32) -> UserId {
        UserId::from_bytes(u128::from(n).to_be_bytes())
    }

    #[test]
    fn whatever_ten_thousand_do_each_gets_at_most_five_frames_a_second_and_in_the_end_every_total_is_exact() {
        const MEMBERS: u32 = 10_000;
        let (relay, room) = (Relay::default(), RoomId::default());
        (0..MEMBERS).for_each(|_| relay.online(room, true));
        let turns_a_second = 1_000 / TURN.as_millis() as u64;
        let (mut read, mut typing, mut online) = (HashMap::new(), None, None);
        let mut hear = |now_ms: u64| {
            let said = say(&relay, now_ms);
            for (_, event) in &said {
                match event {
                    ServerEvent::Typing(told) => typing = Some((told.users.clone(), told.count)),
                    ServerEvent::Online(told) => online = Some(told.count),
                    ServerEvent::Read(told) => {
                        assert!(told.marks.len() * MEMBERS as usize <= MARKS_TOLD_MAX);
                        read.extend(told.marks.iter().map(|mark| (mark.user, mark.seq)));
                    }
                    other => panic!("{other:?}"),
                }
            }
            said.len() as u64
        };
        for second in 0..4 {
            let mut frames = 0;
            for turn in 0..turns_a_second {
                let now_ms = second * 1_000 + turn * 250;
                (0..MEMBERS).for_each(|n| relay.receipt(room, user(n), second * 4 + turn, 0));
                (0..3_000).for_each(|n| relay.typing(room, user(n), true, now_ms));
                relay.online(room, turn % 2 == 0);
                frames += hear(now_ms);
            }
            assert!(frames <= 5, "{frames} frames in a second");
        }
        let mut turns = 0;
        while hear(4_000) > 0 {
            turns += 1;
            assert!(turns < MEMBERS, "it does not end");
        }
        assert!(read.len() == MEMBERS as usize && read.values().all(|seq| *seq == 15), "every reader is told, as far as they are");
        assert_eq!(typing, Some((vec![user(0), user(1), user(2)], 3_000)));
        assert_eq!(online, Some(MEMBERS));
    }

    #[test]
    fn no_topic_keeps_another_from_its_turn() {
        let (relay, room) = (Relay::default(), RoomId::default());
        let mut heard = [0; 3];
        for turn in 0..32 {
            relay.receipt(room, user(1), turn, 0);
            relay.typing(room, user(1), turn % 2 == 0, turn);
            relay.online(room, true);
            let said = say(&relay, turn);
            assert_eq!(said.len(), 1);
            let topic = match said[0].1 {
                ServerEvent::Typing(_) => 0,
                ServerEvent::Read(_) => 1,
                _ => 2,
            };
            heard[topic] += 1;
        }
        assert_eq!(heard, [13, 15, 4]);
    }

    #[test]
    fn a_room_that_a_crowd_comes_to_is_told_of_it_ever_more_seldom_and_of_the_last_within_eight_seconds() {
        let (relay, room) = (Relay::default(), RoomId::default());
        let mut told = Vec::new();
        let mut turn = |relay: &Relay, turn: u64| {
            let said = say(relay, turn * 250);
            told.extend(said.into_iter().map(|(_, event)| (turn, event)));
        };
        for at in 1..=96 {
            relay.online(room, true);
            turn(&relay, at);
        }
        (97..=200).for_each(|at| turn(&relay, at));
        relay.online(room, false);
        (201..=204).for_each(|at| turn(&relay, at));
        let online = |(turn, count)| (turn, ServerEvent::Online(Counted { room, count }));
        assert_eq!(told, [(4, 4), (8, 8), (16, 16), (32, 32), (64, 64), (96, 96), (204, 95)].map(online));
    }
}
