//! What the relay sends on each tick, and when it sleeps.

use std::collections::HashMap;

use futures_util::FutureExt;
use schema::server::Online as OnlineEvent;

use super::receipts::MARKERS_MAX;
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
                    assert!(update.marks.len() <= MARKERS_MAX);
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

#[test]
fn a_tick_covers_the_rooms_of_every_shard() {
    let relay = Relay::default();
    (0..200_u128).for_each(|n| relay.receipt(RoomId::from_bytes(n.to_be_bytes()), user(1), 1, 1));
    assert_eq!(run_tick(&relay, 0).len(), 200);
    assert!((1..100).all(|tick| run_tick(&relay, tick * 250).is_empty()) && relay.is_empty());
    assert_eq!(relay.recent_receipts.into_inner(), 0);
}

#[test]
fn a_queued_count_is_read_when_it_is_sent_and_only_by_the_owner_of_settled_sessions() {
    let relay = Relay::default();
    let room = RoomId::default();
    let mut queue = CountQueue::default();
    let mut take = |is_local: bool| {
        queue.push(room);
        relay.take_counts(&mut queue, Headroom::Ample, &|_| is_local)
    };
    let due_in = |ticks: u64| (0..ticks).flat_map(|tick| run_tick(&relay, tick * 250)).count();
    relay.update_online(room, true);
    assert_eq!(due_in(100), 1);
    relay.update_online(room, true);
    assert_eq!(take(true), [(room, 2)]);
    assert_eq!(due_in(100), 0, "the broadcast included the change");

    assert_eq!(take(false), []);
    assert_eq!(due_in(100), 1, "the new owner needs this node's share");
    relay.on_sessions_moved();
    assert_eq!(take(true), []);
    assert_eq!(due_in(100), 1, "the count follows once the sessions have settled");
}
