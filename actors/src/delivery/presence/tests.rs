//! Statuses, offline delays, and visibility between users of different shards.

use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::FutureExt;
use schema::LoginId;

use super::*;

const USER: UserId = UserId::from_bytes([1; 16]);

fn attachment(index: u32) -> Attachment {
    Attachment { connection: ConnectionId { worker: 0, generation: 0, index }, login: LoginId::default() }
}

fn changes_status(presence: &Presence, index: u32) -> bool {
    let (before, subscribers) = (presence.status(USER), Subscribers::new(Vec::new(), Default::default()));
    presence.set_initial_status(&subscribers, USER, attachment(index).connection, Status::Online, || true);
    presence.status(USER) != before
}

#[test]
fn connection_closed_before_its_initial_sync_leaves_the_user_offline() {
    let presence = Presence::default();
    presence.attach(USER, attachment(1));
    presence.detach(USER, attachment(1).connection);
    assert!(!changes_status(&presence, 1));
    assert_eq!(presence.status(USER), Status::Offline);
    assert!(presence.shard(USER).users.is_empty());
}

#[test]
fn only_the_first_connection_sets_the_user_online() {
    let presence = Presence::default();
    [1, 2, 3].into_iter().for_each(|n| presence.attach(USER, attachment(n)));
    assert!(changes_status(&presence, 1) && !changes_status(&presence, 2));
    presence.detach(USER, attachment(1).connection);
    assert_eq!((presence.status(USER), presence.attachments(USER)), (Status::Online, vec![attachment(2), attachment(3)]));
}

#[test]
fn losing_a_session_cancels_its_offline_delay_and_decrements_counts_once() {
    let (presence, subscribers) = (Presence::default(), Subscribers::new(Vec::new(), Default::default()));
    let room = RoomId::from_bytes([2; 16]);
    presence.attach(USER, attachment(1));
    presence.set_rooms(&subscribers, USER, [room]);
    assert_eq!(presence.set_initial_status(&subscribers, USER, attachment(1).connection, Status::Online, || true), [(room, true)]);
    presence.watch(attachment(2).connection, UserId::from_bytes([3; 16]), vec![USER], false, |_| false);
    presence.detach(USER, attachment(1).connection);
    presence.mark_disconnected(USER, 1_000);
    assert_eq!(presence.release_sessions(|_| true, |_| true), [(room, false)]);
    assert_eq!((presence.due_offline(u64::MAX, 0), presence.status(USER)), (vec![], Status::Online));
}

#[test]
fn starting_an_offline_delay_notifies_the_signal() {
    let presence = Presence::default();
    presence.attach(USER, attachment(1));
    assert!(changes_status(&presence, 1));
    let signal = presence.signal_if_none_disconnected().expect("no user has disconnected");
    presence.detach(USER, attachment(1).connection);
    presence.mark_disconnected(USER, 1_000);
    assert!(signal.notified().now_or_never().is_some() && presence.signal_if_none_disconnected().is_none());
}

#[test]
fn user_entry_takes_72_bytes() {
    assert_eq!(size_of::<(UserId, UserEntry)>(), 72);
}

#[test]
fn visibility_follows_concurrent_room_changes_in_two_shards() {
    let (presence, subscribers) = (&Presence::default(), &Subscribers::new(Vec::new(), Default::default()));
    let (other, room) = (UserId::from_bytes([3; 16]), RoomId::from_bytes([2; 16]));
    assert_ne!(store::locks::shard_of(USER.as_bytes()), store::locks::shard_of(other.as_bytes()));
    let pairs = [(1, USER, other), (2, other, USER)];
    let can_see = || [USER, other].map(|watched| presence.shard(watched).watchers[&watched][0].can_see);
    std::thread::scope(|scope| {
        for (index, user, watched) in pairs {
            scope.spawn(move || {
                presence.attach(user, attachment(index));
                for _ in 0..500 {
                    presence.remove_room(subscribers, user, room);
                    presence.watch(attachment(index).connection, user, vec![watched], false, |_| false);
                    presence.add_room(subscribers, user, room);
                }
            });
        }
    });
    assert_eq!(can_see(), [true, true]);
    presence.remove_room(subscribers, USER, room);
    assert_eq!(can_see(), [false, false]);
    for (index, user, watched) in pairs {
        assert_eq!(presence.detach(user, attachment(index).connection), [watched]);
    }
    assert!(presence.shards.each().all(|shard| shard.users.is_empty() && shard.watchers.is_empty() && shard.watches.is_empty()));
    assert!(presence.interner.lookup([room]).is_empty());
}

#[test]
fn a_room_change_returns_only_after_a_status_with_the_previous_rooms_is_sent() {
    let (presence, subscribers) = (Presence::default(), Subscribers::new(Vec::new(), Default::default()));
    let (room, has_returned) = (RoomId::from_bytes([2; 16]), AtomicBool::new(false));
    presence.attach(USER, attachment(1));
    presence.add_room(&subscribers, USER, room);
    presence.add_watching_node(&subscribers, NodeId(2), vec![USER], |_| false);
    std::thread::scope(|scope| {
        let has_sent = presence.send_statuses(|_| {
            scope.spawn(|| {
                presence.remove_room(&subscribers, USER, room);
                has_returned.store(true, Ordering::SeqCst);
            });
            while presence.lists_room(USER, room) {
                std::thread::yield_now();
            }
            (0..100).for_each(|_| std::thread::yield_now());
            assert!(!has_returned.load(Ordering::SeqCst));
        });
        assert!(has_sent);
    });
    assert!(has_returned.into_inner());
}
