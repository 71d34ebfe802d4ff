//! The session cache returns snapshots only under their grant, and memberships and mentions only while they are current.

use std::sync::Arc;

use cluster::{NodeId, Ring, Table};
use schema::client::Status;
use schema::peer::{DraftState, RoomUpdates, UserState};
use schema::{Role, RoomId};
use store::SimStore;

use super::*;
use crate::session::SessionMessage;
use crate::{ClusterContext, Config, Node};

fn user(n: usize) -> UserId {
    UserId::from_bytes((n as u128).to_be_bytes())
}

fn snapshot() -> SessionSnapshot {
    let draft = DraftState { text: "unsent".into(), unread_from: Some(3) };
    let user_state = UserState { chosen_status: Status::Busy, drafts: vec![(RoomId::default(), draft)], ..UserState::default() };
    SessionSnapshot {
        user_state,
        room_updates: Some(RoomUpdates { roles: vec![(RoomId::default(), Role::Member, 1)], ..RoomUpdates::default() }),
    }
}
fn without_updates(snapshot: SessionSnapshot) -> SessionSnapshot {
    SessionSnapshot { room_updates: None, ..snapshot }
}

#[test]
fn snapshot_expires_and_is_valid_only_under_its_grant() {
    let (cache, now) = (SessionCache::default(), Instant::now());
    for n in 1..=3 {
        cache.put(user(n), 7, Some(cache.generation()), &snapshot(), now);
    }
    assert_eq!(cache.get(user(1), 7), Some(snapshot()));
    assert_eq!(cache.get(user(1), 8), None, "another node owned the session in between");
    assert_eq!(cache.take(user(1), 7), Some(snapshot()));
    assert_eq!(cache.take(user(1), 7), None, "the session is active");
    cache.put(user(3), 7, Some(cache.generation()), &SessionSnapshot::default(), now + TTL / 2);
    cache.expire(now + TTL);
    assert!(cache.get(user(2), 7).is_none() && cache.get(user(3), 7).is_some());
    cache.take(user(3), 7);
    assert!(cache.shards.each().all(|shard| shard.users.is_empty() && shard.order.is_empty()));
    assert_eq!(cache.bytes.load(Relaxed), 0);
}

#[test]
fn updates_are_stale_once_notifications_may_be_lost() {
    let (cache, now) = (SessionCache::default(), Instant::now());
    let put = |generation| cache.put(user(1), 7, generation, &snapshot(), now);
    let before = cache.generation_for(user(1));
    put(before);
    cache.invalidate_updates();
    assert_eq!(cache.get(user(1), 7), Some(without_updates(snapshot())));
    put(before);
    assert_eq!(cache.get(user(1), 7), Some(without_updates(snapshot())), "a notification was lost while the session was active");
    put(cache.generation_for(user(1)));
    cache.set_coverage(false, now);
    assert_eq!(cache.get(user(1), 7), Some(snapshot()), "the peer's link has only just started");
    cache.set_coverage(true, now);
    cache.set_coverage(false, now.checked_sub(COVERAGE_GRACE).unwrap());
    cache.set_coverage(false, now);
    assert_eq!(cache.get(user(1), 7), Some(without_updates(snapshot())), "the peer's notifications are not being received");
    cache.set_coverage(true, now);
    assert_eq!(cache.get(user(1), 7), Some(snapshot()));
}

