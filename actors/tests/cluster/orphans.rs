//! After a node fails, its tails are unreadable until its slots have new owners. Members of its rooms must stay subscribed.

use std::time::Duration;

use cluster::{Kind, slot_of};
use schema::client::Resume;
use schema::{RoomId, ServerEvent, UserId};

use crate::support::{SLOTS, TestCluster};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn session_move_keeps_a_room_that_is_between_owners() {
    let mut cluster = TestCluster::without_projection(3).await;
    let (ada, bob) = (cluster.user_owned_by(3), cluster.user_owned_by(1));
    let room = cluster.create_group(3, 3, ada, &[bob]).await;
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    cluster.crash(3);
    let another = cluster.create_group(1, 1, bob, &[ada]).await;
    let session_slot = slot_of(Kind::User, ada.as_bytes(), SLOTS);
    cluster.move_slots(2, |slot, _| slot == session_slot);
    // This event shows that the new session owner has sent its room list.
    cluster.node(1).wait_for_event(1, |event| matches!(event, ServerEvent::Room(state) if state.room == another).then_some(())).await;
    cluster.reassign_slots(2, 3);
    cluster.node(2).post(bob, room, 1, "still here?").await.unwrap();
    cluster.node(1).wait_for_broadcast(room, 2).await;
}

#[tokio::test(start_paused = true)]
async fn resume_waits_for_an_unlisted_room_that_is_between_owners() {
    let mut cluster = TestCluster::without_projection(3).await;
    let ada = cluster.user_owned_by(2);
    // The session owner never learns of the room, so node 1 has to look for Ada in the room's tail.
    cluster.net.cut(cluster.node(3).id, cluster.node(2).id);
    let room = cluster.create_group(3, 3, ada, &[]).await;
    cluster.crash(3);
    check_resume_waits_for_failover(&cluster, ada, room, cluster.node(1).wait_for_tail_request(room)).await;
}

#[tokio::test(start_paused = true)]
async fn resume_waits_for_a_listed_room_that_is_between_owners() {
    let mut cluster = TestCluster::without_projection(3).await;
    let ada = cluster.user_owned_by(2);
    let room = cluster.create_group(3, 3, ada, &[]).await;
    // The active session lists the room, so node 1 does not look for Ada in its tail.
    assert_eq!(cluster.node(2).node.rooms(ada).await.unwrap().len(), 1);
    cluster.crash(3);
    let waiting = tokio::time::sleep(Duration::from_millis(500)); // poll: paused time, less than a sync waits for a new owner
    check_resume_waits_for_failover(&cluster, ada, room, waiting).await;
}

/// Resumes the room on node 1, and fails node 3 over once `blocked` shows that the sync is waiting for it.
async fn check_resume_waits_for_failover(cluster: &TestCluster, user: UserId, room: RoomId, blocked: impl Future<Output = ()>) {
    let sync = cluster.node(1).attach(user, 1, vec![Resume { room, seq: 1 }]);
    tokio::pin!(sync);
    tokio::select! {
        ready = &mut sync => panic!("the sync finished while a room had no owner: {:?}", ready.rooms),
        () = blocked => cluster.reassign_slots(2, 3),
    }
    let rooms = sync.await.rooms;
    assert_eq!(rooms.iter().map(|state| (state.room, state.head)).collect::<Vec<_>>(), [(room, 1)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn session_reload_keeps_a_room_that_is_between_owners() {
    let mut cluster = TestCluster::without_projection(3).await;
    let (ada, bob) = (cluster.user_owned_by(2), cluster.user_owned_by(1));
    let room = cluster.create_group(3, 3, ada, &[bob]).await;
    cluster.node(2).attach(ada, 1, Vec::new()).await;
    // Activates the session.
    cluster.node(2).node.rooms(ada).await.unwrap();
    cluster.crash(3);
    let (one, two) = (cluster.node(1).id, cluster.node(2).id);
    cluster.net.cut(one, two);
    cluster.net.break_between(one, two);
    let another = cluster.create_group(1, 1, bob, &[ada]).await;
    cluster.net.heal(one, two);
    cluster.node(2).wait_for_event(1, |event| matches!(event, ServerEvent::Room(state) if state.room == another).then_some(())).await;
    cluster.reassign_slots(1, 3);
    cluster.node(1).post(bob, room, 1, "still here?").await.unwrap();
    cluster.node(2).wait_for_broadcast(room, 2).await;
}

#[tokio::test(start_paused = true)]
async fn passive_session_finds_a_missed_join_after_the_store_recovers() {
    check_room_is_found_after_store_recovers(false).await;
}

#[tokio::test(start_paused = true)]
async fn active_session_finds_a_missed_join_after_the_store_recovers() {
    check_room_is_found_after_store_recovers(true).await;
}

async fn check_room_is_found_after_store_recovers(is_active: bool) {
    let cluster = TestCluster::new(2).await;
    let (ada, bob) = (cluster.user_owned_by(2), cluster.user_owned_by(1));
    cluster.node(2).attach(ada, 1, Vec::new()).await;
    if is_active {
        cluster.node(2).node.rooms(ada).await.unwrap();
    }
    let (one, two) = (cluster.node(1).id, cluster.node(2).id);
    cluster.net.cut(one, two);
    cluster.net.break_between(one, two);
    let room = cluster.create_group(1, 1, bob, &[ada]).await;
    cluster.node(1).node.flush().await.unwrap();
    cluster.store.fail_reads(usize::MAX);
    cluster.net.heal(one, two);
    tokio::time::sleep(Duration::from_secs(60)).await; // poll: paused time, during which the rescans fail
    cluster.store.fail_reads(0);
    let node = cluster.node(2);
    let room_state = node.wait_for_event(1, |event| matches!(event, ServerEvent::Room(state) if state.room == room).then_some(()));
    tokio::time::timeout(Duration::from_secs(60), room_state).await.expect("the connection receives the room");
}