#[test]
fn unhandled_mention_bypasses_the_cache_until_it_is_projected() {
    let (cache, now) = (SessionCache::default(), Instant::now());
    let before = cache.generation_for(user(1));
    cache.put(user(1), 7, before, &snapshot(), now);
    cache.record_notification(user(1), false, now);
    assert_eq!(
        (cache.get(user(1), 7), cache.generation_for(user(1))),
        (Some(without_updates(snapshot())), before),
        "lookups read memberships from the tails"
    );
    cache.put(user(1), 7, before, &snapshot(), now);
    assert_eq!(cache.get(user(1), 7), Some(without_updates(snapshot())), "the session passivated as the notification arrived");
    cache.record_notification(user(1), true, now);
    cache.record_notification(user(1), false, now);
    cache.expire(now + MEMBERSHIP_NOTICE_TTL);
    assert_eq!(cache.generation_for(user(1)), None);
    cache.expire(now + MENTION_NOTICE_TTL);
    assert_eq!((cache.generation_for(user(1)), cache.generation_for(user(2))), (before, before));
    (0..NOTICES_PER_GIB + SHARDS).for_each(|n| cache.record_notification(user(n + 10), false, now));
    assert_eq!(cache.generation_for(user(1)), None, "after an overflow the notified users are unknown");
    cache.expire(now + MENTION_NOTICE_TTL);
    assert!(
        cache.generation_for(user(1)).is_some_and(|generation| Some(generation) != before)
            && cache.shards.each().all(|shard| shard.notices.is_empty())
    );
}

#[test]
fn handover_keeps_updates_unless_a_notification_intervened() {
    let (previous, next, now) = (SessionCache::default(), SessionCache::default(), Instant::now());
    (1..=5).for_each(|n| previous.put(user(n), if n == 4 { 6 } else { 7 }, Some(previous.generation()), &snapshot(), now));
    previous.record_notification(user(1), false, now);
    let requested_at = next.generation();
    next.record_notification(user(2), false, now);
    let handed_over = previous.take_for_handover(|candidate| candidate != user(3), 7, 1 << 20);
    assert_eq!(
        (handed_over.len(), previous.take_for_handover(|_| true, 7, 10).len()),
        (3, 0),
        "other slots, other grants and oversized snapshots are left out"
    );
    next.put_handed_over(handed_over.clone(), 9, requested_at, now);
    let cached = |n| next.get(user(n), 9);
    assert_eq!((cached(1), cached(2), cached(3)), (Some(without_updates(snapshot())), Some(without_updates(snapshot())), None));
    assert_eq!(cached(5), Some(snapshot()));
    next.invalidate_updates();
    next.put_handed_over(handed_over, 9, requested_at, now);
    assert_eq!(cached(5), Some(without_updates(snapshot())), "a notification was lost during the handover");
}

#[tokio::test]
async fn snapshot_is_invalid_after_the_sessions_grant_changes() {
    let store = Arc::new(SimStore::default());
    let mut table = Table::single_node(NodeId(1), 1, 4);
    let ring = Arc::new(Ring::new(NodeId(1), table.clone()));
    let config = Config { slots: 4, offline_after: Duration::ZERO, ..Config::default() };
    let cluster = ClusterContext { ring: ring.clone(), peers: Arc::default() };
    let node = Node::start_in_cluster(cluster, config, store.clone(), store, Vec::new()).await.unwrap();
    node.rooms(user(1)).await.unwrap();
    // The ring has the new table, but the session has not been notified.
    table.version += 1;
    table.slots.iter_mut().for_each(|slot| slot.grant += 2);
    assert!(ring.update(table));
    node.services.sessions.directory.start_passivation(user(1), SessionMessage::Passivate);
    while !node.services.sessions.directory.is_passive(user(1)) {
        tokio::task::yield_now().await;
    }
    assert_eq!(node.services.sessions.snapshots.get(user(1), node.services.env.router.session_grant(user(1))), None);
}

#[test]
fn oldest_snapshots_are_evicted_above_the_byte_limit() {
    let (cache, now) = (SessionCache::default(), Instant::now());
    let draft = |n| (RoomId::from_bytes([n; 16]), DraftState { text: "x".repeat(16 << 10), unread_from: None });
    let user_state = UserState { drafts: (0..16).map(draft).collect(), ..UserState::default() };
    let large = SessionSnapshot { user_state, room_updates: None };
    for n in 0..100 {
        cache.put(user(n), 7, Some(cache.generation()), &large, now + Duration::from_millis(n as u64));
        assert!(cache.bytes.load(Relaxed) <= BYTES_PER_GIB);
    }
    assert!(cache.get(user(0), 7).is_none() && (50..100).all(|n| cache.get(user(n), 7).is_some()));
}
